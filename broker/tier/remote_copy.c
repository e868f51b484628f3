/* Each section's tag depends on the object's key, so a copy in another folder is sealed again. */
#include "broker/tier/remote_io.h"

#include "broker/replica/producer_snapshot.h"

struct copy {
    const struct remote_place *to;
    struct remote_key key;
    struct buf bytes;
};

/* Seals the bytes from `from` on, and appends the tag. */
static err_t seal_section(struct copy *c, uint32_t number, size_t from, struct why *reterr)
{
    size_t n = c->bytes.n - from;
    err_t e;

    buf_put_zero(&c->bytes, SECTION_TAG_BYTES);
    e = section_seal(&(struct section_id){ c->to->data_key, c->key.text, number }, c->bytes.p + from, n);
    return e ? why(reterr, e, "cannot encrypt %s: %s", c->key.text, err_text(e)) : ERR_OK;
}

static err_t add_block(struct copy *c, const struct remote_place *from, const struct remote_segment *s,
                       const struct remote_index *x, uint32_t i, struct why *reterr)
{
    size_t begin = c->bytes.n;
    struct loaded_block b;
    err_t e = remote_load_block(from, s, i, &x->blocks[i], &b, reterr);

    if (e)
        return e;
    remote_put_block_prefix(b.block.aborted, &c->bytes);
    buf_put(&c->bytes, b.block.batches.p, b.block.batches.n);
    mem_free(b.memory);
    return seal_section(c, REMOTE_SECTION_FIRST_BLOCK + i, begin, reterr);
}

static err_t add_state(struct copy *c, const struct remote_place *from, const struct remote_segment *s,
                       uint32_t blocks_n, struct why *reterr)
{
    struct remote_state state = { 0 };
    OWNED_BUF producers = { 0 };
    size_t begin = c->bytes.n;
    err_t e = remote_load_state(from, s, s->end, &state, reterr);

    if (e)
        return e;
    producer_snapshot_encode(&(struct producer_state){ 0 }, &producers);
    remote_put_state(&state.epochs, buf_slice(&producers), &c->bytes);
    remote_state_done(&state);
    return seal_section(c, REMOTE_SECTION_FIRST_BLOCK + blocks_n, begin, reterr);
}

err_t remote_copy(const struct remote_place *from, const struct remote_place *to,
                  const struct remote_segment *s, struct why *reterr)
{
    struct copy c = { .to = to, .key = remote_print_key(&to->folder, s) };
    struct remote_index x;
    err_t e = remote_load_index(from, s, &x, reterr);

    if (!e) {
        (void)buf_reserve(&c.bytes, s->object_bytes);
        remote_put_header(&(struct remote_header){ REMOTE_VERSION, to->data_key != NULL, x.blocks_n },
                          &c.bytes);
        remote_put_index(&x, &c.bytes);
        e = seal_section(&c, REMOTE_SECTION_INDEX, REMOTE_HEADER_BYTES, reterr);
    }
    for (uint32_t i = 0; !e && i < x.blocks_n; i++)
        e = add_block(&c, from, s, &x, i, reterr);
    if (!e)
        e = add_state(&c, from, s, x.blocks_n, reterr);
    if (!e)
        e = object_put_bytes(to->store, c.key.text, buf_slice(&c.bytes), reterr);
    remote_index_done(&x);
    buf_done(&c.bytes);
    return e;
}

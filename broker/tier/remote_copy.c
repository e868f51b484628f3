/* Stores the objects of a restored topic. Each section's tag depends on the object's key, so a copy is
 * sealed again. */
#include "broker/tier/remote_io.h"

#include "api/kafka/batch.h"
#include "broker/replica/producer_snapshot.h"
#include "common/rng.h"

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

static err_t add_head(struct copy *c, const struct remote_index *x, struct why *reterr)
{
    remote_put_header(&(struct remote_header){ REMOTE_VERSION, c->to->data_key != NULL, x->blocks_n },
                      &c->bytes);
    remote_put_index(x, &c->bytes);
    return seal_section(c, REMOTE_SECTION_INDEX, REMOTE_HEADER_BYTES, reterr);
}

/* Appends the state, and stores the object. */
static err_t finish_copy(struct copy *c, const struct epochs *epochs, uint32_t blocks_n, struct why *reterr)
{
    OWNED_BUF producers = { 0 };
    size_t begin = c->bytes.n;
    err_t e;

    producer_snapshot_encode(&(struct producer_state){ 0 }, &producers);
    remote_put_state(epochs, buf_slice(&producers), &c->bytes);
    e = seal_section(c, REMOTE_SECTION_FIRST_BLOCK + blocks_n, begin, reterr);
    return e ? e : object_put_bytes(c->to->store, c->key.text, buf_slice(&c->bytes), reterr);
}

err_t remote_copy(const struct remote_place *from, const struct remote_place *to,
                  const struct remote_segment *s, struct why *reterr)
{
    struct copy c = { .to = to, .key = remote_print_key(&to->folder, s) };
    struct remote_state state = { 0 };
    struct remote_index x;
    err_t e = remote_load_index(from, s, &x, reterr);

    (void)buf_reserve(&c.bytes, s->object_bytes);
    if (!e)
        e = add_head(&c, &x, reterr);
    for (uint32_t i = 0; !e && i < x.blocks_n; i++)
        e = add_block(&c, from, s, &x, i, reterr);
    if (!e)
        e = remote_load_state(from, s, s->end, &state, reterr);
    if (!e)
        e = finish_copy(&c, &state.epochs, x.blocks_n, reterr);
    remote_state_done(&state);
    remote_index_done(&x);
    buf_done(&c.bytes);
    return e;
}

err_t remote_store_empty(const struct remote_place *at, int64_t base, int64_t end,
                         const struct epochs *epochs, struct why *reterr)
{
    int32_t epoch = epochs_of(epochs, base);
    struct remote_segment s = { .base = base, .end = end, .record_bytes = KF_BATCH_HEADER, .epoch = epoch,
                                .writer_epoch = epoch < 0 ? 0 : epoch };
    struct remote_block_entry entry = { .end = end, .max_timestamp = -1 };
    struct epochs earlier = { 0 };
    OWNED_BUF block = { 0 };
    struct copy c = { .to = at };
    err_t e;

    rng_system(&s.nonce, sizeof(s.nonce));
    c.key = remote_print_key(&at->folder, &s);
    remote_put_block_prefix(slice_make("", 0), &block);
    kf_batch_put_empty(&block, base, (int32_t)(end - base), epoch);
    entry.bytes = (uint32_t)block.n;
    epochs_prepend(&earlier, epochs, end);
    epochs_truncate_end(&earlier, end);
    e = add_head(&c, &(struct remote_index){ .blocks = &entry, .blocks_n = 1 }, reterr);
    buf_put(&c.bytes, block.p, block.n);
    if (!e)
        e = seal_section(&c, REMOTE_SECTION_FIRST_BLOCK, c.bytes.n - block.n, reterr);
    if (!e)
        e = finish_copy(&c, &earlier, 1, reterr);
    epochs_done(&earlier);
    buf_done(&c.bytes);
    return e;
}

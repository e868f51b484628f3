#include "broker/tier/remote_io.h"

#include "api/kafka/batch.h"
#include "broker/replica/producer_snapshot.h"
#include "common/limits.h"

enum { SMALL_OBJECT_BYTES = REMOTE_BLOCK_BYTES + (1 << 20) };

struct reader {
    const struct remote_place *at;
    const struct remote_segment *segment;
    struct remote_key key;
    struct why *reterr;
};

static struct reader make_reader(const struct remote_place *at, const struct remote_segment *s,
                                 struct why *reterr)
{
    return (struct reader){ at, s, remote_print_key(&at->folder, s), reterr };
}

static err_t report_corrupt(const struct reader *r, const char *problem)
{
    return why(r->reterr, ERR_CORRUPT, "the object %s is corrupt: %s", r->key.text, problem);
}

static err_t fill_range(const struct reader *r, int64_t position, size_t n, uint8_t *to)
{
    err_t e;

    if (!n)
        return report_corrupt(r, "it is empty");
    e = object_get(r->at->store, r->key.text, position, to, n, r->reterr);
    return e == ERR_OUT_OF_RANGE ? report_corrupt(r, "it is truncated") : e;
}

/* `*ret` is new memory, or NULL after an error. */
static err_t read_range(const struct reader *r, int64_t position, size_t n, uint8_t **ret)
{
    err_t e;

    *ret = mem_try(n ? n : 1);
    if (!*ret)
        return why(r->reterr, ERR_NOMEM, "not enough memory to read %zu bytes of %s", n, r->key.text);
    e = fill_range(r, position, n, *ret);
    if (!e)
        return ERR_OK;
    mem_free(*ret);
    *ret = NULL;
    return e;
}

static err_t open_section(const struct reader *r, uint32_t number, uint8_t *p, size_t n)
{
    err_t e = section_open(&(struct section_id){ r->at->data_key, r->key.text, number }, p, n);

    if (e == ERR_CORRUPT)
        return report_corrupt(r, r->at->data_key ? "a section fails authentication, or the key is wrong"
                                                 : "a section has a wrong checksum");
    return e ? why(r->reterr, e, "cannot decrypt %s: %s", r->key.text, err_text(e)) : ERR_OK;
}

/* p[0..n) is the beginning of the object. */
static err_t open_index(const struct reader *r, uint8_t *p, size_t n, struct remote_index *ret)
{
    struct remote_header h;
    struct slice index;
    err_t e;

    if (!remote_parse_header(slice_make(p, n), &h))
        return report_corrupt(r, "its header is invalid");
    if (h.version != REMOTE_VERSION)
        return why(r->reterr, ERR_UNSUPPORTED, "the object %s has the unknown format version %d", r->key.text,
                   h.version);
    if (h.is_encrypted != (r->at->data_key != NULL))
        return why(r->reterr, ERR_UNSUPPORTED, "the object %s is %s", r->key.text,
                   h.is_encrypted ? "encrypted, but this broker has no key"
                                  : "not encrypted, but this broker has a key");
    if (remote_head_bytes(h.blocks_n) > n)
        return report_corrupt(r, "it is truncated");
    index = slice_make(p + REMOTE_HEADER_BYTES, (size_t)h.blocks_n * REMOTE_ENTRY_BYTES);
    e = open_section(r, REMOTE_SECTION_INDEX, p + REMOTE_HEADER_BYTES, index.n);
    ret->may_need_other_key = e && h.is_encrypted && !remote_index_resembles_name(index, r->segment);
    if (!e && !remote_parse_index(index, r->segment, ret))
        e = report_corrupt(r, "its index does not match its name or size");
    return e;
}

static err_t open_block(const struct reader *r, uint32_t number, uint8_t *p, size_t n,
                        struct remote_block *ret)
{
    err_t e = open_section(r, REMOTE_SECTION_FIRST_BLOCK + number, p, n);

    if (!e && !remote_parse_block(slice_make(p, n), ret))
        e = report_corrupt(r, "a block is malformed");
    return e;
}

static err_t discard_on_error(struct loaded_block *b, err_t e)
{
    if (e) {
        mem_free(b->memory);
        *b = (struct loaded_block){ 0 };
    }
    return e;
}

bool remote_is_small(const struct remote_segment *s)
{
    return s->record_bytes <= REMOTE_BLOCK_BYTES && s->object_bytes <= SMALL_OBJECT_BYTES;
}

err_t remote_read_small(const struct remote_place *at, const struct remote_segment *s, uint8_t *memory,
                        struct remote_block *ret, struct why *reterr)
{
    struct reader r = make_reader(at, s, reterr);
    struct remote_index x = { 0 };
    err_t e = fill_range(&r, 0, s->object_bytes, memory);

    *ret = (struct remote_block){ 0 };
    if (!e)
        e = open_index(&r, memory, s->object_bytes, &x);
    if (!e && x.blocks_n > 1)
        e = report_corrupt(&r, "it has too many blocks");
    if (!e && x.blocks_n)
        e = open_block(&r, 0, memory + x.blocks[0].position, x.blocks[0].bytes, ret);
    remote_index_done(&x);
    return e;
}

err_t remote_read_block(const struct remote_place *at, const struct remote_segment *s, uint32_t number,
                        const struct remote_block_entry *entry, uint8_t *memory, struct remote_block *ret,
                        struct why *reterr)
{
    struct reader r = make_reader(at, s, reterr);
    err_t e = fill_range(&r, entry->position, (size_t)entry->bytes + SECTION_TAG_BYTES, memory);

    return e ? e : open_block(&r, number, memory, entry->bytes, ret);
}

err_t remote_load_index(const struct remote_place *at, const struct remote_segment *s,
                        struct remote_index *ret, struct why *reterr)
{
    struct reader r = make_reader(at, s, reterr);
    size_t n = s->object_bytes < REMOTE_HEAD_BYTES_MAX ? s->object_bytes : REMOTE_HEAD_BYTES_MAX;
    OWNED_MEM uint8_t *p = NULL;
    err_t e = read_range(&r, 0, n, &p);

    *ret = (struct remote_index){ 0 };
    return e ? e : open_index(&r, p, n, ret);
}

err_t remote_load_block(const struct remote_place *at, const struct remote_segment *s, uint32_t number,
                        const struct remote_block_entry *entry, struct loaded_block *ret, struct why *reterr)
{
    struct reader r = make_reader(at, s, reterr);
    err_t e;

    *ret = (struct loaded_block){ 0 };
    e = read_range(&r, entry->position, (size_t)entry->bytes + SECTION_TAG_BYTES, &ret->memory);
    if (!e)
        e = open_block(&r, number, ret->memory, entry->bytes, &ret->block);
    return discard_on_error(ret, e);
}

/* --- the state --- */

void remote_state_done(struct remote_state *s)
{
    epochs_done(&s->epochs);
    producer_state_done(&s->producers);
}

static void drop_later_producers(struct producer_state *s, int64_t offset)
{
    struct producer_state kept = { 0 };
    struct producer_view v;

    for (size_t at = 0; producer_state_next(s, &at, &v);)
        if (v.last_offset < offset && v.txn_first_offset < offset)
            (void)producer_state_add(&kept, &v);
    producer_state_move(s, &kept);
}

static err_t read_state(const struct reader *r, const struct remote_index *x, struct remote_state *ret)
{
    size_t n = (size_t)(r->segment->object_bytes - x->state_position) - SECTION_TAG_BYTES;
    OWNED_MEM uint8_t *p = NULL;
    struct slice producers;
    err_t e = read_range(r, x->state_position, n + SECTION_TAG_BYTES, &p);

    if (!e)
        e = open_section(r, REMOTE_SECTION_FIRST_BLOCK + x->blocks_n, p, n);
    if (!e && (!remote_parse_state(slice_make(p, n), &ret->epochs, &producers) ||
               producer_snapshot_decode(&ret->producers, producers)))
        e = report_corrupt(r, "its state is malformed");
    return e;
}

err_t remote_check_state(const struct remote_place *at, const struct remote_segment *s,
                         const struct remote_index *x, struct why *reterr)
{
    struct reader r = make_reader(at, s, reterr);
    struct remote_state state = { 0 };
    err_t e = read_state(&r, x, &state);

    remote_state_done(&state);
    return e;
}

err_t remote_verify(const struct remote_place *at, const struct remote_segment *s, bool reads_blocks,
                    struct why *reterr)
{
    struct remote_index x;
    err_t e = remote_load_index(at, s, &x, reterr);

    for (uint32_t i = 0; !e && reads_blocks && i < x.blocks_n; i++) {
        struct loaded_block b;

        e = remote_load_block(at, s, i, &x.blocks[i], &b, reterr);
        mem_free(b.memory);
    }
    if (!e)
        e = remote_check_state(at, s, &x, reterr);
    remote_index_done(&x);
    return e;
}

err_t remote_load_state(const struct remote_place *at, const struct remote_segment *s, int64_t offset,
                        struct remote_state *ret, struct why *reterr)
{
    struct reader r = make_reader(at, s, reterr);
    struct remote_index x;
    err_t e = remote_load_index(at, s, &x, reterr);

    if (!e)
        e = read_state(&r, &x, ret);
    remote_index_done(&x);
    if (e) {
        remote_state_done(ret);
        return e;
    }
    epochs_truncate_end(&ret->epochs, offset);
    if (offset < s->end)
        drop_later_producers(&ret->producers, offset);
    ret->producers.next_offset = offset;
    return ERR_OK;
}

/* --- lookup by time --- */

static err_t search_batches(struct slice batches, int64_t from, int64_t timestamp, struct remote_match *ret)
{
    OWNED_BUF scratch = { 0 };
    struct kf_records records;
    struct kf_record record;
    struct kf_batch b;

    for (size_t at = 0; at < batches.n; at += b.bytes.n) {
        err_t e = kf_batch_parse(slice_make(batches.p + at, batches.n - at), &b);

        if (e)
            return e;
        if (b.max_timestamp < timestamp)
            continue;
        buf_clear(&scratch);
        e = kf_records_open(&b, &scratch, STORED_PLAIN_BYTES_MAX, &records);
        while (!e && !(e = kf_records_next(&records, &record)))
            if (record.timestamp >= timestamp && record.offset >= from) {
                *ret = (struct remote_match){ record.offset, record.timestamp };
                return ERR_OK;
            }
        if (e != ERR_OUT_OF_RANGE)
            return e;
    }
    return ERR_OK;
}

err_t remote_search_time(const struct remote_place *at, const struct remote_segment *s, int64_t from,
                         int64_t to, int64_t timestamp, struct remote_match *ret, struct why *reterr)
{
    struct reader r = make_reader(at, s, reterr);
    struct remote_index x;
    err_t e = remote_load_index(at, s, &x, reterr);

    *ret = (struct remote_match){ -1, -1 };
    for (uint32_t i = remote_find_block(&x, from); !e && i < x.blocks_n && ret->offset < 0; i++) {
        struct loaded_block b;
        int64_t end;

        if (x.blocks[i].max_timestamp < timestamp)
            continue;
        e = remote_load_block(at, s, i, &x.blocks[i], &b, reterr);
        if (!e && search_batches(remote_cut_batches(b.block.batches, from, to, SIZE_MAX, true, &end), from,
                                 timestamp, ret))
            e = report_corrupt(&r, "the records of a batch cannot be decoded");
        mem_free(b.memory);
    }
    remote_index_done(&x);
    return e;
}

/* A first pass over the batch headers determines the name, the index and the state. The object is then
 * assembled one section at a time while the store reads it, so an upload needs memory for one block. */
#include "broker/tier/remote_io.h"

#include "broker/log/files/scan.h"
#include "broker/replica/producer_snapshot.h"
#include "broker/replica/txn_marker.h"
#include "broker/tier/summary.h"
#include "common/invariant.h"

struct source_block {
    int64_t position; /* of its batches in the file */
    size_t n;
    struct batch_order order;
    struct buf prefix;
};

struct writer {
    const struct remote_place *at;
    struct remote_upload *u;
    struct remote_key key;
    struct remote_block_entry entries[REMOTE_BLOCKS_MAX];
    struct source_block sources[REMOTE_BLOCKS_MAX];
    struct remote_index index;
    struct summary summary;
    struct buf head, state; /* sealed */
    struct buf block;       /* sealed: the one with `block_number` */
    uint32_t block_number;
};

static err_t apply_batch(struct producer_state *producers, struct scan *scan, const struct head *h)
{
    const uint8_t *bytes = NULL;
    size_t n = 0;
    err_t e = head_is_marker(h) ? scan_bytes(scan, scan->pos, (size_t)h->size, &bytes, &n) : ERR_OK;

    if (!e)
        txn_marker_replay(producers, h, slice_make(bytes, n));
    return e;
}

/* `order` is the one that the batch has passed. */
static void add_batch(struct writer *w, int64_t position, const struct head *h, struct batch_order order)
{
    uint32_t n = w->index.blocks_n;

    if (!n || w->sources[n - 1].n + (size_t)h->size > REMOTE_BLOCK_BYTES) {
        INVARIANT(n < REMOTE_BLOCKS_MAX); /* any two neighbors exceed REMOTE_BLOCK_BYTES */
        w->sources[n].position = position;
        w->sources[n].order = order;
        w->entries[n].max_timestamp = -1;
        w->index.blocks_n = ++n;
    }
    w->sources[n - 1].n += (size_t)h->size;
    w->entries[n - 1].end = h->last + 1;
    if (w->entries[n - 1].max_timestamp < h->max_timestamp)
        w->entries[n - 1].max_timestamp = h->max_timestamp;
    summary_add(&w->summary, h);
}

/* A batch's checksum covers neither its base offset nor its epoch, so they are checked here. */
static err_t scan_span(struct writer *w)
{
    struct remote_upload *u = w->u;
    OWNED_MEM uint8_t *memory = mem_resize(NULL, SCAN_HEAP_BYTES);
    struct batch_order order = u->order;
    struct scan scan;
    struct head h;
    err_t e;

    scan_init(&scan, fs_posix(), u->span.fd, u->span.position, u->span.position + (int64_t)u->span.n, memory,
              SCAN_HEAP_BYTES);
    while (!(e = scan_next(&scan, &h))) {
        struct batch_order before = order;

        if (!batch_order_accept(&order, &h) || h.epoch > u->segment.epoch ||
            (!u->is_copy && h.epoch >= 0 && h.epoch != u->segment.epoch))
            return ERR_CORRUPT;
        u->has_transactions |= (h.attributes & HEAD_ATTR_TRANSACTIONAL) != 0;
        e = u->is_copy ? ERR_OK : apply_batch(&u->state.producers, &scan, &h);
        if (e)
            return e;
        add_batch(w, scan.pos, &h, before);
        scan_skip(&scan, &h);
    }
    return e == ERR_AGAIN ? ERR_OK : e;
}

static void complete_index(struct writer *w)
{
    struct remote_segment *s = &w->u->segment;
    int64_t max_timestamp = -1;
    OWNED_BUF aborted = { 0 };

    for (uint32_t i = 0; i < w->index.blocks_n; i++) {
        struct remote_block_entry *entry = &w->entries[i];

        buf_clear(&aborted);
        remote_select_aborted(buf_slice(&w->u->aborted), i ? s->end : s->base, entry->end, &aborted);
        remote_put_block_prefix(buf_slice(&aborted), &w->sources[i].prefix);
        entry->bytes = (uint32_t)(w->sources[i].prefix.n + w->sources[i].n);
        s->end = entry->end;
        if (max_timestamp < entry->max_timestamp)
            max_timestamp = entry->max_timestamp;
    }
    if (!w->u->is_copy)
        s->max_timestamp = max_timestamp < 0 ? w->u->now_ms : max_timestamp;
    s->record_bytes = (uint32_t)w->u->span.n;
    summary_put_in_name(&w->summary, s);
    remote_place_blocks(&w->index);
    w->key = remote_print_key(&w->at->folder, s);
}

/* Seals the bytes of `b` from `from` on, and appends the tag. */
static err_t seal_buffer(const struct writer *w, uint32_t section, struct buf *b, size_t from)
{
    size_t n = b->n - from;

    buf_put_zero(b, SECTION_TAG_BYTES);
    return section_seal(&(struct section_id){ w->at->data_key, w->key.text, section }, b->p + from, n);
}

static err_t build_head_and_state(struct writer *w)
{
    struct remote_header h = { REMOTE_VERSION, w->at->data_key != NULL, w->index.blocks_n };
    struct remote_state *state = &w->u->state;
    OWNED_BUF producers = { 0 };
    err_t e;

    remote_put_header(&h, &w->head);
    remote_put_index(&w->index, &w->head);
    e = seal_buffer(w, REMOTE_SECTION_INDEX, &w->head, REMOTE_HEADER_BYTES);
    epochs_truncate_end(&state->epochs, w->u->segment.end);
    producer_state_expire(&state->producers, w->u->now_ms, w->u->producer_expiration_ms);
    producer_snapshot_encode(&state->producers, &producers);
    remote_put_state(&state->epochs, buf_slice(&producers), &w->state);
    return e ? e : seal_buffer(w, REMOTE_SECTION_FIRST_BLOCK + w->index.blocks_n, &w->state, 0);
}

/* Validity is checked after the read, so the bytes cannot belong to what has replaced the span. */
static err_t check_source(struct remote_upload *u, err_t e)
{
    if (!log_span_valid(&u->span))
        return ERR_STALE;
    u->has_source_failed = e != ERR_OK;
    return e == ERR_OUT_OF_RANGE ? ERR_CORRUPT : e;
}

static err_t build_block(struct writer *w, uint32_t number)
{
    const struct source_block *from = &w->sources[number];
    uint8_t *batches;
    err_t e;

    if (w->block.n && w->block_number == number)
        return ERR_OK;
    buf_clear(&w->block);
    buf_put(&w->block, from->prefix.p, from->prefix.n);
    batches = buf_reserve(&w->block, from->n + SECTION_TAG_BYTES);
    e = fs_pread(fs_posix(), w->u->span.fd, batches, from->n, from->position);
    e = check_source(w->u, !e && !remote_verify_batches(batches, from->n, from->order) ? ERR_CORRUPT : e);
    w->block.n += from->n;
    w->block_number = number;
    if (!e)
        e = seal_buffer(w, REMOTE_SECTION_FIRST_BLOCK + number, &w->block, 0);
    if (e)
        buf_clear(&w->block);
    return e;
}

/* The sealed part that contains `position`, and where it begins. */
static err_t find_part(struct writer *w, int64_t position, const struct buf **ret, int64_t *ret_position)
{
    uint32_t i = 0;

    if (position < (int64_t)w->head.n || position >= w->index.state_position) {
        *ret = position < (int64_t)w->head.n ? &w->head : &w->state;
        *ret_position = *ret == &w->head ? 0 : w->index.state_position;
        return ERR_OK;
    }
    while (i + 1 < w->index.blocks_n && w->entries[i + 1].position <= position)
        i++;
    *ret = &w->block;
    *ret_position = w->entries[i].position;
    return build_block(w, i);
}

static err_t read_object(void *arg, int64_t position, uint8_t *p, size_t n)
{
    while (n) {
        const struct buf *part;
        int64_t begin;
        err_t e = find_part(arg, position, &part, &begin);
        size_t skipped = (size_t)(position - begin), step;

        if (e)
            return e;
        INVARIANT(skipped < part->n);
        step = n < part->n - skipped ? n : part->n - skipped;
        memcpy(p, part->p + skipped, step);
        p += step;
        position += (int64_t)step;
        n -= step;
    }
    return ERR_OK;
}

static err_t store_object(struct writer *w, struct why *reterr)
{
    struct object_source source = { .read = read_object, .arg = w };
    err_t e = w->u->span.n ? check_source(w->u, scan_span(w)) : ERR_OK;

    if (!e && w->u->has_transactions && w->u->may_lack_aborted)
        return ERR_STALE;
    if (!e) {
        complete_index(w);
        e = build_head_and_state(w);
    }
    if (e)
        return why(reterr, e, "cannot prepare the object: %s", err_text(e));
    source.n = w->index.state_position + (int64_t)w->state.n;
    if (source.n > UINT32_MAX)
        return why(reterr, ERR_TOO_LARGE, "the object %s would exceed 4 GiB", w->key.text);
    w->u->segment.object_bytes = (uint32_t)source.n;
    source.uses_storage_class = source.n >= OBJECT_STORAGE_CLASS_BYTES_MIN;
    return object_put(w->at->store, w->key.text, &source, reterr);
}

err_t remote_upload(const struct remote_place *at, struct remote_upload *u, struct why *reterr)
{
    OWNED_MEM struct writer *w = mem_new(struct writer);
    err_t e;

    w->at = at;
    w->u = u;
    w->index.blocks = w->entries;
    summary_init(&w->summary, buf_slice(&u->aborted));
    e = store_object(w, reterr);
    summary_done(&w->summary);
    if (u->has_source_failed)
        (void)why(reterr, e, "cannot read the local segment at offset %lld: %s", (long long)u->segment.base,
                  err_text(e));
    for (uint32_t i = 0; i < w->index.blocks_n; i++)
        buf_done(&w->sources[i].prefix);
    buf_done(&w->head);
    buf_done(&w->state);
    buf_done(&w->block);
    return e;
}

/* Builds the batches of the open transaction. */
#include "replicator/copy/copier_internal.h"

#include "common/limits.h"

enum { TOO_LARGE_RETRY_MS = 60000, STATE_BATCH_BYTES = 256 << 10 };

static struct rebuild begin_rebuild(struct copier *c, struct partition *p)
{
    return (struct rebuild){ .memory = &c->memory,
                             .codec = c->spec->codec,
                             .keeps_codec = c->spec->keeps_codec,
                             .message_bytes_max = (size_t)p->topic->message_bytes_max,
                             .producer_id = c->transaction.producer_id,
                             .producer_epoch = c->transaction.producer_epoch,
                             .batches = &p->outputs,
                             .sequence = p->sequence,
                             .offset = p->built_offset };
}

static void end_rebuild(struct copier *c, struct partition *p, struct rebuild *r)
{
    rebuild_end(r);
    if (r->batches_n && !p->outputs_n) {
        list_push(&c->writing, &p->writing_node);
        p->waiting_since_ms = c->now_ms;
    }
    p->outputs_n += (int32_t)r->batches_n;
    p->sequence = r->sequence;
    c->output_bytes += r->bytes;
}

/* Consumes inputs until one batch is full. After an error, `*ret_batch` is the source batch. */
static err_t consume_inputs(struct copier *c, struct partition *p, struct rebuild *r,
                            struct kf_batch *ret_batch)
{
    while (!list_empty(&p->inputs)) {
        struct input *in = list_item(p->inputs.next, struct input, node);
        struct kf_batch batch;
        err_t e;

        if (in->may_lack_tombstones && !p->working.history.tombstones_missed_end) {
            p->working.history.tombstones_missed_end = in->next_offset;
            partition_mark_dirty(c, p);
            c->failures++;
        }
        if (!in->batches.n) {
            if (in->is_loss) {
                p->working.lost_offsets += in->next_offset - r->offset;
                p->working.lost_until = in->next_offset;
                c->failures++;
            }
            r->offset = in->next_offset;
            p->built_epoch = in->leader_epoch;
            partition_free_input(c, p, in);
            continue;
        }
        if (rebuild_is_full(r))
            break;
        MUST(kf_batch_parse(in->batches, &batch) == ERR_OK);
        p->built_epoch = batch.leader_epoch;
        *ret_batch = batch;
        r->verdict = origins_find(c, p, &batch, r->offset);
        e = rebuild_add(r, &batch);
        if (e)
            return e;
        in->batches = slice_make(in->batches.p + batch.bytes.n, in->batches.n - batch.bytes.n);
    }
    return ERR_OK;
}

static void build_partition(struct copier *c, struct partition *p)
{
    OWNED_MEM char *origin = NULL, *loop = NULL;
    struct rebuild r = begin_rebuild(c, p);
    struct kf_batch batch = { 0 };
    err_t e;

    if (c->spec->has_identical_names) {
        origin = mem_printf("%s:%s", c->clusters[SOURCE].id, p->topic->names[SOURCE]);
        loop = mem_printf("%s:%s", c->clusters[TARGET].id, p->topic->names[TARGET]);
        r.origin = slice_make(origin, strlen(origin));
        r.loop = slice_make(loop, strlen(loop));
    }
    r.withholds = c->spec->withholds_records && !p->is_approved &&
                  p->working.open.source_end == p->working.first_offset;
    r.records_max = partition_is_suspect(p) ? p->suspect_records : 0;
    e = consume_inputs(c, p, &r, &batch);
    end_rebuild(c, p, &r);
    if (r.offset != p->built_offset)
        partition_mark_dirty(c, p);
    if (r.loop_records) {
        /* They were left out only because this target topic has them. */
        p->working.target_topic_id = p->topic->ids[TARGET];
        range_extend(&p->working.history.left_out, p->built_offset, r.offset);
    }
    p->built_offset = r.offset;
    p->pending_loop_records += r.loop_records;
    if (!p->outputs_n) {
        p->working.open.source_to = p->built_offset;
        p->working.leader_epoch = p->built_epoch;
        if (p->built_offset > p->hold.offset)
            partition_release(p);
    }
    if (e == ERR_FORBIDDEN) {
        p->withheld_since_ms = c->now_ms;
        partition_drop_inputs(c, p);
    }
    if (e == ERR_BUSY)
        origins_ask(c, p, &batch);
    else if (e == ERR_TOO_LARGE)
        partition_hold(c, p, PROBLEM_RECORD_TOO_LARGE, r.offset + 1, TOO_LARGE_RETRY_MS,
                       "the record at offset %lld needs %zu bytes, but max.message.bytes of the target topic "
                       "is %zu. Raise that limit, or resolve this problem to skip the record.",
                       (long long)r.offset, r.oversize, r.message_bytes_max);
    else if (e == ERR_CORRUPT)
        partition_hold(c, p, PROBLEM_SOURCE_BATCH_UNREADABLE, batch.last_offset + 1, TOO_LARGE_RETRY_MS,
                       "the source batch at offset %lld is malformed, or decompresses to more than %d MiB. "
                       "Resolving this problem skips to offset %lld.",
                       (long long)r.offset, PRODUCED_PLAIN_BYTES_MAX >> 20, (long long)batch.last_offset + 1);
}

/* A transaction cannot end while one of its partitions is offline, so none is added without a connection. */
static bool can_build(struct copier *c, struct partition *p)
{
    struct why reason;
    err_t e;

    if (p->outputs_n > BATCHES_IN_FLIGHT_MAX || !partition_can_copy(c, p))
        return false;
    e = request_connect(c, TARGET, LANE_DATA, &p->leaders[TARGET].broker->endpoint, &reason);
    if (e && e != ERR_AGAIN) {
        trouble_note(c, &p->troubles[TARGET], reason.text);
        c->clusters[TARGET].is_outdated = true;
        /* Its inputs must not take the memory that the other partitions need. */
        partition_drop_inputs(c, p);
        p->read_at_ms = c->now_ms + 5L * RETRY_MS;
    }
    return !e;
}

/* A probe's failure aborts no other partition's records. Probes alternate with ordinary transactions. */
static bool start_probe(struct copier *c, bool has_other_work)
{
    struct transaction *t = &c->transaction;

    if (t->has_begun || (t->was_probe && has_other_work))
        return false;
    list_each_item (p, &c->ready, struct partition, ready_node) {
        if (!partition_is_suspect(p) || !can_build(c, p))
            continue;
        t->probe = p;
        build_partition(c, p);
        return true;
    }
    return false;
}

static bool has_ordinary_input(const struct copier *c)
{
    list_each_item (p, &c->ready, const struct partition, ready_node)
        if (!partition_is_suspect(p) && !p->troubles[TARGET].since_ms)
            return true;
    return false;
}

void build_step(struct copier *c)
{
    struct list waiting;

    INVARIANT(c->transaction.phase == PHASE_COPY);
    if (c->transaction.probe || start_probe(c, has_ordinary_input(c)))
        return;
    list_init(&waiting);
    while (!list_empty(&c->ready) &&
           (c->output_bytes < c->output_window || c->output_bytes < WINDOW_BYTES_MIN) &&
           c->transaction.chunks.n < CHUNKS_BYTES_MAX) {
        struct partition *p = list_item(c->ready.next, struct partition, ready_node);
        bool is_built = !partition_is_suspect(p) && can_build(c, p);

        if (is_built)
            build_partition(c, p);
        if (list_empty(&p->inputs))
            continue;
        list_remove(&p->ready_node);
        list_push(is_built ? &c->ready : &waiting, &p->ready_node);
    }
    list_each(node, &waiting) {
        list_remove(node);
        list_push(&c->ready, node);
    }
}

static struct rebuild begin_state(struct copier *c, struct partition *p)
{
    struct rebuild r = begin_rebuild(c, p);

    r.codec = KF_CODEC_NONE;
    r.keeps_codec = false;
    if (r.message_bytes_max > STATE_BATCH_BYTES)
        r.message_bytes_max = STATE_BATCH_BYTES;
    return r;
}

/* Moves the value. `position` is NULL unless the value is one. */
static void put_state(struct copier *c, struct rebuild *r, const struct state_key *key, struct buf *value,
                      const struct position *position)
{
    OWNED_BUF encoded = { 0 };
    OWNED_BUF header = { 0 };

    state_key_encode(key, &encoded);
    if (position)
        position_encode_header(position, &header);
    rebuild_put(r, &(struct kf_record){ .timestamp = c->wall_ms,
                                        .key = buf_slice(&encoded),
                                        .value = buf_slice(value),
                                        .headers = cursor_over(buf_slice(&header)),
                                        .headers_n = position != NULL });
    buf_done(value);
}

/* Moves the document. */
static void put_document(struct copier *c, struct rebuild *r, enum state_kind kind, json_t *document)
{
    OWNED_MEM char *text = json_dumps(document, JSON_COMPACT);
    struct buf value = { 0 };

    INVARIANT(text);
    buf_put_text(&value, text);
    json_decref(document);
    put_state(c, r, &(struct state_key){ .kind = kind }, &value, NULL);
}

static void build_chunks(struct copier *c)
{
    struct partition *p = c->state.topic.partitions[STATE_CHUNKS];
    const struct full_chunk *full = (const void *)c->transaction.chunks.p;
    struct rebuild r = begin_state(c, p);

    for (size_t i = 0; i < c->transaction.chunks.n / sizeof(*full); i++) {
        struct state_key key = { STATE_CHUNK, str_of(full[i].partition->topic->names[SOURCE]),
                                 full[i].partition->index, full[i].lineage, full[i].chunk.source_from };
        struct buf value = { 0 };

        chunk_encode(&full[i].chunk, &value);
        put_state(c, &r, &key, &value, NULL);
    }
    end_rebuild(c, p, &r);
    buf_done(&c->transaction.chunks);
}

void build_state(struct copier *c)
{
    struct partition *positions = c->state.topic.partitions[STATE_POSITIONS];
    struct transaction *t = &c->transaction;
    struct rebuild r;

    build_chunks(c);
    r = begin_state(c, positions);
    /* Every transaction writes to this partition, because its offsets reveal a second writer. */
    if (list_empty(&c->dirty))
        put_document(c, &r, STATE_OWNER, recovery_make_owner(c));
    list_each(node, &c->dirty) {
        const struct partition *p = list_item(node, struct partition, dirty_node);
        struct state_key key = { .kind = STATE_POSITION, .topic = str_of(p->topic->names[SOURCE]),
                                 .partition = p->index };
        struct buf value = { 0 };

        INVARIANT(p->working.open.source_to == p->built_offset);
        position_encode(&p->working, &value);
        put_state(c, &r, &key, &value, &p->working);
    }
    if (t->baseline)
        put_document(c, &r, STATE_BASELINE, json_incref(t->baseline));
    end_rebuild(c, positions, &r);
}

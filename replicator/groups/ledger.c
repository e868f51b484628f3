#include "replicator/groups/ledger.h"

#include "api/kafka/errors.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/map_values.h"
#include "common/mem.h"

enum {
    FETCH_BYTES = 1 << 20,
    UNPACKED_BYTES_MAX = 32 << 20,
    REFRESH_MS = 1000,
    TRANSACTION_WAIT_MS = 250,
    OBSOLETE_CHUNKS_MAX = 1024,
};

struct kept_position {
    struct position position;
    int64_t timestamp;
};

static void forget_contents(struct ledger *l)
{
    map_free_values(&l->positions);
    l->positions = (struct map){ 0 };
    notes_done(&l->notes);
    json_decref(l->owner);
    l->owner = NULL;
    l->cache = chunk_cache_free(l->cache);
    memset(l->offsets, 0, sizeof(l->offsets));
}

struct ledger *ledger_new(struct kf_cluster *session, struct str topic, const char *data_dir)
{
    struct ledger *l = mem_new(struct ledger);

    l->session = session;
    l->topic = mem_strndup(topic.p, topic.n);
    l->cache_path = mem_printf("%s/%s.db", data_dir, l->topic);
    for (int i = 0; i < STATE_PARTITIONS; i++)
        l->leaders[i] = -1;
    return l;
}

struct ledger *ledger_free(struct ledger *l)
{
    if (!l)
        return NULL;
    forget_contents(l);
    mem_free(l->topic);
    mem_free(l->cache_path);
    mem_free(l);
    return NULL;
}

struct ledger *ledger_discard(struct ledger *l)
{
    if (l)
        l->cache = chunk_cache_discard(l->cache);
    return ledger_free(l);
}

err_t ledger_locate(struct ledger *l, const struct kf_metadata_response_metadata_response_topic *topic,
                    struct why *reterr)
{
    int16_t code = KF_ERR_UNKNOWN_TOPIC_OR_PARTITION;

    if (topic)
        code = topic->error_code;
    for (int32_t i = 0; i < STATE_PARTITIONS; i++)
        l->leaders[i] = partition_find_leader(topic, i);
    if (code)
        return why(reterr, partition_convert_error(code), "cannot describe topic %s: %s", l->topic,
                   kf_error_name(code));
    if (!uuid_eq(&l->topic_id, &topic->topic_id))
        forget_contents(l);
    l->topic_id = topic->topic_id;
    return ERR_OK;
}

static struct partition_address get_address(const struct ledger *l, int32_t partition)
{
    return (struct partition_address){ l->session, str_of(l->topic), partition, l->leaders[partition] };
}

static err_t apply_position(struct ledger *l, const struct kf_record *record)
{
    struct slice key = record->key;
    struct kept_position *kept = map_get(&l->positions, key.p, key.n);
    struct position read;

    if (!record->value.p) {
        mem_free(map_remove(&l->positions, key.p, key.n));
        return ERR_OK;
    }
    if (position_decode_record(record, &read))
        return ERR_CORRUPT;
    if (!kept) {
        kept = mem_new(struct kept_position);
        map_set(&l->positions, key.p, key.n, kept);
    }
    *kept = (struct kept_position){ read, record->timestamp };
    return ERR_OK;
}

static err_t apply_owner(struct ledger *l, struct slice value)
{
    json_decref(l->owner);
    l->owner = value.p ? json_loadb((const char *)value.p, value.n, 0, NULL) : NULL;
    return value.p && !l->owner ? ERR_CORRUPT : ERR_OK;
}

static err_t apply_chunk(struct ledger *l, const struct state_key *key, struct slice value)
{
    struct cursor in = cursor_over(value);
    struct chunk chunk;

    if (value.p && !chunk_decode(&in, &chunk))
        return ERR_CORRUPT;
    return chunk_cache_put(l->cache, key, value.p ? &chunk : NULL);
}

static err_t apply_record(struct ledger *l, int32_t partition, const struct kf_record *record)
{
    struct slice key = record->key, value = record->value;
    struct state_key decoded;
    err_t e;

    if (partition == STATE_GROUPS)
        return notes_apply(&l->notes, key, value);
    e = state_key_decode(key, &decoded);
    if (e)
        return e;
    if (partition == STATE_CHUNKS)
        return decoded.kind == STATE_CHUNK ? apply_chunk(l, &decoded, value) : ERR_CORRUPT;
    if (decoded.kind == STATE_POSITION)
        return apply_position(l, record);
    return decoded.kind == STATE_OWNER ? apply_owner(l, value) : ERR_OK;
}

static err_t apply_batch(struct ledger *l, int32_t partition, const struct kf_batch *batch)
{
    OWNED_BUF scratch = { 0 };
    struct kf_records records;
    struct kf_record record;
    err_t e = kf_records_open(batch, &scratch, UNPACKED_BYTES_MAX, &records);

    while (!e && !(e = kf_records_next(&records, &record)))
        if (record.offset >= l->offsets[partition])
            e = apply_record(l, partition, &record);
    return e == ERR_OUT_OF_RANGE ? ERR_OK : e;
}

static err_t apply_response(struct ledger *l, int32_t partition,
                            const struct kf_fetch_response_partition_data *data, struct why *reterr)
{
    int64_t *offset = &l->offsets[partition], before = *offset;
    struct committed_walk walk;
    struct kf_batch batch;
    bool has_data;
    err_t e;

    committed_begin(&walk, data);
    while (!(e = committed_next(&walk, &batch, &has_data))) {
        if (has_data && (e = apply_batch(l, partition, &batch)))
            break;
        if (batch.last_offset >= *offset)
            *offset = batch.last_offset + 1;
    }
    committed_done(&walk);
    if (e == ERR_AGAIN)
        e = partition == STATE_CHUNKS && *offset > before ? chunk_cache_save(l->cache, *offset) : ERR_OK;
    if (e == ERR_IO)
        return why(reterr, e, "%s", chunk_cache_get_failure(l->cache));
    if (e)
        return why(reterr, e, "cannot read %s-%d at offset %lld: %s", l->topic, partition, (long long)*offset,
                   err_text(e));
    return ERR_OK;
}

static err_t read_partition(struct ledger *l, int32_t partition, int64_t deadline_ms, struct why *reterr)
{
    struct partition_address address = get_address(l, partition);
    int64_t *offset = &l->offsets[partition], goal = -1;

    while (goal < 0 || *offset < goal) {
        const struct kf_fetch_response_partition_data *data;
        int64_t before = *offset;
        OWNED_ARENA a = { 0 };
        err_t e = partition_fetch(&address, before, FETCH_BYTES, goal < 0 ? 0 : TRANSACTION_WAIT_MS, &a,
                                  &data, reterr);

        if (e == ERR_OUT_OF_RANGE && before > 0) {
            /* The topic was truncated, or recreated by a cluster without topic ids. */
            l->cache = chunk_cache_discard(l->cache);
            forget_contents(l);
            return ERR_AGAIN;
        }
        if (!e)
            e = apply_response(l, partition, data, reterr);
        if (e)
            return e;
        if (goal < 0)
            goal = data->high_watermark;
        if (*offset < goal && clock_mono_ms() >= deadline_ms &&
            (*offset < data->last_stable_offset || clock_mono_ms() >= deadline_ms + REFRESH_MS)) {
            l->is_behind = *offset > before;
            return why(reterr, ERR_AGAIN, "%s-%d has been read up to offset %lld of %lld", l->topic,
                       partition, (long long)*offset, (long long)goal);
        }
    }
    return ERR_OK;
}

static err_t ensure_cache(struct ledger *l, struct why *reterr)
{
    if (l->cache && chunk_cache_get_failure(l->cache)) {
        log_event(LOG_WARN, "chunk_cache_rebuilt", "reason=\"%s\"", chunk_cache_get_failure(l->cache));
        l->cache = chunk_cache_free(l->cache);
    }
    if (l->cache)
        return ERR_OK;
    return chunk_cache_open(l->cache_path, l->topic_id, &l->cache, &l->offsets[STATE_CHUNKS], reterr);
}

err_t ledger_refresh(struct ledger *l, int32_t partitions, struct why *reterr)
{
    err_t e = partitions > STATE_CHUNKS ? ensure_cache(l, reterr) : ERR_OK;

    l->is_behind = false;
    for (int32_t i = 0; !e && i < partitions; i++)
        e = read_partition(l, i, clock_mono_ms() + REFRESH_MS, reterr);
    return e;
}

static struct state_key make_chunk_key(const struct mapping *m)
{
    return (struct state_key){ STATE_CHUNK, m->topic, m->partition, m->position->lineage, 0 };
}

static err_t find_chunk(const struct mapping *m, enum chunk_search search, int64_t offset, struct chunk *ret)
{
    const struct ledger *l = m->ctx;
    struct state_key key = make_chunk_key(m);

    return l->cache ? chunk_cache_find(l->cache, &key, search, offset, ret) : ERR_AGAIN;
}

bool ledger_get_mapping(struct ledger *l, struct str topic, int32_t partition, struct mapping *ret)
{
    OWNED_BUF key = { 0 };

    state_key_encode(&(struct state_key){ STATE_POSITION, topic, partition, 0, 0 }, &key);
    *ret = (struct mapping){ map_get(&l->positions, key.p, key.n), find_chunk, l, topic, partition };
    return ret->position != NULL;
}

int64_t ledger_get_position_ms(const struct mapping *m)
{
    return ((const struct kept_position *)m->position)->timestamp;
}

err_t ledger_append(struct ledger *l, int32_t partition, const struct record_list *records,
                    struct why *reterr)
{
    struct partition_address address = get_address(l, partition);
    struct cursor in = cursor_over(buf_slice(&records->bytes));
    struct slice key, value;
    err_t e = partition_append(&address, records, reterr);

    while (!e && record_list_next(&in, &key, &value)) {
        e = apply_record(l, partition, &(struct kf_record){ .key = key, .value = value });
        if (e)
            (void)why(reterr, e, "cannot update the cache of %s: %s", l->topic, err_text(e));
    }
    return e;
}

void ledger_list_obsolete(struct ledger *l, const struct mapping *m, int64_t log_start,
                          struct record_list *out)
{
    struct state_key key = make_chunk_key(m), found[OBSOLETE_CHUNKS_MAX];
    struct chunk kept;
    size_t n;

    /* The chunk that contains the log start stays, or else the newest (translate.h). */
    if (!find_chunk(m, CHUNK_BY_SOURCE, log_start, &kept))
        key.source_from = kept.source_from;
    if (!l->cache || chunk_cache_list_before(l->cache, &key, found, ARRAY_LEN(found), &n))
        return;
    for (size_t i = 0; i < n; i++) {
        OWNED_BUF bytes = { 0 };

        state_key_encode(&found[i], &bytes);
        record_list_add(out, buf_slice(&bytes), slice_make(NULL, 0));
    }
}

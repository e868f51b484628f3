/* The simulator's checks. They read the models' logs directly, and know each batch's outcome. A source
 * record's timestamp is its offset, which identifies its copy. */
#include "common/invariant.h"
#include "replicator/state/records.h"
#include "tests/sim/replicator_world.h"

struct reader {
    const struct model_log *log;
    size_t at;
    struct kf_records records;
    struct buf scratch;
    struct kf_record record;
};

static void close_reader(struct reader *r)
{
    buf_done(&r->scratch);
}

#define OWNED_READER __attribute__((cleanup(close_reader))) struct reader

static bool read_committed(struct reader *r)
{
    while (!r->records.left) {
        const struct model_batch *b = r->at < r->log->n ? &r->log->batches[r->at++] : NULL;

        if (!b || b->outcome == MODEL_OPEN)
            return false;
        if (b->outcome == MODEL_COMMITTED)
            MUST(kf_records_open(&b->batch, &r->scratch, 1 << 24, &r->records) == ERR_OK);
    }
    MUST(kf_records_next(&r->records, &r->record) == ERR_OK);
    return true;
}

static bool is_left_out(const struct world *w, const struct reader *source)
{
    const struct kf_record *record = &source->record;
    bool is_republished = !(source->log->batches[source->at - 1].batch.attributes & KF_ATTR_TRANSACTIONAL);

    return !record->key.p || record->value.n > w->clusters[REPLICATOR_TARGET].message_bytes_max ||
           (w->has_identical_names && record->headers_n && !is_republished);
}

/* Returns the number of records that are missing because the source deleted them, or -1 if the target is
 * incomplete. */
static int64_t compare_logs(struct world *w, int topic, int partition)
{
    OWNED_READER source = { .log = &w->clusters[REPLICATOR_SOURCE].logs[topic][partition] };
    OWNED_READER target = { .log = &w->clusters[REPLICATOR_TARGET].logs[topic][partition] };
    bool has_copy = read_committed(&target);
    int64_t lost = 0;

    while (read_committed(&source)) {
        const struct kf_record *a = &source.record, *b = &target.record;

        if (is_left_out(w, &source))
            continue;
        if (has_copy && b->timestamp == a->offset) {
            SIM_CHECK(&w->sim,
                      slice_eq(a->key, b->key) && slice_eq(a->value, b->value) &&
                          !a->value.p == !b->value.p && b->headers_n == a->headers_n + w->has_identical_names,
                      "the copy of %d-%d at %lld differs", topic, partition, (long long)a->offset);
            has_copy = read_committed(&target);
        } else if (a->offset < source.log->start) {
            lost++;
        } else {
            SIM_CHECK(&w->sim, !has_copy, "%d-%d has a copy of %lld where %lld belongs", topic, partition,
                      (long long)b->timestamp, (long long)a->offset);
            return -1;
        }
    }
    SIM_CHECK(&w->sim, !has_copy, "%d-%d has an extra copy of %lld", topic, partition,
              (long long)target.record.timestamp);
    return lost;
}

bool check_partition(struct world *w, int topic, int partition)
{
    return compare_logs(w, topic, partition) >= 0;
}

static bool is_about(const struct world *w, const struct kf_record *record, enum state_kind kind, int topic,
                     int partition)
{
    struct state_key key;

    MUST(state_key_decode(record->key, &key) == ERR_OK);
    return key.kind == kind && key.partition == partition &&
           str_is(key.topic, w->clusters[REPLICATOR_SOURCE].names[topic]);
}

static void check_chunk(struct world *w, const struct chunk *chunk, struct reader *copies, int64_t *covered)
{
    struct chunk_reader runs = chunk_read(chunk);
    struct run run;

    SIM_CHECK(&w->sim, chunk->source_from == *covered, "the chunks are not adjacent");
    *covered = chunk->source_to;
    while (chunk_next(&runs, &run))
        for (int64_t i = 0; i < run.length; i++)
            SIM_CHECK(&w->sim,
                      read_committed(copies) && copies->record.offset == run.target + i &&
                          copies->record.timestamp == run.source + i,
                      "the run at source offset %lld is wrong", (long long)run.source);
}

static void check_position(struct world *w, int topic, int partition)
{
    const struct model *target = &w->clusters[REPLICATOR_TARGET];
    OWNED_READER positions = { .log = &target->logs[WORLD_STATE_TOPIC][STATE_POSITIONS] };
    OWNED_READER chunks = { .log = &target->logs[WORLD_STATE_TOPIC][STATE_CHUNKS] };
    OWNED_READER copies = { .log = &target->logs[topic][partition] };
    struct position position = { .first_offset = -1 };
    int64_t covered;

    while (read_committed(&positions))
        if (is_about(w, &positions.record, STATE_POSITION, topic, partition))
            MUST(position_decode(positions.record.value, &position) == ERR_OK);
    covered = position.first_offset;
    while (read_committed(&chunks)) {
        struct cursor in = cursor_over(chunks.record.value);
        struct chunk chunk;

        MUST(chunk_decode(&in, &chunk));
        if (is_about(w, &chunks.record, STATE_CHUNK, topic, partition))
            check_chunk(w, &chunk, &copies, &covered);
    }
    check_chunk(w, &position.open, &copies, &covered);
    SIM_CHECK(&w->sim, !read_committed(&copies), "a copy in %d-%d is in no run", topic, partition);
    SIM_CHECK(&w->sim, compare_logs(w, topic, partition) <= position.lost_offsets + position.first_offset,
              "%d-%d lost more records than it reports", topic, partition);
}

void check_state(struct world *w)
{
    const struct model_log *log = &w->clusters[REPLICATOR_TARGET].logs[WORLD_STATE_TOPIC][STATE_POSITIONS];
    int64_t generation = 0;

    for (size_t i = 0; i < log->n; i++) {
        if (log->batches[i].outcome != MODEL_COMMITTED)
            continue;
        SIM_CHECK(&w->sim, log->batches[i].generation >= generation, "generation %lld committed after %lld",
                  (long long)log->batches[i].generation, (long long)generation);
        generation = log->batches[i].generation;
    }
    for (int i = 0; i < WORLD_TOPICS * MODEL_PARTITIONS; i++)
        check_position(w, i / MODEL_PARTITIONS, i % MODEL_PARTITIONS);
}

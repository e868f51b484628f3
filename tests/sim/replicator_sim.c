/* replicator_sim - the real copier between two model clusters, under faults (README.md). */
#include <stdio.h>

#include "api/replicator/status.h"
#include "common/invariant.h"
#include "common/json.h"
#include "tests/sim/replicator_world.h"

enum { MESSAGE_BYTES_MAX = 1500, FAULTY_MS = 60000, SETTLE_MS = 600000, TICK_MS = 20, SOURCE_PRODUCERS = 3 };

static struct {
    long long faults, batches, aborted, resolutions;
} totals;

static struct model_log *pick_log(struct world *w, int side, int topics)
{
    int64_t topic = sim_between(&w->sim, 0, topics - 1);

    return &w->clusters[side].logs[topic][sim_between(&w->sim, 0, MODEL_PARTITIONS - 1)];
}

static void put_record(struct world *w, struct kf_batch_builder *builder, int64_t offset, const char *topic)
{
    OWNED_MEM char *origin = mem_printf("target:%s", topic);
    struct kf_record_header header = { STR_LIT(REPLICATOR_ORIGIN_HEADER),
                                       slice_make(origin, strlen(origin)) };
    uint64_t value[MESSAGE_BYTES_MAX / 4];
    size_t n = sim_chance(&w->sim, 1) ? sizeof(value) : (size_t)sim_between(&w->sim, 0, 100);
    struct slice key = sim_chance(&w->sim, 1) ? slice_make(NULL, 0) : slice_make(&offset, sizeof(offset));

    for (size_t i = 0; i * sizeof(value[0]) < n; i++)
        value[i] = rng_next(&w->sim.rng);
    kf_batch_put(builder, offset, key, slice_make(n % 20 == 1 ? NULL : value, n % 20 == 1 ? 0 : n), &header,
                 sim_chance(&w->sim, 100));
}

static void write_source(struct world *w)
{
    struct model *source = &w->clusters[REPLICATOR_SOURCE];
    int64_t topic = sim_between(&w->sim, 0, WORLD_TOPICS - 1);
    struct model_log *log = &source->logs[topic][sim_between(&w->sim, 0, MODEL_PARTITIONS - 1)];
    int producer = (int)sim_between(&w->sim, 0, SOURCE_PRODUCERS - 1);
    int codec = sim_chance(&w->sim, 200) ? KF_CODEC_SNAPPY : KF_CODEC_NONE;
    struct kf_batch_builder builder;
    OWNED_BUF bytes = { 0 };

    if (log->producers[producer].open_offset >= 0 && sim_chance(&w->sim, 600)) {
        model_write_marker(source, log, producer, 0, sim_chance(&w->sim, 700));
        return;
    }
    if (sim_chance(&w->sim, 100)) /* as after compaction */
        log->end += sim_between(&w->sim, 1, 300);
    kf_batch_begin(&builder, &bytes, 0, 0, (int16_t)(codec | (producer ? KF_ATTR_TRANSACTIONAL : 0)));
    kf_batch_producer(&builder, producer, 0, 0);
    for (int64_t i = 0, n = sim_between(&w->sim, 1, 12); i < n; i++)
        put_record(w, &builder, log->end + i, source->names[topic]);
    MUST(kf_batch_end(&builder) == ERR_OK);
    model_append(source, log, buf_slice(&bytes), 0);
}

static void elect_leader(struct world *w, struct model_log *log)
{
    log->leader = (int32_t)sim_between(&w->sim, 0, MODEL_BROKERS - 1);
    log->epoch++;
}

static void end_outage(void *ctx, const struct sim_event *ev)
{
    elect_leader(ctx, ev->object);
}

static void inject_fault(struct world *w)
{
    struct process *p = &w->processes[sim_between(&w->sim, 0, WORLD_PROCESSES - 1)];
    int side = (int)sim_between(&w->sim, 0, 1), kind = (int)sim_between(&w->sim, 0, 8);
    struct model_log *log = pick_log(w, side, side ? MODEL_TOPICS : WORLD_TOPICS);
    int64_t lasting_us = sim_between(&w->sim, 10, sim_chance(&w->sim, 300) ? 30000 : 2000) * 1000;

    SIM_TRACE(&w->sim, "fault %d, side %d, for %lld ms", kind, side, (long long)lasting_us / 1000);
    totals.faults++;
    if (kind == 0) {
        process_start(p, ++w->generation);
    } else if (kind <= 2) {
        process_start(p, p->copier && kind == 1 ? p->generation : w->generation);
    } else if (kind == 3) {
        p->paused_until_us = w->sim.now_us + lasting_us;
    } else if (kind == 4) {
        elect_leader(w, log);
        w->clusters[side].coordinator = log->leader;
    } else if (kind <= 6) {
        log->leader = -1;
        sim_after(&w->sim, lasting_us, (struct sim_event){ .run = end_outage, .ctx = w, .object = log });
    } else if (kind == 7) {
        w->unreachable_until_us[side][sim_between(&w->sim, 0, MODEL_BROKERS - 1)] =
            w->sim.now_us + lasting_us;
    } else if (side == REPLICATOR_SOURCE && log->n) {
        log->start = sim_between(&w->sim, log->start, log->end);
    }
}

/* The transactional producers stand for an opposite replicator, and the other one republishes records. */
static void answer_questions(struct process *p, json_t *questions)
{
    const char *key;
    json_t *q;

    json_object_foreach (questions, key, q)
        json_object_update_new(q, json_pack("{s:b, s:I}", "isLoop", json_get_bool(q, "isTransactional"),
                                            "until", json_get_int(q, "offset") + 2000));
    copier_set_origins(p->copier, questions);
}

/* The operator skips the records that the target cannot take. No other problem may need a resolution. */
static void resolve_problems(struct world *w, struct process *p)
{
    json_t *report = copier_report(p->copier), *problem, *tokens = json_array();
    size_t i;

    json_array_foreach(json_object_get(report, "problems"), i, problem) {
        enum replicator_problem kind =
            replicator_problem_find(json_string_value(json_object_get(problem, "code")));
        const char *message = json_string_value(json_object_get(problem, "message"));

        SIM_TRACE(&w->sim, "generation %lld: %s", (long long)p->generation, message);
        if (kind == PROBLEM_RECORD_TOO_LARGE || kind == PROBLEM_RECORD_REJECTED)
            json_array_append(tokens, json_object_get(problem, "token"));
        else
            SIM_CHECK(&w->sim,
                      kind == PROBLEM_SOURCE_RECORDS_DELETED ||
                          (kind != PROBLEM_STATE_UNUSABLE && !json_object_get(problem, "token")),
                      "false problem: %s", message);
    }
    answer_questions(p, json_object_get(report, "origins"));
    totals.resolutions += (long long)json_array_size(tokens);
    if (json_array_size(tokens)) {
        json_object_set(w->spec, "resolutions", tokens);
        process_configure(p);
    }
    json_decref(tokens);
    json_decref(report);
}

static void run_tick(struct world *w)
{
    sim_run(&w->sim, w->sim.now_us + TICK_MS * 1000L);
    model_tick(&w->clusters[REPLICATOR_TARGET]);
    for (int i = 0; i < WORLD_PROCESSES && sim_ms(&w->sim) % 500 == 0; i++)
        if (w->processes[i].copier)
            resolve_problems(w, &w->processes[i]);
}

static bool is_at_rest(const struct world *w)
{
    for (int i = 0; i < MODEL_PRODUCERS; i++)
        if (w->clusters[REPLICATOR_TARGET].transactions[i].partitions)
            return false;
    return true;
}

/* Waits until all partitions but `offline` are complete. */
static void wait_for_copies(struct world *w, const struct model_log *offline)
{
    for (int64_t until_ms = sim_ms(&w->sim) + SETTLE_MS;;) {
        bool is_complete = offline || is_at_rest(w);

        for (int i = 0; i < WORLD_TOPICS * MODEL_PARTITIONS && is_complete; i++)
            is_complete =
                offline == &w->clusters[REPLICATOR_TARGET].logs[i / MODEL_PARTITIONS][i % MODEL_PARTITIONS] ||
                check_partition(w, i / MODEL_PARTITIONS, i % MODEL_PARTITIONS);
        if (is_complete)
            return;
        SIM_CHECK(&w->sim, sim_ms(&w->sim) < until_ms, "copying does not finish%s",
                  offline ? " while one partition is offline" : "");
        for (int i = 0; i < 3000 / TICK_MS; i++)
            run_tick(w);
    }
}

static void close_source_transactions(struct world *w)
{
    struct model *source = &w->clusters[REPLICATOR_SOURCE];

    for (int i = 0; i < WORLD_TOPICS * MODEL_PARTITIONS; i++)
        for (int producer = 0; producer < SOURCE_PRODUCERS; producer++)
            model_write_marker(source, &source->logs[i / MODEL_PARTITIONS][i % MODEL_PARTITIONS], producer, 0,
                               true);
}

static void create_world(struct world *w)
{
    static const char *const topics[2][MODEL_TOPICS] = { { "s.a", "s.b", REPLICATOR_STATE_TOPIC_PREFIX "r" },
                                                         { "a", "b", REPLICATOR_STATE_TOPIC_PREFIX "r" } };
    struct model *source = &w->clusters[REPLICATOR_SOURCE], *target = &w->clusters[REPLICATOR_TARGET];
    /* Half of the time, the target allows less than its configuration says. */
    int limit = sim_chance(&w->sim, 500) ? MESSAGE_BYTES_MAX : 4 * MESSAGE_BYTES_MAX;

    w->has_identical_names = sim_chance(&w->sim, 500);
    w->delay_us_max = sim_chance(&w->sim, 500) ? 2000 : 50000;
    w->loss_per_mille = (int)sim_between(&w->sim, 0, 50);
    model_init(source, &w->sim, "source");
    model_init(target, &w->sim, "target");
    memcpy((void *)source->names, (const void *)topics[1], WORLD_TOPICS * sizeof(source->names[0]));
    memcpy((void *)target->names, (const void *)topics[w->has_identical_names], sizeof(target->names));
    target->message_bytes_max = MESSAGE_BYTES_MAX;
    target->error_per_mille = (int)sim_between(&w->sim, 0, 60);
    w->limits = json_object();
    for (int i = 0; i < MODEL_TOPICS; i++)
        json_object_set_new(
            w->limits, target->names[i],
            json_pack("{s:i}", "maxMessageBytes", i < WORLD_TOPICS ? limit : MESSAGE_BYTES_MAX));
    w->spec = json_pack("{s:s, s:s, s:{s:s, s:s}, s:{s:s, s:s}, s:s, s:{s:[s], s:{s:s}, s:{s:s}}}", "id", "r",
                        "name", "r", "source", "alias", "s", "bootstrap", "model:1", "target", "alias", "t",
                        "bootstrap", "model:2", "targetCompressionType",
                        sim_chance(&w->sim, 300) ? "SNAPPY" : "NONE", "topicReplication", "topicsToReplicate",
                        ".*", "startingPosition", "type", "EARLIEST", "topicNameConfiguration", "type",
                        w->has_identical_names ? "IDENTICAL" : "PREFIXED_WITH_SOURCE_CLUSTER_ALIAS");
    json_object_set_new(w->spec, "keepSourceCompression", json_boolean(w->loss_per_mille % 2));
    for (int i = 0; i < WORLD_PROCESSES; i++)
        w->processes[i].world = w;
}

static void destroy_world(struct world *w)
{
    for (int i = 0; i < WORLD_PROCESSES; i++)
        process_kill(&w->processes[i]);
    while (sim_next(&w->sim))
        continue;
    for (int i = 0; i < WORLD_TOPICS * MODEL_PARTITIONS; i++) {
        const struct model_log *log =
            &w->clusters[REPLICATOR_TARGET].logs[i / MODEL_PARTITIONS][i % MODEL_PARTITIONS];

        for (size_t j = 0; j < log->n; j++) {
            totals.batches += log->batches[j].outcome == MODEL_COMMITTED;
            totals.aborted += log->batches[j].outcome == MODEL_ABORTED;
        }
    }
    model_done(&w->clusters[REPLICATOR_SOURCE]);
    model_done(&w->clusters[REPLICATOR_TARGET]);
    arena_done(&w->calls);
    json_decref(w->spec);
    json_decref(w->limits);
    sim_done(&w->sim);
}

/* The last stage has no faults, except that one partition of the target goes offline under load. */
static void finish(struct world *w)
{
    struct model_log *offline = pick_log(w, REPLICATOR_TARGET, WORLD_TOPICS);

    w->loss_per_mille = w->clusters[REPLICATOR_TARGET].error_per_mille = 0;
    process_start(&w->processes[0], ++w->generation);
    for (int i = 0; i < 31000 / TICK_MS; i++)
        run_tick(w);
    for (int i = 0; i < 100; i++) {
        write_source(w);
        run_tick(w);
        offline->leader = i < 50 ? offline->leader : -1;
    }
    close_source_transactions(w);
    wait_for_copies(w, offline);
    elect_leader(w, offline);
    wait_for_copies(w, NULL);
}

static uint64_t run_seed(uint64_t seed, bool verbose)
{
    struct world w = { .generation = 1 };
    int fault_per_mille;
    uint64_t hash;

    sim_init(&w.sim, seed, verbose);
    create_world(&w);
    fault_per_mille = (int)sim_between(&w.sim, 2, 20);
    process_start(&w.processes[0], w.generation);
    while (sim_ms(&w.sim) < FAULTY_MS) {
        if (sim_chance(&w.sim, 400))
            write_source(&w);
        if (sim_chance(&w.sim, fault_per_mille))
            inject_fault(&w);
        run_tick(&w);
    }
    finish(&w);
    check_state(&w);
    hash = w.sim.hash;
    destroy_world(&w);
    return hash;
}

static void print_totals(void)
{
    printf("replicator: %lld faults, %lld batches committed, %lld aborted, %lld resolutions\n", totals.faults,
           totals.batches, totals.aborted, totals.resolutions);
}

int main(int argc, char **argv)
{
    return sim_main(argc, argv, "replicator", run_seed, print_totals);
}

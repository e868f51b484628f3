/* copier_internal - the copier's state, shared by the files of this folder.
 *
 * A partition's records pass four offsets:
 *
 *   committed <= working <= built_offset <= fetch_offset
 *       acknowledged | in `outputs` | in `inputs`
 *
 * Topics, partitions and brokers live as long as the copier, so requests can point to them. */
#ifndef KLAMM_REPLICATOR_COPY_COPIER_INTERNAL_H
#define KLAMM_REPLICATOR_COPY_COPIER_INTERNAL_H

#include "api/kafka/errors.h"
#include "api/kafka/msg/metadata.h"
#include "api/replicator/status.h"
#include "common/invariant.h"
#include "common/map.h"
#include "replicator/copy/copier.h"
#include "replicator/copy/rebuild.h"
#include "replicator/state/records.h"

enum {
    SOURCE = REPLICATOR_SOURCE,
    TARGET = REPLICATOR_TARGET,
    READ_COMMITTED = 1,
    REQUEST_MS = 15000,
    RETRY_MS = 100,
    /* A failure that ends by itself within this time, such as a change of leader, is not reported. */
    PATIENCE_MS = 15000,
    TRANSACTIONAL_IDS = 8,
    /* After its transaction has been completing for this long, a transactional id is replaced. */
    BLOCKED_MS = 3000,
    CHUNKS_BYTES_MAX = 1 << 20, /* in one transaction */
    /* No fetch starts while the inputs exceed the first, and no batch is built while the outputs exceed the
     * second. */
    INPUT_BYTES = 12 << 20,
    OUTPUT_BYTES = 12 << 20,
    WINDOW_BYTES_MIN = 256 << 10,
    /* Brokers recognize a repeat of a producer's last five batches. */
    BATCHES_IN_FLIGHT_MAX = 5,
};

/* One fetch at a time. While one of a broker's fetchers waits for a round trip, the others receive. */
struct fetcher {
    bool is_fetching;
    int64_t fetch_at_ms, busy_until_ms;
    size_t window;     /* see request_adapt_window */
    size_t fetch_from; /* the index of the partition that the next fetch lists first */
};

struct broker {
    int32_t id;
    struct endpoint endpoint;
    bool is_listed, is_querying;
    int64_t query_at_ms, produce_at_ms;
    struct fetcher fetchers[FETCHERS];
    int next_fetcher;
    int produces; /* requests in flight */
};

/* A failure that has lasted since some time. */
struct trouble {
    int64_t since_ms; /* 0: none */
    char *reason;
};

struct cluster {
    char *id; /* once it has been verified */
    struct broker **brokers;
    size_t brokers_n;
    size_t candidate; /* which broker or bootstrap address serves metadata */
    bool is_refreshing, is_outdated, is_verified, is_refused;
    int64_t refreshed_ms, refresh_gap_ms, throttle_ms;
    char *wrong_id;
    struct trouble trouble;
};

struct leader {
    struct broker *broker; /* NULL: none */
    int32_t epoch, in_sync_n;
};

/* The memory of a Fetch response, which its inputs share. */
struct fetched {
    struct buf bytes;
    size_t references;
};

/* Data batches from the source, followed by offsets without data up to `next_offset`. */
struct input {
    struct list node;
    struct fetched *fetched; /* NULL if it never had batches */
    struct slice batches;    /* those that have not been built */
    int64_t next_offset;
    int32_t leader_epoch;
    bool is_loss; /* the source has deleted the offsets before `next_offset` */
    bool may_lack_tombstones;
};

/* Why a partition does not advance beyond `offset`. */
struct hold {
    enum replicator_problem problem;
    char *message; /* NULL: the partition is not held */
    int64_t offset;
    int64_t resume_offset; /* where a resolution continues; -1: there is no resolution */
    int64_t retry_at_ms;   /* INT64_MAX: never */
};

enum query { QUERY_NONE, QUERY_EPOCH, QUERY_EARLIEST, QUERY_LATEST, QUERY_WATERMARK };

struct origin_question {
    int64_t producer, offset, end_offset;
    int64_t asked_ms; /* 0: there is no question */
};

struct origin_answer {
    int64_t producer, from, until, expires_ms;
    enum record_origin origin;
};

struct partition {
    struct topic *topic;
    int32_t index;
    struct leader leaders[REPLICATOR_SIDES];
    struct trouble troubles[REPLICATOR_SIDES];
    struct hold hold;

    bool has_committed, has_working;
    struct position committed, working;
    struct list dirty_node; /* in `dirty` if the open transaction has changed `working` */
    int64_t start_offset;   /* for a partition without a position; -1: not known yet */

    const struct request *reading; /* the source request that includes it */
    int fetcher;                   /* while its broker has a backlog */
    enum query query;              /* needed after an OFFSET_OUT_OF_RANGE */
    int64_t fetch_offset, built_offset, read_at_ms;
    int32_t fetch_epoch, built_epoch;
    int32_t checked_epoch; /* the leader epoch in which the source is known not to be truncated */
    int32_t asked_epoch;   /* the leader epoch in the query in flight */
    int64_t end_offset;    /* the last stable offset */
    int64_t high_watermark, end_known_ms;
    int64_t unstable_since_ms;         /* `end_offset` has stayed below the high watermark; 0: no */
    int64_t goal_offset, goal_wall_ms; /* an end offset and its time, for `caught_up_ms` */
    bool is_starved;                   /* the last response had no room for its next batch */
    struct origin_question question;
    struct buf answers; /* struct origin_answer */
    int64_t withheld_since_ms; /* a way back has stopped before its first record; 0: no */
    bool is_approved;          /* that record may be copied */
    struct list inputs, ready_node;

    struct list outputs, writing_node;
    struct broker *sent_to;
    int32_t outputs_n, sequence, in_flight;
    bool is_added, has_written, must_resend, is_unanswered;
    int64_t write_at_ms, waiting_since_ms;
    /* Below this offset, a failure is likely: it gets transactions of its own, of few records. */
    int64_t suspect_until;
    int32_t suspect_records;

    int64_t pending_records, pending_bytes, pending_loop_records, oldest_timestamp;
};

/* The largest latency in each five seconds of the last minute. The zero struct has none. */
struct latency {
    struct {
        int64_t until_ms, max_ms;
    } periods[12];
};

struct topic {
    char *names[REPLICATOR_SIDES];
    struct uuid ids[REPLICATOR_SIDES];
    size_t number; /* in the order of discovery */
    bool is_listed[REPLICATOR_SIDES];
    bool is_selected; /* implies that the source lists it */
    bool is_deleted;  /* the filter selects it, and it has positions, but the source does not list it */
    bool is_new;      /* it appeared after the baseline */
    bool is_denied;   /* the target does not authorize describing it */
    bool has_switched;      /* its producers have passed the opposite replicator's cutover check */
    bool is_compacted_more; /* at the target, but not at the source */
    struct partition **partitions;
    int32_t partitions_n, selected_n;
    int64_t message_bytes_max, in_sync_min; /* 0: not known yet */
    int64_t tombstone_ms;                   /* the source's delete.retention.ms; -1: unknown */
    int64_t records, bytes;
    struct latency latency;
};

enum phase {
    PHASE_CHECK, /* reading the state, to see whether a successor exists */
    PHASE_INIT,  /* fencing earlier producers, which aborts their transaction */
    PHASE_CLAIM, /* writing the owner */
    PHASE_LOAD,  /* reading the state up to the claim */
    PHASE_COPY,
    PHASE_DRAIN, /* waiting for the records to be acknowledged */
    PHASE_STATE, /* writing the positions */
    PHASE_END,
    PHASE_FENCED,
    PHASE_BROKEN, /* the state cannot be used */
};

struct transaction {
    enum phase phase;
    uint64_t life; /* counts recoveries; responses of an earlier life are ignored */
    int slot;      /* the suffix of the transactional id */
    char *id;
    int64_t producer_id;
    int16_t producer_epoch;
    struct endpoint coordinator; /* no host: unknown */
    bool is_calling, has_begun, is_claim, is_end_repeated, was_probe;
    bool is_yielding; /* a successor exists, so the claim is aborted */
    json_t *baseline; /* written by this transaction; NULL: none */
    struct partition *probe;
    int64_t call_at_ms, began_ms, next_ms, heartbeat_ms, blocked_since_ms, backoff_ms;
    int64_t state_ms, commit_ms; /* when the last commit began, and how long it took */
    struct buf chunks; /* struct full_chunk */
    struct trouble trouble;
    bool is_denied;
};

struct full_chunk {
    const struct partition *partition;
    int32_t lineage;
    struct chunk chunk;
};

struct stored_state {
    struct topic topic;
    struct uuid topic_id;
    int64_t offset;       /* the positions before it are in `committed` */
    int64_t claim_offset; /* of this life's claim */
    int64_t next_write;   /* where this process's next batch must be appended */
    int64_t generation;
    json_t *baseline; /* NULL: none */
    struct replicator_filter *baseline_filter;
    bool has_owner, is_loaded;
    char *fault; /* in PHASE_BROKEN */
};

struct copier {
    struct copier_options o;
    const struct replicator_spec *spec;
    json_t *limits;
    int64_t now_ms, wall_ms, wake_ms, started_ms, started_wall_ms, sweep_ms, behind_until_ms;
    uint64_t edition;
    bool is_running, is_stopping, is_selection_current;
    struct cluster clusters[REPLICATOR_SIDES];

    struct topic **topics;
    size_t topics_n;
    struct map by_name[REPLICATOR_SIDES], by_source_id;
    struct partition **selected; /* those of a topic are adjacent */
    size_t selected_n;
    json_t *selection_problems;

    struct list ready, writing, dirty, requests;
    size_t input_bytes, output_bytes, output_window;
    struct rebuild_memory memory;
    struct transaction transaction;
    struct stored_state state;
    int64_t records, bytes, bytes_in, loop_records, failures;
};

/* One call in flight. `handle` gets a NULL message, and the reason, if the call failed. */
struct request {
    struct list node;
    struct copier *copier;
    void (*handle)(struct request *r, const void *msg, const char *failure);
    struct broker *broker;
    struct fetcher *fetcher;
    struct fetched *fetched; /* while its response is being handled */
    uint64_t life;
    err_t error;
    int64_t sent_ms;
    size_t bytes; /* of its records */
    enum query query;
    size_t partitions_n;
    struct partition **partitions;
};

/* copier.c */
/* Whether `at_ms` has come. If it has not, the copier steps again by then. */
bool copier_is_due(struct copier *c, int64_t at_ms);
void trouble_note(struct copier *c, struct trouble *t, const char *reason);
void trouble_clear(struct trouble *t);
bool trouble_has_lasted(const struct copier *c, const struct trouble *t, int64_t ms);

/* request.c */
struct request *request_new(struct copier *c, struct broker *broker,
                            void (*handle)(struct request *, const void *, const char *));
void request_add(struct request *r, struct partition *p);
/* Whether partition `i` is the first of a group with the same topic. */
bool request_starts_topic(const struct request *r, size_t i);
/* Sorts the partitions by topic. */
void request_sort(struct request *r);
/* Adapts a limit on the bytes in flight to the duration of `r`, so that neither a slow link nor a quota
 * makes requests and transactions time out. The limit starts at 0, and stays at most `max`. */
void request_adapt_window(const struct request *r, bool is_throttled, size_t max, size_t *window);
void request_free(struct request *r);
err_t request_connect(struct copier *c, int side, enum lane lane, const struct endpoint *to,
                      struct why *reterr);
/* Moves `r`. If the call cannot be sent, `handle` is called before this returns. */
void request_send(struct request *r, int side, enum lane lane, const struct endpoint *to, int16_t api_key,
                  int16_t version_max, const void *msg);

/* cluster.c */
void cluster_step(struct copier *c, int side);
/* An address that has served metadata. */
const struct endpoint *cluster_endpoint(const struct copier *c, int side);
bool clusters_are_verified(const struct copier *c);
void cluster_update_topic(struct copier *c, int side, struct topic *t,
                          const struct kf_metadata_response_metadata_response_topic *described);
void cluster_done(struct cluster *cluster);

/* selection.c */
void selection_update(struct copier *c, const struct kf_metadata_response *source);
bool selection_has_baseline(const struct copier *c);
/* The caller owns the result. */
json_t *selection_make_baseline(const struct copier *c);
/* Moves `baseline`. Returns false if it is malformed. */
bool selection_set_baseline(struct copier *c, json_t *baseline);

/* partition.c */
struct topic *topic_get(struct copier *c, struct str source_name);
void topic_read_limits(const struct copier *c, struct topic *t);
void topic_done(struct copier *c, struct topic *t);
struct partition *topic_get_partition(struct topic *t, int32_t index);
/* NULL if the topic or the partition is unknown. */
struct partition *topic_find_partition(const struct topic *t, int32_t index);
/* Drops a reference. NULL is fine. */
void fetched_release(struct copier *c, struct fetched *f);
void partition_queue_input(struct copier *c, struct partition *p, struct input *in);
void partition_free_input(struct copier *c, struct partition *p, struct input *in);
/* Discards what has been fetched but not built. */
void partition_drop_inputs(struct copier *c, struct partition *p);
void partition_free_output(struct copier *c, struct partition *p);
/* Continues reading at the working position. */
void partition_seek(struct copier *c, struct partition *p);
/* Discards all that is not committed. */
void partition_rewind(struct copier *c, struct partition *p);
void partition_mark_dirty(struct copier *c, struct partition *p);
/* Stops the partition at its built offset, and tries again after `retry_ms`, or never if that is -1. */
void partition_hold(struct copier *c, struct partition *p, enum replicator_problem problem,
                    int64_t resume_offset, int64_t retry_ms, const char *format, ...)
    __attribute__((format(printf, 6, 7)));
void partition_release(struct partition *p);
bool partition_is_recreated(const struct partition *p, int side);
/* Whether its metadata, position and hold allow copying now. */
bool partition_can_copy(const struct copier *c, const struct partition *p);
bool partition_is_suspect(const struct partition *p);

/* positions.c */
/* Starts new partitions and applies resolutions. Only in PHASE_COPY. */
void positions_sweep(struct copier *c);
/* Appends the partition's problems, with their tokens. */
void positions_describe(const struct copier *c, const struct partition *p, json_t *problems);
void positions_describe_topic(const struct topic *t, json_t *problems);

/* fetch.c, offsets.c */
void fetch_step(struct copier *c, struct broker *broker);
/* Handles an error that a source request returned for the partition. */
void fetch_fail_partition(struct copier *c, struct partition *p, int16_t error, const char *reason);
/* Ends a source request: fails the partitions that its response did not include. */
void fetch_fail_remaining(struct request *r, const char *failure);
void offsets_step(struct copier *c, struct broker *broker);

/* origins.c */

/* `offset` is the first in the batch that remains to be copied. */
enum record_origin origins_find(const struct copier *c, const struct partition *p,
                                const struct kf_batch *batch, int64_t offset);
/* Asks about the record at the built offset, which is in `batch`. The partition waits for the answer. */
void origins_ask(struct copier *c, struct partition *p, const struct kf_batch *batch);
void origins_forget(struct partition *p);
/* The caller owns the result. */
json_t *origins_list_questions(const struct copier *c);

/* build.c */
/* Builds batches from the inputs. Only in PHASE_COPY. */
void build_step(struct copier *c);
/* Queues the owner record, or the changed positions, the full chunks and perhaps the baseline. */
void build_state(struct copier *c);

/* produce.c */
void produce_step(struct copier *c);

/* transaction.c */
void transaction_step(struct copier *c);
void transaction_set_slot(struct copier *c, int slot);
/* Abandons the open transaction. */
void transaction_abandon(struct copier *c);
/* The same, because of a failure that is not one partition's. */
void transaction_fail(struct copier *c, const char *reason);
/* Notes a failure after which the same call is repeated. */
void transaction_retry(struct copier *c, int16_t error, const char *reason);
/* Whether a call to the coordinator can be sent now. Finds the coordinator if necessary. */
bool transaction_can_call(struct copier *c);
void transaction_call(struct request *r, int16_t api_key, int16_t version_max, const void *msg);
/* Starts handling the response to such a call. Returns false if it is obsolete or has failed. */
bool transaction_receive(struct request *r, const void *msg, const char *failure);

/* recovery.c */
void recovery_step(struct copier *c);
/* The caller owns the result. */
json_t *recovery_make_owner(const struct copier *c);

/* report.c */
void latency_note(struct latency *l, int64_t now_ms, int64_t ms);

#endif

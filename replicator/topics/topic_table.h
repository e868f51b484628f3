/* topic_table - the state of the topic_sync thread: the topics that the target needs, and their problems. */
#ifndef KLAMM_REPLICATOR_TOPICS_TOPIC_TABLE_H
#define KLAMM_REPLICATOR_TOPICS_TOPIC_TABLE_H

#include "api/kafka/cluster.h"
#include "api/replicator/status.h"
#include "replicator/shared/board.h"
#include "replicator/topics/config_rules.h"
#include "replicator/topics/guard_rules.h"

/* The most topics in one request, and how long a broker may work on it. */
enum { BATCH_TOPICS_MAX = 100, BROKER_TIMEOUT_MS = 8000 };

/* A topic has at most one problem from each step. It lasts until that step examines the topic again. */
enum topic_step { STEP_CREATION, STEP_LIMITS, STEP_CONFIGS, STEP_ACLS, TOPIC_STEPS };

enum topic_presence { PRESENCE_UNKNOWN, PRESENCE_MISSING, PRESENCE_EXISTS };

/* A step's change that guard.h has not permitted. */
struct change_hold {
    bool is_waiting; /* for facts about the topic */
    json_t *problem; /* while it needs approval */
    uint64_t digest, token;
    int64_t settled_ms; /* when the last approved change is visible */
};

struct synced_topic {
    char *name; /* at the source; NULL for the state topic */
    char *target_name;
    int32_t wanted_partitions;
    enum topic_presence presence; /* this and the next two describe the target */
    int32_t partitions;
    struct uuid id;
    int64_t incomplete_since_ms; /* 0 while it has all partitions and its limits */
    json_t *limits;              /* NULL: the copier must not write to it */
    struct config_history history;
    bool has_synced_configs, has_synced_acls; /* at least one attempt was made */
    json_t *problems[TOPIC_STEPS];
    struct change_hold holds[TOPIC_STEPS];
    struct topic_facts facts;
    bool is_surveyed, is_copied;     /* `facts` says which sides are copies; the lag is zero */
    int64_t inquiry_ms, answered_ms; /* the first is also the id of the open inquiry, or 0 */
    json_t *preview;                 /* the result that finishing would have, or NULL */
};

struct topic_table {
    struct board *board;
    struct settings *settings;
    struct kf_cluster *sessions[REPLICATOR_SIDES];
    struct synced_topic state;
    struct synced_topic **topics;
    size_t topics_n;
    int32_t target_brokers;
    bool is_source_reachable, is_fenced, has_new_inquiry;
    struct config_context context; /* `reference` is NULL until this round has read the state topic's */
    struct map seen_acls;
    json_t *acl_problem; /* one that concerns all topics */
    json_t *blocks, *finish;    /* as in the status */
    json_t *unconfirmed_blocks; /* by topic: sent, but the brokers may not show them yet */
};

struct topic_table topic_table_make(struct board *board);
void topic_table_done(struct topic_table *t);
/* Takes the current settings, and the list of topics from BOARD_COPY. Returns whether the clusters are
 * verified. */
bool topic_table_refresh(struct topic_table *t);
/* Posts BOARD_TOPICS. */
void topic_table_post(struct topic_table *t);
bool topic_table_is_stopping(const struct topic_table *t);

/* Forgets what is known about a target topic that was deleted. */
void topic_forget_target(struct synced_topic *topic);
/* Whether a transient error has lasted long enough to be reported. */
bool topic_is_overdue(const struct topic_table *t, const struct synced_topic *topic);

/* Replaces `*slot`. `topic` is the name at the source, or NULL. */
void problem_set(json_t **slot, enum replicator_problem problem, const char *topic, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
void problem_clear(json_t **slot);
void hold_clear(struct change_hold *hold);
void topic_report_denial(struct synced_topic *topic, enum topic_step step, enum replicator_side side,
                         const char *operation);
/* A broker's error code with its message, if any. */
const char *describe_broker_error(int16_t code, struct str message, struct arena *a);
/* These return {error}, as in api/replicator/handover.h. `verb` is "Describe" or "Alter". */
json_t *make_error_result(const char *text);
json_t *make_refusal_result(enum replicator_side side, const char *verb, int16_t code, struct str message);

#endif

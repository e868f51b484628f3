/* store - what klammd knows: wanted and observed, in memory for reading, in SQLite for keeping.
 *
 *   cluster 1 -- n process (one broker or controller, placed on a node)
 *           1 -- n operation
 *   configuration 1 -- n revision
 *   node, token
 *
 * Readers look at the structs; whoever changes one, changes it between store_begin and
 * store_commit and hands it to store_put_*. When a commit fails, memory and disk disagree and
 * the store is broken: klammd must stop and read anew. SQLite in WAL mode with synchronous=FULL:
 * what is committed is there after a power cut. Whatever is put and is another than before leaves an event in
 * its cluster's history (event.h). Owned by one thread. */
#ifndef KLAMM_CONTROLPLANE_STORE_STORE_H
#define KLAMM_CONTROLPLANE_STORE_STORE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "api/agent/encryption.h"
#include "api/agent/firewall.h"
#include "api/agent/isolation.h"
#include "api/agent/throughput.h"
#include "common/err.h"
#include "common/list.h"
#include "common/mem.h"
#include "common/slice.h"
#include "common/version.h"
#include "controlplane/scaling/forecast.h"
#include "controlplane/scaling/hour.h"
#include "controlplane/spec/cluster_spec.h"
#include "controlplane/store/agenda.h"
#include "controlplane/store/documents.h"

struct cluster_view;
struct store;

/* MSK's names of these are in store_cluster_state_name. */
enum cluster_state {
    CLUSTER_CREATING,
    CLUSTER_ACTIVE,
    CLUSTER_DELETING,
    CLUSTER_FAILED,
    CLUSTER_HEALING,
    CLUSTER_UPDATING,
    CLUSTER_REBOOTING,
    CLUSTER_STATES,
};
enum process_kind { PROCESS_CONTROLLER, PROCESS_BROKER };
enum process_wanted { WANTED_RUN, WANTED_GONE, WANTED_STOPPED };
enum process_seen { SEEN_NOTHING, SEEN_STARTING, SEEN_RUNNING, SEEN_STOPPED, SEEN_FAILED, SEEN_GONE };
enum operation_state { OPERATION_PENDING, OPERATION_IN_PROGRESS, OPERATION_COMPLETE, OPERATION_FAILED };

/* How far something has come since it was begun; of reconcile/progress.c alone, not stored. */
struct progress {
    int64_t of;                   /* the serial of the operation that it is measured for; 0: none */
    int64_t revision;             /* what it is about: a newer one begins anew */
    int64_t at_ms;                /* when it came further last, by the monotonic clock; 0: never looked at */
    int64_t rank, left, bytes;    /* the best that was seen */
};

struct cluster {
    struct list node;             /* in the store, oldest first */
    struct store *store;
    char *arn, *name;
    char *uuid;                   /* the ARN's last part; names directories on nodes */
    char *kafka_id;               /* 22 characters, as Kafka's cluster.id */
    char *current_version;        /* MSK's optimistic lock */
    enum cluster_state state;
    char *state_code, *state_message; /* of FAILED, and of a wait; NULL when there is nothing to say */
    int64_t created_ms;
    int32_t brokers_n;
    const json_t *spec;           /* cluster_spec.h; only store_replace_spec changes it */
    struct cluster_spec parsed;   /* read it with cluster_get_spec; not stored */
    json_t *tags;                 /* object of strings */
    json_t *scaling;              /* of its storage, by itself: an object, what is in it fleet/grow.h says */
    char *scaling_refusal;        /* why it does not grow though it should, or NULL; not stored */
    int64_t scaling_refused_ms;   /* since when; not stored */
    struct why log_delivery_failure; /* "s3://BUCKET: reason" (logs/delivery.h), or empty; not stored */
    char *policy, *policy_version; /* the text of its resource policy; NULL: none */
    struct list processes;        /* by kind and id */
    struct operation *newest;     /* of its operations, NULL: none; not stored */
    json_t *rebalance;            /* the newest wish (controlplane/fleet/rebalance.h), or NULL: none ever */
    struct progress progress;     /* of its rebalance */
    json_t *verification;         /* the newest (fleet/replicas/verification.h), or NULL; not stored */
    json_t *handed;               /* what all its brokers are handed (admission.h); not stored */
    int64_t handed_of[4];         /* of what that was made */
    struct {                      /* the revisions of its files in (since, until] only granted access */
        int64_t since, until;
    } granted;                    /* not stored */
    struct agenda_item agenda;    /* marks.h; not stored, like the next five */
    int64_t changes;              /* counts the stored changes that it depends on */
    struct list rebalancing;      /* in store_rebalancing */
    struct {                      /* a hash of what its firewall rules depend on, as of `changes` */
        int64_t changes;
        uint64_t hash;
    } firewall;
    uint64_t records_hash;        /* of its DNS records */
    int64_t health_due_ms;        /* when health/monitor.h assesses it next, by the monotonic clock */
    bool lives;                   /* a process of it was seen since klammd's start, not gone; not stored */
    int64_t refused_ms;           /* when its history told of a refused call last; not stored */
    struct {                      /* as its newest event has it; of event.c alone */
        bool known, rebalance_over;
        enum cluster_state state;
        char *code, *message, *policy_version, *growth;
        json_t *tags;
        int64_t rebalance;
    } told;
};

enum { PROCESS_INCARNATION_BYTES = 40 };

struct process {
    struct list node;             /* in the cluster */
    struct cluster *cluster;
    enum process_kind kind;
    int32_t node_id;              /* Kafka's node.id */
    char *host;                   /* name of the node that it is placed on */
    struct process *next_on_host; /* placement.h */
    char *zone, *subnet_id, *address;
    enum process_wanted wanted;
    int64_t revision;             /* of the last change of what is wanted */
    int64_t restart;              /* of the newest restart asked for, 0: none */
    enum process_seen seen;
    char *reason;                 /* what the agent says of a failure, or NULL */
    char *said;                   /* the same, as last told: a process may fail for another one. Not stored */
    int64_t added_ms;
    int64_t used_bytes, total_bytes; /* of its volume; total 0: not known. Not stored */
    int64_t replicas;                /* that it holds, as last told; 0: none, or not known. Not stored */
    int64_t files_revision;          /* of the files that it has, as last told; not stored */
    int64_t applied_revision;        /* of the files that it enforces, as last reported; not stored */
    bool confirms;                   /* it is known to report that (api/agent/messages.h); not stored */
    int64_t identities_left_out;     /* of its IAM file (fleet/security/book_handout.h); not stored */
    struct {                         /* the confirmation that fleet/handing.c is waiting for; not stored */
        int64_t revision, since_ms;
    } awaited;
    bool ahead;                      /* seen so (api/agent/messages.h); not stored */
    bool buried;                     /* seen gone by a wish that is not stored (fleet/strays.h); not stored */
    json_t *problems;                /* of its replicas (api/agent/replicas.h); NULL: unknown. Not stored */
    struct cluster_view *view;       /* api/agent/cluster_view.h; NULL: none. Not stored */
    bool is_down;                    /* it has exited and is not serving again yet; not stored */
    bool writes_stopped, writes_known; /* for lack of space on its node; not stored */
    struct isolation_report isolation; /* reported.h; not stored */
    char version[VERSION_BYTES];     /* reported.h; not stored */
    struct {                         /* the newest event that its agent has reported; not stored */
        char incarnation[PROCESS_INCARNATION_BYTES];
        int64_t number;
    } last_event;
    struct throughput throughput;    /* its I/O limit, as last reported; not stored */
    struct forecast forecast;        /* not stored */
    struct {                         /* of its volume (fleet/encryption/status.h); not stored */
        struct seen_encryption seen;
        char host[65];               /* the node that reported it; "": none has */
        int64_t copied_ms;           /* when a conversion last made progress, by the monotonic clock */
    } encryption;
    struct hour *hour;               /* NULL: it has told no figures; not stored */
    struct progress progress;
    int64_t proven;                  /* the restart after which it was seen to take requests; not stored */
    int proofs;                      /* that were tried in vain since; not stored */
    struct {                         /* as above */
        bool known;
        enum process_seen seen;
        char *host;
        int64_t revision, restart;
    } told;
};

struct operation {
    struct list node;             /* in struct operations: `cached` if `is_cached`, and otherwise `kept` */
    bool is_cached;
    int64_t serial;               /* unique in this store, unlike its address */
    char *arn, *cluster_arn, *type, *step, *error_code, *error_message;
    enum operation_state state;
    int64_t created_ms, ended_ms; /* ended 0: not yet */
    json_t *source, *target;      /* what of the cluster changes, as MSK's MutableClusterInfo; objects */
    json_t *plan;                 /* an object; what is in it, reconcile/plan.h says */
    struct {                      /* as above */
        bool known;
        enum operation_state state;
        char *step;
    } told;
};

struct configuration {
    struct list node;
    char *arn, *name, *description; /* description may be NULL */
    json_t *kafka_versions;         /* list of texts */
    int64_t created_ms;
    struct list revisions;          /* from 1 on, never empty once it is stored; they never change */
};

struct configuration_revision {
    struct list node;
    int32_t number;
    char *description;              /* may be NULL */
    char *properties;               /* the text of server.properties, checked */
    int64_t created_ms;
};

enum { NODE_ID_MAX = 32 };

struct node {
    struct list node;
    char *name, *zone;
    int64_t cpus, memory_bytes, disk_bytes;
    int64_t joined_ms;
    int64_t removed_ms;           /* not 0: given up for good, a tombstone that no agent comes back from */
    int64_t silent_since_ms;      /* by the monotonic clock; not stored */
    /* For fleet/liveness.h, by the monotonic clock, and not stored: its last report, since when klammd has
     * been expecting reports, and whether the agent has closed its poll since the last report. */
    int64_t reported_ms, expected_ms;
    bool has_hung_up;
    int64_t probed_ms;            /* the last fleet_answer_poll; not stored */
    int64_t revision;             /* the newest of what is wanted on it */
    /* Whose word counts (reconcile/node.h): the data directory that its agent has, "": not known yet; and,
     * not stored, the run of it that has asked last, and the number of its newest report. */
    char installation[NODE_ID_MAX + 1], instance[NODE_ID_MAX + 1];
    int64_t report;
    /* It has polled; it can be asked to prove a process, and to examine itself. Not stored. */
    bool heard, proves, examines;
    bool verifies;                /* it supports api/agent/replicas.h; not stored */
    bool transfers;               /* it supports api/agent/transfer.h; not stored */
    bool sends_logs;              /* it supports api/agent/logs.h; not stored */
    int administers;              /* so many operations of api/agent/admin.h it knows; not stored */
    char limits[200], volumes[200]; /* as its agent says them (api/agent/messages.h); not stored */
    struct isolation_report isolation; /* reported.h; not stored */
    char version[VERSION_BYTES];  /* of its agent (reported.h); not stored */
    struct firewall_status firewall; /* not stored */
    uint64_t firewall_hash;       /* of what its stored policy digest depends on; not stored */
    void *session;                /* of fleet: not stored */
    struct agenda_item agenda;    /* marks.h; not stored */
    bool is_silent;               /* the loop has noticed that its agent has no poll open; not stored */
    bool is_awaited;              /* a step has found it between two polls; not stored */
    struct {                      /* fleet/heartbeats.h; not stored */
        int64_t tag, until_ms;
        int64_t revision, revocations; /* that the agent has received with the tag */
        bool is_poll_due;
    } heartbeat;
    int64_t told_removed_ms;      /* as above */
};

/* Opens or creates `path` (0600), migrates, checks, loads all. ERR_UNSUPPORTED for a schema newer than
 * this klammd, ERR_CORRUPT, ERR_BUSY, ERR_NO_SPACE, ERR_IO: `reterr` says which. */
err_t store_open(const char *path, struct store **ret, struct why *reterr);
/* Whether there is room for what a transaction writes. Without it nothing may be begun: a commit
 * that fails ends klammd. A store that was opened on a full disk can be read, and is opened anew
 * here when there is room. */
bool store_has_room(struct store *s);
/* Why nothing may be begun, a sentence; NULL: it may. Beside a full disk: store_hold, and store_replace
 * (copy.h). */
const char *store_trouble(struct store *s);
/* Nothing may be begun from here on, for a reason of the caller's. */
void store_hold(struct store *s, const char *reason);
/* Returns the reason if the store is broken, and otherwise NULL. */
const char *store_get_failure(const struct store *s);
/* NULL is fine. */
struct store *store_free(struct store *s);
DEFINE_OWNED(store)

/* A copy in memory that is never written anywhere: begin, put and commit change the copy alone. Operations
 * that are over are left out, join tokens too. What is not stored (node->session) is copied as it is. */
struct store *store_fork(struct store *s);

struct list *store_clusters(struct store *s);
struct list *store_nodes(struct store *s);
struct cluster *store_cluster(struct store *s, struct str arn);
struct cluster *store_cluster_named(struct store *s, struct str name);
struct cluster *store_cluster_by_uuid(struct store *s, struct str uuid);
/* The clusters that may have a rebalance under way. Callers can remove those that have none. */
struct list *store_rebalancing(struct store *s);
/* May read the database. operations.h says how long the result is valid. */
struct operation *store_operation(struct store *s, struct str arn);
struct operation *store_active_operation(struct store *s, const struct cluster *c);
struct node *store_node(struct store *s, struct str name);
struct process *store_process(struct store *s, struct str id); /* "<uuid>/broker-1" */
char *store_process_id(const struct process *p);               /* the caller frees */

/* New objects in memory, on their lists; texts are copied, `spec` and `tags` are taken over. */
struct cluster *store_cluster_new(struct store *s, const char *arn, const char *name, json_t *spec,
                                  json_t *tags);
struct process *store_process_new(struct cluster *c, enum process_kind kind, int32_t node_id);
struct operation *store_operation_new(struct store *s, const char *arn, const char *cluster_arn,
                                      const char *type);
struct node *store_node_new(struct store *s, const char *name, const char *zone);

/* Its pointers are valid until the spec is replaced. Debug builds assert that it matches the JSON. */
const struct cluster_spec *cluster_get_spec(const struct cluster *c);
/* Both take over their last argument, and need store_put_cluster afterwards. The second one replaces the spec
 * with the result of cluster_spec_copy_with. */
void store_replace_spec(struct cluster *c, json_t *spec);
void store_set_spec(struct cluster *c, const char *path, json_t *value);

/* Configurations: model as above, functions in configuration.c. */
struct list *store_configurations(struct store *s);
unsigned store_configurations_n(struct store *s);
struct configuration *store_configuration(struct store *s, struct str arn);
struct configuration *store_configuration_named(struct store *s, const char *name);
const struct configuration_revision *store_configuration_latest(const struct configuration *k);
const struct configuration_revision *store_configuration_revision(const struct configuration *k, long number);
struct configuration *store_configuration_new(struct store *s, const char *arn, const char *name);
/* The next number; `properties` is copied. */
struct configuration_revision *store_configuration_revision_new(struct configuration *k,
                                                                const char *properties);

/* Of fleet/strays.h: an object, lists by the names of nodes, borrowed; not stored. */
json_t *store_strays(struct store *s);

/* Returns the IAM entities of one `kind`, such as "user", as a borrowed object that maps names to documents.
 * controlplane/aws/iam/iam.h describes the documents. */
json_t *store_identities(struct store *s, const char *kind);
/* A number that grows with each change of an identity or of a cluster's policy or tags, and with each
 * start of klammd; less than 2^48. */
int64_t store_access_revision(const struct store *s);

void store_begin(struct store *s);
void store_put_cluster(struct store *s, const struct cluster *c);
/* cluster->scaling alone. */
void store_put_scaling(struct store *s, const struct cluster *c);
void store_put_process(struct store *s, const struct process *p);
void store_put_operation(struct store *s, struct operation *o);
void store_put_node(struct store *s, const struct node *n);
/* Once, when it is new. */
void store_put_configuration(struct store *s, const struct configuration *k);
void store_put_configuration_revision(struct store *s, const struct configuration *k,
                                      const struct configuration_revision *r);
/* Removes it with its revisions, from disk and memory. */
void store_remove_configuration(struct store *s, struct configuration *k);
/* The document is taken over; one that has the name is replaced. */
void store_put_identity(struct store *s, const char *kind, const char *name, json_t *document);
void store_remove_identity(struct store *s, const char *kind, const char *name);
/* Its `rebalance`, which is there. */
void store_put_rebalance(struct store *s, struct cluster *c);
/* Removes it with its processes, from disk and memory; its operations stay. */
void store_remove_cluster(struct store *s, struct cluster *c);
void store_remove_process(struct store *s, struct process *p);
/* ERR_IO, ERR_NO_SPACE, ERR_BUSY, ERR_CORRUPT: the store is broken from here on. Nothing put: no write. */
err_t store_commit(struct store *s, struct why *reterr);

/* A revision larger than all before, also those that an older copy of the store knows nothing of; kept with
 * the next commit. */
int64_t store_next_revision(struct store *s);
/* The newest one. */
int64_t store_revision(const struct store *s);
/* The newest one as the store was opened: what was given out since is all known here. */
int64_t store_opened_revision(const struct store *s);

/* One-time join tokens; only their SHA-256 is kept. */
void store_put_token(struct store *s, const char *token_hash, int64_t expires_ms);
/* True for the first taker of a token that has not expired, and to the same taker again for
 * STORE_TOKEN_AGAIN_MS (no longer than the token lives): the answer may have been lost. */
enum { STORE_TOKEN_MS = 3600 * 1000, STORE_TOKEN_AGAIN_MS = 600000 };
bool store_take_token(struct store *s, const char *token_hash, const char *taker, int64_t now_ms);
/* What has become of a token, for a day after its end. `ret_taker`: who has taken it, the caller's; NULL:
 * nobody. False: there is none, or it cannot be read. */
bool store_find_token(struct store *s, const char *token_hash, int64_t *ret_expires_ms, char **ret_taker);

/* Replaces a text member by a copy; NULL is fine. */
void store_set_text(char **member, const char *text);
/* Replaces a JSON member by `value`, which is taken over. */
void store_set_json(json_t **member, json_t *value);

const char *store_cluster_state_name(enum cluster_state s);
const char *store_operation_state_name(const struct operation *o);
const char *store_process_kind_name(enum process_kind k);
const char *store_seen_name(enum process_seen s);
bool store_seen_parse(const char *text, enum process_seen *ret);

#endif

/* shards - the partitions of a state topic that this broker leads, each with a core that holds its
 * state. Groups, transactions and share groups keep theirs alike:
 *
 *   lead --a new core--> loading, bounded work a turn --> served --lead lost--> let go, core and
 * all
 *
 * A key belongs to one partition (internal_topics.h). Owned by the reactor. */
#ifndef KLAMM_BROKER_COORDINATOR_SHARDS_H
#define KLAMM_BROKER_COORDINATOR_SHARDS_H

#include "broker/coordinator/log_loader.h"
#include "broker/replica/replicas.h"
#include "broker/server/waits.h"

struct broker;
struct shards;

/* One led partition; the first member of its coordinator's own struct. */
struct shard {
    struct shards *all;
    struct partition *p;
    bool active; /* all of its log is loaded: it is served */
    struct log_load load;
    struct append_wait made; /* until its log takes appends: it is new */
    struct buf batch; /* scratch of whoever appends to it */
};

/* What differs between the coordinators. */
struct shard_kind {
    const char *topic;
    const char *loaded, *not_loaded, *skipped; /* events of the log */
    const char *items;                         /* what `count` counts */
    /* A zeroed one with a core of its own. */
    struct shard *(*make)(struct broker *b);
    /* One record of the log into the core. An error skips it, and is said. */
    err_t (*record)(struct shard *sh, const struct kf_record *r);
    void (*control)(struct shard *sh); /* a control batch, load.batch; NULL: passed over */
    size_t (*count)(struct shard *sh);
    void (*serve)(struct shard *sh); /* it is active from now on; NULL: nothing to do */
    /* The lead is lost: frees `sh`, which is not found any more. Who waits for the high watermark
     * has been told already (waits.h). */
    void (*drop)(struct shard *sh);
};

struct shards {
    struct broker *b;
    const struct shard_kind *kind;
    struct shard **of; /* by partition; NULL: not led here */
    int32_t n;
    struct log_loader loader;
};

/* `k` is kept. */
void shards_init(struct shards *s, struct broker *b, const struct shard_kind *k);
/* No partition is led any more. */
void shards_done(struct shards *s);

/* `p`, any partition, is led here; is not any more. Idempotent. */
void shards_lead(struct shards *s, struct partition *p);
void shards_stop(struct shards *s, const struct partition *p);

/* The shard of `p`, any partition; NULL. */
struct shard *shards_of(const struct shards *s, const struct partition *p);
/* The one that has `key`, or NOT_COORDINATOR, or COORDINATOR_LOAD_IN_PROGRESS. */
int16_t shards_find(const struct shards *s, struct str key, struct shard **ret);
/* For a request: also NOT_COORDINATOR when another broker may have taken over (LEADERSHIP_DOUBTED). */
int16_t shards_find_current(const struct shards *s, struct str key, struct shard **ret);
/* Whether a listing would be incomplete or stale: a shard is loading, or its leadership is doubted. */
bool shards_any_unready(const struct shards *s);
/* The active ones from `*at` on; NULL ends. `*at` is where it stands. */
struct shard *shards_next(const struct shards *s, int32_t *at);

#endif

/* tier - the world of tier_sim.c. */
#ifndef KLAMM_TESTS_SIM_TIER_H
#define KLAMM_TESTS_SIM_TIER_H

#include "broker/tier/tier_core.h"
#include "tests/sim/sim.h"

enum {
    REPLICAS = 3,
    ALL_REPLICAS = (1 << REPLICAS) - 1,
    OFFSETS = 512,
    EPOCHS = 64,
    OBJECTS = 2048,
    STEP_MS = 60 * 1000,
    STEP_US = STEP_MS * 1000,
    FAULTY_STEPS = 2500,
    LATE_STEPS = 200, /* a failed request takes effect within this time, or never */
    CALM_STEPS = LATE_STEPS + 3 * (TIER_RELIST_MS / STEP_MS),
    KEPT_POINTS = 3,
    READER_RELIST_MS = 20 * STEP_MS,
};

struct object {
    struct remote_segment name;
    struct epochs history;
    int64_t added_us, removed_us; /* INT64_MAX until it happens */
    bool is_damaged;              /* it is listed, but does not count as a copy */
};

struct task {
    struct tier_action action;
    int32_t leader_epoch;
    int64_t begun_us;
    struct catalog objects;
    struct object *written;
};

/* The part of a restore point that concerns the partition. */
struct point {
    struct tier_pin pin;
    int8_t ids[OFFSETS];
};

struct replica {
    int id;
    bool is_up, leads, is_bootstrapping, is_history_pending;
    uint32_t incarnation;
    int32_t epoch;
    int leader;
    /* The log. */
    int64_t start, local_start, high_watermark, end, uploaded, highest_start;
    int8_t ids[OFFSETS];
    bool is_base[OFFSETS + 1]; /* of a segment */
    struct epochs epochs;
    /* The leader's view, which stays as it is once the leader is deposed. */
    unsigned in_sync, live;
    int64_t follower_starts[REPLICAS], follower_ends[REPLICAS];
    /* The leader's answer that a bootstrap works from. */
    int64_t bootstrap_start, bootstrap_end;
    int32_t bootstrap_epoch;
    struct tier_core core;
    int64_t discard_end, restorable_start;
    bool is_reviewed, is_kept; /* as in tier_dispute */
    struct task task; /* TIER_IDLE: none */
};

struct world {
    struct sim sim;
    struct replica replicas[REPLICAS];
    /* The controller. */
    int32_t epoch;
    int leader; /* -1: none */
    unsigned in_sync, live;
    /* The store. */
    struct object objects[OBJECTS];
    int objects_n, deletions_n;
    int64_t outage_until_us;
    struct point newest, kept[KEPT_POINTS];
    struct tier_pin pins[KEPT_POINTS];
    /* The seed's choices. Rates are per mille. */
    bool is_unclean, loses_epochs, loses_objects, has_points, is_calm;
    int failure_rate, fault_rate, learn_rate, roll_rate;
    int64_t retention_ms, retention_bytes, local_retention_bytes, wall_ms;
    /* The truth. */
    int16_t copies[EPOCHS][OFFSETS]; /* stored objects with this record */
    bool is_spoiled[OFFSETS];        /* nobody notices that before the local records are due */
    int64_t written_ms[EPOCHS][OFFSETS];
    int64_t marked[EPOCHS]; /* the highest marker that this epoch's leader has stored */
    int8_t committed_ids[OFFSETS];
    int64_t committed, agreed_start;
};

#define CHECK(w, ...) SIM_CHECK(&(w)->sim, __VA_ARGS__)
#define TRACE(w, r, event, a, b)                                                                             \
    SIM_TRACE(&(w)->sim, "replica %d epoch %d log %lld/%lld/%lld/%lld: %s %lld %lld", (r)->id, (r)->epoch,   \
              (long long)(r)->start, (long long)(r)->local_start, (long long)(r)->high_watermark,            \
              (long long)(r)->end, event, (long long)(a), (long long)(b))

static inline int64_t choose_lower(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline int64_t choose_higher(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static inline bool has_member(unsigned set, int id)
{
    return set >> id & 1;
}

static inline struct lineage make_lineage(const struct replica *r)
{
    return (struct lineage){ &r->epochs, r->end };
}

/* --- tier_store.c --- */

bool store_has_object(const struct world *w, const struct object *o);
struct object *store_find_object(struct world *w, const struct remote_segment *s);
bool store_has_marker(const struct world *w, int64_t offset, int32_t epoch);
void store_check_covers(struct world *w, const struct replica *r);
void store_check_point(struct world *w, const struct point *p);
/* Damages or removes an object, if that leaves all of its records recoverable. */
void store_spoil_object(struct world *w, struct object *o);
bool store_fails_request(struct world *w);
void store_list_objects(struct world *w, int64_t after, int64_t begun_us, struct catalog *ret);
void store_send_changes(struct world *w, const struct task *t, bool has_failed);

#endif

/* Directs the rounds while this is the live broker with the lowest ID, stores the points, and deletes old
 * ones. */
#include "broker/backup/backup_internal.h"

#include "broker/backup/keeper.h"
#include "broker/config/express_config.h"
#include "broker/config/tiering_config.h"
#include "broker/config/topic_config.h"
#include "broker/coordinator/txn_peers.h"
#include "broker/server/replica_events.h"
#include "common/backoff.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/rng.h"

enum {
    CALL_MS_MAX = 2000,
    POLL_MS_MIN = 5,
    POLL_MS_MAX = 200,
    RETRY_MS_MIN = 100,
    STANDBY_MS = 1000,
    CLEANUP_POINTS = 6,
    QUIET_FAILURES = 5, /* every election fails a round or two, which is not worth a warning */
};

struct call {
    struct txn_peer_call peer;
    struct director *d;
    int32_t broker;
    struct kf_write_txn_markers_request message;
    struct pack_ref pack;
};

struct director {
    struct backup *k;
    struct cut_director core;
    struct txn_peers *peers;
    struct loop_timer timer, resend;
    struct keeper keeper;
    struct tier_permit permit;
    bool has_listed; /* for the next round */
    bool is_history_paused;
    unsigned failures_n; /* in a row */
    int64_t begun_ms, poll_ms, cleaned_number;
    /* This round. */
    struct arena arena;
    struct call *calls;
    unsigned calls_n, unanswered_n;
    struct point_name name;
    struct point point;
    uint64_t digest, stored_digest; /* of the leaders: in this round, and in the last point that it stored */
    struct regression regression;
    /* The metadata: `snapshot` is empty if the pack `metadata` has been stored. */
    struct pack_ref metadata;
    uint64_t metadata_edition;
    struct buf snapshot;
    /* The request to the store. */
    struct job job;
    err_t result, cleanup_result;
    struct why why;
};

static int64_t find_interval_ms(const struct broker *b)
{
    struct config_levels levels = config_levels(b->config, b->image);

    return broker_config_int(&levels, "klamm.express.backup.interval.ms");
}

static void schedule_round(struct director *d, const char *failure, int32_t broker)
{
    struct broker *b = d->k->b;
    int64_t interval_ms = find_interval_ms(b), pause_ms = d->begun_ms + interval_ms - loop_now_ms(b->loop);

    if (!failure && d->failures_n >= QUIET_FAILURES)
        log_event(LOG_INFO, "restore_point_recovered", "number=%lld", (long long)d->name.number);
    d->failures_n = failure ? d->failures_n + 1 : 0;
    (void)why(&b->tiering->restore_failure, ERR_OK, "%s", failure ? failure : "");
    if (failure) {
        b->tiering->restore_failures_n++;
        log_event(d->failures_n == QUIET_FAILURES ? LOG_WARN : LOG_DEBUG, "restore_point_failed",
                  "broker=%d reason=\"%s\"", broker, failure);
        pause_ms = backoff_nth_ms(d->failures_n, RETRY_MS_MIN, RETRY_MS_MIN << QUIET_FAILURES);
    }
    loop_timer_in(b->loop, &d->timer, pause_ms < 0 ? 0 : pause_ms < interval_ms ? pause_ms : interval_ms);
}

/* --- the store --- */

static void delete_older(struct job *j)
{
    struct director *d = container_of(j, struct director, job);

    d->result = keeper_clean(&d->keeper, d->core.kept_point_number, d->core.kept_pack_number, &d->why);
}

static void end_cleanup(struct job *j)
{
    struct director *d = container_of(j, struct director, job);

    if (d->k->is_stopping)
        return;
    if (d->result && !d->cleanup_result)
        log_event(LOG_ERROR, "restore_cleanup_failed", "error=%s reason=\"%s\"", err_name(d->result),
                  d->why.text);
    d->cleanup_result = d->result;
    d->cleaned_number = d->core.kept_point_number;
    schedule_round(d, NULL, -1);
}

/* The point from which a topic is being restored must stay until all its partitions are filled. */
static bool is_restoring_topic(const struct image *image)
{
    const struct topic_state *t;

    for (size_t at = 0; (t = image_topic_next(image, &at));)
        if (topic_is_restoring(t))
            return true;
    return false;
}

static void end_round(struct director *d)
{
    if (d->core.status) {
        schedule_round(d, d->result ? d->why.text : cut_describe_status(d->core.status),
                       d->core.failed_broker);
    } else if (d->core.kept_point_number >= d->cleaned_number + CLEANUP_POINTS &&
               !is_restoring_topic(d->k->b->image)) {
        d->job = (struct job){ .run = delete_older, .done = end_cleanup };
        backup_submit_job(d->k, &d->job);
    } else {
        schedule_round(d, NULL, -1);
    }
}

/* A partition's end can move back only when its leader changes. */
static bool may_regress(const struct director *d)
{
    return d->digest != d->stored_digest || keeper_get_newest(&d->keeper).nonce != d->keeper.own.nonce;
}

static void store_point(struct job *j)
{
    struct director *d = container_of(j, struct director, job);
    const struct point_place *at = &d->keeper.place;
    OWNED_BUF contents = { 0 };

    d->regression = (struct regression){ 0 };
    d->result = tier_permit_write(&d->permit, &d->why);
    if (!d->result && may_regress(d))
        d->result = keeper_compare(&d->keeper, &d->point, &d->regression, &d->why);
    if (!d->result && d->snapshot.n)
        d->result = point_store_pack(at, &d->metadata, &d->snapshot, &d->why);
    point_put(&d->point, &contents);
    if (!d->result)
        d->result = point_store(at, &d->name, &contents, &d->why);
}

static void report_regression(const struct director *d)
{
    const struct regression *r = &d->regression;
    struct point_name previous = keeper_get_newest(&d->keeper);
    struct remote_key key = point_print_key(&d->keeper.place.store_id, &previous);

    replica_status_event(d->k->b, NULL, REPLICA_POINT_REGRESSED,
                         "%s (affected partitions: %zu); the earlier restore point %s %s", r->first.text,
                         r->partitions_n, strrchr(key.text, '/') + 1,
                         r->is_kept ? "is kept" : "cannot be kept until all brokers are upgraded");
}

static void end_point(struct job *j)
{
    struct director *d = container_of(j, struct director, job);

    if (d->k->is_stopping)
        return;
    if (d->result && d->snapshot.n)
        d->metadata = (struct pack_ref){ 0 };
    if (d->regression.partitions_n && (d->regression.is_kept || !d->result))
        report_regression(d);
    if (!d->result) {
        d->k->b->tiering->restorable_offset =
            d->point.metadata_offset - tiering_find_generation_base(d->k->b->image);
        d->stored_digest = d->digest;
        keeper_note_stored(&d->keeper, &d->name);
        d->k->metadata = d->point.metadata;
        d->k->metadata_point_number = d->name.number;
    }
    buf_done(&d->snapshot);
    cut_note_point(&d->core, !d->result, d->name.time_ms);
    loop_timer_in(d->k->b->loop, &d->resend, 0);
}

static void begin_point(struct director *d)
{
    d->point.metadata = d->metadata;
    d->point.packs = arena_array(&d->arena, d->calls_n, sizeof(*d->point.packs));
    for (unsigned i = 0; i < d->calls_n; i++)
        if (d->calls[i].pack.number)
            d->point.packs[d->point.packs_n++] = d->calls[i].pack;
    d->job = (struct job){ .run = store_point, .done = end_point };
    backup_submit_job(d->k, &d->job);
}

static void claim_folder(struct job *j)
{
    struct director *d = container_of(j, struct director, job);

    d->result = keeper_claim(&d->keeper, &d->why);
}

static void end_claim(struct job *j)
{
    struct director *d = container_of(j, struct director, job);

    if (d->k->is_stopping)
        return;
    if (d->result)
        cut_note_point(&d->core, false, 0);
    loop_timer_in(d->k->b->loop, &d->resend, 0);
}

/* --- the members --- */

static void send_step(struct director *d);

static void note_reply(struct call *c, const struct cut_reply *r)
{
    struct director *d = c->d;

    d->unanswered_n--;
    c->pack = r->pack;
    if (d->core.request.step >= CUT_COMMIT) {
        if (!d->unanswered_n)
            end_round(d);
        return;
    }
    switch (cut_note_reply(&d->core, c->broker, r)) {
    case CUT_WAIT:
        break;
    case CUT_SEND:
        /* Not before all partitions have leaders, so that a restore that fails changes nothing. */
        if (d->core.request.step == CUT_HOLD && keeper_must_claim(&d->keeper)) {
            d->job = (struct job){ .run = claim_folder, .done = end_claim };
            backup_submit_job(d->k, &d->job);
        } else {
            send_step(d);
        }
        break;
    case CUT_POLL:
        loop_timer_in(d->k->b->loop, &d->resend, d->poll_ms);
        d->poll_ms = backoff_next_ms(d->poll_ms, POLL_MS_MIN, POLL_MS_MAX);
        break;
    case CUT_STORE_POINT:
        begin_point(d);
        break;
    }
}

static void receive_reply(struct txn_peer_call *peer, err_t e, const void *answer)
{
    struct cut_reply r = backup_decode_reply(e ? NULL : answer);

    note_reply(container_of(peer, struct call, peer), &r);
}

/* The first call is to this broker. Its reply can begin the next step, so it is made last. */
static void send_step(struct director *d)
{
    struct cut_reply own;

    d->unanswered_n = d->calls_n;
    for (struct call *c = d->calls + 1; c < d->calls + d->calls_n; c++) {
        backup_encode_request(&d->core.request, &d->arena, &c->message);
        c->peer = (struct txn_peer_call){ .api_key = KF_API_WRITE_TXN_MARKERS, .message = &c->message,
                                          .timeout_ms = CALL_MS_MAX, .done = receive_reply };
        txn_peers_send(d->peers, c->broker, &c->peer);
    }
    own = member_handle(d->k->member, &d->core.request);
    note_reply(d->calls, &own);
}

static void resend_step(struct loop_timer *timer)
{
    send_step(container_of(timer, struct director, resend));
}

/* --- the beginning of a round --- */

static int64_t find_metadata_offset(const struct broker *b)
{
    return tiering_find_generation_base(b->image) + image_offset(b->image);
}

static void capture_metadata(struct director *d)
{
    const struct broker *b = d->k->b;

    d->point = (struct point){ .metadata_offset = find_metadata_offset(b) };
    if (d->metadata.number && d->metadata_edition == b->metadata_edition && !d->snapshot.n &&
        !d->k->is_metadata_suspect && d->core.stored_number == d->core.request.newest_number &&
        d->name.number - d->metadata.number < PACK_REFRESH_POINTS)
        return;
    d->k->is_metadata_suspect = false;
    buf_clear(&d->snapshot);
    (void)image_snapshot(b->image, pack_put_record, &d->snapshot);
    d->metadata = (struct pack_ref){ .number = d->name.number, .bytes = (int64_t)d->snapshot.n };
    rng_system(&d->metadata.nonce, sizeof(d->metadata.nonce));
    d->metadata_edition = b->metadata_edition;
}

static uint64_t sum_leaders(const struct image *image)
{
    const struct topic_state *t;
    uint64_t digest = 0;

    for (size_t at = 0; (t = image_topic_next(image, &at));)
        for (int32_t i = 0; i < t->partitions_n; i++)
            if (t->partitions[i].leader_recovery != LEADER_RESTORING)
                digest += cut_hash_leader(&t->id, i, t->partitions[i].leader_epoch);
    return digest;
}

static void choose_members(struct director *d)
{
    const struct image *image = d->k->b->image;
    const struct broker_registration *r;
    size_t registered_n = 0;

    while (image_broker_next(image, &registered_n))
        ;
    d->calls = arena_array(&d->arena, registered_n + 1, sizeof(*d->calls));
    d->calls_n = 0;
    for (size_t at = 0; (r = image_broker_next(image, &at));)
        if (!r->fenced)
            d->calls[d->calls_n++] = (struct call){ .d = d, .broker = r->id };
}

static void begin_round(struct director *d)
{
    uint64_t round;

    arena_clear(&d->arena);
    rng_system(&round, sizeof(round));
    d->name = (struct point_name){ d->core.request.newest_number + 1, clock_wall_ms(), round };
    d->has_listed = false;
    d->poll_ms = POLL_MS_MIN;
    d->result = ERR_OK;
    choose_members(d);
    capture_metadata(d);
    d->digest = sum_leaders(d->k->b->image);
    cut_begin_round(&d->core, round | 1, d->calls_n, d->digest, d->metadata.number);
    send_step(d);
}

static void inspect_store(struct job *j)
{
    struct director *d = container_of(j, struct director, job);

    d->result = keeper_inspect(&d->keeper, &d->why);
}

static void end_inspection(struct job *j)
{
    struct director *d = container_of(j, struct director, job);
    struct point_name newest = keeper_get_newest(&d->keeper);

    if (d->k->is_stopping)
        return;
    if (d->result) {
        schedule_round(d, d->why.text, -1);
        return;
    }
    d->has_listed = true;
    cut_learn_point(&d->core, newest.number, newest.time_ms);
    cut_learn_point(&d->core, d->keeper.point_base, newest.time_ms);
    loop_timer_in(d->k->b->loop, &d->timer, 0);
}

static bool spares_kept_points(const struct broker_registration *r)
{
    return registration_find_feature(r, EXPRESS_FEATURE) >= EXPRESS_VERSION_HISTORY;
}

struct schedule director_read_schedule(const struct broker *b)
{
    struct config_levels levels = config_levels(b->config, b->image);
    struct schedule s = { .retention_ms = -1, .round_ms = find_interval_ms(b),
                          .interval_ms = broker_config_int(&levels, "klamm.express.history.interval.ms") };

    if (broker_config_value(&levels, "klamm.express.history.retention.ms"))
        s.retention_ms = broker_config_int(&levels, "klamm.express.history.retention.ms");
    else if (tiering_find_number(b->image, TIERING_HISTORY_DEFAULT))
        s.retention_ms = SCHEDULE_DEFAULT_RETENTION_MS;
    return s;
}

static void begin_inspection(struct director *d)
{
    const struct broker *b = d->k->b;
    const struct broker_registration *r;
    struct keeper *k = &d->keeper;

    d->begun_ms = loop_now_ms(b->loop);
    d->permit = tier_make_permit(b->tiering);
    k->owner = d->permit.owner;
    k->schedule = director_read_schedule(b);
    k->metadata_offset = find_metadata_offset(b);
    k->point_base = tiering_find_number(b->image, TIERING_POINT_BASE);
    k->is_restored_partly = tiering_find_number(b->image, TIERING_RESTORED_PARTLY) != 0;
    for (size_t at = 0; (r = image_broker_next(b->image, &at)) && spares_kept_points(r);)
        ;
    k->may_keep = !r;
    if (r && k->schedule.retention_ms > 0 && !d->is_history_paused)
        log_event(LOG_WARN, "restore_history_paused", "broker=%d reason=\"%s\"", r->id,
                  "the broker runs an earlier release; upgrade or unregister it");
    d->is_history_paused = r && k->schedule.retention_ms > 0;
    d->job = (struct job){ .run = inspect_store, .done = end_inspection };
    backup_submit_job(d->k, &d->job);
}

static void check_duty(struct loop_timer *timer)
{
    struct director *d = container_of(timer, struct director, timer);
    struct broker *b = d->k->b;
    int64_t interval_ms = find_interval_ms(b);

    if (!tier_is_first_broker(b) || !backup_find_place(d->k, &d->keeper.place)) {
        d->has_listed = false;
        d->failures_n = 0;
        b->tiering->restore_failure = (struct why){ "" };
        loop_timer_in(b->loop, timer, interval_ms < STANDBY_MS ? interval_ms : STANDBY_MS);
    } else if (image_in_transaction(b->image)) {
        loop_timer_in(b->loop, timer, RETRY_MS_MIN);
    } else if (!d->has_listed) {
        begin_inspection(d);
    } else {
        begin_round(d);
    }
}

struct director *director_new(struct backup *k)
{
    struct director *d = mem_new(struct director);

    d->k = k;
    d->peers = txn_peers_new(k->b, "klamm-backup");
    d->timer.fire = check_duty;
    d->resend.fire = resend_step;
    loop_timer_in(k->b->loop, &d->timer, RETRY_MS_MIN);
    return d;
}

void director_free(struct director *d)
{
    txn_peers_free(d->peers);
    loop_timer_clear(d->k->b->loop, &d->timer);
    loop_timer_clear(d->k->b->loop, &d->resend);
    arena_done(&d->arena);
    buf_done(&d->snapshot);
    keeper_done(&d->keeper);
    mem_free(d);
}

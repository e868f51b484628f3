#include "broker/backup/recovery.h"

#include "api/kafka/resource.h"
#include "broker/backup/recovery_plan.h"
#include "broker/config/tiering_config.h"
#include "broker/config/topic_config.h"
#include "broker/metadata/topic_name.h"
#include "broker/runtime/holding.h"
#include "broker/server/replica_events.h"
#include "broker/tiering/tiering_internal.h"
#include "common/backoff.h"
#include "common/map_values.h"

enum {
    SCAN_MS = 250,
    RETRY_MS_MIN = 250,
    RETRY_MS_MAX = 10000,
    QUIET_MS = 30000, /* a store that fails for less is not worth an event */
    JOB_COST = 1 << 30,
};

struct held_key {
    struct uuid topic_id;
    int32_t index;
};

/* A partition from its election until it is released, or held no more. */
struct held {
    struct held_key key;
    int32_t epoch;
    int64_t since_ms, due_ms, pause_ms;
    bool is_busy, uses_source, is_reported;
    struct why reason; /* partition.recovery_reason */
};

struct task {
    struct job job;
    struct recovery *v;
    struct arena arena;
    struct recovery_plan plan;
    struct download download;
    struct tier_permit permit;
    atomic_bool is_cancelled;
};

struct recovery {
    struct broker *b;
    struct jobs *pool;
    struct loop_timer timer;
    struct map held;       /* by held_key */
    struct task *tasks[2]; /* by uses_source */
    int64_t quiet_until_ms; /* one event stands for all partitions of internal topics */
    bool is_stopping;
};

static struct partition *find_partition(const struct recovery *v, const struct held_key *key)
{
    return topic_partition(replicas_topic_by_id(&v->b->replicas, &key->topic_id), key->index);
}

static struct held *find_held(const struct recovery *v, const struct download_log *l)
{
    struct held_key key = { l->topic_id, l->index };

    return map_get(&v->held, &key, sizeof(key));
}

/* NULL unless it is still held in the same leader epoch. */
static struct partition *find_waiting(const struct recovery *v, const struct held *h)
{
    struct partition *p = find_partition(v, &h->key);

    return p && p->is_held && p->leader_epoch == h->epoch ? p : NULL;
}

static bool is_restoring(const struct broker *b, const struct partition *p)
{
    const struct topic_state *t = image_topic_by_id(b->image, &p->topic->id);

    return t && t->partitions[p->index].leader_recovery == LEADER_RESTORING;
}

static void forget_held(struct recovery *v, struct held *h)
{
    struct partition *p = find_partition(v, &h->key);

    if (p) {
        p->recovery_reason = NULL;
        p->is_restoring = false;
    }
    (void)map_remove(&v->held, &h->key, sizeof(h->key));
    mem_free(h);
    replica_status_changed(v->b);
}

/* --- outcomes --- */

static void release_partition(struct recovery *v, struct held *h, struct partition *p)
{
    forget_held(v, h);
    holding_release(v->b, p);
}

static void note_failure(struct recovery *v, struct held *h, struct partition *p,
                         const struct download_log *l)
{
    int64_t now_ms = loop_now_ms(v->b->loop);
    bool is_damage = tier_is_damage(l->result), is_final = is_damage || l->result == ERR_INVALID;

    (void)why(&h->reason, l->result, "%.270s%s", l->why.text,
              is_damage && !l->accepts_loss
                  ? "; to continue with what can be read, set klamm.recovery.accept.loss=true on the topic"
                  : "");
    if (!h->is_reported && (is_final || now_ms - h->since_ms >= QUIET_MS)) {
        bool is_internal = topic_is_internal(str_of(l->topic));

        if (!is_internal || now_ms >= v->quiet_until_ms)
            replica_status_event(v->b, p, REPLICA_RECOVERY_FAILED, "%s", h->reason.text);
        if (is_internal)
            v->quiet_until_ms = now_ms + QUIET_MS;
        h->is_reported = true;
    }
    p->is_restoring = false;
    h->due_ms = now_ms + h->pause_ms;
    h->pause_ms = backoff_next_ms(h->pause_ms, RETRY_MS_MIN, RETRY_MS_MAX);
    replica_status_changed(v->b);
}

static const char *describe_origin(struct task *k)
{
    if (!k->plan.reader->name.number)
        return "the uploaded objects, if any";
    return arena_printf(&k->arena, "the restore point of %s", point_print_time(&k->plan.reader->name).text);
}

static const char *describe_skipped(struct task *k, struct download_log *l)
{
    return l->skipped.n ? arena_printf(&k->arena, "; the offsets %s cannot be read", buf_text(&l->skipped))
                        : "";
}

static void report_restored(struct task *k, const struct partition *p, struct download_log *l)
{
    replica_status_event(k->v->b, p, REPLICA_RESTORED, "it was restored from %s, and ends at offset %lld%s",
                         describe_origin(k), (long long)l->position.end, describe_skipped(k, l));
}

static void report_recovered(struct task *k, const struct partition *p, struct download_log *l)
{
    replica_status_event(k->v->b, p, REPLICA_RECOVERED,
                         "no replica had its records, so it was recovered from %s; any records from offset "
                         "%lld on are lost, and new records begin at offset %lld%s",
                         describe_origin(k), (long long)l->position.end, (long long)l->resume_offset,
                         describe_skipped(k, l));
}

/* One event for each internal topic, whose offsets mean nothing to users. */
static void report_internal(struct task *k)
{
    for (size_t i = 0; i < k->download.logs_n;) {
        const char *topic = k->download.logs[i].topic;
        unsigned n = 0;

        for (; i < k->download.logs_n && strcmp(k->download.logs[i].topic, topic) == 0; i++)
            n += !k->download.logs[i].result;
        if (n && topic_is_internal(str_of(topic)))
            replica_status_event(k->v->b, NULL, REPLICA_RECOVERED,
                                 "no replica had the records of %u partitions of %s, so they were recovered "
                                 "from %s; %s",
                                 n, topic, describe_origin(k),
                                 strcmp(topic, TRANSACTIONS_TOPIC) == 0
                                     ? "their transactional producers are fenced and must be restarted"
                                     : "their groups' other commits are lost");
    }
}

/* --- tasks --- */

static void end_task(struct task *k)
{
    struct recovery *v = k->v;

    v->tasks[k->plan.uses_source] = NULL;
    download_done(&k->download);
    point_close(k->plan.reader);
    buf_done(&k->plan.metadata);
    arena_done(&k->arena);
    mem_free(k);
    if (!v->is_stopping)
        loop_timer_in(v->b->loop, &v->timer, 0);
}

static err_t permit_write(const struct download *d, struct why *reterr)
{
    const struct task *k = (const void *)((const char *)d - offsetof(struct task, download));

    return tier_permit_write(&k->permit, reterr);
}

static void run_download(struct job *j)
{
    download_run(&container_of(j, struct task, job)->download);
}

static void apply_download(struct task *k, struct download_log *l)
{
    struct recovery *v = k->v;
    struct held *h = find_held(v, l);
    struct partition *p = find_partition(v, &h->key), *waiting = find_waiting(v, h);

    h->is_busy = false;
    holding_reopen(v->b, p, l->dir, l->topic, l->index);
    if (!p || !partition_is_hosted(p))
        return;
    if (l->result) {
        if (waiting)
            note_failure(v, h, p, l);
        return;
    }
    p->was_emptied = false;
    if (l->resume_offset)
        report_recovered(k, p, l);
    else if (k->plan.uses_source && waiting)
        report_restored(k, p, l);
    if (waiting)
        release_partition(v, h, p);
}

static void end_download(struct job *j)
{
    struct task *k = container_of(j, struct task, job);

    for (size_t i = 0; !k->v->is_stopping && i < k->download.logs_n; i++)
        apply_download(k, &k->download.logs[i]);
    if (!k->v->is_stopping)
        report_internal(k);
    end_task(k);
}

static void apply_failure(struct task *k, struct held *h, struct partition *p, struct recovery_item *item)
{
    struct broker *b = k->v->b;

    if (item->is_restoring ||
        !recovery_may_give_up(&item->replica, item->log.position.end, loop_now_ms(b->loop) - h->since_ms,
                              item->log.accepts_loss)) {
        note_failure(k->v, h, p, &item->log);
        return;
    }
    replica_status_event(b, p, REPLICA_RECOVERY_FAILED,
                         "it continues from its own log at offset %lld, although the store may have more: %s",
                         (long long)item->replica.reach.end, item->log.why.text);
    release_partition(k->v, h, p);
}

static void apply_verdict(struct task *k, struct recovery_item *item)
{
    struct held *h = find_held(k->v, &item->log);
    struct partition *p = find_waiting(k->v, h);

    h->is_busy = false;
    if (!p || !p->log || p->dir != item->log.dir)
        return;
    switch (item->verdict) {
    case RECOVERY_FAILED:
        apply_failure(k, h, p, item);
        break;
    case RECOVERY_KEEP:
        if (item->is_restoring)
            report_restored(k, p, &item->log);
        release_partition(k->v, h, p);
        break;
    case RECOVERY_USE_SOURCE:
        h->uses_source = true;
        break;
    case RECOVERY_DOWNLOAD:
        h->is_busy = true;
        holding_close(k->v->b, p);
        k->download.logs[k->download.logs_n++] = item->log;
        break;
    }
}

static void run_plan(struct job *j)
{
    recovery_make_plan(&container_of(j, struct task, job)->plan);
}

static void end_plan(struct job *j)
{
    struct task *k = container_of(j, struct task, job);

    k->permit = tier_make_permit(k->v->b->tiering);
    k->download = (struct download){
        .reader = k->plan.reader, .is_live = true, .is_cancelled = &k->is_cancelled,
        .permit_write = permit_write,
        .logs = arena_array(&k->arena, k->plan.items_n, sizeof(*k->download.logs))
    };
    for (size_t i = 0; !k->v->is_stopping && i < k->plan.items_n; i++)
        apply_verdict(k, &k->plan.items[i]);
    if (!k->download.logs_n) {
        end_task(k);
        return;
    }
    k->job = (struct job){ .run = run_download, .done = end_download, .cost = JOB_COST };
    job_submit(k->v->pool, &k->job);
}

static bool find_source(const struct broker *b, const struct partition *p, struct topic_source *ret)
{
    const char *text = image_config(b->image, RESOURCE_TOPIC, str_of(p->topic->name), "klamm.restore.from");

    return text && topic_source_parse(text, ret);
}

static const char *describe_location(const struct config *c, struct arena *a)
{
    struct object_store_options o = tiering_read_options(c);
    bool has_bucket = o.bucket && *o.bucket, has_prefix = o.prefix && *o.prefix;

    return arena_printf(a, "%.60s%s%.40s%s%.60s", o.endpoint, has_bucket ? "/" : "",
                        has_bucket ? o.bucket : "", has_prefix ? "/" : "", has_prefix ? o.prefix : "");
}

static struct task *create_task(struct recovery *v, const struct partition *first, bool uses_source)
{
    const struct tiering *all = v->b->tiering;
    struct task *k = mem_new(struct task);

    k->v = v;
    k->plan = (struct recovery_plan){
        .place = { .store = all->store, .data_key = all->has_key ? all->key : NULL },
        .location = describe_location(v->b->config, &k->arena),
        .is_express = all->is_express,
        .restored_number = tiering_find_restored_point(v->b->image),
        .point_base = tiering_find_number(v->b->image, TIERING_POINT_BASE),
        .uses_source = uses_source,
        .partitions_n = image_topic_by_id(v->b->image, &first->topic->id)->partitions_n,
        .items = arena_array(&k->arena, v->held.n, sizeof(*k->plan.items)),
    };
    (void)tiering_find_store_id(v->b->image, &k->plan.place.store_id);
    if (uses_source)
        (void)find_source(v->b, first, &k->plan.source);
    return k;
}

static void add_item(struct task *k, const struct partition *p)
{
    struct broker *b = k->v->b;
    struct config_levels levels = config_levels(b->config, b->image);
    struct recovery_item *item = &k->plan.items[k->plan.items_n++];
    int64_t end = log_end_offset(p->log);
    struct topic_source source;

    *item = (struct recovery_item){
        .log = { .dir = p->dir, .topic = arena_text(&k->arena, str_of(p->topic->name)),
                 .topic_id = p->topic->id, .index = p->index, .config = p->topic->config,
                 .epoch = p->leader_epoch,
                 .accepts_loss =
                     topic_config_bool(&levels, str_of(p->topic->name), "klamm.recovery.accept.loss") },
        .path = arena_text(&k->arena, str_of(log_path(p->log))),
        .replica = { .reach = { end, log_epoch_of(p->log, end - 1) }, .was_emptied = p->was_emptied },
        .is_restoring = is_restoring(b, p),
        .allows_unclean =
            topic_config_bool(&levels, str_of(p->topic->name), "unclean.leader.election.enable"),
        .has_source = find_source(b, p, &source),
    };
    item->log.accepts_loss |= k->plan.uses_source && k->plan.source.is_partial;
    if (k->plan.uses_source)
        item->log.new_place = (struct remote_place){
            k->plan.place.store, k->plan.place.data_key,
            remote_partition_folder(&k->plan.place.store_id, &p->topic->id,
                                    tiering_find_generation(b->image, str_of(p->topic->name)), p->index)
        };
}

/* Partitions that accept a loss can use the objects without a point, so they have a task of their own. */
static bool fits_task(const struct task *k, const struct partition *p)
{
    struct config_levels levels = config_levels(k->v->b->config, k->v->b->image);
    const struct download_log *first = &k->plan.items[0].log;

    return k->plan.uses_source ? uuid_eq(&p->topic->id, &first->topic_id)
                               : first->accepts_loss == topic_config_bool(&levels, str_of(p->topic->name),
                                                                          "klamm.recovery.accept.loss");
}

static void begin_task(struct recovery *v, struct task *k)
{
    if (!k->plan.uses_source && (!k->plan.is_express || k->plan.items[0].log.accepts_loss))
        (void)image_snapshot(v->b->image, pack_put_record, &k->plan.metadata);
    v->tasks[k->plan.uses_source] = k;
    k->job = (struct job){ .run = run_plan, .done = end_plan, .cost = JOB_COST };
    job_submit(v->pool, &k->job);
}

/* --- the scan --- */

static struct held *adopt_held(struct recovery *v, struct partition *p)
{
    struct held_key key = { p->topic->id, p->index };
    struct held *h = map_get(&v->held, &key, sizeof(key));

    if (h)
        return h;
    h = mem_new(struct held);
    *h = (struct held){ .key = key, .epoch = p->leader_epoch, .since_ms = loop_now_ms(v->b->loop),
                        .pause_ms = RETRY_MS_MIN, .uses_source = is_restoring(v->b, p) };
    (void)why(&h->reason, ERR_OK, "%s", "its records are being read from the object store");
    (void)map_set(&v->held, &key, sizeof(key), h);
    p->recovery_reason = h->reason.text;
    p->is_restoring = h->uses_source;
    replica_status_changed(v->b);
    return h;
}

static void drop_obsolete(struct recovery *v)
{
    OWNED_MEM struct held **gone = mem_resize_array(NULL, v->held.n + 1, sizeof(struct held *));
    bool is_needed[ARRAY_LEN(v->tasks)] = { false };
    size_t n = 0;
    struct held *h;

    for (size_t at = 0; (h = map_next_value(&v->held, &at));) {
        if (!v->is_stopping && find_waiting(v, h))
            is_needed[h->uses_source] |= h->is_busy;
        else if (!h->is_busy || v->is_stopping)
            gone[n++] = h;
    }
    while (n)
        forget_held(v, gone[--n]);
    for (size_t i = 0; i < ARRAY_LEN(v->tasks); i++)
        if (v->tasks[i] && !is_needed[i])
            atomic_store(&v->tasks[i]->is_cancelled, true);
}

static void scan_partitions(struct loop_timer *timer)
{
    struct recovery *v = container_of(timer, struct recovery, timer);
    struct task *fresh[ARRAY_LEN(v->tasks)] = { NULL };
    struct replicas_walk all = { 0 }, due = { 0 };
    struct partition *p;

    drop_obsolete(v);
    while ((p = replicas_next(&v->b->replicas, &all)))
        if (p->is_held)
            (void)adopt_held(v, p);
    while (v->held.n && (p = replicas_next(&v->b->replicas, &due))) {
        struct held *h = p->is_held && p->log ? adopt_held(v, p) : NULL;

        if (!h || h->is_busy || v->tasks[h->uses_source] || h->due_ms > loop_now_ms(v->b->loop) ||
            (fresh[h->uses_source] && !fits_task(fresh[h->uses_source], p)))
            continue;
        if (!fresh[h->uses_source])
            fresh[h->uses_source] = create_task(v, p, h->uses_source);
        add_item(fresh[h->uses_source], p);
        h->is_busy = true;
    }
    for (size_t i = 0; i < ARRAY_LEN(fresh); i++)
        if (fresh[i])
            begin_task(v, fresh[i]);
    if (v->held.n)
        loop_timer_in(v->b->loop, timer, SCAN_MS);
}

struct recovery *recovery_new(struct broker *b)
{
    struct recovery *v;

    if (!b->tiering)
        return NULL;
    v = mem_new(struct recovery);
    v->b = b;
    v->pool = jobs_new(b->loop, "klamm-recover");
    jobs_set_limit(v->pool, ARRAY_LEN(v->tasks));
    v->timer.fire = scan_partitions;
    b->recovery_timer = &v->timer;
    return v;
}

struct recovery *recovery_free(struct recovery *v)
{
    if (!v)
        return NULL;
    v->is_stopping = true;
    v->b->recovery_timer = NULL;
    drop_obsolete(v);
    object_store_interrupt(v->b->tiering->store);
    jobs_free(v->pool);
    loop_timer_clear(v->b->loop, &v->timer);
    map_done(&v->held);
    mem_free(v);
    return NULL;
}

#include "broker/tiering/tiering_internal.h"

#include <openssl/crypto.h>

#include "broker/config/tiering_config.h"
#include "broker/config/topic_config.h"
#include "broker/tiering/remote_cache.h"
#include "broker/tier/data_key.h"
#include "common/clock.h"
#include "common/log.h"

enum { TURN_NS = 1000 * 1000, THREADS_MAX = 256 };

/* Steps the partitions that are due for a bounded time. */
static void run_turn(struct loop_timer *timer)
{
    struct tiering *all = container_of(timer, struct tiering, turn);
    int64_t end_ns = clock_mono_ns() + TURN_NS;

    while (!list_empty(&all->due) || (!list_empty(&all->waiting) && all->uploads_n < all->uploads_max)) {
        struct list *from = list_empty(&all->waiting) || all->uploads_n >= all->uploads_max ? &all->due
                                                                                            : &all->waiting;
        struct tier_partition *t = list_item(from->next, struct tier_partition, queued);

        if (clock_mono_ns() > end_ns) {
            loop_timer_in(all->b->loop, &all->turn, 1);
            return;
        }
        list_remove(&t->queued);
        tier_step(t);
    }
}

static void run_tick(struct loop_timer *timer)
{
    struct tiering *all = container_of(timer, struct tiering, tick);

    list_each_item (t, &all->partitions, struct tier_partition, node) {
        tier_note_tick(&t->core);
        tier_check_progress(t);
        tier_schedule(t, 0);
    }
    tier_review_history(all);
    loop_timer_in(all->b->loop, timer, all->interval_ms);
}

static void free_tiering(struct tiering *all)
{
    object_store_free(all->store);
    OPENSSL_cleanse(all->key, sizeof(all->key));
    mem_free(all);
}

err_t tiering_start(struct broker *b, void (*ask_uploaded)(struct partition *p), struct why *reterr)
{
    static const char *const names[TIER_POOLS] = { "klamm-upload", "klamm-remote", "klamm-expire",
                                                   "klamm-follow" };
    struct object_store_options options = tiering_read_options(b->config);
    const char *key_file = config_text(b->config, "klamm.remote.key.file");
    struct tiering *all;
    err_t e;

    if (!tiering_is_configured(b->config)) {
        if (config_bool(b->config, "remote.log.storage.system.enable"))
            log_event(LOG_WARN, "property_ignored", "property=remote.log.storage.system.enable reason=\"%s\"",
                      "tiered storage also requires klamm.remote.endpoint");
        return ERR_OK;
    }
    all = mem_new(struct tiering);
    all->b = b;
    all->ask_uploaded = ask_uploaded;
    all->is_express = tiering_is_express(b->config);
    all->has_key = key_file && *key_file;
    e = all->has_key ? data_key_read(key_file, all->key, reterr) : ERR_OK;
    if (!e)
        e = object_store_new(&options, &all->store, reterr);
    if (e) {
        free_tiering(all);
        return e;
    }
    for (int i = 0; i < TIER_POOLS; i++)
        all->pools[i] = jobs_new(b->loop, names[i]);
    list_init(&all->partitions);
    list_init(&all->due);
    list_init(&all->waiting);
    all->tick.fire = run_tick;
    all->turn.fire = run_turn;
    all->interval_ms = config_age(config_int(b->config, "remote.log.manager.task.interval.ms"));
    all->cache = remote_cache_new(all);
    all->sweep = tier_sweep_new(all);
    all->guard = tier_guard_new(all);
    all->scrub = tier_scrub_new(all);
    all->check = tier_check_new(all);
    loop_timer_in(b->loop, &all->tick, all->interval_ms);
    all->upload_ms = config_int(b->config, "klamm.express.upload.ms");
    if (all->is_express)
        tier_start_scans(all);
    b->tiering = all;
    return ERR_OK;
}

void tiering_stop(struct broker *b)
{
    struct tiering *all = b->tiering;

    if (!all)
        return;
    all->is_stopping = true;
    object_store_interrupt(all->store);
    list_each(node, &all->partitions)
        tiering_forget(list_item(node, struct tier_partition, node)->p);
    for (int i = 0; i < TIER_POOLS; i++)
        jobs_free(all->pools[i]);
    remote_cache_free(all->cache);
    tier_sweep_free(all->sweep);
    tier_guard_free(all->guard);
    tier_scrub_free(all->scrub);
    tier_check_free(all->check);
    loop_timer_clear(b->loop, &all->tick);
    loop_timer_clear(b->loop, &all->turn);
    loop_timer_clear(b->loop, &all->scan);
    free_tiering(all);
    b->tiering = NULL;
}

void tiering_configure(struct broker *b)
{
    static const char *const sizes[TIER_POOLS] = {
        "remote.log.manager.copier.thread.pool.size", "remote.log.reader.threads",
        "remote.log.manager.expiration.thread.pool.size", "remote.log.manager.follower.thread.pool.size"
    };
    struct tiering *all = b->tiering;
    struct config_levels l;

    if (!all)
        return;
    l = config_levels(b->config, b->image);
    for (int i = 0; i < TIER_POOLS; i++) {
        int64_t wanted = broker_config_int(&l, sizes[i]);
        unsigned n = wanted < THREADS_MAX ? (unsigned)wanted : THREADS_MAX;

        jobs_set_limit(all->pools[i], n);
        if (i == POOL_UPLOAD)
            all->uploads_max = n;
    }
    tier_set_quota(all, &all->copy_quota,
                   broker_config_int(&l, "remote.log.manager.copy.max.bytes.per.second"));
    tier_set_quota(all, &all->fetch_quota,
                   broker_config_int(&l, "remote.log.manager.fetch.max.bytes.per.second"));
    all->fetch_wait_ms = broker_config_int(&l, "remote.fetch.max.wait.ms");
    all->search_timeout_ms = broker_config_int(&l, "remote.list.offsets.request.timeout.ms");
    all->skips_uploaded =
        all->is_express || broker_config_bool(&l, "follower.fetch.last.tiered.offset.enable");
    all->upload_bytes = broker_config_int(&l, "klamm.express.upload.bytes");
    all->upload_ms = broker_config_int(&l, "klamm.express.upload.ms");
    remote_cache_set_limit(all->cache, broker_config_int(&l, "klamm.remote.cache.bytes"));
    tier_scrub_configure(all->scrub);
}

/* --- partitions --- */

static void retry_partition(struct loop_timer *timer)
{
    tier_schedule(container_of(timer, struct tier_partition, retry), 0);
}

static void resume_partition(struct preload_wait *w)
{
    tier_schedule(container_of(w, struct tier_partition, absent), 0);
}

static int64_t find_generation(const struct partition *p)
{
    const struct log_config *c = &p->topic->config;

    return c->remote_generation ? c->remote_generation : c->backup_generation;
}

static void adopt_partition(struct tiering *all, struct partition *p, const struct uuid *store_id)
{
    struct tier_partition *t = mem_new(struct tier_partition);

    t->all = all;
    t->p = p;
    t->generation = find_generation(p);
    t->is_copy = !p->topic->config.remote_generation;
    t->led_epoch = -1;
    t->place = (struct remote_place){
        all->store, all->has_key ? all->key : NULL,
        remote_partition_folder(store_id, &p->topic->id, t->generation, p->index)
    };
    t->retry.fire = retry_partition;
    t->absent.ready = resume_partition;
    t->producers.next_offset = t->missing_offset = -1;
    list_init(&t->queued);
    list_init(&t->scrub.queued);
    list_push(&all->partitions, &t->node);
    p->tier = t;
}

/* A leader's own knowledge ends with its epoch. */
static void note_role(struct tier_partition *t, int32_t led_epoch)
{
    if (t->led_epoch == led_epoch)
        return;
    t->led_epoch = led_epoch;
    t->all->role_changes_n++;
    t->uploaded = t->uploaded_before[0] = t->uploaded_before[1] = t->tail_since_ms = t->tail_end = 0;
    t->restart = (struct tier_restart){ 0 };
    t->copy = (struct copy_core){ 0 };
    t->backup = (struct tier_backup){ .restorable_start = -1, .restorable_stable = -1 };
    tier_reset_losses(t);
}

void tiering_update(struct broker *b, struct partition *p)
{
    int64_t generation = find_generation(p);
    struct uuid store_id;

    if (p->tier && p->tier->generation != generation) {
        tiering_forget(p);
        partition_touched(p); /* the log start may have moved */
    }
    if (!p->tier && generation && b->tiering && tiering_find_store_id(b->image, &store_id))
        adopt_partition(b->tiering, p, &store_id);
    if (!p->tier)
        return;
    note_role(p->tier, p->leads ? p->leader_epoch : -1);
    tier_schedule(p->tier, 0);
}

void tiering_forget(struct partition *p)
{
    struct tier_partition *t = p->tier;

    if (!t)
        return;
    note_role(t, -1);
    p->tier = NULL;
    t->p = NULL;
    list_remove(&t->node);
    list_remove(&t->scrub.queued);
    list_remove(&t->queued);
    loop_timer_clear(t->all->b->loop, &t->retry);
    preload_forget(&t->absent);
    if (!t->is_busy)
        tier_free_partition(t);
}

void tiering_note_retention(struct partition *p)
{
    if (p->tier && p->log && log_find_awaited_end(p->log))
        tier_schedule(p->tier, 0);
}

void tiering_note_removal(struct broker *b)
{
    if (b->tiering)
        tier_sweep_soon(b->tiering->sweep);
}

bool tiering_find_uploaded(struct partition *p, int64_t *ret)
{
    if (!p->tier || !tier_is_current(&p->tier->core, p->leader_epoch))
        return false;
    *ret = tier_update_uploaded(p->tier);
    return true;
}

bool tiering_skips_uploaded(const struct broker *b)
{
    return b->tiering && b->tiering->skips_uploaded;
}

bool tiering_must_bootstrap(const struct broker *b, struct partition *p, int64_t offset, int32_t last_epoch)
{
    int64_t end;

    if (!p->tier || p->tier->is_copy)
        return false;
    if (offset < log_local_start_offset(p->log))
        return true;
    if (b->tiering->is_express)
        return tier_should_skip(p->tier, offset, last_epoch);
    return last_epoch < 0 && tiering_skips_uploaded(b) && tiering_find_uploaded(p, &end) && offset < end &&
           (!tiering_find_restart(p, &end) || offset < end);
}

bool tiering_awaits_epoch(const struct partition *p, int32_t epoch)
{
    const struct tier_partition *t = p->tier;

    if (!t || (tier_is_current(&t->core, p->leader_epoch) && !t->is_history_pending))
        return false;
    return tier_has_lost_epoch(log_epochs(p->log), log_start_offset(p->log), log_local_start_offset(p->log),
                               epoch);
}

/* The scrub's periodic check (tiering_scrub.h): one listing that looks for missing objects, and the exchange
 * of suspect markers. */
#include "broker/tiering/tiering_internal.h"

#include "broker/config/tiering_config.h"
#include "common/log.h"

enum {
    SOON_MS = 500,
    RETRY_MS = 3000,
    PAGE_OBJECTS = 1000,        /* one request lists so many */
    RELIST_PAGES_PER_CHECK = 10, /* on average, while objects keep vanishing */
    RELIST_CHECKS_MAX = 120,
};

struct tier_check {
    struct job job;
    struct tiering *all;
    struct loop_timer timer;
    bool is_running, is_wanted, is_store_suspect, has_logged;
    int64_t listing_ms, relisting_ms; /* the next listing of one partition, and of all, waits until then */
    /* The job. */
    struct tier_permit permit;
    struct remote_key folder;
    struct buf stored, deleted, listed; /* struct remote_suspect */
    struct remote_key probe;            /* empty: none */
    err_t result, change_result, probe_result;
    struct why why, change_why;
};

static size_t count_suspects(const struct buf *b)
{
    return b->n / sizeof(struct remote_suspect);
}

static const struct remote_suspect *get_suspect(const struct buf *b, size_t i)
{
    return (const struct remote_suspect *)(const void *)b->p + i;
}

/* --- on a thread --- */

static bool add_suspect(void *arg, struct str name, int64_t bytes)
{
    struct remote_suspect s;

    if (bytes >= 0 && remote_parse_suspect(name, &s))
        buf_put(arg, &s, sizeof(s));
    return true;
}

static err_t change_markers(struct tier_check *c)
{
    struct object_store *store = c->all->store;
    err_t e = c->stored.n || c->deleted.n ? tier_permit_write(&c->permit, &c->change_why) : ERR_OK;

    for (size_t i = 0; !e && i < count_suspects(&c->stored); i++)
        e = object_put_bytes(store, remote_print_suspect(&c->folder, get_suspect(&c->stored, i)).text,
                             slice_make("", 0), &c->change_why);
    for (size_t i = 0; !e && i < count_suspects(&c->deleted); i++) {
        struct remote_key key = remote_print_suspect(&c->folder, get_suspect(&c->deleted, i));

        e = object_delete(store, &(const char *){ key.text }, 1, &c->change_why);
    }
    return e;
}

static void run_check(struct job *j)
{
    struct tier_check *c = container_of(j, struct tier_check, job);
    struct object_listing l = { c->folder.text, NULL, add_suspect, &c->listed };
    uint8_t byte;

    c->change_result = change_markers(c);
    c->result = object_list(c->all->store, &l, &c->why);
    c->probe_result = ERR_OK;
    if (!c->result && c->probe.text[0])
        c->probe_result = object_get(c->all->store, c->probe.text, 0, &byte, 1, &(struct why){ 0 });
}

/* --- looking for missing objects --- */

static bool has_objects(const struct tier_partition *t)
{
    return t->p->log && t->led_epoch >= 0 && tier_is_current(&t->core, t->led_epoch) &&
           t->core.catalog.n > t->core.catalog.markers_n;
}

static int64_t request_listing(struct tier_partition *t)
{
    tier_relist(t);
    return 1 + (int64_t)(t->core.catalog.n / PAGE_OBJECTS);
}

static struct tier_partition *find_least_recent(const struct tiering *all)
{
    struct tier_partition *found = NULL;

    list_each_item (t, &all->partitions, struct tier_partition, node)
        if (has_objects(t) && !t->core.wants_all && (!found || t->core.listed_ms < found->core.listed_ms))
            found = t;
    return found;
}

/* While a long listing is paid off, a check reads one byte of the oldest object instead. A lifecycle rule
 * deletes that object first. */
static struct remote_key choose_probe(const struct tier_check *c)
{
    const struct tier_partition *t = tier_now_ms(c->all) < c->listing_ms ? find_least_recent(c->all) : NULL;
    struct loss_view v;

    if (!t)
        return (struct remote_key){ "" };
    v = tier_make_loss_view(t);
    for (size_t i = 0; i < v.objects->n; i++)
        if (losses_is_needed(&v, &v.objects->v[i]))
            return remote_print_key(&t->place.folder, &v.objects->v[i]);
    return (struct remote_key){ "" };
}

static void relist_all(struct tier_check *c)
{
    int64_t pages = 0, checks;

    list_each_item (t, &c->all->partitions, struct tier_partition, node)
        pages += has_objects(t) ? request_listing(t) : 0;
    checks = pages / RELIST_PAGES_PER_CHECK;
    c->is_store_suspect = false;
    c->relisting_ms = tier_now_ms(c->all) +
                      (checks < RELIST_CHECKS_MAX ? checks : RELIST_CHECKS_MAX) * c->all->check_interval_ms;
}

static void look_for_missing(struct tier_check *c)
{
    int64_t now_ms = tier_now_ms(c->all), interval_ms = c->all->check_interval_ms;
    struct tier_partition *t = find_least_recent(c->all);

    if (c->is_store_suspect && now_ms >= c->relisting_ms)
        relist_all(c);
    else if (t && (now_ms >= c->listing_ms || c->probe_result == ERR_NOT_FOUND))
        c->listing_ms = now_ms + request_listing(t) * interval_ms - interval_ms / 2;
}

void tier_suspect_store(struct tiering *all)
{
    all->check->is_store_suspect = true;
    for (int i = 0; i < TIER_SCRUB_BACKUPS; i++)
        all->backup_scrubs[i].is_due = true;
    tier_check_soon(all->check);
}

/* --- markers --- */

static void put_ranges(const struct tier_partition *t, struct catalog *ranges, struct buf *out)
{
    for (size_t i = 0; i < ranges->n; i++) {
        struct remote_suspect s = { t->p->topic->id, t->p->index, ranges->v[i].base, ranges->v[i].end };

        buf_put(out, &s, sizeof(s));
    }
    catalog_done(ranges);
}

static bool is_tiered_topic(const struct image *image, const struct uuid *id)
{
    const struct topic_state *t = image_topic_by_id(image, id);

    return t && tiering_find_generation(image, str_of(t->name));
}

/* A marker that is deleted by mistake is stored again, so outdated metadata does no harm. */
static void plan_markers(struct tier_check *c)
{
    const struct broker *b = c->all->b;

    list_each(node, &c->all->partitions) {
        struct tier_partition *t = list_item(node, struct tier_partition, node);
        struct catalog stored = { 0 }, deleted = { 0 };

        tier_plan_markers(t, &stored, &deleted);
        put_ranges(t, &stored, &c->stored);
        put_ranges(t, &deleted, &c->deleted);
    }
    for (size_t i = 0; i < count_suspects(&c->listed) && tier_is_first_broker(b); i++)
        if (!is_tiered_topic(b->image, &get_suspect(&c->listed, i)->topic_id))
            buf_put(&c->deleted, get_suspect(&c->listed, i), sizeof(struct remote_suspect));
}

static void distribute_markers(struct tier_check *c)
{
    const struct replicas *replicas = &c->all->b->replicas;

    for (size_t i = 0; i < count_suspects(&c->listed); i++) {
        const struct remote_suspect *s = get_suspect(&c->listed, i);
        struct partition *p = topic_partition(replicas_topic_by_id(replicas, &s->topic_id), s->partition);

        if (p && p->tier)
            catalog_push(&p->tier->scrub.listed, &(struct remote_segment){ .base = s->from, .end = s->to });
    }
    list_each_item (t, &c->all->partitions, struct tier_partition, node) {
        tier_note_markers(t);
        tier_recheck_losses(t);
    }
}

/* --- the schedule --- */

static void end_check(struct job *j)
{
    struct tier_check *c = container_of(j, struct tier_check, job);
    struct tiering *all = c->all;

    c->is_running = false;
    buf_done(&c->stored);
    buf_done(&c->deleted);
    if (all->is_stopping)
        return;
    if (c->change_result && !c->has_logged)
        log_event(LOG_ERROR, "remote_scrub_failed", "error=%s reason=\"%s\"", err_name(c->change_result),
                  c->change_why.text);
    c->has_logged = c->change_result != ERR_OK;
    all->check_failure = c->result ? c->why : (struct why){ "" };
    all->has_reached_store |= !c->result;
    loop_timer_in(all->b->loop, &c->timer,
                  c->result && RETRY_MS < all->check_interval_ms ? RETRY_MS : all->check_interval_ms);
    if (c->result)
        return;
    distribute_markers(c);
    look_for_missing(c);
    if (c->is_wanted)
        tier_check_soon(c);
}

static void begin_check(struct loop_timer *timer)
{
    struct tier_check *c = container_of(timer, struct tier_check, timer);
    struct tiering *all = c->all;
    struct uuid store_id;

    if (!tier_uses_store(all) || !all->b->published || !tiering_find_store_id(all->b->image, &store_id)) {
        all->check_failure = (struct why){ "" };
        tier_check_soon(c);
        return;
    }
    if (tier_may_change_store(all))
        plan_markers(c);
    buf_done(&c->listed);
    c->folder = remote_suspects_folder(&store_id);
    c->permit = tier_make_permit(all);
    c->probe = choose_probe(c);
    c->is_running = true;
    c->is_wanted = false;
    c->job = (struct job){ .run = run_check, .done = end_check };
    tier_submit_job(all, POOL_LEADER, &c->job);
}

void tier_check_soon(struct tier_check *c)
{
    int64_t at_ms = tier_now_ms(c->all) + SOON_MS;

    c->is_wanted = true;
    if (!c->is_running && (!c->timer.slot || at_ms < c->timer.at_ms))
        loop_timer_set(c->all->b->loop, &c->timer, at_ms);
}

struct tier_check *tier_check_new(struct tiering *all)
{
    struct tier_check *c = mem_new(struct tier_check);

    c->all = all;
    c->timer.fire = begin_check;
    tier_check_soon(c);
    return c;
}

void tier_check_free(struct tier_check *c)
{
    loop_timer_clear(c->all->b->loop, &c->timer);
    buf_done(&c->listed);
    mem_free(c);
}

/* Deletes the objects of topics that were deleted or that disabled tiering.
 *
 * The live broker with the lowest ID compares the store's topic folders with its metadata. Nothing is
 * remembered between sweeps, so a crash or an outage only delays the deletion. A folder's generation is a
 * metadata offset. Once the image has reached it, a folder that the image does not name is dead for good, so
 * outdated metadata cannot cause a wrong deletion. */
#include "broker/tiering/tiering_internal.h"

#include "broker/config/tiering_config.h"
#include "common/log.h"

enum {
    PERIOD_MS = 3600 * 1000,
    FOLLOW_UP_INTERVALS = 4, /* for uploads that were running during a sweep */
};

struct topic_folder {
    struct uuid id;
    int64_t generation;
};

struct tier_sweep {
    struct job job;
    struct tiering *all;
    struct loop_timer timer;
    bool is_running, is_wanted, needs_follow_up, has_failed, awaits_point;
    int64_t next_ms;
    int64_t dead_offset; /* of the metadata by which `folders` are dead */
    struct remote_key root;
    struct tier_permit permit;
    struct buf folders; /* struct topic_folder: all that were listed, then the dead ones */
    int64_t deleted_n;
    err_t result;
    struct why why;
};

static bool add_folder(void *arg, struct str name, int64_t bytes)
{
    struct topic_folder f;

    if (bytes < 0 && remote_parse_topic(name, &f.id, &f.generation))
        buf_put(arg, &f, sizeof(f));
    return true;
}

static void list_folders(struct job *j)
{
    struct tier_sweep *s = container_of(j, struct tier_sweep, job);
    struct object_listing l = { s->root.text, NULL, add_folder, &s->folders };

    s->result = object_list(s->all->store, &l, &s->why);
}

static void delete_folders(struct job *j)
{
    struct tier_sweep *s = container_of(j, struct tier_sweep, job);
    struct topic_folder f;

    for (size_t at = 0; !s->result && at < s->folders.n; at += sizeof(f)) {
        struct remote_place place = { .store = s->all->store };

        memcpy(&f, s->folders.p + at, sizeof(f));
        place.folder = remote_topic_folder(&s->root, &f.id, f.generation);
        s->result = tier_permit_deletion(&s->permit, &s->why);
        if (!s->result)
            s->result = remote_delete_topic(&place, &s->deleted_n, &s->why);
    }
}

static void end_sweep(struct job *j)
{
    struct tier_sweep *s = container_of(j, struct tier_sweep, job);
    int64_t pause_ms = s->needs_follow_up ? FOLLOW_UP_INTERVALS * s->all->interval_ms : PERIOD_MS;

    s->is_running = s->needs_follow_up = false;
    buf_done(&s->folders);
    if (s->all->is_stopping)
        return;
    if (s->result == ERR_STALE) { /* the new history begins another sweep */
        s->result = ERR_OK;
        tier_reload_history(s->all);
    }
    if (s->result && !s->has_failed)
        log_event(LOG_ERROR, "remote_sweep_failed", "error=%s reason=\"%s\"", err_name(s->result),
                  s->why.text);
    if (s->deleted_n)
        log_event(LOG_INFO, "remote_topics_deleted", "objects=%lld", (long long)s->deleted_n);
    s->all->b->traffic.count[TRAFFIC_REMOTE_DELETES] += (uint64_t)s->deleted_n;
    s->all->b->traffic.count[TRAFFIC_REMOTE_DELETES_FAILED] += s->result != ERR_OK;
    s->has_failed = s->result != ERR_OK;
    s->is_wanted |= s->has_failed;
    s->next_ms = tier_now_ms(s->all) + pause_ms;
}

static bool is_dead(const struct image *image, const struct topic_folder *f)
{
    const struct topic_state *t = image_topic_by_id(image, &f->id);

    if (image_in_transaction(image) ||
        tiering_find_generation_base(image) + image_offset(image) < f->generation)
        return false;
    return !t || tiering_find_generation(image, str_of(t->name)) != f->generation;
}

static void select_folders(struct tier_sweep *s, const struct point_history *history)
{
    struct topic_folder f;
    size_t kept = 0;

    for (size_t at = 0; at < s->folders.n; at += sizeof(f)) {
        memcpy(&f, s->folders.p + at, sizeof(f));
        if (!is_dead(s->all->b->image, &f) || point_history_needs_topic(history, &f.id, f.generation))
            continue;
        memcpy(s->folders.p + kept, &f, sizeof(f));
        kept += sizeof(f);
    }
    s->folders.n = kept;
}

/* A restore point needs the objects of all topics that existed in it. Once a point without them is stored,
 * no further point with them can be kept. */
static void begin_deletion(struct tier_sweep *s)
{
    const struct point_history *history = tier_get_history(s->all);

    if (!history || image_in_transaction(s->all->b->image) || !tier_may_change_store(s->all) ||
        (s->all->is_express && s->all->restorable_offset < s->dead_offset))
        return;
    select_folders(s, history);
    s->awaits_point = false;
    s->permit = tier_make_permit(s->all);
    s->job = (struct job){ .run = delete_folders, .done = end_sweep };
    tier_submit_job(s->all, POOL_LEADER, &s->job);
}

static void select_dead(struct job *j)
{
    struct tier_sweep *s = container_of(j, struct tier_sweep, job);
    const struct point_history *history = tier_get_history(s->all);

    if (!s->result && !s->all->is_stopping)
        select_folders(s, history ? history : &(struct point_history){ 0 });
    if (s->result || s->all->is_stopping || !s->folders.n) {
        end_sweep(j);
        return;
    }
    s->needs_follow_up = s->awaits_point = true;
    s->dead_offset = image_offset(s->all->b->image);
    begin_deletion(s);
}

bool tier_is_first_broker(const struct broker *b)
{
    const struct broker_registration *r;
    size_t at = 0;

    while ((r = image_broker_next(b->image, &at)) && r->fenced)
        ;
    return b->published && r && r->id == b->config->node_id;
}

static void check_sweep(struct loop_timer *timer)
{
    struct tier_sweep *s = container_of(timer, struct tier_sweep, timer);
    struct broker *b = s->all->b;
    struct uuid store_id;

    loop_timer_in(b->loop, timer, s->all->interval_ms);
    if (s->awaits_point)
        begin_deletion(s);
    if (s->is_running || (!s->is_wanted && tier_now_ms(s->all) < s->next_ms) ||
        !tier_is_first_broker(b) || !tiering_find_store_id(b->image, &store_id))
        return;
    s->needs_follow_up = s->is_wanted;
    s->is_wanted = false;
    s->is_running = true;
    s->deleted_n = 0;
    s->root = remote_topics_folder(&store_id);
    s->job = (struct job){ .run = list_folders, .done = select_dead };
    tier_submit_job(s->all, POOL_LEADER, &s->job);
}

struct tier_sweep *tier_sweep_new(struct tiering *all)
{
    struct tier_sweep *s = mem_new(struct tier_sweep);

    s->all = all;
    s->timer.fire = check_sweep;
    loop_timer_in(all->b->loop, &s->timer, all->interval_ms);
    return s;
}

void tier_sweep_free(struct tier_sweep *s)
{
    loop_timer_clear(s->all->b->loop, &s->timer);
    buf_done(&s->folders);
    mem_free(s);
}

void tier_sweep_soon(struct tier_sweep *s)
{
    s->is_wanted = true;
}

/* Checks the restore points of the history, while this is the live broker with the lowest ID.
 *
 * An audit takes one point at random, and any that was incomplete before. It reads the point and its packs,
 * lists the objects that only the history needs, and reads those that are due (broker/tier/losses.h). A
 * verification takes all points, and reads all such objects. No replica has these records, so a loss can only
 * be reported. Each step is a job of its own, so that the scrub's rate applies. */
#include "broker/backup/backup_internal.h"

#include "broker/config/tiering_config.h"
#include "broker/point/point_reader.h"
#include "broker/server/replica_events.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/rng.h"

enum {
    POLL_MS = 200,
    /* In check intervals. */
    AUDIT_CHECKS = 120,
    SUSPECT_CHECKS = 10, /* after objects have vanished */
    LISTING_CHECKS = 10, /* between audits, to learn which points are kept */
    EXPIRY_CHECKS = 2,   /* the same, while an incomplete point may leave the history */
};

struct audited_point {
    struct point_entry entry;
    bool is_chosen;
    struct why loss; /* empty: none is known */
};

struct point_scrub {
    struct backup *k;
    struct loop_timer timer;
    int64_t listed_ms, audited_ms;
    /* The job's own from here on. */
    struct job job;
    struct point_place place;
    struct audited_point *points; /* newest first */
    size_t points_n;
    bool is_running, has_listed, is_audit, is_verification;
    int64_t unexpired_ms;              /* a point of this time or later cannot have expired */
    int64_t period_ms, from_ms, to_ms; /* for losses_is_due; the period is 0 if no object is to be read */
    struct point_reader *newest;       /* NULL if it cannot be read */
    struct map verified;               /* the nonces of the objects that this audit has read */
    /* The point that is being checked. */
    struct audited_point *current;
    struct point_reader *reader;
    size_t sources_n, partitions_n, pieces_n; /* that are done */
    struct point_objects objects;
    int64_t live_start; /* the partition's leader checks the records from here on */
    /* The last step. */
    int64_t read_bytes;
    struct why new_loss;
    err_t result;
    struct why why;
};

/* --- on a thread --- */

static struct audited_point *find_point(const struct point_scrub *s, const struct point_name *name)
{
    for (size_t i = 0; i < s->points_n; i++)
        if (point_is_same(&s->points[i].entry.name, name))
            return &s->points[i];
    return NULL;
}

static void find_vanished(struct point_scrub *s, const struct point_entry *listed, size_t n)
{
    for (const struct audited_point *p = s->points; p != s->points + s->points_n; p++) {
        bool is_listed = false;

        for (size_t i = 0; i < n; i++)
            is_listed |= point_is_same(&listed[i].name, &p->entry.name);
        if (is_listed || !p->entry.is_kept || p->entry.name.time_ms < s->unexpired_ms)
            continue;
        (void)why(&s->new_loss, ERR_OK,
                  "the older restore point %s has disappeared before its time, and possibly others too",
                  point_print_key(&s->place.store_id, &p->entry.name).text);
        return;
    }
}

/* Keeps what is known about the points that are still listed. */
static err_t list_points(struct point_scrub *s)
{
    OWNED_MEM struct point_entry *entries = NULL;
    struct audited_point *points;
    size_t n;
    err_t e = point_list(&s->place, &entries, &n, &s->why);

    if (e)
        return e;
    find_vanished(s, entries, n);
    points = mem_resize_array(NULL, n + 1, sizeof(*points));
    for (size_t i = 0; i < n; i++) {
        const struct audited_point *known = find_point(s, &entries[i].name);

        points[i] = known ? *known : (struct audited_point){ 0 };
        points[i].entry = entries[i];
    }
    mem_free(s->points);
    s->points = points;
    s->points_n = n;
    return ERR_OK;
}

static err_t open_point(struct point_scrub *s, const struct point_entry *entry, struct point_reader **ret)
{
    err_t e = point_open_entry(&s->place, entry, ret, &s->why);

    if (*ret)
        s->read_bytes += entry->bytes + (*ret)->point.metadata.bytes;
    return e;
}

static err_t choose_points(struct point_scrub *s)
{
    size_t first = s->points_n && !s->points[0].entry.is_kept, chosen;
    err_t e;

    if (!s->is_audit || first == s->points_n)
        return ERR_OK;
    rng_system(&chosen, sizeof(chosen));
    chosen = first + chosen % (s->points_n - first);
    for (size_t i = first; i < s->points_n; i++)
        s->points[i].is_chosen = s->is_verification || i == chosen || s->points[i].loss.text[0];
    e = open_point(s, &s->points[0].entry, &s->newest);
    return tier_is_damage(e) ? ERR_OK : e;
}

static err_t skip_extent(void *ctx, struct point_partition *p, const struct pack_extent *x, uint8_t *batches,
                         struct why *reterr)
{
    (void)ctx, (void)p, (void)x, (void)batches, (void)reterr;
    return ERR_OK;
}

static err_t read_source(struct point_scrub *s, struct point_source *source)
{
    err_t e = point_visit_extents(s->reader, source, skip_extent, NULL, &s->why);

    for (uint32_t i = 0; !e && i < source->packs_n; i++)
        s->read_bytes += source->packs[i].bytes;
    return !e && source->damage.text[0] ? why(&s->why, ERR_CORRUPT, "%s", source->damage.text) : e;
}

static int64_t find_live_start(const struct point_scrub *s, const struct point_partition *p)
{
    const struct point_partition *live =
        s->newest ? point_find_partition(s->newest, &p->topic->id, p->index) : NULL;
    struct str name = str_of(p->topic->name);

    if (!p->is_tiered || !live || !live->source ||
        tiering_find_generation(s->newest->image, name) != tiering_find_generation(s->reader->image, name))
        return INT64_MAX;
    return live->position.start;
}

static err_t list_partition(struct point_scrub *s, const struct point_partition *p)
{
    err_t e;

    point_objects_done(&s->objects);
    s->pieces_n = 0;
    s->live_start = find_live_start(s, p);
    if (!p->source || p->position.start >= s->live_start)
        return ERR_OK;
    e = point_select_objects(s->reader, p, &s->objects, &s->why);
    for (size_t i = 0; !e && i < s->objects.pieces_n; i++)
        if (s->objects.pieces[i].is_missing && s->objects.pieces[i].from < s->live_start)
            e = why(&s->why, ERR_NOT_FOUND, "%s", s->objects.damage.text);
    return e;
}

static err_t read_piece(struct point_scrub *s, const struct point_piece *piece)
{
    const struct remote_segment *object = &piece->object;
    err_t e;

    if (piece->is_missing || piece->to > s->live_start ||
        map_get(&s->verified, &object->nonce, sizeof(object->nonce)))
        return ERR_OK;
    /* The loss of an incomplete point may be in any object. */
    if (!s->is_verification && !s->current->loss.text[0] &&
        !(s->period_ms && losses_is_due(object, s->period_ms, s->from_ms, s->to_ms)))
        return ERR_OK;
    e = remote_verify(&s->objects.place, object, true, &s->why);
    s->read_bytes += object->object_bytes;
    if (!e)
        (void)map_set(&s->verified, &object->nonce, sizeof(object->nonce), s);
    return e;
}

/* ERR_AGAIN: the point is complete. */
static err_t advance_point(struct point_scrub *s)
{
    const struct point_reader *r = s->reader;

    if (!r)
        return open_point(s, &s->current->entry, &s->reader);
    if (s->sources_n < r->point.packs_n)
        return read_source(s, &r->sources[s->sources_n++]);
    if (s->pieces_n < s->objects.pieces_n)
        return read_piece(s, &s->objects.pieces[s->pieces_n++]);
    return s->partitions_n < r->partitions_n ? list_partition(s, &r->partitions[s->partitions_n++])
                                             : ERR_AGAIN;
}

static void close_point(struct point_scrub *s)
{
    point_objects_done(&s->objects);
    s->reader = point_close(s->reader);
    s->sources_n = s->partitions_n = s->pieces_n = 0;
    s->current = NULL;
}

/* The objects of a point that has just left the history are deleted on purpose. */
static err_t confirm_loss(struct point_scrub *s, struct point_name name)
{
    struct why cause = s->why;
    struct audited_point *p;
    err_t e = list_points(s);

    p = e ? NULL : find_point(s, &name);
    if (!p)
        return e;
    if (p->loss.text[0])
        return ERR_OK;
    (void)why(&p->loss, ERR_OK, "the older restore point %lld is incomplete, because %s",
              (long long)name.number, cause.text);
    s->new_loss = p->loss;
    return ERR_OK;
}

static err_t check_point(struct point_scrub *s)
{
    struct audited_point *p = s->current;
    err_t e = ERR_OK;

    while (!e && !s->read_bytes)
        e = advance_point(s);
    if (e != ERR_AGAIN && e != ERR_UNSUPPORTED && !tier_is_damage(e))
        return e;
    p->is_chosen = false;
    close_point(s);
    if (e != ERR_AGAIN)
        return confirm_loss(s, p->entry.name);
    p->loss = (struct why){ "" };
    return ERR_OK;
}

static void run_step(struct job *j)
{
    struct point_scrub *s = container_of(j, struct point_scrub, job);

    s->read_bytes = 0;
    s->new_loss = (struct why){ "" };
    if (s->has_listed) {
        s->result = check_point(s);
    } else {
        s->has_listed = true;
        s->result = list_points(s);
        if (!s->result)
            s->result = choose_points(s);
    }
    for (size_t i = 0; !s->current && i < s->points_n; i++)
        if (s->points[i].is_chosen)
            s->current = &s->points[i];
}

/* --- on the reactor --- */

static struct tier_backup_scrub *get_report(const struct point_scrub *s)
{
    return &s->k->b->tiering->backup_scrubs[TIER_SCRUB_POINTS];
}

static void update_report(const struct point_scrub *s)
{
    struct tier_backup_scrub *report = get_report(s);
    int64_t before_n = report->lost_n;

    report->lost_n = 0;
    for (size_t i = 0; i < s->points_n; i++)
        if (s->points[i].loss.text[0] && !report->lost_n++)
            report->reason = s->points[i].loss;
    if (report->lost_n != before_n)
        replica_status_changed(s->k->b);
}

static void end_audit(struct point_scrub *s)
{
    close_point(s);
    s->newest = point_close(s->newest);
    map_done(&s->verified);
    for (size_t i = 0; i < s->points_n; i++)
        s->points[i].is_chosen = false;
    s->is_running = false;
}

static void end_step(struct job *j)
{
    struct point_scrub *s = container_of(j, struct point_scrub, job);
    struct broker *b = s->k->b;

    if (s->k->is_stopping)
        return;
    tier_charge_scrub(b->tiering, s->read_bytes, s->is_verification && s->result);
    if (s->result && s->is_audit)
        log_event(LOG_ERROR, "remote_scrub_failed", "error=%s reason=\"%s\"", err_name(s->result),
                  s->why.text);
    if (s->new_loss.text[0])
        replica_status_event(b, NULL, REPLICA_OBJECT_LOST, "%s", s->new_loss.text);
    update_report(s);
    if (s->result || !s->current) {
        get_report(s)->is_verifying &= !s->is_verification;
        end_audit(s);
    }
    loop_timer_in(b->loop, &s->timer, s->is_running ? tier_find_scrub_pause_ms(b->tiering) : POLL_MS);
}

static bool has_passed(const struct tiering *all, int64_t since_ms, int checks)
{
    return tier_now_ms(all) - since_ms >= checks * all->check_interval_ms;
}

static void begin_audit_if_due(struct point_scrub *s)
{
    const struct tiering *all = s->k->b->tiering;
    struct tier_backup_scrub *report = get_report(s);

    s->is_verification = report->is_verifying;
    s->is_audit = s->is_verification ||
                  has_passed(all, s->audited_ms, report->is_due ? SUSPECT_CHECKS : AUDIT_CHECKS);
    s->is_running = s->is_audit || !s->listed_ms ||
                    has_passed(all, s->listed_ms, report->lost_n ? EXPIRY_CHECKS : LISTING_CHECKS);
    if (!s->is_running)
        return;
    s->has_listed = false;
    s->listed_ms = tier_now_ms(all);
    if (!s->is_audit)
        return;
    report->is_due = false;
    s->period_ms = all->scrub_rate ? all->scrub_period_ms : 0;
    s->to_ms = clock_wall_ms();
    s->from_ms = s->to_ms - (s->listed_ms - s->audited_ms);
    s->audited_ms = s->listed_ms;
}

/* Half of the retention leaves room for the difference between the directors' clocks. */
static int64_t find_unexpired_ms(const struct broker *b)
{
    int64_t retention_ms = director_read_schedule(b).retention_ms;

    return retention_ms > 0 ? clock_wall_ms() - retention_ms / 2 : INT64_MAX;
}

static void poll_duty(struct loop_timer *timer)
{
    struct point_scrub *s = container_of(timer, struct point_scrub, timer);
    struct tier_backup_scrub *report = get_report(s);
    bool is_on_duty = tier_is_first_broker(s->k->b) && backup_find_place(s->k, &s->place);

    if (!is_on_duty || (report->is_verifying && !s->is_verification))
        end_audit(s);
    if (!is_on_duty) {
        s->points_n = 0;
        s->listed_ms = 0;
        s->audited_ms = tier_now_ms(s->k->b->tiering);
        report->is_verifying = false;
        update_report(s);
    } else if (!s->is_running) {
        begin_audit_if_due(s);
    }
    if (!s->is_running) {
        loop_timer_in(s->k->b->loop, timer, POLL_MS);
        return;
    }
    s->unexpired_ms = find_unexpired_ms(s->k->b);
    s->job = (struct job){ .run = run_step, .done = end_step };
    backup_submit_job(s->k, &s->job);
}

struct point_scrub *point_scrub_new(struct backup *k)
{
    struct point_scrub *s = mem_new(struct point_scrub);

    s->k = k;
    s->audited_ms = tier_now_ms(k->b->tiering);
    s->timer.fire = poll_duty;
    loop_timer_in(k->b->loop, &s->timer, POLL_MS);
    return s;
}

void point_scrub_free(struct point_scrub *s)
{
    loop_timer_clear(s->k->b->loop, &s->timer);
    end_audit(s);
    mem_free(s->points);
    mem_free(s);
}

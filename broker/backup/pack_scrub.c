/* Checks the packs that this broker has stored and that new restore points would refer to. If one is missing
 * or damaged, the broker stores their contents again. */
#include "broker/backup/backup_internal.h"
#include "broker/server/replica_events.h"

#include "common/map.h"

enum {
    POLL_MS = 200,
    CHECKS_PER_READ = 10, /* packs are short-lived, so only some are read */
};

struct checked_pack {
    struct pack_ref ref;
    bool is_listed, is_to_read, is_read;
};

struct pack_scrub {
    struct backup *k;
    struct loop_timer timer;
    int64_t checked_ms;
    unsigned checks_n;
    int64_t suspect_number; /* the last point that can refer to a lost pack */
    /* The job. */
    struct job job;
    struct point_place place;
    struct checked_pack *packs;
    size_t packs_n;
    struct map by_nonce; /* into `packs` */
    bool is_verification;
    int64_t read_bytes;
    struct pack_ref failed;
    err_t result;
    struct why why;
};

static struct tier_backup_scrub *get_report(const struct pack_scrub *s)
{
    return &s->k->b->tiering->backup_scrubs[TIER_SCRUB_PACKS];
}

/* --- on a thread --- */

static bool note_listed(void *arg, struct str name, int64_t bytes)
{
    struct pack_scrub *s = arg;
    struct pack_ref ref;
    struct checked_pack *p =
        pack_parse_name(name, &ref) ? map_get(&s->by_nonce, &ref.nonce, sizeof(ref.nonce)) : NULL;

    if (p && bytes > p->ref.bytes)
        p->is_listed = true;
    return true;
}

static err_t list_packs(struct pack_scrub *s)
{
    struct remote_key folder = pack_print_folder(&s->place.store_id), after;
    int64_t oldest = INT64_MAX;

    for (size_t i = 0; i < s->packs_n; i++)
        if (oldest > s->packs[i].ref.number)
            oldest = s->packs[i].ref.number;
    after = remote_print_bound(oldest - 1);
    return object_list(s->place.store, &(struct object_listing){ folder.text, after.text, note_listed, s },
                       &s->why);
}

/* A pack that the listing lacks is read too, so that only a failed read counts as a loss. */
static void run_check(struct job *j)
{
    struct pack_scrub *s = container_of(j, struct pack_scrub, job);
    OWNED_BUF memory = { 0 };
    struct slice contents;

    s->read_bytes = 0;
    s->result = list_packs(s);
    for (struct checked_pack *p = s->packs; !s->result && p < s->packs + s->packs_n; p++) {
        if (p->is_listed && !p->is_to_read)
            continue;
        s->failed = p->ref;
        s->result = point_load_pack(&s->place, &p->ref, &memory, &contents, &s->why);
        s->read_bytes += s->result ? 0 : p->ref.bytes;
        p->is_read = !s->result;
    }
}

/* --- on the reactor --- */

/* Packs that no new point would refer to can be deleted at any time. */
static void collect_needed(const struct backup *k, struct buf *ret)
{
    packer_collect_chain(member_get_packer(k->member), ret);
    if (k->metadata.number && k->metadata_point_number >= k->b->tiering->restorable_number)
        buf_put(ret, &k->metadata, sizeof(k->metadata));
}

static bool is_needed(const struct backup *k, const struct pack_ref *ref)
{
    OWNED_BUF needed = { 0 };

    collect_needed(k, &needed);
    for (size_t at = 0; at < needed.n; at += sizeof(*ref))
        if (memcmp(needed.p + at, ref, sizeof(*ref)) == 0)
            return true;
    return false;
}

/* The check ends at the first loss, so everything is stored again. */
static void replace_packs(struct pack_scrub *s)
{
    struct backup *k = s->k;
    struct tier_backup_scrub *report = get_report(s);

    packer_discard_chain(member_get_packer(k->member));
    k->is_metadata_suspect = true;
    s->suspect_number = k->b->tiering->restorable_number + 1;
    report->lost_n = 1;
    (void)why(&report->reason, ERR_OK, "the newest restore point is incomplete, because %s", s->why.text);
    tier_suspect_store(k->b->tiering);
    replica_status_changed(k->b);
}

static void end_check(struct job *j)
{
    struct pack_scrub *s = container_of(j, struct pack_scrub, job);
    bool is_damage = tier_is_damage(s->result) || s->result == ERR_UNSUPPORTED;

    if (s->k->is_stopping)
        return;
    tier_charge_scrub(s->k->b->tiering, s->read_bytes, s->is_verification && s->result && !is_damage);
    if (is_damage && is_needed(s->k, &s->failed))
        replace_packs(s);
    if (s->is_verification && (!is_damage || get_report(s)->lost_n)) /* else the rest is still unread */
        get_report(s)->is_verifying = false;
    loop_timer_in(s->k->b->loop, &s->timer, POLL_MS);
}

static void choose_packs(struct pack_scrub *s, bool reads_one)
{
    OWNED_BUF needed = { 0 };
    struct checked_pack *packs;
    struct map by_nonce = { 0 };

    collect_needed(s->k, &needed);
    s->packs_n = needed.n / sizeof(struct pack_ref);
    packs = mem_resize_array(NULL, s->packs_n + 1, sizeof(*packs));
    for (size_t i = s->packs_n; i-- > 0;) {
        struct checked_pack *p = &packs[i];
        const struct checked_pack *before;

        *p = (struct checked_pack){ 0 };
        memcpy(&p->ref, needed.p + i * sizeof(p->ref), sizeof(p->ref));
        before = map_get(&s->by_nonce, &p->ref.nonce, sizeof(p->ref.nonce));
        p->is_read = before && before->is_read;
        p->is_to_read = s->is_verification || (reads_one && !p->is_read);
        reads_one &= !p->is_to_read;
        (void)map_set(&by_nonce, &p->ref.nonce, sizeof(p->ref.nonce), p);
    }
    map_done(&s->by_nonce);
    mem_free(s->packs);
    s->by_nonce = by_nonce;
    s->packs = packs;
}

static bool begin_check(struct pack_scrub *s)
{
    struct tiering *all = s->k->b->tiering;
    struct tier_backup_scrub *report = get_report(s);

    s->checked_ms = tier_now_ms(all);
    s->is_verification = report->is_verifying;
    report->is_due = false;
    choose_packs(s, ++s->checks_n % CHECKS_PER_READ == 0 && all->scrub_rate);
    if (report->lost_n || !s->packs_n || !backup_find_place(s->k, &s->place)) {
        report->is_verifying = false;
        return false;
    }
    s->job = (struct job){ .run = run_check, .done = end_check };
    backup_submit_job(s->k, &s->job);
    return true;
}

static void poll_duty(struct loop_timer *timer)
{
    struct pack_scrub *s = container_of(timer, struct pack_scrub, timer);
    struct broker *b = s->k->b;
    struct tier_backup_scrub *report = get_report(s);
    bool is_due = tier_now_ms(b->tiering) - s->checked_ms >= b->tiering->check_interval_ms;

    if (report->lost_n && b->tiering->restorable_number > s->suspect_number) {
        report->lost_n = 0;
        replica_status_event(b, NULL, REPLICA_OBJECT_REPAIRED,
                             "this broker has stored its packs again, because %s", s->why.text);
    }
    if (!(is_due || report->is_due || report->is_verifying) || !begin_check(s))
        loop_timer_in(b->loop, timer, POLL_MS);
}

struct pack_scrub *pack_scrub_new(struct backup *k)
{
    struct pack_scrub *s = mem_new(struct pack_scrub);

    s->k = k;
    s->timer.fire = poll_duty;
    loop_timer_in(k->b->loop, &s->timer, POLL_MS);
    return s;
}

void pack_scrub_free(struct pack_scrub *s)
{
    loop_timer_clear(s->k->b->loop, &s->timer);
    map_done(&s->by_nonce);
    mem_free(s->packs);
    mem_free(s);
}

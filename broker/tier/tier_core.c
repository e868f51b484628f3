#include "broker/tier/tier_core.h"

static const struct tier_action idle;

static int64_t choose_lower(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t choose_higher(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

void tier_core_done(struct tier_core *c)
{
    catalog_done(&c->catalog);
    catalog_done(&c->rejected);
    *c = (struct tier_core){ 0 };
}

void tier_note_tick(struct tier_core *c)
{
    c->is_poll_due = c->is_review_due = true;
}

void tier_note_listed(struct tier_core *c, int64_t after, struct catalog *listed, int32_t leader_epoch,
                      int64_t now_ms)
{
    catalog_replace(&c->catalog, after, listed);
    catalog_remove(&c->catalog, &c->rejected);
    c->is_gap_listed = true;
    c->is_poll_due = false;
    c->uploaded = 0;
    if (after != TIER_LIST_ALL)
        return;
    c->is_complete = c->is_review_due = true;
    c->history_attempts = 0;
    c->wants_all = false;
    c->listed_epoch = leader_epoch;
    c->listed_ms = now_ms;
}

void tier_note_stored(struct tier_core *c, const struct remote_segment *s)
{
    catalog_insert(&c->catalog, s);
}

void tier_note_deleted(struct tier_core *c, const struct catalog *gone)
{
    catalog_remove(&c->catalog, gone);
}

bool tier_is_current(const struct tier_core *c, int32_t leader_epoch)
{
    return c->is_complete && c->listed_epoch == leader_epoch;
}

int64_t tier_find_uploaded(const struct tier_core *c, struct lineage l, int64_t local_start)
{
    return catalog_find_gap(&c->catalog, l, local_start);
}

int64_t tier_advance_uploaded(struct tier_core *c, int32_t led_epoch, struct lineage l, int64_t local_start)
{
    if (led_epoch < 0 || !tier_is_current(c, led_epoch))
        return tier_find_uploaded(c, l, local_start);
    c->uploaded = tier_find_uploaded(c, l, c->uploaded > local_start ? c->uploaded : local_start);
    return c->uploaded;
}

/* --- history --- */

static int64_t find_history_start(const struct tier_view *v)
{
    return v->lineage.epochs->n ? v->lineage.epochs->entries[0].start : v->lineage.end;
}

static bool lacks_history(const struct tier_view *v)
{
    return v->start < v->local_start && v->start < find_history_start(v);
}

bool tier_has_lost_epoch(const struct epochs *e, int64_t start, int64_t local_start, int32_t epoch)
{
    return start < local_start && epoch >= 0 &&
           (!e->n || (start < e->entries[0].start && epoch < e->entries[0].epoch));
}

void tier_note_history(struct tier_core *c, int64_t offset)
{
    c->history_attempts = c->history_start == offset ? c->history_attempts + 1 : 1;
    c->history_start = offset;
}

/* An object that overlaps the known epochs is certainly an ancestor, but its writer may have lacked the same
 * epochs. The newest predecessor is one too, unless unclean elections have left several. */
static const struct remote_segment *find_ancestor(const struct tier_core *c, const struct tier_view *v)
{
    int64_t first = find_history_start(v), end;
    int attempts = c->history_start == first ? c->history_attempts : 0;
    const struct remote_segment *s = catalog_find(&c->catalog, v->lineage, first, &end);

    if (s && !attempts)
        return s;
    if (attempts > (s != NULL))
        return NULL;
    return catalog_find_latest(&c->catalog, first - 1,
                               v->lineage.epochs->n ? v->lineage.epochs->entries[0].epoch : v->leader_epoch);
}

/* --- the log start --- */

/* A marker does not apply to records that later leaders wrote: an unclean leader may reuse its offsets. */
static int64_t apply_marker(const struct remote_segment *marker, struct lineage l)
{
    int64_t start = choose_lower(marker->end, l.end);

    for (uint32_t i = l.epochs->n; i > 0 && l.epochs->entries[i - 1].epoch > marker->writer_epoch; i--)
        start = choose_lower(start, l.epochs->entries[i - 1].start);
    return start;
}

static int64_t find_marked_start(const struct tier_core *c, const struct tier_view *v)
{
    int64_t start = 0;
    size_t left = c->catalog.markers_n;

    for (const struct remote_segment *s = c->catalog.v; left; s++) {
        if (!remote_is_marker(s))
            continue;
        left--;
        if (s->writer_epoch <= v->leader_epoch && !tier_is_inherited(s, v->leader_epoch) &&
            apply_marker(s, v->lineage) > start)
            start = apply_marker(s, v->lineage);
    }
    return start;
}

/* An object that overlaps another or the local log is left out, so that no record counts twice. */
static int64_t sum_log_bytes(const struct tier_core *c, const struct tier_view *v)
{
    const struct remote_segment *s;
    int64_t bytes = v->local_bytes, at = v->start, end;

    for (; (s = catalog_find_next(&c->catalog, v->lineage, &at, &end)) && end <= v->local_start; at = end)
        if ((s->base == at || at == v->start) && s->end == end)
            bytes += s->record_bytes;
    return bytes;
}

static int64_t apply_retention(const struct tier_core *c, const struct tier_view *v)
{
    int64_t excess = v->retention_bytes < 0 ? -1 : sum_log_bytes(c, v) - v->retention_bytes;
    int64_t start = v->start, at = start, end;
    const struct remote_segment *s;

    while ((s = catalog_find_next(&c->catalog, v->lineage, &at, &end)) && end <= v->high_watermark) {
        bool is_old = v->retention_ms >= 0 && v->wall_ms - s->max_timestamp > v->retention_ms;

        /* The age and size of local records that no object holds are unknown until they are uploaded. */
        if (at > start && at > v->local_start)
            break;
        if (!is_old && excess < s->record_bytes)
            break;
        excess -= s->record_bytes;
        start = at = end;
    }
    return start;
}

/* --- deletion --- */

bool tier_is_pinned(const struct tier_pin *pins, size_t n, const struct remote_segment *s)
{
    for (size_t i = 0; i < n; i++)
        if (pin_overlaps(&pins[i], s))
            return true;
    return false;
}

static bool is_needed(const struct tier_view *v, const struct remote_segment *s)
{
    return v->has_points && !remote_is_marker(s) &&
           (s->end > v->restorable_start || tier_is_pinned(v->pins, v->pins_n, s));
}

/* The highest marker of this leader, or 0. */
static int64_t find_own_marker(const struct tier_core *c, const struct tier_view *v)
{
    int64_t marked = 0;

    for (size_t i = 0; i < c->catalog.n && c->catalog.v[i].end <= v->start; i++)
        if (remote_is_marker(&c->catalog.v[i]) && c->catalog.v[i].writer_epoch == v->leader_epoch)
            marked = c->catalog.v[i].end;
    return marked;
}

void tier_collect_expired(const struct tier_core *c, const struct tier_view *v, struct catalog *ret)
{
    int64_t marked = find_own_marker(c, v);

    for (size_t i = 0; i < c->catalog.n && c->catalog.v[i].end <= marked && ret->n < TIER_DELETE_MAX; i++) {
        const struct remote_segment *s = &c->catalog.v[i];
        bool is_current_marker = s->base == marked && s->writer_epoch == v->leader_epoch;

        if (s->writer_epoch <= v->leader_epoch && !is_current_marker && !is_needed(v, s))
            catalog_push(ret, s);
    }
}

static struct tier_action decide_deletion(const struct tier_core *c, const struct tier_view *v)
{
    int64_t start = v->is_confirmed ? choose_lower(v->start, v->agreed_start) : -1;
    struct catalog expired = { 0 };
    bool has_expired;

    tier_collect_expired(c, v, &expired);
    has_expired = expired.n > 0;
    catalog_done(&expired);
    if (has_expired)
        return (struct tier_action){ .act = TIER_DELETE };
    if (start <= find_own_marker(c, v))
        return idle;
    for (size_t i = 0; i < c->catalog.n && c->catalog.v[i].end <= start; i++)
        if (!remote_is_marker(&c->catalog.v[i]) && c->catalog.v[i].writer_epoch <= v->leader_epoch)
            return (struct tier_action){ TIER_MARK_START, 0, remote_make_marker(start, v->leader_epoch) };
    return idle;
}

static struct tier_action review_log(const struct tier_core *c, const struct tier_view *v)
{
    int64_t start = find_marked_start(c, v);

    if (start <= v->start && v->is_confirmed)
        start = apply_retention(c, v);
    if (start > v->start)
        return (struct tier_action){ .act = TIER_RAISE_START, .offset = start };
    return v->may_delete ? decide_deletion(c, v) : idle;
}

/* --- confirmation --- */

void tier_collect_overlapping(const struct tier_core *c, const struct remote_segment *range,
                              struct catalog *ret)
{
    catalog_collect(&c->catalog, range->base, range->end, range->epoch, ret);
}

/* A replica must not overrule an object that has other records unless a second replica agrees. */
enum tier_verdict tier_judge(const struct tier_findings *found, enum tier_review review)
{
    bool may_hold_more = found->object_exceeds || (found->is_damaged && found->local_has_gaps);

    if (!found->is_damaged && !found->object_lacks)
        return TIER_ACCEPT;
    if (review == TIER_UNREVIEWED)
        return TIER_REVIEW;
    if (review == TIER_LOCAL_DAMAGED)
        return found->is_damaged || found->object_has_gaps ? TIER_KEEP : TIER_ACCEPT;
    return !may_hold_more || review == TIER_LOCAL_VOUCHED ? TIER_REPLACE : TIER_KEEP;
}

void tier_note_confirmed(struct tier_core *c, const struct remote_segment *range)
{
    c->confirmed = range->end;
    c->confirmed_epoch = range->epoch;
}

void tier_expect_objects(struct tier_core *c, int64_t end)
{
    if (end <= c->expected_end)
        return;
    c->expected_end = end;
    c->gap = 0;
}

void tier_note_missing(struct tier_core *c, const struct remote_segment *s)
{
    struct remote_segment gone = *s;

    catalog_remove(&c->catalog, &(struct catalog){ .v = &gone, .n = 1 });
    tier_expect_objects(c, s->end);
    c->confirmed = c->uploaded = c->gap = 0;
}

/* A replacement begins at the log start, but a kept point can need the records below it. */
static bool has_whole_range(const struct tier_view *v, const struct remote_segment *s)
{
    int64_t first = choose_higher(s->base, v->start), end;

    if (tier_is_pinned(v->pins, v->pins_n,
                       &(struct remote_segment){ .base = s->base, .end = first, .epoch = s->epoch }))
        return false;
    return v->local_start <= first && first < s->end && s->end <= v->high_watermark &&
           epochs_find(v->lineage.epochs, first, &end) == s->epoch && s->end <= end;
}

bool tier_reject(struct tier_core *c, const struct tier_view *v, const struct remote_segment *s)
{
    if (!has_whole_range(v, s) || c->rejected.n == TIER_DELETE_MAX)
        return false;
    catalog_insert(&c->rejected, s);
    tier_note_missing(c, s);
    return true;
}

static int64_t find_rejected_end(const struct tier_core *c)
{
    return c->rejected.n ? c->rejected.v[c->rejected.n - 1].end : 0;
}

void tier_note_discarded(struct tier_core *c)
{
    catalog_done(&c->rejected);
}

/* After a truncation or a restart of the log, this replica may no longer be able to replace them. */
static void review_rejected(struct tier_core *c, const struct tier_view *v)
{
    for (size_t i = 0; i < c->rejected.n; i++) {
        if (has_whole_range(v, &c->rejected.v[i]))
            continue;
        catalog_done(&c->rejected);
        c->confirmed = 0;
        c->wants_all = true;
    }
}

static int64_t find_compared_end(const struct tier_core *c, struct lineage l, int64_t local_start)
{
    bool applies = c->confirmed <= l.end && epochs_of(l.epochs, c->confirmed - 1) == c->confirmed_epoch;

    return applies ? choose_higher(c->confirmed, local_start) : local_start;
}

/* Other replicas may still read a rejected object, so the local records stay until it is deleted. */
int64_t tier_find_confirmed(const struct tier_core *c, struct lineage l, int64_t local_start)
{
    return c->rejected.n ? local_start : find_compared_end(c, l, local_start);
}

static int64_t find_next_to_compare(const struct tier_core *c, const struct tier_view *v)
{
    return choose_higher(find_compared_end(c, v->lineage, v->local_start), find_marked_start(c, v));
}

bool tier_has_unconfirmed(const struct tier_core *c, const struct tier_view *v, int64_t end)
{
    return c->rejected.n || (end > v->local_start && find_next_to_compare(c, v) < end);
}

/* A listing can miss an object that is being stored, so a gap counts only if a second one has it too. */
static struct tier_action decide_repair(struct tier_core *c, const struct tier_view *v, int64_t gap)
{
    struct remote_segment s = { .base = gap, .writer_epoch = v->leader_epoch };
    int64_t next = gap, end;

    if (!catalog_find_next(&c->catalog, v->lineage, &next, &end))
        next = c->expected_end;
    if (next <= gap || !v->may_repair)
        return idle;
    if (c->gap != gap + 1)
        c->is_gap_listed = false;
    c->gap = gap + 1;
    if (!c->is_gap_listed)
        return (struct tier_action){ .act = TIER_LIST, .offset = gap };
    s.epoch = epochs_find(v->lineage.epochs, gap, &s.end);
    s.end = choose_lower(choose_lower(s.end, next), v->stable_end);
    return s.epoch <= v->leader_epoch ? (struct tier_action){ TIER_REPAIR, 0, s } : idle;
}

static struct tier_action decide_confirmation(struct tier_core *c, const struct tier_view *v)
{
    int64_t goal = choose_higher(v->awaited_end, find_rejected_end(c)), from, end;
    const struct remote_segment *s;

    if (!v->may_confirm || !tier_has_unconfirmed(c, v, goal))
        return idle;
    from = find_next_to_compare(c, v);
    if (c->rejected.n && from >= find_rejected_end(c))
        return v->may_repair ? (struct tier_action){ .act = TIER_DISCARD } : idle;
    if (from >= v->stable_end)
        return idle;
    s = catalog_find(&c->catalog, v->lineage, from, &end);
    if (!s)
        return decide_repair(c, v, from);
    return (struct tier_action){
        TIER_CONFIRM, 0, { .base = from, .end = choose_lower(end, v->stable_end), .epoch = s->epoch }
    };
}

/* --- the next action --- */

static struct tier_action decide_upload(struct tier_core *c, const struct tier_view *v)
{
    struct remote_segment s = { .writer_epoch = v->leader_epoch };

    s.base = tier_advance_uploaded(c, v->leader_epoch, v->lineage, v->local_start);
    s.epoch = epochs_find(v->lineage.epochs, s.base, &s.end);
    s.end = choose_lower(s.end, v->sealed_end);
    return s.base < s.end ? (struct tier_action){ TIER_UPLOAD, 0, s } : idle;
}

static struct tier_action alternate_work(struct tier_core *c, const struct tier_view *v)
{
    struct tier_action confirmation = decide_confirmation(c, v);
    struct tier_action upload = v->may_upload ? decide_upload(c, v) : idle;
    bool uploads = upload.act != TIER_IDLE && (confirmation.act == TIER_IDLE || c->is_upload_next);

    c->has_deferred = uploads && confirmation.act != TIER_IDLE;
    c->is_upload_next = !uploads;
    return uploads ? upload : confirmation;
}

static struct tier_action decide_for_follower(struct tier_core *c, const struct tier_view *v)
{
    int64_t uploaded = tier_find_uploaded(c, v->lineage, v->local_start);

    if (c->is_poll_due && v->awaited_end > uploaded)
        return (struct tier_action){ .act = TIER_LIST, .offset = uploaded };
    return decide_confirmation(c, v);
}

static bool needs_whole_listing(const struct tier_core *c, const struct tier_view *v)
{
    if (c->wants_all)
        return true;
    if (!v->leads)
        return lacks_history(v) && !tier_is_current(c, v->leader_epoch);
    return !tier_is_current(c, v->leader_epoch) || v->now_ms - c->listed_ms >= TIER_RELIST_MS;
}

struct tier_action tier_decide(struct tier_core *c, const struct tier_view *v)
{
    const struct remote_segment *ancestor;
    struct tier_action a;

    review_rejected(c, v);
    if (needs_whole_listing(c, v))
        return (struct tier_action){ .act = TIER_LIST, .offset = TIER_LIST_ALL };
    ancestor = lacks_history(v) ? find_ancestor(c, v) : NULL;
    if (ancestor)
        return (struct tier_action){ TIER_LOAD_HISTORY, find_history_start(v), *ancestor };
    if (!v->leads)
        return decide_for_follower(c, v);
    a = c->is_review_due ? review_log(c, v) : idle;
    if (a.act != TIER_IDLE)
        return a;
    c->is_review_due = false;
    return alternate_work(c, v);
}

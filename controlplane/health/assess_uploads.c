#include "controlplane/health/assess_uploads.h"

#include "api/doctor/finding.h"
#include "controlplane/health/upload_trend.h"

enum {
    FIGURES_AGE_MS_MAX = 45000, /* an agent asks its broker every 10 seconds */
    FIRST_FIGURES_MS = 60000,   /* a new broker may take this long to report, or to find a restore point */
    FAILING_PERIOD_MS = 5 * 60000,
    FULL_CRITICAL_S = 6 * 3600,
    FORECAST_S_MAX = 365 * 86400,
    RESTORE_POINT_WARNING_MS = 60000,
};

/* What the brokers with current figures have in common. */
struct survey {
    int brokers_n, failing_n, silent_n;
    int reached_n; /* brokers that have used the store since they started, or have no need to */
    const struct process *failing, *behind;
    int64_t failing_ms, behind_ms; /* the longest periods for which that has been observed */
    int64_t observed_ms;           /* the longest time for which a broker has reported without a restart */
    const char *restore_failure;
};

const struct upload_figures *health_member_uploads(const struct health *h, const struct health_member *m)
{
    const struct hour *hour = m->process->hour;

    if (m->process->kind != PROCESS_BROKER || m->liveness != LIVENESS_CURRENT || m->state != MEMBER_RUNNING ||
        !hour || !hour->last.uploads.is_known || h->wall_ms - hour->last_ms > FIGURES_AGE_MS_MAX)
        return NULL;
    return &hour->last.uploads;
}

static void add_broker(struct health *h, const struct process *p, struct survey *s)
{
    const struct upload_figures *f = &p->hour->last.uploads;
    int64_t growth_ms = upload_trend_find_growth_ms(p->hour);
    int64_t failure_ms = upload_trend_find_failure_ms(p->hour);
    struct health_uploads *u = &h->uploads;

    s->brokers_n++;
    s->reached_n += !f->awaits_store;
    s->failing_n += f->failing > 0;
    if (f->failing && !s->failing)
        s->failing = p;
    if (failure_ms > s->failing_ms)
        s->failing_ms = failure_ms < FAILING_PERIOD_MS ? failure_ms : FAILING_PERIOD_MS;
    if (growth_ms > s->behind_ms) {
        s->behind = p;
        s->behind_ms = growth_ms;
    }
    if (h->wall_ms - p->hour->started_ms > s->observed_ms)
        s->observed_ms = h->wall_ms - p->hour->started_ms;
    if (*f->restore_failure.text)
        s->restore_failure = f->restore_failure.text;
    if (f->has_restore_point && (u->restore_age_ms < 0 || f->restore_point_age_ms < u->restore_age_ms))
        u->restore_age_ms = f->restore_point_age_ms;
    u->lag_bytes += f->lag_bytes;
    u->remote_bytes += f->remote_bytes;
}

static struct survey survey_brokers(struct health *h)
{
    struct survey s = { 0 };

    for (size_t i = 0; i < h->members_n; i++) {
        const struct health_member *m = &h->members[i];
        const struct process *p = m->process;

        if (health_member_uploads(h, m))
            add_broker(h, p, &s);
        else if (p->kind == PROCESS_BROKER && m->state == MEMBER_RUNNING && p->hour &&
                 h->wall_ms - p->hour->started_ms > FIRST_FIGURES_MS)
            s.silent_n++;
    }
    return s;
}

/* Followers fill up too when their leader cannot upload, so every broker counts. Only an Express broker
 * deletes uploaded segments to make room. Returns false if no broker's growth is known. */
static bool forecast_volumes(struct health *h, int64_t period_ms)
{
    struct health_uploads *u = &h->uploads;
    bool is_known = false;

    for (size_t i = 0; i < h->members_n; i++) {
        const struct upload_figures *f = health_member_uploads(h, &h->members[i]);
        const struct process *p = h->members[i].process;
        int64_t room = p->total_bytes - p->used_bytes - VOLUME_FREE_BYTES_MIN;
        double rate, seconds;

        if (!f || !p->total_bytes ||
            !upload_trend_measure_rate(p->hour, period_ms, u->state == UPLOADS_FAILING, &rate))
            continue;
        is_known = true;
        if (rate <= 0)
            continue;
        room += u->is_express ? f->releasable_bytes : 0;
        seconds = room > 0 ? (double)room / rate : 0;
        if (seconds <= FORECAST_S_MAX && (!u->soonest || (int64_t)seconds < u->seconds_to_full)) {
            u->soonest = p;
            u->seconds_to_full = (int64_t)seconds;
        }
    }
    return is_known;
}

/* Appends the forecast to `text`, and adds the cause. */
static void report_backlog(struct health *h, const char *code, int64_t period_ms, struct buf *text)
{
    const struct health_uploads *u = &h->uploads;
    bool is_known = forecast_volumes(h, period_ms);
    OWNED_MEM char *span = u->soonest ? finding_span(u->seconds_to_full * 1000) : NULL;

    buf_printf(text, " %.1f MiB are waiting to be uploaded.", (double)u->lag_bytes / (1 << 20));
    if (u->soonest)
        buf_printf(text, " At the current rate, the volume of broker %d will be full in %s.",
                   u->soonest->node_id, span);
    else if (is_known)
        buf_printf(text, " At the current rate, the volumes will last for more than a year.");
    else
        buf_printf(text, " It is not yet known how long the volumes will last.");
    health_add(h, u->soonest && u->seconds_to_full < FULL_CRITICAL_S ? HEALTH_CRITICAL : HEALTH_WARNING, code,
               NULL, "%s", buf_text(text));
}

static void report_uploads(struct health *h, const struct survey *s)
{
    struct health_uploads *u = &h->uploads;
    OWNED_BUF text = { 0 };

    if (s->failing) {
        u->state = UPLOADS_FAILING;
        u->reason = s->failing->hour->last.uploads.failure.text;
        buf_printf(&text, "Broker %d", s->failing->node_id);
        if (s->failing_n > 1)
            buf_printf(&text, " and %d more", s->failing_n - 1);
        buf_printf(&text, " cannot use the object store: %s.", u->reason);
        report_backlog(h, CAUSE_UPLOADS_FAILING, s->failing_ms, &text);
    } else if (s->behind) {
        u->state = UPLOADS_BEHIND;
        buf_printf(&text, "Broker %d receives records faster than it uploads them.", s->behind->node_id);
        report_backlog(h, CAUSE_UPLOADS_BEHIND, s->behind_ms, &text);
    } else if (s->silent_n) {
        health_add(h, HEALTH_WARNING, CAUSE_STATE_UNKNOWN, NULL,
                   "The state of uploads is unknown on %d running broker%s.", s->silent_n,
                   s->silent_n == 1 ? "" : "s");
    } else if (!s->reached_n && h->running[PROCESS_BROKER]) {
        health_add(h, h->is_planned ? HEALTH_BUSY : HEALTH_WARNING, CAUSE_STATE_UNKNOWN, NULL,
                   "It is not yet known whether the brokers can use the object store.");
    } else if (s->reached_n && s->reached_n == h->running[PROCESS_BROKER] && !h->unknown[PROCESS_BROKER]) {
        u->state = UPLOADS_OK;
    }
}

/* Without any figures, other causes already say that the brokers' state is unknown. */
static void report_restore_point(struct health *h, const struct survey *s)
{
    int64_t age_ms = h->uploads.restore_age_ms;
    OWNED_BUF reason = { 0 };

    if (s->restore_failure)
        buf_printf(&reason, " The last attempt failed: %s.", s->restore_failure);
    if (age_ms > RESTORE_POINT_WARNING_MS) {
        OWNED_MEM char *span = finding_span(age_ms);

        health_add(h, HEALTH_WARNING, CAUSE_RESTORE_POINT_OLD, NULL,
                   "The newest restore point is %s old, so a restore would lose the later records.%s", span,
                   buf_text(&reason));
    } else if (age_ms < 0 && s->observed_ms > FIRST_FIGURES_MS) {
        health_add(h, HEALTH_WARNING, CAUSE_RESTORE_POINT_UNKNOWN, NULL,
                   "The age of the newest restore point is unknown, because no broker knows of one.%s",
                   buf_text(&reason));
    }
}

void assess_uploads(struct health *h)
{
    enum cluster_state state = h->cluster->state;
    struct survey s;

    h->uploads = (struct health_uploads){ .is_tiered = cluster_get_spec(h->cluster)->is_tiered,
                                          .is_express = cluster_get_spec(h->cluster)->is_express,
                                          .restore_age_ms = -1 };
    if (!h->uploads.is_tiered || state == CLUSTER_CREATING || state == CLUSTER_DELETING)
        return;
    s = survey_brokers(h);
    h->uploads.is_complete = s.brokers_n && s.brokers_n == h->all[PROCESS_BROKER];
    report_uploads(h, &s);
    if (h->uploads.is_express)
        report_restore_point(h, &s);
}

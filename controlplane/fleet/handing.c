#include "controlplane/fleet/handing.h"

#include "api/agent/messages.h"
#include "api/rest/security.h"
#include "common/clock.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/fleet/security/admission.h"
#include "controlplane/fleet/security/unconfirmed.h"
#include "controlplane/store/marks.h"

/* The record of unconfirmed processes is written whole. That may take 1 / RECORDS_SHARE of the time. */
enum { AWAY_MS = 5000, LOOK_MS = 250, RECORDS_SHARE = 20 };

/* What a call needs of one cluster. */
struct demand {
    char *arn;
    int64_t applied;   /* the revision to confirm; 0: the call only grants */
    int64_t delivered; /* the revision that agents must have written; 0: none */
};

struct handing {
    struct list node;
    struct handing_mark mark;
    char *delivered_arn;
    bool changes_identities, is_planned;
    /* The newest marks after the change, and after those clusters were stepped; 0: not known yet. */
    uint64_t clusters_mark, nodes_mark;
    struct demand *demands;
    size_t demands_n;
    void (*done)(void *ctx, const json_t *unconfirmed);
    void *ctx;
};

struct handing_mark handing_mark(const struct store *s)
{
    return (struct handing_mark){ store_revision(s), store_access_revision(s),
                                  store_documents_revision(s, DOCUMENT_KINDS_N),
                                  store_documents_revision(s, DOCUMENT_IDENTITIES), clock_wall_ms(),
                                  clock_mono_ms() };
}

bool handing_has_changed(const struct store *s, const struct handing_mark *mark)
{
    return store_access_revision(s) != mark->access ||
           store_documents_revision(s, DOCUMENT_KINDS_N) != mark->resources;
}

bool handing_refuses(const struct fleet *f, struct str action)
{
    return book_catalog_refuses(f->catalog, action);
}

static void handing_free(struct handing *h)
{
    for (size_t i = 0; i < h->demands_n; i++)
        mem_free(h->demands[i].arn);
    mem_free(h->demands);
    mem_free(h->delivered_arn);
    mem_free(h);
}

void handing_cancel(struct handing *h)
{
    list_remove(&h->node);
    handing_free(h);
}

struct handing *handing_wait(struct fleet *f, const struct handing_mark *mark,
                             const struct cluster *delivered,
                             void (*done)(void *ctx, const json_t *unconfirmed), void *ctx)
{
    struct handing *h = mem_new(struct handing);

    *h = (struct handing){ .mark = *mark, .delivered_arn = delivered ? mem_strdup(delivered->arn) : NULL,
                           .changes_identities = store_access_revision(f->store) != mark->access,
                           .done = done, .ctx = ctx };
    list_push(&f->handings, &h->node);
    fleet_wake(f);
    return h;
}

/* Between two polls an agent is not connected, and is present all the same. */
static bool is_present(const struct node *n)
{
    return fleet_node_connected(n) || clock_mono_ms() - n->silent_since_ms < AWAY_MS;
}

/* A controller gets files only for TLS between nodes, IAM or routes. Without any, it confirms nothing. */
static bool has_no_files(const struct process *p)
{
    const json_t *handed = p->cluster->handed;

    if (p->kind != PROCESS_CONTROLLER || p->applied_revision || !handed)
        return false;
    return !cluster_get_spec(p->cluster)->security.nodes && !json_object_get(handed, WANTED_IAM) &&
           !json_object_get(handed, WANTED_ROUTES);
}

/* Returns why `p` is not known to enforce `revision`, or CONFIRMED. */
static enum unconfirmed_reason judge(struct fleet *f, const struct process *p, int64_t revision)
{
    const struct node *n = store_node(f->store, str_of(p->host));
    bool is_down = p->seen == SEEN_GONE || (p->wanted == WANTED_STOPPED && p->seen == SEEN_STOPPED);

    if (!n || n->removed_ms || is_down || p->applied_revision >= revision || has_no_files(p))
        return CONFIRMED;
    if (!is_present(n))
        return UNCONFIRMED_DISCONNECTED;
    return !p->confirms && p->files_revision >= revision ? UNCONFIRMED_OLD : UNCONFIRMED_SILENT;
}

static void add_demand(struct fleet *f, struct handing *h, const struct cluster *c)
{
    int64_t newest = identities_revision(f->store, c), restricted = admission_restricted(f->store, c);
    bool is_named = h->delivered_arn && strcmp(h->delivered_arn, c->arn) == 0;
    bool is_touched =
        is_named || newest > h->mark.revision || (h->changes_identities && admission_uses_iam(c));
    struct demand d = { .applied = restricted > h->mark.revision ? restricted : 0,
                        .delivered = is_named ? newest : 0 };

    /* The files could not be made in time, so no revision has the change yet. */
    if ((f->held || !c->handed || (c->agenda.mark && c->agenda.mark <= h->clusters_mark)) &&
        !admission_is_current(f->store, f->catalog, c, clock_wall_ms()))
        d.applied = INT64_MAX;
    if (!newest || c->state == CLUSTER_DELETING || (!is_touched && !d.applied) ||
        (c->state == CLUSTER_CREATING && c->created_ms >= h->mark.wall_ms))
        return;
    d.arn = mem_strdup(c->arn);
    h->demands = mem_resize_array(h->demands, h->demands_n + 1, sizeof(d));
    h->demands[h->demands_n++] = d;
}

/* Most calls change no cluster's files, and must not cost a visit to every cluster. */
static void add_demands(struct fleet *f, struct handing *h, bool is_late)
{
    const struct cluster *named = h->delivered_arn ? store_cluster(f->store, str_of(h->delivered_arn)) : NULL;

    if (is_late || f->held || h->changes_identities ||
        store_documents_revision(f->store, DOCUMENT_IDENTITIES) != h->mark.identities) {
        list_each (node, store_clusters(f->store))
            add_demand(f, h, list_item(node, struct cluster, node));
    } else if (named) {
        add_demand(f, h, named);
    }
}

static void record(struct fleet *f, const struct process *p, int64_t revision, enum unconfirmed_reason reason)
{
    if (!f->held && revision != INT64_MAX)
        unconfirmed_note(f->store, f->unconfirmed, p, revision, reason);
}

static void store_records(struct fleet *f)
{
    int64_t began_ms = clock_mono_ms();
    struct why why;

    if (!f->held && unconfirmed_store(f->store, f->unconfirmed, &why))
        fleet_stop_broken(&why);
    f->unconfirmed_due_ms = began_ms + RECORDS_SHARE * (clock_mono_ms() - began_ms);
}

/* Returns whether the call should wait for `c`. With `ret`, adds the unconfirmed processes to that list. */
static bool check_demand(struct fleet *f, const struct demand *d, struct cluster *c, json_t *ret)
{
    bool is_pending = false;

    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        int64_t revision = d->applied ? d->applied : unconfirmed_revision(f->store, p);
        enum unconfirmed_reason reason = judge(f, p, revision ? revision : INT64_MAX);
        bool is_undelivered = reason != CONFIRMED && reason != UNCONFIRMED_DISCONNECTED &&
                              p->wanted != WANTED_GONE && p->files_revision < d->delivered;

        is_pending |= is_undelivered || (d->applied && reason == UNCONFIRMED_SILENT);
        if (!ret || reason == CONFIRMED || (reason == UNCONFIRMED_SILENT && !revision && !is_undelivered))
            continue;
        json_array_append_new(ret, unconfirmed_describe(p, reason));
        if (d->applied)
            record(f, p, d->applied, reason);
    }
    return is_pending;
}

static bool check_demands(struct fleet *f, const struct handing *h, json_t *ret)
{
    bool is_pending = false;

    for (size_t i = 0; i < h->demands_n; i++) {
        struct cluster *c = store_cluster(f->store, str_of(h->demands[i].arn));

        if (c && c->state != CLUSTER_DELETING)
            is_pending |= check_demand(f, &h->demands[i], c, ret);
    }
    return is_pending;
}

/* The files show a change only once every cluster that it has marked has been stepped, and the firewall
 * policies only once the nodes of those clusters have been. */
static bool is_processed(struct fleet *f, struct handing *h)
{
    const struct marks *m = store_marks(f->store);

    if (!book_catalog_edition(f->catalog)->number)
        return false;
    if (!h->clusters_mark)
        h->clusters_mark = m->clusters.marks;
    if (f->held)
        return true;
    if (!agenda_has_passed(&m->clusters, h->clusters_mark))
        return false;
    if (!h->nodes_mark)
        h->nodes_mark = m->nodes.marks;
    return agenda_has_passed(&m->nodes, h->nodes_mark);
}

static void end_if_over(struct fleet *f, struct handing *h)
{
    bool is_late = clock_mono_ms() - h->mark.mono_ms >= HANDING_MS;
    json_t *unconfirmed;

    if (!h->is_planned && !is_processed(f, h) && !is_late)
        return;
    if (!h->is_planned)
        add_demands(f, h, is_late);
    h->is_planned = true;
    if (!is_late && check_demands(f, h, NULL))
        return;
    unconfirmed = json_array();
    (void)check_demands(f, h, unconfirmed);
    store_records(f);
    list_remove(&h->node);
    h->done(h->ctx, unconfirmed);
    json_decref(unconfirmed);
    handing_free(h);
}

/* Follows changes that no call is waiting for. Returns whether `p` may have to be recorded again. */
static bool follow_process(struct fleet *f, struct process *p, int64_t restricted)
{
    int64_t recorded = unconfirmed_revision(f->store, p);
    enum unconfirmed_reason reason;

    if (recorded) {
        reason = judge(f, p, recorded);
        record(f, p, recorded, reason);
        /* Only the end of AWAY_MS comes without a mark. */
        return reason == CONFIRMED ||
               (reason != UNCONFIRMED_DISCONNECTED && !store_node(f->store, str_of(p->host))->session);
    }
    /* Certificates and signing keys are renewed, too: only a call reports a process that cannot confirm. */
    reason = judge(f, p, p->awaited.revision);
    if (reason == CONFIRMED || reason == UNCONFIRMED_OLD) {
        p->awaited.revision = restricted;
        p->awaited.since_ms = clock_mono_ms();
        reason = judge(f, p, restricted);
    }
    if (reason == CONFIRMED || reason == UNCONFIRMED_OLD)
        return false;
    if (clock_mono_ms() - p->awaited.since_ms < HANDING_MS)
        return true;
    record(f, p, p->awaited.revision, reason);
    return false;
}

int64_t handing_follow_cluster(struct fleet *f, struct cluster *c)
{
    int64_t restricted = admission_restricted(f->store, c);
    bool is_of_earlier_run = restricted <= store_opened_revision(f->store), is_pending = false;

    if (!restricted || c->state == CLUSTER_DELETING)
        return 0;
    list_each (node, &c->processes) {
        struct process *p = list_item(node, struct process, node);
        /* Confirmations are not stored, so a process that has not reported yet may have confirmed before. */
        bool is_unknown = is_of_earlier_run && !p->confirms && !p->files_revision;

        is_pending |= follow_process(f, p, is_unknown || c->state == CLUSTER_CREATING ? 0 : restricted);
    }
    return is_pending ? 4 * LOOK_MS : 0;
}

int64_t handings_look(struct fleet *f)
{
    if (clock_mono_ms() >= f->unconfirmed_due_ms || !list_empty(&f->handings))
        store_records(f);
    list_each (node, &f->handings)
        end_if_over(f, list_item(node, struct handing, node));
    return list_empty(&f->handings) && !json_object_size(f->unconfirmed) ? 0 : LOOK_MS;
}

void handings_done(struct fleet *f)
{
    while (!list_empty(&f->handings))
        handing_cancel(list_item(f->handings.next, struct handing, node));
}

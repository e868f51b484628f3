#include "agent/watch/view_watch.h"

#include "agent/watch/view_scan.h"
#include "api/kafka/link.h"
#include "common/mem.h"

enum {
    ROUND_INTERVAL_MS = 2000,
    REDIAL_MS = 500,
    CONFIRM_MS = 200,
    CONNECT_MS = 2000,
    RESPONSE_MS = 10000,
    QUORUM_RESPONSE_MS = 3000,
    QUORUM_FAILURES_MIN = 2, /* an election can outlast one request */
    PARTITIONS_PER_MS = 10,  /* the pause between scans grows with their cost */
    SCAN_INTERVAL_MS_MAX = 20000,
};

struct view_watch {
    struct view_watch_options o;
    char *host;
    struct kf_link link;
    struct view_scan scan;
    struct cluster_view view, draft; /* of the last complete round, and of the current round */
    bool has_view;
    bool is_confirming;  /* the scan is a repetition; see on_configs */
    int64_t scan_due_ms; /* 0: the draft has no complete scan */
    unsigned quorum_failures;
};

static void redial_later(void *ctx)
{
    struct view_watch *w = ctx;

    kf_link_close(&w->link);
    kf_link_wake_in(&w->link, REDIAL_MS);
}

static bool is_urgent(const struct cluster_view *old, const struct cluster_view *new)
{
    return old->quorum != new->quorum || !view_ids_equal(&old->brokers, &new->brokers) ||
           !view_ids_equal(&old->voters, &new->voters) || old->offline.count != new->offline.count ||
           old->under_min_isr.count != new->under_min_isr.count ||
           !old->under_replicated != !new->under_replicated;
}

static void finish_round(struct view_watch *w, bool has_quorum)
{
    bool should_report;

    w->quorum_failures = has_quorum ? 0 : w->quorum_failures + 1;
    w->draft.quorum = has_quorum                                 ? VIEW_QUORUM_REACHED
                      : w->quorum_failures < QUORUM_FAILURES_MIN ? VIEW_QUORUM_UNKNOWN
                                                                 : VIEW_QUORUM_UNREACHABLE;
    if (!has_quorum)
        w->draft.voters.n = 0;
    should_report = !w->has_view || is_urgent(&w->view, &w->draft);
    w->view = w->draft;
    w->has_view = true;
    kf_link_wake_in(&w->link, ROUND_INTERVAL_MS);
    if (should_report)
        w->o.changed(w->o.ctx);
}

static void on_quorum(void *ctx, err_t e, const void *msg, int16_t version)
{
    struct view_watch *w = ctx;

    (void)version;
    finish_round(w, !e && view_scan_voters(msg, &w->draft.voters));
}

static void request_quorum(struct view_watch *w)
{
    struct kf_describe_quorum_request_partition_data partition = { 0 };
    struct kf_describe_quorum_request_topic_data topic = {
        .topic_name = str_of("__cluster_metadata"), .partitions = &partition, .partitions_n = 1,
    };
    struct kf_describe_quorum_request r = { .topics = &topic, .topics_n = 1 };

    kf_link_call(&w->link, KF_API_DESCRIBE_QUORUM, &r, QUORUM_RESPONSE_MS, on_quorum);
}

static void finish_scan(struct view_watch *w)
{
    int64_t pause_ms = w->draft.partitions / PARTITIONS_PER_MS;

    view_scan_done(&w->scan);
    w->is_confirming = false;
    w->scan_due_ms =
        loop_now_ms(w->o.loop) + (pause_ms < SCAN_INTERVAL_MS_MAX ? pause_ms : SCAN_INTERVAL_MS_MAX);
    request_quorum(w);
}

/* Here and below, a failed call also closes the channel, and redial_later schedules the next round. */
static void on_configs(void *ctx, err_t e, const void *msg, int16_t version)
{
    struct view_watch *w = ctx;

    (void)version;
    if (e)
        return;
    if (!view_scan_min_isr(&w->scan, msg, &w->draft)) {
        kf_link_wake_in(&w->link, ROUND_INTERVAL_MS);
    } else if (w->draft.under_min_isr.count && !w->view.under_min_isr.count && !w->is_confirming) {
        w->is_confirming = true; /* a reassignment may have ended between two requests of this scan */
        kf_link_wake_in(&w->link, CONFIRM_MS);
    } else {
        finish_scan(w);
    }
}

static void on_reassignments(void *ctx, err_t e, const void *msg, int16_t version)
{
    struct view_watch *w = ctx;

    (void)version;
    if (e) {
        w->quorum_failures++;
        return;
    }
    view_scan_reassignments(&w->scan, msg);
    kf_link_call(&w->link, KF_API_DESCRIBE_CONFIGS, &w->scan.request, RESPONSE_MS, on_configs);
}

static void request_reassignments(struct view_watch *w)
{
    struct kf_list_partition_reassignments_request r = { .timeout_ms = QUORUM_RESPONSE_MS, .topics_n = -1 };

    kf_link_call(&w->link, KF_API_LIST_PARTITION_REASSIGNMENTS, &r, QUORUM_RESPONSE_MS, on_reassignments);
}

static void on_partitions(void *ctx, err_t e, const void *msg, int16_t version)
{
    struct view_watch *w = ctx;

    (void)version;
    if (e)
        return;
    view_scan_brokers(msg, &w->draft.brokers);
    view_scan_partitions(&w->scan, msg, w->o.node_id, &w->draft);
    if (!w->scan.request.resources_n)
        finish_scan(w);
    else if (w->quorum_failures) /* only the active controller lists reassignments */
        kf_link_call(&w->link, KF_API_DESCRIBE_CONFIGS, &w->scan.request, RESPONSE_MS, on_configs);
    else
        request_reassignments(w);
}

static void request_metadata(struct view_watch *w, bool with_topics, kf_done_fn done)
{
    struct kf_metadata_request r = { .topics_n = with_topics ? -1 : 0 };

    kf_link_call(&w->link, KF_API_METADATA, &r, RESPONSE_MS, done);
}

static void begin_scan(struct view_watch *w)
{
    w->scan_due_ms = 0;
    request_metadata(w, true, on_partitions);
}

static void on_brokers(void *ctx, err_t e, const void *msg, int16_t version)
{
    struct view_watch *w = ctx;
    struct view_ids brokers;

    (void)version;
    if (e)
        return;
    view_scan_brokers(msg, &brokers);
    if (view_ids_equal(&brokers, &w->draft.brokers))
        request_quorum(w);
    else
        begin_scan(w);
}

static void begin_round(void *ctx)
{
    struct view_watch *w = ctx;

    w->draft.observed_ms = loop_now_ms(w->o.loop);
    if (w->draft.observed_ms >= w->scan_due_ms)
        begin_scan(w);
    else
        request_metadata(w, false, on_brokers);
}

struct view_watch *view_watch_new(const struct view_watch_options *o)
{
    struct view_watch *w = mem_new(struct view_watch);

    w->o = *o;
    w->o.host = w->host = mem_strdup(o->host);
    w->link = (struct kf_link){ .loop = o->loop, .host = w->host, .port = o->port, .security = o->security,
                                .client_id = "klamm-agent", .connect_timeout_ms = CONNECT_MS,
                                .ready = begin_round, .failed = redial_later, .ctx = w };
    kf_link_wake_in(&w->link, 0);
    return w;
}

struct view_watch *view_watch_free(struct view_watch *w)
{
    if (!w)
        return NULL;
    kf_link_close(&w->link);
    view_scan_done(&w->scan);
    mem_free(w->host);
    mem_free(w);
    return NULL;
}

void view_watch_report(const struct view_watch *w, json_t *seen)
{
    if (w && w->has_view)
        json_object_set_new(seen, "view", cluster_view_encode(&w->view, loop_now_ms(w->o.loop)));
}

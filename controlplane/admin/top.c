/* The busiest topics, clients and groups of a cluster: every broker is asked through its own agent, so one
 * that hangs delays the answer by WAIT_MS at most. docs/guides/troubleshooting.md. */
#include "controlplane/admin/top.h"

#include "api/agent/top.h"
#include "common/clock.h"
#include "common/printable.h"
#include "controlplane/admin/admin.h"
#include "controlplane/admin/admin_handlers.h"
#include "controlplane/call/later.h"
#include "controlplane/fleet/liveness.h"

enum { WAIT_MS = 4000, LIMIT_DEFAULT = 10 };

struct broker_query {
    struct survey *survey;
    int32_t id;
    struct pending *ask;           /* NULL: none is open */
    json_t *report;                /* NULL: see `reason` */
    char reason[TOP_NAME_MAX + 1];
};

struct waiting_call {
    struct list node;
    struct later *later;
    unsigned limit;
};

/* One round of queries. Concurrent calls for a cluster share it, which bounds the size of agents' reports. */
struct survey {
    struct list node, calls;
    char *arn;
    struct broker_query *queries;
    unsigned queries_n, unanswered;
};

static struct list surveys = { &surveys, &surveys };

static json_t *build_answer(const struct survey *s, unsigned limit)
{
    json_t *brokers = json_array(), *missing = json_array(), *reports = json_array();
    json_t *answer = json_pack("{s:o, s:o}", "brokers", brokers, "missingBrokers", missing);

    for (const struct broker_query *q = s->queries; q < s->queries + s->queries_n; q++) {
        if (!q->report) {
            json_array_append_new(missing, json_pack("{s:i, s:s}", "brokerId", q->id, "reason", q->reason));
            continue;
        }
        json_array_append_new(brokers, json_pack("{s:i, s:O}", "brokerId", q->id, "utilization",
                                                 json_object_get(q->report, "utilization")));
        json_array_append(reports, q->report);
    }
    top_sum_reports(reports, limit, answer);
    json_decref(reports);
    return answer;
}

static void finish_survey(struct survey *s)
{
    list_remove(&s->node);
    list_each(node, &s->calls) {
        struct waiting_call *w = list_item(node, struct waiting_call, node);

        later_call(w->later)->answer = build_answer(s, w->limit);
        later_finish(w->later);
        mem_free(w);
    }
    for (unsigned i = 0; i < s->queries_n; i++)
        json_decref(s->queries[i].report);
    mem_free(s->queries);
    mem_free(s->arn);
    mem_free(s);
}

static void set_reason(struct broker_query *q, const char *reason)
{
    printable_copy(str_of(reason), TOP_NAME_MAX, q->reason);
}

static void take_answer(void *ctx, const json_t *answer)
{
    const char *message = json_string_value(json_object_get(answer, "message"));
    json_t *report = json_object_get(answer, "report");
    err_t e = top_check_report(report);
    struct broker_query *q = ctx;

    q->ask = NULL;
    if (!e)
        q->report = json_incref(report);
    else if (e == ERR_AGAIN)
        set_reason(q, "the broker has just started and has not measured any rates yet");
    else if (str_is(str_of(json_string_value(json_object_get(answer, "error"))), "REQUEST_TIMED_OUT"))
        set_reason(q, "the broker or its node's agent did not respond in time");
    else
        set_reason(q, message ? message : "the agent sent a malformed report");
    if (!--q->survey->unanswered)
        finish_survey(q->survey);
}

static void send_query(struct call *c, const struct process *p, struct broker_query *q)
{
    const struct node *n = store_node(c->store, str_of(p->host));
    struct ask a = { .action = ASK_ADMIN };

    if (!n || !liveness_is_connected(n, clock_mono_ms())) {
        set_reason(q, "the agent of its node is not connected");
    } else if (p->seen != SEEN_RUNNING) {
        set_reason(q, "the broker is not running");
    } else if (n->administers <= ADMIN_READ_TOP) {
        set_reason(q, "the agent of its node is too old; upgrade klamm-agent");
    } else {
        a.with = json_pack("{s:s, s:i}", "operation", admin_operation_name(ADMIN_READ_TOP), "broker", q->id);
        q->ask = fleet_ask_process(c->fleet, p, &a, take_answer, q);
        asks_set_timeout(q->ask, WAIT_MS);
        q->survey->unanswered++;
    }
}

static struct survey *find_or_start_survey(struct call *c, const struct cluster *cluster)
{
    struct survey *s;
    size_t processes_n = 0;

    list_each(node, &surveys) {
        s = list_item(node, struct survey, node);
        if (strcmp(s->arn, cluster->arn) == 0)
            return s;
    }
    s = mem_new(struct survey);
    s->arn = mem_strdup(cluster->arn);
    list_init(&s->calls);
    list_push(&surveys, &s->node);
    list_each(node, &cluster->processes)
        processes_n++;
    s->queries = mem_zero((processes_n + 1) * sizeof(*s->queries));
    list_each(node, &cluster->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (p->kind != PROCESS_BROKER)
            continue;
        s->queries[s->queries_n] = (struct broker_query){ .survey = s, .id = p->node_id };
        send_query(c, p, &s->queries[s->queries_n++]);
    }
    return s;
}

void top_stop(void)
{
    list_each(node, &surveys) {
        struct survey *s = list_item(node, struct survey, node);

        for (struct broker_query *q = s->queries; q < s->queries + s->queries_n; q++)
            if (q->ask) {
                asks_cancel(q->ask);
                set_reason(q, "klammd is stopping");
            }
        finish_survey(s);
    }
}

void rest_klamm_describe_top(struct call *c)
{
    const struct cluster *cluster = call_cluster(c);
    struct str text = call_query(c, "limit", 0);
    json_int_t limit = LIMIT_DEFAULT;
    struct waiting_call *w;
    struct survey *s;

    if (text.p && (!admin_number(text, &limit) || limit < 1 || limit > TOP_ROWS_MAX))
        call_bad(c, "limit", "limit: must be an integer from 1 to %d.", TOP_ROWS_MAX);
    if (!cluster || call_refused(c))
        return;
    s = find_or_start_survey(c, cluster);
    w = mem_new(struct waiting_call);
    w->later = call_later(c);
    w->limit = (unsigned)limit;
    list_push(&s->calls, &w->node);
    if (!s->unanswered)
        finish_survey(s);
}

/* Hands the metric operations to a query thread, and answers when it is done. */
#include "controlplane/aws/cloudwatch/cloudwatch.h"
#include "controlplane/aws/cloudwatch/metric_job.h"
#include "controlplane/aws/cloudwatch/wire.h"
#include "controlplane/call/later.h"
#include "controlplane/metrics/history.h"

struct deferred_call {
    struct metric_job job;
    json_t *(*run)(struct metric_job *job);
    const struct wire_format *wire;
    struct later *later;
    struct buf encoded;
};

static void run_job(void *ctx, struct metric_reader *reader)
{
    struct deferred_call *d = ctx;
    json_auto_t *result = NULL;

    d->job.reader = reader;
    result = d->run(&d->job);
    arena_done(&d->job.arena);
    if (result)
        wire_print_result(d->wire, result, &d->encoded);
}

static void send_answer(void *ctx)
{
    struct deferred_call *d = ctx;
    struct call *c = later_call(d->later);

    if (d->job.error_code)
        target_refuse(c, d->job.error_code, "%s", d->job.error.text);
    else
        c->xml = d->encoded;
    later_finish(d->later);
    mem_free(d);
}

static void defer_call(struct call *c, json_t *(*run)(struct metric_job *job), const char *bad_token_code)
{
    const char *token = json_string_value(json_object_get(c->body, "NextToken"));
    struct str key = { 0 };
    struct deferred_call *d;

    if (token && *token && !page_token_parse(c, str_of(token), &key)) {
        target_refuse(c, bad_token_code, "NextToken is not valid.");
        return;
    }
    if (!c->metrics) {
        target_refuse(c, "InternalServiceError", "The metric history is not running.");
        return;
    }
    d = mem_new(struct deferred_call);
    d->job = (struct metric_job){ .request = c->body, .config = c->config, .now_s = c->now_ms / 1000 };
    d->job.token = key.p;
    d->run = run;
    d->wire = c->wire;
    if (metric_history_read(c->metrics, run_job, send_answer, d)) {
        d->later = call_later(c);
        return;
    }
    mem_free(d);
    target_refuse(c, "Throttling", "Rate exceeded: too many metric queries are waiting.");
}

void cloudwatch_list_metrics(struct call *c)
{
    defer_call(c, metric_job_list_metrics, "InvalidParameterValue");
}

void cloudwatch_get_metric_data(struct call *c)
{
    defer_call(c, metric_job_get_data, "InvalidNextToken");
}

void cloudwatch_get_metric_statistics(struct call *c)
{
    defer_call(c, metric_job_get_statistics, "InvalidParameterValue");
}

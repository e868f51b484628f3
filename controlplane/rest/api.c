#include "controlplane/rest/api.h"

#include "api/agent/tasks.h"
#include "api/aws/sigv4.h"
#include "api/rest/view.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/mem.h"
#include "controlplane/aws/iam/sts.h"
#include "controlplane/call/caller.h"
#include "controlplane/call/later.h"
#include "controlplane/fleet/exam.h"
#include "controlplane/fleet/handing.h"
#include "controlplane/fleet/nodes/node_check.h"
#include "controlplane/fleet/objects/keeper.h"
#include "controlplane/rest/audit.h"
#include "controlplane/rest/dispatch.h"
#include "controlplane/rest/dry.h"
#include "controlplane/rest/receipt.h"
#include "controlplane/rest/services.h"
#include "controlplane/rest/stale.h"
#include "controlplane/rest/unconfirmed.h"
#include "controlplane/rest/unsupported.h"

/* The result points into `headers`. */
static struct sigv4_request make_sigv4_request(const struct http_request *r,
                                               struct sigv4_header headers[SIGV4_HEADERS_MAX])
{
    unsigned n = 0;

    while (n < SIGV4_HEADERS_MAX && http_header_at(r, n, &headers[n].name, &headers[n].value))
        n++;
    return (struct sigv4_request){ r->method, r->path, r->query, headers, n, r->body };
}

const struct aws_operation *api_find_operation(const struct http_request *r)
{
    struct sigv4_header headers[SIGV4_HEADERS_MAX];
    struct sigv4_request request = make_sigv4_request(r, headers);
    const struct aws_service *s;
    struct sigv4_claim claim;
    struct why ignored;

    (void)sigv4_parse(&request, &claim, &ignored);
    s = services_find(claim.service);
    return s ? s->protocol->find_operation(s, r) : NULL;
}

static void refuse_signature(struct call *c, enum sigv4_verdict v, const char *reason)
{
    const struct aws_errors *errors = &c->service->protocol->errors;
    const char *type = v == SIGV4_MISSING      ? errors->missing_signature
                       : v == SIGV4_INCOMPLETE ? errors->incomplete_signature
                                               : errors->wrong_signature;

    if (v != SIGV4_OK)
        call_refuse(c, 403, type, "", "%s", reason);
}

static void refuse_key(struct call *c)
{
    const struct aws_errors *errors = &c->service->protocol->errors;

    call_refuse(c, errors->unknown_key.status, errors->unknown_key.type, "",
                "The security token included in the request is invalid.");
}

static void check_region(struct call *c, struct str region)
{
    if (c->service->is_global || str_is(region, c->config->region))
        return;
    call_refuse(c, 403, c->service->protocol->errors.wrong_signature, "",
                "The request is signed for region '%.*s', but this installation's region is '%s'. Set the "
                "client's region to '%s' (AWS_REGION, --region, or `region` in the Terraform provider). An "
                "installation's region is chosen when it is created, with `klammd init --region` or "
                "`klamm dev --region`. See docs/guides/terraform-aws.md.",
                (int)(region.n < 64 ? region.n : 64), region.p, c->config->region, c->config->region);
}

/* Returns the name of the service that the request is for if klamm lacks it, or else an empty string. */
static struct str find_other_service(const struct http_request *r, struct str scope)
{
    const char *target = http_header(r, "X-Amz-Target");
    const char *dot = target ? strrchr(target, '.') : NULL;

    /* This REST-JSON service shares IAM's scope. */
    if (str_is(scope, "iam") && memmem(r->path.p, r->path.n, "/authorization-details/", 23) == r->path.p)
        return str_of("iam-toolbox");
    if (scope.n)
        return services_find(scope) ? str_of("") : scope;
    /* Some operations, such as Cognito's, are never signed. */
    return dot && !services_have_target(target) ? str_make(target, (size_t)(dot - target)) : str_of("");
}

static void verify_signature(struct call *c, const struct sigv4_request *request,
                             const struct sigv4_claim *claim)
{
    struct why reason = { "" };
    const char *secret;

    if (caller_find(c, claim, &secret))
        refuse_signature(c, sigv4_verify(request, claim, str_of(secret), c->now_ms, &reason), reason.text);
    else
        refuse_key(c);
    /* The audit log must not attribute the call to the key's owner. */
    if (call_refused(c)) {
        caller_done(c->caller);
        c->caller = NULL;
    }
}

static void authenticate(struct call *c, const struct http_request *r)
{
    struct sigv4_header headers[SIGV4_HEADERS_MAX];
    struct sigv4_request request = make_sigv4_request(r, headers);
    struct sigv4_claim claim;
    struct why reason = { "" };
    enum sigv4_verdict v = sigv4_parse(&request, &claim, &reason);
    struct str other = find_other_service(r, claim.service);

    c->service = services_find(other.n ? str_of("") : claim.service);
    if (v == SIGV4_OK)
        c->access_key = claim.access_key;
    if (other.n) {
        unsupported_refuse_service(c, r, other);
        return;
    }
    if (v == SIGV4_MISSING && str_is(r->path, "/") &&
        sts_refuse_unsigned(c, r->body.n ? str_make((const char *)r->body.p, r->body.n) : r->query))
        c->service = &sts_service;
    if (v != SIGV4_OK) {
        refuse_signature(c, v, reason.text);
        return;
    }
    verify_signature(c, &request, &claim);
    if (!call_refused(c))
        check_region(c, claim.region);
    if (!call_refused(c))
        caller_seen(c, &claim);
    if (!call_refused(c))
        dry_read_header(c, http_header(r, DRY_HEADER), claim.signed_headers);
}

static void record_result(struct http_request *r, struct call *c)
{
    if (call_refused(c) && c->service->adapt_error)
        c->service->adapt_error(c);
    if (c->is_stale)
        stale_revise_refusal(c);
    audit_call(c->config->audit_log, r, c);
    log_event(call_refused(c) ? LOG_WARN : LOG_DEBUG, "rest_call",
              "method=%.*s path=%.*s status=%d error=%s", STR_ARG(r->method), STR_ARG(r->path),
              c->status, call_refused(c) ? c->error_type : "-");
}

static void send_result(struct http_request *r, struct call *c)
{
    if (c->other_service)
        unsupported_reply(r, c);
    else
        c->service->protocol->reply(r, c);
}

static void answer(struct http_request *r, struct call *c)
{
    record_result(r, c);
    send_result(r, c);
}

static void done(struct call *c)
{
    caller_done(c->caller);
    buf_done(&c->xml);
    ask_done(&c->ask);
    json_decref(c->answer);
    json_decref(c->body);
    json_decref(c->default_group);
    json_decref(c->given);
    json_decref(c->awaited_checks);
    json_decref(c->plan_notes);
    store_free(c->fork);
}

/* A call whose answer a broker has to be asked for. */
struct waiting {
    struct call call;
    struct arena arena;
    struct http_request *request;
    struct pending *pending;
    struct handing *handing;
    struct exam *exam;
    struct node_check *check; /* one of the four */
    struct handing_mark mark;
    struct receipt receipt;
    bool has_changed; /* the call has changed the store, so it may have changed who has access */
};

static void waiting_free(struct waiting *w)
{
    done(&w->call);
    arena_done(&w->arena);
    mem_free(w);
}

static void on_handed(void *ctx, const json_t *unconfirmed)
{
    struct waiting *w = ctx;

    rest_report_unconfirmed(w->request, &w->call, unconfirmed);
    send_result(w->request, &w->call);
    waiting_free(w);
}

/* The audit log gets the call before the wait, which the caller could end by disconnecting. */
static void conclude(struct waiting *w)
{
    w->pending = NULL;
    w->exam = NULL;
    w->check = NULL;
    if (!w->has_changed) {
        answer(w->request, &w->call);
        waiting_free(w);
        return;
    }
    record_result(w->request, &w->call);
    w->handing = handing_wait(w->call.fleet, &w->mark, w->call.handed, on_handed, w);
}

static void on_answer(void *ctx, const json_t *told)
{
    struct waiting *w = ctx;
    struct handing_mark before = handing_mark(w->call.store);

    w->call.handed = NULL; /* the cluster may be gone */
    receipt_begin(&w->receipt, &w->call);
    audit_begin(w->request, &w->call);
    w->call.finish(&w->call, told);
    audit_end(&w->call);
    receipt_end(&w->receipt, &w->call, &w->mark, true);
    w->has_changed |= handing_has_changed(w->call.store, &before);
    conclude(w);
}

static void on_cancelled(struct http_request *r)
{
    struct waiting *w = r->parked;

    if (w->pending)
        asks_cancel(w->pending);
    else if (w->exam)
        exam_cancel(w->exam);
    else if (w->check)
        node_check_cancel(w->check);
    else
        handing_cancel(w->handing);
    waiting_free(w);
}

/* Takes call and arena over; nothing of them is left with the caller. */
static struct waiting *waiting_new(struct http_request *r, struct call *c, struct arena *arena)
{
    struct waiting *w = mem_new(struct waiting);

    *w = (struct waiting){ .call = *c, .arena = *arena, .request = r };
    *arena = (struct arena){ 0 };
    w->call.arena = &w->arena;
    w->call.ask = (struct ask){ 0 };
    return w;
}

static void wait_for_broker(struct waiting *w, struct ask *ask)
{
    struct call *c = &w->call;
    bool too_old = fleet_is_too_old(c->fleet, c->asked, ask);

    w->pending = fleet_ask(c->fleet, c->asked, ask, on_answer, w);
    if (w->pending && w->has_changed)
        asks_set_timeout(w->pending, HANDING_MS);
    if (w->pending)
        return;
    call_refuse(c, 503, "ServiceUnavailableException", "",
                too_old ? "The agents on the cluster's nodes are too old to support this operation. "
                          "Upgrade klamm-agent on those nodes."
                        : "klammd cannot reach the cluster: none of its brokers is running on a node with "
                          "a connected agent. Run `klamm doctor` to find the cause.");
    conclude(w);
}

static void wait_for_nodes(struct http_request *r, struct call *c, struct arena *arena,
                           const struct handing_mark *mark, const struct receipt *receipt, bool has_changed)
{
    struct waiting *w = waiting_new(r, c, arena);

    w->mark = *mark;
    w->receipt = *receipt;
    w->has_changed = has_changed;
    http_park(r, w, on_cancelled);
    if (!call_refused(c) && c->finish && c->asked) {
        wait_for_broker(w, &c->ask);
        return;
    }
    if (!call_refused(c) && c->finish && c->asked_node) {
        int wait_ms = (int)json_integer_value(json_object_get(c->ask.with, "timeoutMs")) + TASK_ANSWER_MS;

        w->pending = fleet_ask_node(c->fleet, c->asked_node, wait_ms, &c->ask, on_answer, w);
        if (w->pending)
            return;
        call_refuse(&w->call, 503, "ServiceUnavailableException", "", "The node's agent has disconnected.");
        conclude(w);
        return;
    }
    ask_done(&c->ask);
    if (!call_refused(c) && c->checked_node)
        w->check =
            node_check_new(c->fleet, c->checked_node, ADMIN_CHECK_STOP, c->checked_accepted, on_answer, w);
    else if (!call_refused(c) && c->finish)
        w->exam = exam_new(c->fleet, on_answer, w);
    else
        conclude(w);
}

static void on_later_finished(void *ctx)
{
    struct waiting *w = ctx;

    if (w->request)
        answer(w->request, &w->call);
    waiting_free(w);
}

/* The handler's job still uses the call, which therefore stays until later_finish. */
static void on_later_cancelled(struct http_request *r)
{
    struct waiting *w = r->parked;

    w->request = NULL;
}

static void wait_for_handler(struct http_request *r, struct call *c, struct arena *arena)
{
    struct waiting *w = waiting_new(r, c, arena);

    *w->call.later = (struct later){ &w->call, on_later_finished, w };
    http_park(r, w, on_later_cancelled);
}

/* Who may do what has changed perhaps. */
static void tell_brokers(struct call *c)
{
    if (c->service->after_change)
        c->service->after_change(c);
    fleet_wake(c->fleet);
}

static bool awaits_confirmation(const struct call *c, bool has_stored)
{
    if (c->service->affects_access == AWS_ACCESS_ALWAYS && !call_refused(c) && !c->dry && !c->finish &&
        c->operation->effect != AWS_READS)
        return true;
    return has_stored && c->service->affects_access != AWS_ACCESS_NEVER;
}

/* A request that is handled again after a test of the object store, or a check of restore points. Parking it
 * discards its body. */
struct postponed {
    struct http_request *request;
    struct buf body;
    struct object_check *check;
    struct verdict_wait *wait; /* one of the two */
};

static void postpone_request(struct http_request *r, const struct call *c);

static bool is_postponed(const struct call *c)
{
    return c->object_check.timeout_ms || c->awaited_checks;
}

static void handle_request(struct http_request *r, const struct object_check_result *object_checked,
                           bool has_waited)
{
    struct api *api = r->ctx;
    struct receipt receipt = { 0 };
    struct handing_mark mark;
    bool has_changed;
    OWNED_ARENA arena = { 0 };
    struct call c = {
        .store = api->store, .config = api->config, .fleet = api->fleet, .arena = &arena,
        .metrics = api->metrics, .logs = api->logs, .alarms = api->alarms, .member = api->member,
        .now_ms = clock_wall_ms(), .query = r->query, .status = 200,
        .source_ip = http_address(r), .secure = http_is_secure(r),
        .user_agent = http_header(r, "User-Agent"), .referer = http_header(r, "Referer"),
        .view = http_header(r, VIEW_HEADER), .object_checked = object_checked, .has_waited = has_waited,
        .is_stale = api->is_stale,
    };

    if (str_is(r->method, "GET") && str_is(r->path, "/health")) {
        http_reply_json(r, 200, NULL, json_pack("{s:s}", "status", "ok"));
        return;
    }
    authenticate(&c, r);
    mark = handing_mark(api->store);
    mark.wall_ms = c.now_ms; /* the creation time of a cluster that this call creates */
    if (!call_refused(&c))
        c.service->protocol->decode(&c, r);
    if (!call_refused(&c) && c.is_stale)
        stale_check_call(&c);
    if (!call_refused(&c))
        receipt = receipt_prepare(api->receipt_key, r, &c);
    if (!call_refused(&c) && !receipt_replay(&receipt, &c, &mark)) {
        receipt_begin(&receipt, &c);
        audit_begin(r, &c);
        dispatch_operation(&c);
        audit_end(&c);
        receipt_end(&receipt, &c, &mark, !c.finish && !c.later && !is_postponed(&c));
    }
    if (is_postponed(&c)) {
        postpone_request(r, &c);
        done(&c);
        return;
    }
    has_changed = handing_has_changed(api->store, &mark);
    if (has_changed)
        tell_brokers(&c);
    if (c.later) {
        wait_for_handler(r, &c, &arena);
        return;
    }
    has_changed = awaits_confirmation(&c, has_changed);
    if (has_changed || (!call_refused(&c) && c.finish)) {
        wait_for_nodes(r, &c, &arena, &mark, &receipt, has_changed);
        return;
    }
    answer(r, &c);
    done(&c);
}

static void free_postponed(struct postponed *p)
{
    buf_done(&p->body);
    mem_free(p);
}

static void resume_request(void *ctx, const struct object_check_result *result)
{
    struct postponed *p = ctx;

    p->request->body = buf_slice(&p->body);
    handle_request(p->request, result, true);
    free_postponed(p);
}

static void resume_after_wait(void *ctx)
{
    resume_request(ctx, NULL);
}

static void cancel_postponed(struct http_request *r)
{
    struct postponed *p = r->parked;

    if (p->wait)
        verdicts_cancel_wait(p->wait);
    else
        object_check_cancel(p->check);
    free_postponed(p);
}

static void postpone_request(struct http_request *r, const struct call *c)
{
    struct api *api = r->ctx;
    struct postponed *p = mem_new(struct postponed);

    p->request = r;
    buf_put(&p->body, r->body.p, r->body.n);
    if (c->awaited_checks)
        p->wait = verdicts_wait(fleet_objects(api->fleet)->verdicts, c->awaited_checks, resume_after_wait, p);
    else
        p->check = object_check_start(api->object_checks, &c->object_check, resume_request, p);
    http_park(r, p, cancel_postponed);
}

void api_handle(struct http_request *r)
{
    handle_request(r, NULL, false);
}

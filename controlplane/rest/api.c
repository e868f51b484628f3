#include "controlplane/rest/api.h"

#include "api/aws/sigv4.h"
#include "api/rest/view.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/mem.h"
#include "controlplane/aws/iam/sts.h"
#include "controlplane/call/caller.h"
#include "controlplane/call/errors.h"
#include "controlplane/call/later.h"
#include "controlplane/call/query.h"
#include "controlplane/call/target.h"
#include "controlplane/fleet/exam.h"
#include "controlplane/fleet/handing.h"
#include "controlplane/fleet/nodes/node_check.h"
#include "controlplane/fleet/objects/keeper.h"
#include "controlplane/msk/scram.h"
#include "controlplane/rest/audit.h"
#include "controlplane/rest/dispatch.h"
#include "controlplane/rest/dry.h"
#include "controlplane/rest/monitoring.h"
#include "controlplane/rest/receipt.h"
#include "controlplane/rest/services.h"
#include "controlplane/rest/unconfirmed.h"
#include "controlplane/rest/unsupported.h"

static bool is_target(enum call_service service)
{
    return service == CALL_SCALING || service == CALL_KMS || service == CALL_SECRETS ||
           service == CALL_PCA || service == CALL_LOGS;
}

static unsigned list_headers(const struct http_request *r, struct sigv4_header *ret)
{
    unsigned n = 0;

    while (n < SIGV4_HEADERS_MAX && http_header_at(r, n, &ret[n].name, &ret[n].value))
        n++;
    return n;
}

/* EC2, STS and IAM have names of their own for what the others call InvalidSignatureException. */
static const char *name_of(enum call_service service, enum sigv4_verdict v)
{
    bool json = service == CALL_KAFKA || is_target(service);

    switch (v) {
    case SIGV4_OK:
        break;
    case SIGV4_MISSING:
        return json ? "MissingAuthenticationTokenException" : "MissingAuthenticationToken";
    case SIGV4_INCOMPLETE:
        return json ? "IncompleteSignatureException" : "IncompleteSignature";
    case SIGV4_EXPIRED:
    case SIGV4_MISMATCH:
        return json ? "InvalidSignatureException" : "SignatureDoesNotMatch";
    }
    return "InternalServerErrorException";
}

static void refuse_signature(struct call *c, enum sigv4_verdict v, const char *reason)
{
    if (v != SIGV4_OK)
        call_refuse(c, 403, name_of(c->service, v), "", "%s", reason);
}

static void refuse_key(struct call *c)
{
    static const char *const names[] = { [CALL_KAFKA] = "UnrecognizedClientException",
                                         [CALL_EC2] = "AuthFailure",
                                         [CALL_STS] = "InvalidClientTokenId",
                                         [CALL_IAM] = "InvalidClientTokenId",
                                         [CALL_SCALING] = "UnrecognizedClientException",
                                         [CALL_KMS] = "UnrecognizedClientException",
                                         [CALL_SECRETS] = "UnrecognizedClientException",
                                         [CALL_PCA] = "UnrecognizedClientException",
                                         [CALL_MONITORING] = "InvalidClientTokenId",
                                         [CALL_LOGS] = "UnrecognizedClientException" };

    call_refuse(c, c->service == CALL_EC2 ? 401 : 403, names[c->service], "",
                "The security token included in the request is invalid.");
}

static void check_region(struct call *c, struct str region)
{
    /* STS and IAM have global endpoints: their region may be any. */
    if (c->service == CALL_STS || c->service == CALL_IAM || str_is(region, c->config->region))
        return;
    call_refuse(c, 403, name_of(c->service, SIGV4_MISMATCH), "",
                "The request is signed for region '%.*s', but this installation's region is '%s'. Set the "
                "client's region to '%s' (AWS_REGION, --region, or `region` in the Terraform provider). An "
                "installation's region is chosen when it is created, with `klammd init --region` or "
                "`klamm dev --region`. See docs/guides/terraform-aws.md.",
                (int)(region.n < 64 ? region.n : 64), region.p, c->config->region, c->config->region);
}

static enum call_service service_of(struct str scope)
{
    return str_is(scope, "ec2")                       ? CALL_EC2
           : str_is(scope, "sts")                     ? CALL_STS
           : str_is(scope, "iam")                     ? CALL_IAM
           : str_is(scope, "application-autoscaling") ? CALL_SCALING
           : str_is(scope, "kms")                     ? CALL_KMS
           : str_is(scope, "secretsmanager")          ? CALL_SECRETS
           : str_is(scope, "acm-pca")                 ? CALL_PCA
           : str_is(scope, "monitoring")              ? CALL_MONITORING
           : str_is(scope, "logs")                    ? CALL_LOGS
                                                      : CALL_KAFKA;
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
        return service_of(scope) == CALL_KAFKA && !str_is(scope, "kafka") ? scope : str_of("");
    /* Some operations, such as Cognito's, are never signed. */
    return dot && !target_is_known(target) ? str_make(target, (size_t)(dot - target)) : str_of("");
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
    struct sigv4_request request = {
        r->method, r->path, r->query, headers, list_headers(r, headers), r->body
    };
    struct sigv4_claim claim;
    struct why reason = { "" };
    enum sigv4_verdict v = sigv4_parse(&request, &claim, &reason);
    struct str other = find_other_service(r, claim.service);

    c->service = service_of(claim.service);
    if (v == SIGV4_OK)
        c->access_key = claim.access_key;
    if (other.n) {
        unsupported_refuse_service(c, r, other);
        return;
    }
    if (v == SIGV4_MISSING && str_is(r->path, "/"))
        sts_refuse_unsigned(c, r->body.n ? str_make((const char *)r->body.p, r->body.n) : r->query);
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

/* One path, the operation in a header. */
static void dispatch_target(struct call *c, const struct http_request *r)
{
    if (!str_is(r->path, "/") || !str_is(r->method, "POST"))
        call_refuse(c, 404, "UnknownOperationException", "",
                    "This service accepts only POST requests to the path /.");
    dispatch_body(c, r->body);
    if (call_refused(c) && c->status == 400)
        c->error_type = "SerializationException";
    c->target = http_header(r, "X-Amz-Target");
    if (!call_refused(c) && c->dry && target_changes(c) && c->service == CALL_LOGS)
        target_refuse(c, "InvalidParameterException",
                      DRY_HEADER ": %.80s does not support dry runs. No changes were made.",
                      target_operation(c));
    else if (!call_refused(c) && c->dry && target_changes(c))
        dry_run(c, target_operation(c), target_dispatch);
    else if (!call_refused(c))
        target_dispatch(c);
}

/* EC2, STS and IAM: one path, the form in the body or, for GET, in the query. */
static void dispatch_query(struct call *c, const struct http_request *r)
{
    if (!str_is(r->path, "/"))
        call_refuse(c, 404, "InvalidAction", "",
                    "The path %.*s was not found. Send requests for this service to the path /.",
                    (int)(r->path.n < 80 ? r->path.n : 80), r->path.p);
    if (str_is(r->method, "POST"))
        c->query = str_make((const char *)r->body.p, r->body.n);
    if (!call_refused(c))
        query_dispatch(c);
}

static void reply_query(struct http_request *r, const struct call *c)
{
    OWNED_BUF text = { 0 };

    query_print(c, r->id, &text);
    http_reply(r, c->status, NULL, "text/xml;charset=UTF-8", buf_slice(&text));
}

static void reply_target(struct http_request *r, const struct call *c)
{
    json_t *body = call_refused(c) ? target_refusal(c) : json_incref(c->answer);
    char *text = json_dumps(body, JSON_COMPACT);

    http_reply(r, call_refused(c) && c->status < 500 ? 400 : c->status, NULL, "application/x-amz-json-1.1",
               slice_make(text, text ? strlen(text) : 0));
    json_decref(body);
    mem_free(text);
}

static void reply(struct http_request *r, struct call *c)
{
    json_t *body;

    if (!call_refused(c)) {
        if (c->answer)
            http_reply_json(r, c->status, NULL, json_incref(c->answer));
        else
            http_reply(r, c->status, NULL, NULL, slice_make(NULL, 0));
        return;
    }
    body = json_pack("{s:s}", "message", c->why.text);
    if (!body)
        body = json_pack("{s:s}", "message", "The request contains text that is not valid UTF-8.");
    if (c->invalid_parameter[0])
        json_object_set_new(body, "invalidParameter", json_string(c->invalid_parameter));
    if (c->kafka_error)
        json_object_set_new(body, "kafkaError", json_string(c->kafka_error));
    http_reply_json(r, c->status, c->error_type, body);
}

static void record_result(struct http_request *r, struct call *c)
{
    if (call_refused(c))
        errors_fit(c);
    if (c->service == CALL_MONITORING)
        c->status = monitoring_status(c);
    audit_call(c->config->audit_log, r, c);
    log_event(call_refused(c) ? LOG_WARN : LOG_DEBUG, "rest_call",
              "method=%.*s path=%.*s status=%d error=%s", STR_ARG(r->method), STR_ARG(r->path),
              c->status, call_refused(c) ? c->error_type : "-");
}

static void send_result(struct http_request *r, struct call *c)
{
    if (c->other_service)
        unsupported_reply(r, c);
    else if (c->service == CALL_KAFKA)
        reply(r, c);
    else if (is_target(c->service))
        reply_target(r, c);
    else if (c->service == CALL_MONITORING)
        monitoring_reply(r, c);
    else
        reply_query(r, c);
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
    if (c->service == CALL_SECRETS || c->service == CALL_KMS)
        scram_follow(c);
    fleet_wake(c->fleet);
}

static void carry_out(const struct http_request *r, struct call *c)
{
    audit_begin(r, c);
    if (c->service == CALL_KAFKA)
        dispatch(c, r->method, r->path, r->body);
    else if (is_target(c->service))
        dispatch_target(c, r);
    else if (c->service == CALL_MONITORING)
        monitoring_dispatch(c, r);
    else
        dispatch_query(c, r);
    audit_end(c);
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
    };

    if (str_is(r->method, "GET") && str_is(r->path, "/health")) {
        http_reply_json(r, 200, NULL, json_pack("{s:s}", "status", "ok"));
        return;
    }
    authenticate(&c, r);
    mark = handing_mark(api->store);
    mark.wall_ms = c.now_ms; /* the creation time of a cluster that this call creates */
    if (!call_refused(&c))
        receipt = receipt_prepare(api->receipt_key, r, &c);
    if (!call_refused(&c) && !receipt_replay(&receipt, &c, &mark)) {
        receipt_begin(&receipt, &c);
        carry_out(r, &c);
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
    /* Alarms and log groups grant no access, so their changes need not wait for any node. */
    if (c.service == CALL_MONITORING || c.service == CALL_LOGS)
        has_changed = false;
    /* Clusters and nodes have no counter of changes. */
    if (c.service == CALL_KAFKA && !call_refused(&c) && !c.dry && !c.finish && !str_is(r->method, "GET"))
        has_changed = true;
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

#include "broker/handlers/api_lag_probe.h"

#include "broker/handlers/shared/allow.h"
#include "broker/net/listener.h"
#include "broker/net/request_accounting.h"

struct probe_request {
    struct lag_prober prober;
    struct request *r;
};

static void send_response(struct lag_prober *p)
{
    struct request *r = container_of(p, struct probe_request, prober)->r;

    request_resume(r);
    request_charge(r, p->spent_ns);
    request_reply(r, &kf_list_offsets_response_schema, p->response);
}

static void cancel_request(struct request *r)
{
    struct probe_request *probe = r->parked;

    lag_prober_cancel(&probe->prober);
}

void api_lag_probe(struct broker *b, struct request *r, const struct kf_list_offsets_request *q)
{
    struct probe_request *probe = arena_new(r->arena, struct probe_request);

    if (r->privileged && allow_cluster(allow_asker(b, r), ACL_CLUSTER_ACTION))
        request_exempt(r);
    probe->r = r;
    r->parked = probe;
    r->cancelled = cancel_request;
    lag_prober_start(&probe->prober, b, q, r->arena, send_response);
}

#include "controlplane/fleet/nodes/stop_requests.h"

#include "api/agent/stop_request.h"
#include "common/clock.h"
#include "common/json.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/fleet/nodes/maintenance.h"
#include "controlplane/store/marks.h"

/* {instance, verdict} */
static json_t *find_request(const struct fleet *f, const struct node *n)
{
    json_t *request = json_object_get(f->stop_requests, n->name);

    return !n->removed_ms && json_has_text(request, "instance", n->instance) ? request : NULL;
}

bool stop_requests_is_pending(const struct fleet *f, const struct node *n)
{
    return find_request(f, n) != NULL;
}

static void keep_request(struct fleet *f, struct node *n)
{
    if (find_request(f, n))
        return;
    if (!f->stop_requests)
        f->stop_requests = json_object();
    json_object_set_new(f->stop_requests, n->name, json_pack("{s:s}", "instance", n->instance));
    marks_add_node(f->store, n);
}

err_t stop_requests_take_report(struct fleet *f, struct node *n, const json_t *report, struct why *reterr)
{
    if (json_is_true(json_object_get(report, STOP_REQUEST))) {
        keep_request(f, n);
        return ERR_OK;
    }
    json_object_del(f->stop_requests, n->name);
    if (!maintenance_is_by_agent(f->store, n->name))
        return ERR_OK;
    store_begin(f->store);
    maintenance_end(f->store, n->name, clock_wall_ms());
    return store_commit(f->store, reterr);
}

void stop_requests_set_verdict(struct fleet *f, const struct node *n, bool is_granted, const char *reason)
{
    json_t *request = find_request(f, n);
    json_auto_t *verdict = json_pack("{s:b, s:s}", "granted", is_granted, "reason", reason);

    if (!request || json_equal(verdict, json_object_get(request, "verdict")))
        return;
    json_object_set(request, "verdict", verdict);
    store_node(f->store, str_of(n->name))->heartbeat.is_poll_due = true;
}

void stop_requests_answer_poll(const struct fleet *f, const struct node *n, json_t *answer)
{
    json_object_set(answer, STOP_REQUEST, json_object_get(find_request(f, n), "verdict"));
}

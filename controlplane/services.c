#include "controlplane/services.h"

#include "common/clock.h"
#include "controlplane/admin/metrics.h"
#include "controlplane/admin/top.h"
#include "controlplane/autoscale/autoscaler.h"
#include "controlplane/aws/cloudwatch/alarms.h"
#include "controlplane/collect/intake.h"
#include "controlplane/console/console.h"
#include "controlplane/fleet/fleet.h"
#include "controlplane/fleet/objects/keeper.h"
#include "controlplane/fleet/objects/location.h"
#include "controlplane/fleet/security/token_keys.h"
#include "controlplane/fleet/trust.h"
#include "controlplane/health/monitor.h"
#include "controlplane/logs/service.h"
#include "controlplane/metrics/history.h"
#include "controlplane/msk/scram.h"
#include "controlplane/room.h"
#include "controlplane/service_role.h"
#include "controlplane/task_drivers.h"

err_t services_start(struct services *s, struct event_base *base, struct ca *ca, struct why *reterr)
{
    struct api *api = &s->api;
    const struct config *config = api->config;
    err_t e = object_location_check(api->store, config, reterr);

    if (!e)
        e = token_keys_update(api->store, NULL, clock_wall_ms(), reterr);
    if (e)
        return e;
    scram_start(api->store, config);
    api->fleet = fleet_new(base, api->store, ca, config);
    tasks_set_drivers(api->fleet, task_drivers, &service_role_functions);
    s->health = health_monitor_new(base, api->store, api->fleet, config);
    s->autoscaler = autoscaler_new(base, api->store, api->fleet, config);
    api->metrics = metric_history_new(base, config->data_dir, config->metrics_bytes_max);
    if (!api->metrics)
        return why(reterr, ERR_NOMEM, "cannot start the threads of the metric history");
    api->alarms = alarms_new(base, api->store, config, api->metrics);
    s->intake = metric_intake_new(base, api->store, api->fleet, config, api->metrics);
    api->logs = log_service_new(base, api->store, api->fleet, config);
    if (!api->logs)
        return why(reterr, ERR_NOMEM, "cannot start the thread for logs.db");
    api->object_checks = object_checks_new(base, config);
    if (!api->object_checks)
        return why(reterr, ERR_NOMEM, "cannot start the threads that test the object store");
    return ERR_OK;
}

void services_end_calls(struct services *s)
{
    metric_history_free(s->api.metrics);
    log_service_free(s->api.logs);
    if (s->api.fleet)
        object_keeper_end_calls(fleet_objects(s->api.fleet));
    top_stop();
}

void services_stop(struct services *s)
{
    object_checks_free(s->api.object_checks);
    metric_intake_free(s->intake);
    alarms_free(s->api.alarms);
    autoscaler_free(s->autoscaler);
    health_monitor_free(s->health);
    fleet_free(s->api.fleet);
    store_free(s->api.store);
}

void services_handle_api(struct services *s, struct http_request *r)
{
    struct api *api = &s->api;

    r->ctx = api;
    if (str_is(r->method, "GET") && str_is(r->path, "/ready"))
        room_answer_readiness(r, store_trouble(api->store));
    else if (!console_handle(r, api->config->region) && !room_refuses(api->store, r) &&
             !metrics_handle(api->store, api->config, api->fleet, api->member, r))
        api_handle(r);
}

void services_handle_agent(struct services *s, struct http_request *r)
{
    r->ctx = s->api.fleet;
    fleet_handle(r);
}

#include "controlplane/replicated.h"

#include <curl/curl.h>
#include <unistd.h>

#include "api/rest/stale.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/log.h"
#include "controlplane/config/names.h"
#include "controlplane/fleet/generation.h"
#include "controlplane/fleet/rollback.h"
#include "controlplane/fleet/security/shared_ca.h"
#include "controlplane/fleet/unlock.h"
#include "controlplane/ha/restart.h"
#include "controlplane/room.h"
#include "controlplane/store/copy.h"

struct replicated {
    struct event_base *base;
    struct config *config;
    struct services *services;
    struct ca *ca;
    struct member *member;
    struct gate *gate;
    uint8_t sealing_key[SEAL_KEY_BYTES];
    unsigned configured_urls_n;
    struct rollback rollback;
    char *authority; /* received, but not installed yet */
    bool is_read_only, has_resigned, is_authority_failing;
};

static err_t install_authority(struct replicated *r, struct why *reterr)
{
    char *newer = member_take_authority(r->member);
    bool next_signs = false;
    err_t e = ERR_OK;

    if (newer) {
        mem_free(r->authority);
        r->authority = newer;
    }
    if (r->authority)
        e = shared_ca_install(r->config->data_dir, r->authority, &next_signs, reterr);
    if (!e && !r->ca) {
        char **names = names_of(r->config);

        e = ca_open(r->config->data_dir, (const char *const *)names, &r->ca, reterr);
        names_free(names);
    }
    if (!e && r->authority)
        e = ca_follow(r->ca, next_signs, reterr);
    if (!e)
        store_set_text(&r->authority, NULL);
    return e;
}

/* Returns whether the list has changed. */
static bool list_member_urls(struct replicated *r, const struct control *c)
{
    struct config *config = r->config;
    unsigned n = r->configured_urls_n;
    bool has_changed = false;

    for (unsigned i = 0; i < c->members_n && n < CONFIG_URLS_MAX; i++, n++) {
        if (n < config->urls_n && strcmp(config->urls[n], c->members[i].agents_url) == 0)
            continue;
        store_set_text(&config->urls[n], c->members[i].agents_url);
        has_changed = true;
    }
    for (unsigned i = n; i < config->urls_n; i++) {
        store_set_text(&config->urls[i], NULL);
        has_changed = true;
    }
    config->urls_n = n;
    return has_changed;
}

static err_t share_first_authority(struct replicated *r, struct store *s, struct why *reterr)
{
    OWNED_MEM char *present = store_read_shared(s, SHARED_AUTHORITY);
    err_t e;

    if (present)
        return ERR_OK;
    store_begin(s);
    e = shared_ca_put(s, r->ca, reterr);
    return e ? e : store_commit(s, reterr);
}

static err_t start_leading(struct replicated *r, const struct member_view *view, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/klammd.db", r->config->data_dir);
    struct api *api = &r->services->api;
    err_t e = install_authority(r, reterr);

    if (e)
        return e;
    e = store_open(path, &api->store, reterr);
    if (e == ERR_CORRUPT && !replica_set_aside(path, NULL))
        restart_now(reterr->text);
    if (!e)
        rollback_init(&r->rollback, api->store, clock_wall_ms());
    if (!e)
        e = member_lead(r->member, api->store, reterr);
    if (!e)
        e = share_first_authority(r, api->store, reterr);
    if (!e)
        e = services_start(r->services, r->base, r->ca, reterr);
    if (!e)
        fleet_set_term(api->fleet, view->control.head.term);
    return e;
}

static err_t start_reading(struct replicated *r, const struct member_view *view, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/klammd.db", r->config->data_dir);
    err_t e = store_open_copy(path, &r->services->api.store, reterr);

    if (e)
        return e;
    r->is_read_only = r->services->api.is_stale = true;
    store_hold(r->services->api.store, view->trouble.text);
    log_event(LOG_ERROR, "read_only", "reason=\"%s\"", view->trouble.text);
    e = services_start(r->services, r->base, r->ca, reterr);
    if (!e)
        unlock_offer(r->services->api.fleet);
    return e;
}

/* The other threads may be using libraries that exit would tear down. */
static _Noreturn void stop_failed(struct replicated *r, const struct why *reason)
{
    log_event(LOG_ERROR, "klammd_failed", "reason=\"%s\"", reason->text);
    member_free(r->member);
    _exit(1);
}

/* `seen` is the position that an agent presents, or NULL. */
static void check_history(struct replicated *r, const struct replica_point *seen)
{
    struct store *s = r->services->api.store;
    struct why evidence, reason;

    if (store_replaced(s) || !member_check_history(r->member, seen, &evidence))
        return;
    if (rollback_declare(&r->rollback, s, evidence.text, clock_wall_ms(), &reason))
        stop_failed(r, &reason);
    restart_now("it has begun a new generation");
}

static void follow_authority(struct replicated *r)
{
    struct why reason;
    bool is_failing = install_authority(r, &reason) != ERR_OK;

    if (is_failing && !r->is_authority_failing)
        log_event(LOG_ERROR, "ca_not_updated", "reason=\"%s\"", reason.text);
    r->is_authority_failing = is_failing;
}

/* The gate turns these answers into refusals. */
static void dismiss_agents(evutil_socket_t fd, short what, void *ctx)
{
    (void)fd;
    (void)what;
    fleet_answer_all_polls(ctx);
}

static bool adapt_services(void *ctx, const struct member_view *view)
{
    struct replicated *r = ctx;
    struct api *api = &r->services->api;
    bool is_stranded = view->route == ROUTE_STRANDED, has_new_urls = list_member_urls(r, &view->control);
    struct why reason;

    if (r->is_read_only && view->role != MEMBER_STANDBY)
        restart_now("a leader can be elected again");
    if (view->role == MEMBER_STANDBY)
        follow_authority(r);
    if (view->role == MEMBER_ELECTED && start_leading(r, view, &reason))
        stop_failed(r, &reason);
    if (view->role == MEMBER_STANDBY && is_stranded && view->has_data && !r->is_read_only &&
        start_reading(r, view, &reason))
        stop_failed(r, &reason);
    if (r->is_read_only)
        store_hold(api->store, view->trouble.text);
    if (view->role == MEMBER_LEADER)
        check_history(r, NULL);
    if (view->role == MEMBER_LEADER && member_store_membership(r->member, &reason))
        stop_failed(r, &reason);
    if (view->role == MEMBER_LEADER && has_new_urls)
        fleet_answer_all_polls(api->fleet);
    if (view->role == MEMBER_RESIGNED && !r->has_resigned) {
        r->has_resigned = true;
        store_hold(api->store, "This klammd has handed the leadership over.");
        /* The response to the handover must leave first: thousands of polls take a while. */
        MUST(event_base_once(r->base, -1, EV_TIMEOUT, dismiss_agents, api->fleet,
                             &(struct timeval){ 0, 10000 }) == 0);
    }
    return api->fleet;
}

static void serve_api(void *ctx, struct http_request *request)
{
    const struct replicated *r = ctx;

    if (r->is_read_only)
        http_answer_header(request, STALE_HEADER, "true");
    services_handle_api(r->services, request);
}

/* An agent must not get instructions from a state that is older than the one it has seen. */
static void check_first_poll(struct replicated *r, const struct http_request *request)
{
    const struct node *n = store_node(r->services->api.store, str_of(request->peer));
    json_auto_t *poll =
        n && n->heard ? NULL : json_loadb((const char *)request->body.p, request->body.n, 0, NULL);
    struct replica_point seen;

    if (poll && generation_read_position(r->sealing_key, poll, &seen))
        check_history(r, &seen);
}

static void serve_agent(void *ctx, struct http_request *request)
{
    struct replicated *r = ctx;

    if (request->peer && str_is(request->path, "/agent/v1/poll"))
        check_first_poll(r, request);
    services_handle_agent(r->services, request);
}

err_t replicated_new(struct event_base *base, struct config *config, struct services *services,
                     struct replicated **ret, struct ca **ret_ca, struct why *reterr)
{
    struct replicated *r = mem_new(struct replicated);
    err_t e;

    *r = (struct replicated){ base, config, services, .configured_urls_n = config->urls_n };
    *ret = r;
    if (curl_global_init(CURL_GLOBAL_DEFAULT))
        return why(reterr, ERR_NOMEM, "cannot initialize libcurl");
    e = seal_key(config->data_dir, r->sealing_key, reterr);
    if (e == ERR_NOT_FOUND)
        return why(
            reterr, e,
            "%s/pki/ca.key is missing; a klammd with an etcd section is set up by `klammd etcd convert` or "
            "`klammd etcd join`",
            config->data_dir);
    if (!e)
        e = member_new(config, r->sealing_key, &r->member, reterr);
    if (!e)
        e = install_authority(r, reterr);
    *ret_ca = r->ca;
    if (e)
        return e;
    services->api.member = r->member;
    services->api.receipt_key = r->sealing_key;
    r->gate = gate_new(&(struct gate_options){ base, config, r->member, r->sealing_key, adapt_services,
                                               serve_api, serve_agent, room_is_change, room_refuse,
                                               room_answer_readiness, r });
    return ERR_OK;
}

err_t replicated_start(struct replicated *r, struct why *reterr)
{
    return member_start(r->member, reterr);
}

struct gate *replicated_get_gate(struct replicated *r)
{
    return r->gate;
}

struct replicated *replicated_free(struct replicated *r)
{
    if (!r)
        return NULL;
    gate_free(r->gate);
    member_free(r->member);
    rollback_done(&r->rollback);
    mem_free(r->authority);
    mem_free(r);
    return NULL;
}

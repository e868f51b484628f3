#include "controlplane/rest/audit.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/log.h"
#include "controlplane/call/caller.h"
#include "controlplane/call/service.h"
#include "controlplane/store/event.h"

enum { REFUSED_AGAIN_MS = 60000 };

/* KlammRebalance also accepts a dry run in its body, because an agent has to make that plan. */
static bool is_dry_run(const struct call *c)
{
    return c->dry || (c->operation && strcmp(c->operation->name, "KlammRebalance") == 0 &&
                      json_is_true(json_object_get(c->body, "dryRun")));
}

static json_t *line_of(const struct http_request *r, const struct call *c)
{
    bool refused = call_refused(c);
    const char *service = c->other_service ? c->other_service : c->service->signing_name;
    json_t *o = json_pack("{s:o, s:s, s:s, s:o*, s:s*, s:s*, s:i}", "time", json_time(clock_wall_ms()),
                          "requestId", r->id, "service", service, "action", json_string(c->action),
                          "principal", c->caller ? c->caller->arn : NULL, "address", http_address(r),
                          "status", c->status);

    if (c->access_key.n)
        json_object_set_new(o, "accessKey", json_stringn(c->access_key.p, c->access_key.n));
    if (c->parameters[0].n)
        json_object_set_new(o, "resource", json_stringn(c->parameters[0].p, c->parameters[0].n));
    if (is_dry_run(c))
        json_object_set_new(o, "dryRun", json_true());
    if (refused) {
        json_object_set_new(o, "error", json_string(c->error_type));
        json_object_set_new(o, "message", json_string(c->why.text));
    }
    return o;
}

static bool append(const char *path, const char *line, size_t n)
{
    int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    bool good = fd >= 0 && write(fd, line, n) == (ssize_t)n;

    if (fd >= 0)
        close(fd);
    return good;
}

void audit_call(const char *path, const struct http_request *r, const struct call *c)
{
    json_auto_t *o = path ? line_of(r, c) : NULL;
    char *text = o ? json_dumps(o, JSON_COMPACT) : NULL;
    OWNED_BUF line = { 0 };

    if (!text)
        return;
    buf_printf(&line, "%s\n", text);
    mem_free(text);
    if (!append(path, (const char *)line.p, line.n))
        log_event(LOG_ERROR, "audit_not_written", "path=%s reason=\"%s\"", path, strerror(errno));
}

/* --- events --- */

void audit_begin(const struct http_request *r, struct call *c)
{
    if (c->caller && !c->dry)
        store_set_actor(c->store, c->caller->arn, http_address(r));
}

static bool is_forbidden(const struct call *c)
{
    return c->error_type && (strcmp(c->error_type, "AccessDeniedException") == 0 ||
                             strcmp(c->error_type, "ForbiddenException") == 0);
}

/* Whoever asks again and again is told of once a minute. */
static void tell_refusal(struct call *c, struct cluster *cluster)
{
    struct why reason;

    if (c->now_ms - cluster->refused_ms < REFUSED_AGAIN_MS || !store_has_room(c->store))
        return;
    cluster->refused_ms = c->now_ms;
    store_begin(c->store);
    store_put_event(c->store, cluster->arn, "CALL_REFUSED",
                    json_pack("{s:s*, s:s}", "action", c->action, "error", c->error_type), "%s",
                    c->why.text);
    if (store_commit(c->store, &reason))
        log_event(LOG_ERROR, "store_broken", "reason=\"%s\"", reason.text);
}

void audit_end(struct call *c)
{
    struct cluster *cluster =
        is_forbidden(c) && c->parameters[0].n ? store_cluster(c->store, c->parameters[0]) : NULL;

    if (cluster && !c->dry)
        tell_refusal(c, cluster);
    store_set_actor(c->store, NULL, NULL);
}

#include "agent/supervise/process_host.h"

#include "agent/network/address_choice.h"
#include "agent/network/addresses.h"
#include "agent/network/interfaces.h"
#include "agent/supervise/process_internal.h"
#include "agent/supervise/wanted_file.h"
#include "common/log.h"

/* A new agent needs a moment to find out whether a process serves. */
enum { ADOPTION_MS = 10000 };

static const char *get_node_address(const struct process *p)
{
    return p->o->node_address ? p->o->node_address : "";
}

err_t process_host_hold(struct process *p, struct why *reterr)
{
    return p->wanted.host ? address_release(p->dir, reterr)
                          : address_hold(p->dir, p->wanted.address, p->o->interface, reterr);
}

err_t process_host_prepare(struct process *p, struct why *reterr)
{
    err_t e = process_host_hold(p, reterr);

    p->host.is_waiting = !e && p->wanted.host && !interfaces_have(p->wanted.host);
    if (!p->host.is_waiting)
        return e;
    (void)snprintf(p->reason, sizeof(p->reason),
                   "the node does not have the address %s; waiting for it to return, or for %s",
                   p->wanted.host,
                   p->o->is_node_address_superseded ? "a change of the agent's --address"
                                                    : "klammd to learn the node's new address");
    log_event(LOG_WARN, "process_needs_address", "id=%s address=%s", p->wanted.id, p->wanted.host);
    return why(reterr, ERR_AGAIN, "%s", p->reason);
}

bool process_owns_address(const struct process *p, const char *address)
{
    return !p->wanted.host && strcmp(p->wanted.address, address) == 0 && address_is_routable(address);
}

void process_host_restore(const struct process *p)
{
    const char *address = p->wanted.address;
    struct why reason;

    if (p->pidfd.fd < 0 || p->wanted.gone || p->wanted.stopped || !process_owns_address(p, address) ||
        interfaces_have(address))
        return;
    if (address_hold(p->dir, address, p->o->interface, &reason) == ERR_OK)
        log_event(LOG_WARN, "address_restored", "id=%s address=%s", p->wanted.id, address);
}

static void swap_hosts(struct wanted_process *a, struct wanted_process *b)
{
    struct wanted_process first = *a;

    a->host = b->host;
    a->properties = b->properties;
    b->host = first.host;
    b->properties = first.properties;
}

bool process_host_take(struct process *p, struct wanted_process *w)
{
    struct why reason;

    /* Any address but the node's is outdated: klammd was restored, or has not had the newest report. */
    if (w->revision != p->wanted.revision || p->wanted.gone || !w->host || !p->wanted.host ||
        strcmp(w->host, p->wanted.host) == 0 || strcmp(w->host, get_node_address(p)) != 0)
        return false;
    swap_hosts(&p->wanted, w);
    if (wanted_file_keep(p->dir, &p->wanted, &reason)) /* klammd sends it again to the next agent */
        log_event(LOG_ERROR, "wanted_not_kept", "id=%s reason=\"%s\"", p->wanted.id, reason.text);
    return true;
}

enum relocation_action process_host_decide(const struct process *p)
{
    bool runs = p->pidfd.fd >= 0 && p->host.launched[0];

    if (!p->wanted.host)
        return RELOCATION_NOTHING;
    return relocation_decide(&(struct relocation_view){
        .node = get_node_address(p), .wanted = p->wanted.host, .launched = runs ? p->host.launched : NULL,
        .is_waiting = p->host.is_waiting, .is_held = interfaces_have,
        .is_superseded = p->o->is_node_address_superseded });
}

bool process_host_is_missing(const struct process *p)
{
    return p->wanted.host && p->host.launched[0] && !interfaces_have(p->host.launched);
}

static bool may_be_serving(const struct process *p)
{
    if (p->core.state == SUPERVISE_NEW ||
        (p->adopted && p->pidfd.fd >= 0 && loop_now_ms(p->o->loop) - p->core.since_ms < ADOPTION_MS))
        return true;
    return p->core.state == SUPERVISE_RUNNING &&
           !(sync_under_way(&p->sync) && p->sync.goal == SYNC_CAUGHT_UP);
}

void process_host_report(const struct process *p, json_t *seen)
{
    const char *launched = p->host.launched;

    if (p->wanted.host && launched[0] && strcmp(launched, get_node_address(p)) != 0 && may_be_serving(p) &&
        interfaces_have(launched))
        json_object_set_new(seen, "servesAt", json_string(launched));
}

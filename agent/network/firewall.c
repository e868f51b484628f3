#include "agent/network/firewall.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "agent/network/nft.h"
#include "agent/network/ruleset.h"
#include "common/fs.h"
#include "common/log.h"

enum { FILE_BYTES_MAX = 64 << 20, RETRY_MS = 2000, CHECK_MS = 30000, AFTER_CHANGE_MS = 20 };

struct firewall {
    struct firewall_options o;
    char *path, *table;
    json_t *policy;      /* NULL: nothing is filtered */
    struct why invalid;  /* why the desired policy is unknown, or ""; `policy` is then the last valid one */
    struct why problem;  /* why `policy` is not in force, or "" */
    bool is_stored;      /* the file matches `policy` */
    bool is_applied;     /* the kernel matched `policy` when it was last checked */
    bool may_have_table;
    bool is_check_due;   /* after a notification; nothing may postpone that check */
    struct buf listing;  /* of the table, right after it was applied */
    struct loop_watch monitor;
    struct loop_timer check;
};

static void on_monitor(struct loop_watch *w, uint32_t events)
{
    struct firewall *f = container_of(w, struct firewall, monitor);

    (void)events;
    if (!nft_read_monitor(w->fd, f->table) || f->is_check_due)
        return;
    f->is_check_due = true;
    loop_timer_in(f->o.loop, &f->check, AFTER_CHANGE_MS);
}

static void open_monitor(struct firewall *f)
{
    if (f->monitor.fd >= 0)
        return;
    f->monitor.fd = nft_open_monitor();
    if (f->monitor.fd >= 0 && loop_watch(f->o.loop, &f->monitor)) {
        (void)fs_close(fs_posix(), f->monitor.fd);
        f->monitor.fd = -1;
    }
}

static err_t apply_policy(struct firewall *f, const json_t *policy, struct why *reterr)
{
    bool is_needed = ruleset_is_needed(policy);
    OWNED_BUF script = { 0 };
    err_t e;

    if (!is_needed && !f->may_have_table)
        return ERR_OK;
    open_monitor(f);
    ruleset_write(f->table, policy, &script);
    e = nft_apply(buf_slice(&script), reterr);
    if (e == ERR_TIMEOUT)
        f->may_have_table = true;
    if (e)
        return e;
    f->may_have_table = is_needed;
    buf_clear(&f->listing);
    log_event(LOG_INFO, is_needed ? "firewall_applied" : "firewall_removed", "table=%s processes=%zu",
              f->table, json_object_size(json_object_get(policy, "processes")));
    return is_needed ? nft_list(f->table, &f->listing, reterr) : ERR_OK;
}

static err_t store_policy(const struct firewall *f, struct why *reterr)
{
    OWNED_MEM char *text = f->policy ? json_dumps(f->policy, JSON_COMPACT) : NULL;
    err_t e = ERR_OK;

    if (text)
        e = fs_replace(fs_posix(), f->path, slice_make(text, strlen(text)), 0600);
    else if (fs_exists(f->path))
        e = fs_unlink(fs_posix(), f->path);
    if (!e && !text)
        e = fs_sync_dir(fs_posix(), f->o.data_dir);
    return e ? why(reterr, e, "%s: %s", f->path, fs_error_text(e)) : ERR_OK;
}

/* A table never exists without a stored policy that needs one: otherwise a later agent would not know that it
 * has to remove the table. But a full disk must not delay a change of the rules. */
static void enforce_policy(struct firewall *f)
{
    bool is_needed = ruleset_is_needed(f->policy);
    struct why problem = { "" };

    if (!f->is_stored && is_needed)
        f->is_stored = !store_policy(f, &problem);
    if (!f->is_applied)
        f->is_applied = !apply_policy(f, f->policy, &problem);
    if (!f->is_stored && !is_needed && f->is_applied)
        f->is_stored = !store_policy(f, &problem);
    if (f->is_stored && f->is_applied)
        problem.text[0] = '\0';
    if (strcmp(problem.text, f->problem.text) != 0) {
        if (problem.text[0])
            log_event(LOG_ERROR, "firewall_failed", "reason=\"%s\"", problem.text);
        f->problem = problem;
        f->o.changed(f->o.ctx);
    }
    if (!f->is_check_due && (problem.text[0] || is_needed))
        loop_timer_in(f->o.loop, &f->check, problem.text[0] || f->monitor.fd < 0 ? RETRY_MS : CHECK_MS);
}

static void repair_table(struct firewall *f)
{
    OWNED_BUF listing = { 0 };
    struct why reason;

    if (f->is_applied && ruleset_is_needed(f->policy) &&
        (nft_list(f->table, &listing, &reason) || !slice_eq(buf_slice(&listing), buf_slice(&f->listing)))) {
        log_event(LOG_WARN, "firewall_changed", "table=%s reason=\"another program changed or removed it\"",
                  f->table);
        f->is_applied = false;
    }
    enforce_policy(f);
}

static void on_check(struct loop_timer *t)
{
    struct firewall *f = container_of(t, struct firewall, check);

    f->is_check_due = false;
    repair_table(f);
}

static void load_policy(struct firewall *f)
{
    OWNED_BUF text = { 0 };
    struct why reason;
    err_t e = fs_read_all(fs_posix(), f->path, FILE_BYTES_MAX, &text);
    json_t *policy = e ? NULL : json_loadb((const char *)text.p, text.n, 0, NULL);

    if (e == ERR_NOT_FOUND)
        return;
    if (!e && !firewall_policy_check(policy, &reason)) {
        f->policy = policy;
        f->may_have_table = ruleset_is_needed(policy);
        f->is_applied = false;
        return;
    }
    json_decref(policy);
    f->may_have_table = true;
    (void)why(&f->invalid, ERR_CORRUPT, "%s is unreadable, and klammd has not sent the rules again", f->path);
    log_event(LOG_ERROR, "firewall_failed", "reason=\"%s\"", f->invalid.text);
}

struct firewall *firewall_new(const struct firewall_options *o)
{
    struct firewall *f = mem_new(struct firewall);
    OWNED_MEM char *identity = mem_printf("%s:%s", o->node_name, o->data_dir);
    json_t *bytes = json_array();
    char digest[FIREWALL_DIGEST_BYTES];

    for (const char *p = identity; *p; p++) /* a path need not be valid UTF-8 */
        json_array_append_new(bytes, json_integer((uint8_t)*p));
    firewall_digest(bytes, digest);
    json_decref(bytes);
    *f = (struct firewall){ .o = *o, .path = mem_printf("%s/firewall.json", o->data_dir),
                            .table = mem_printf("klamm_%.12s", digest), .is_stored = true, .is_applied = true,
                            .monitor = { -1, EPOLLIN, on_monitor }, .check.fire = on_check };
    load_policy(f);
    enforce_policy(f);
    return f;
}

void firewall_free(struct firewall *f, bool remove_table)
{
    struct why reason;

    if (remove_table && apply_policy(f, NULL, &reason))
        log_event(LOG_ERROR, "firewall_failed", "reason=\"%s\"", reason.text);
    loop_timer_clear(f->o.loop, &f->check);
    if (f->monitor.fd >= 0)
        loop_unwatch(f->o.loop, &f->monitor);
    (void)fs_close(fs_posix(), f->monitor.fd);
    json_decref(f->policy);
    buf_done(&f->listing);
    mem_free(f->path);
    mem_free(f->table);
    mem_free(f);
}

void firewall_want(struct firewall *f, const json_t *policy)
{
    struct why reason;
    json_t *next;

    if (policy && firewall_policy_check(policy, &reason)) {
        (void)why(&f->invalid, ERR_INVALID, "klammd sent invalid rules: %.200s", reason.text);
        log_event(LOG_ERROR, "firewall_failed", "reason=\"%s\"", f->invalid.text);
        return;
    }
    next = policy ? ruleset_merge(f->policy, policy, f->o.is_active, f->o.ctx) : NULL;
    if (!f->invalid.text[0] && (next == f->policy || json_equal(next, f->policy))) {
        json_decref(next);
        return;
    }
    json_decref(f->policy);
    f->policy = next;
    f->invalid.text[0] = '\0';
    f->is_stored = f->is_applied = false;
    enforce_policy(f);
}

static const char *find_problem(const struct firewall *f)
{
    return f->invalid.text[0] ? f->invalid.text : f->problem.text;
}

err_t firewall_check_launch(struct firewall *f, const char *id, struct why *reterr)
{
    if (!f->invalid.text[0] && !json_object_get(json_object_get(f->policy, "processes"), id))
        return ERR_OK;
    repair_table(f);
    if (!*find_problem(f))
        return ERR_OK;
    return why(reterr, ERR_IO, "not started, because the node cannot enforce security groups: %.300s",
               find_problem(f));
}

/* The kernel chooses as source an address of the network that the route leads to. That excludes the
 * addresses that the agent adds for its processes, which have a full-length prefix. */
static bool may_be_source(const struct ifaddrs *a)
{
    const struct sockaddr_in *mask = (const struct sockaddr_in *)a->ifa_netmask;
    const struct sockaddr_in6 *ipv6 = (const struct sockaddr_in6 *)a->ifa_addr;

    if (!a->ifa_addr || !mask || (a->ifa_flags & IFF_LOOPBACK) || !(a->ifa_flags & IFF_UP))
        return false;
    if (a->ifa_addr->sa_family == AF_INET)
        return mask->sin_addr.s_addr != UINT32_MAX || (a->ifa_flags & IFF_POINTOPOINT);
    return a->ifa_addr->sa_family == AF_INET6 && !IN6_IS_ADDR_LINKLOCAL(&ipv6->sin6_addr);
}

/* Returns a new list, or NULL if the addresses cannot be read. */
static json_t *list_addresses(void)
{
    struct ifaddrs *all;
    json_t *addresses;

    if (getifaddrs(&all) < 0)
        return NULL;
    addresses = json_array();
    for (struct ifaddrs *a = all; a && json_array_size(addresses) < FIREWALL_NODE_ADDRESSES_MAX;
         a = a->ifa_next) {
        char text[NI_MAXHOST];

        if (may_be_source(a) &&
            !getnameinfo(a->ifa_addr, sizeof(struct sockaddr_in6), text, sizeof(text), NULL, 0,
                         NI_NUMERICHOST))
            json_array_append_new(addresses, json_string(text));
    }
    freeifaddrs(all);
    return addresses;
}

json_t *firewall_report(const struct firewall *f)
{
    const char *digest = json_string_value(json_object_get(f->policy, "digest"));
    char problem[FIREWALL_PROBLEM_BYTES];

    (void)snprintf(problem, sizeof(problem), "%.*s", FIREWALL_PROBLEM_BYTES - 1, find_problem(f));
    for (char *p = problem; *p; p++) /* JSON strings must be valid UTF-8 */
        if ((uint8_t)*p > '~')
            *p = '?';
    return json_pack("{s:s, s:s, s:o*}", "digest", digest && f->is_applied ? digest : "", "problem", problem,
                     "addresses", list_addresses());
}

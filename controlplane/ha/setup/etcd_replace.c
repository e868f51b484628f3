/* `klammd etcd replace-member`, for clusters that scripts/etcd-files.sh has set up.
 *
 * The lost member is removed before its replacement is added, so the majority never grows. Each step follows
 * from etcd's list of members, so the command can be repeated at any point and on any machine. */
#include <arpa/inet.h>
#include <poll.h>
#include <stdio.h>

#include "common/clock.h"
#include "common/text.h"
#include "controlplane/config/edit.h"
#include "controlplane/ha/setup/setup.h"

#define SCHEME "https://"
#define PEER_PORT ":2380"
#define CLIENT_PORT ":2379"
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

enum { SETTLE_MS = 20000, PAUSE_MS = 500 };

struct replacement {
    const char *name, *address, *url, *peer_url;
};

static bool is_ipv4(const char *text)
{
    struct in_addr a;

    return inet_pton(AF_INET, text, &a) == 1 && a.s_addr != INADDR_ANY;
}

static bool is_loopback(const char *address)
{
    return str_has_prefix(str_of(address), "127.");
}

/* Returns NULL unless the member has the peer URL that etcd-files would give it. */
static char *copy_address(const struct etcd_server *member)
{
    struct str url = str_of(member->peer_url);
    char *address;

    if (!str_has_prefix(url, SCHEME) || !str_has_suffix(url, PEER_PORT))
        return NULL;
    address = mem_strndup(url.p + strlen(SCHEME), url.n - strlen(SCHEME PEER_PORT));
    if (is_ipv4(address))
        return address;
    mem_free(address);
    return NULL;
}

static const struct etcd_server *find_member_at(const struct etcd_survey *s, const char *peer_url)
{
    for (const struct etcd_server *at = s->servers; at < s->servers + s->n; at++)
        if (strcmp(at->peer_url, peer_url) == 0)
            return at;
    return NULL;
}

/* An endpoint without a member shows that a removal has not been followed by an addition. */
static bool has_vacancy(const struct etcd_survey *s)
{
    return s->config->endpoints_n > s->voters;
}

/* A member has no name until it starts, so a replacement that never started stands for any unknown name. */
static const struct etcd_server *find_predecessor(const struct etcd_survey *s, const struct replacement *r)
{
    const struct etcd_server *unstarted = find_member_at(s, r->peer_url);

    for (const struct etcd_server *at = s->servers; at < s->servers + s->n; at++)
        if (strcmp(at->name, r->name) == 0)
            return at;
    if (unstarted && !*unstarted->name)
        return unstarted;
    for (const struct etcd_server *at = s->servers; !has_vacancy(s) && at < s->servers + s->n; at++)
        if (at->id && !*at->name)
            return at;
    return NULL;
}

static err_t check_request(const struct etcd_survey *s, const struct replacement *r,
                           const struct etcd_server *old, struct why *reterr)
{
    const struct etcd_server *occupant = find_member_at(s, r->peer_url);
    struct why reason;

    if (etcd_check_quorum(s, &reason))
        return why(reterr, ERR_UNREACHABLE,
                   "%.200s; start the other members, or see \"Recover from the loss of etcd\" in the manual",
                   reason.text);
    for (const struct etcd_server *at = s->servers; at < s->servers + s->n; at++) {
        OWNED_MEM char *address = copy_address(at);

        if (at->id && (!address || !at->is_voter))
            return why(reterr, ERR_UNSUPPORTED,
                       "the member %s was not set up with etcd-files; use the tools that manage this etcd",
                       etcd_name_server(at));
        if (at->has_quorum && address && is_loopback(r->address) && !is_loopback(address))
            return why(reterr, ERR_INVALID, "the other members cannot reach the loopback address %s",
                       r->address);
    }
    if (!old && !has_vacancy(s))
        return why(reterr, ERR_NOT_FOUND, "etcd has no member named '%s'; see `klammd etcd status`", r->name);
    if (occupant && occupant != old)
        return why(reterr, ERR_CONFLICT, "%s is the address of the member %s", r->address,
                   etcd_name_server(occupant));
    if (old && old != occupant && old->status)
        return why(reterr, ERR_BUSY, "the member %s is running; stop and disable etcd on its machine first",
                   etcd_name_server(old));
    if (s->working <= (s->voters + !old) / 2)
        return why(reterr, ERR_CONFLICT,
                   "only %u of %u members work, so etcd would have no quorum until the replacement starts; "
                   "see `klammd etcd status`",
                   s->working, s->voters + !old);
    return ERR_OK;
}

/* etcd refuses a change until its members have been connected for 5 seconds. Takes `request` over. */
static err_t change_members(const struct etcd_survey *s, const char *path, json_t *request,
                            struct why *reterr)
{
    int64_t deadline_ms = clock_mono_ms() + SETTLE_MS;
    json_auto_t *kept = request;
    struct why reason;

    for (;;) {
        err_t e = etcd_call_server(s, s->best, path, json_incref(kept), SETUP_CALL_MS, NULL, &reason);

        if (!e)
            return ERR_OK;
        if (!strstr(reason.text, "unhealthy cluster") || clock_mono_ms() >= deadline_ms)
            return why(reterr, e, "%.300s; repeat the command to continue", reason.text);
        (void)poll(NULL, 0, PAUSE_MS);
    }
}

static err_t remove_member(struct etcd_survey *s, const struct etcd_server *old, struct why *reterr)
{
    err_t e = change_members(s, "/v3/cluster/member/remove", json_pack("{s:o}", "ID", etcd_make_id(old->id)),
                             reterr);

    if (e)
        return e;
    printf("removed the member %s\n", etcd_name_server(old));
    etcd_take_survey(s);
    return etcd_check_quorum(s, reterr);
}

static err_t add_member(const struct etcd_survey *s, const struct replacement *r, struct why *reterr)
{
    err_t e;

    for (const struct etcd_server *at = s->servers; at < s->servers + s->n; at++)
        if (at->id && !at->has_quorum)
            return why(reterr, ERR_BUSY,
                       "etcd adds no member while %s is down; start or replace that one, and then repeat "
                       "this command",
                       etcd_name_server(at));
    e = change_members(s, "/v3/cluster/member/add", json_pack("{s:[s]}", "peerURLs", r->peer_url), reterr);
    if (!e)
        printf("added a member at %s\n", r->address);
    return e;
}

static bool is_endpoint(const struct etcd_survey *s, const char *url)
{
    for (unsigned i = 0; i < s->config->endpoints_n; i++)
        if (strcmp(s->config->endpoints[i], url) == 0)
            return true;
    return false;
}

/* The new URL takes the place of an endpoint that has no member. The survey begins with the endpoints. */
static err_t update_endpoints(const char *path, const struct etcd_survey *s, const char *url,
                              struct why *reterr)
{
    json_auto_t *urls = json_array();
    OWNED(config) checked = NULL;
    OWNED_BUF text = { 0 };
    bool is_placed = false;
    err_t e;

    if (is_endpoint(s, url))
        return ERR_OK;
    for (unsigned i = 0; i < s->config->endpoints_n; i++) {
        bool is_free = !is_placed && !s->servers[i].id && !s->servers[i].status;

        json_array_append_new(urls, json_string(is_free ? url : s->config->endpoints[i]));
        is_placed |= is_free;
    }
    if (!is_placed)
        json_array_append_new(urls, json_string(url));
    e = setup_read_file(path, &text, reterr);
    if (!e)
        e = config_edit_member(&text, "etcd", "endpoints", json_incref(urls), reterr);
    if (!e)
        e = config_write_draft(path, &text, &checked, reterr);
    if (!e)
        e = config_adopt_draft(path, reterr);
    if (!e)
        printf("updated etcd.endpoints in %s; restart klammd to apply it (hand over first if it leads)\n"
               "run this command on the machines of the other klammds too, now or after the next steps\n",
               path);
    return e;
}

static void print_next_steps(const struct etcd_survey *s, const struct replacement *r)
{
    printf("\nOn the machine that has etcd's CA, here in /root/etcd, create the new member's files:\n"
           "  /usr/share/klamm/etcd-files --replace %s /root/etcd",
           r->name);
    for (const struct etcd_server *at = s->servers; at < s->servers + s->n; at++) {
        OWNED_MEM char *address = copy_address(at);

        if (address && *at->name)
            printf(" %s=%s", at->name, address);
    }
    printf(" %s=%s\n"
           "Copy %s.tar to %s, install etcd-server there, and run there:\n"
           "  systemctl stop etcd && rm -rf /var/lib/etcd/klamm\n"
           "  tar -C / -xf %s.tar && systemctl daemon-reload && systemctl enable --now etcd\n"
           "Then check with `klammd etcd status`.\n",
           r->name, r->address, r->name, r->address, r->name);
}

static err_t replace_member(const char *config_path, struct etcd_survey *s, const struct replacement *r,
                            struct why *reterr)
{
    const struct etcd_server *old = find_predecessor(s, r);
    bool is_in_place = old && old == find_member_at(s, r->peer_url);
    bool is_running = is_in_place && old->status, is_added = is_running || (is_in_place && !*old->name);
    err_t e = check_request(s, r, old, reterr);

    if (!e && is_added)
        printf("the member at %s %s\n", r->address,
               is_running ? "is running, so it was not replaced" : "was already added");
    if (!e && !is_added && old)
        e = remove_member(s, old, reterr);
    if (!e && !is_added)
        e = add_member(s, r, reterr);
    if (!e)
        e = update_endpoints(config_path, s, r->url, reterr);
    if (!e && !is_running)
        print_next_steps(s, r);
    return e;
}

err_t setup_replace_member(const struct setup_options *o, struct etcd_survey *s, struct why *reterr)
{
    size_t n = strspn(o->operand, NAME_CHARACTERS);
    const char *address = o->operand[n] == '=' ? o->operand + n + 1 : "";
    OWNED_MEM char *name = mem_strndup(o->operand, n);
    OWNED_MEM char *url = mem_printf(SCHEME "%s" CLIENT_PORT, address);
    OWNED_MEM char *peer_url = mem_printf(SCHEME "%s" PEER_PORT, address);

    if (!n || !is_ipv4(address))
        return why(reterr, ERR_INVALID,
                   "'%.100s' must be NAME=ADDRESS with an IPv4 address, as in host3=10.0.0.7", o->operand);
    return replace_member(o->config_path, s, &(struct replacement){ name, address, url, peer_url }, reterr);
}

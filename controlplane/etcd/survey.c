#include "controlplane/etcd/survey.h"

#include <inttypes.h>

#include "common/json.h"
#include "common/text.h"

enum { PROBE_MS = 3000 };

struct etcd_config etcd_make_server_config(const struct etcd_survey *s, const struct etcd_server *server)
{
    struct etcd_config config = *s->config;

    config.endpoints[0] = server->url;
    config.endpoints_n = 1;
    return config;
}

err_t etcd_call_server(const struct etcd_survey *s, const struct etcd_server *server, const char *path,
                       json_t *request, int64_t timeout_ms, json_t **ret, struct why *reterr)
{
    struct etcd_config config = etcd_make_server_config(s, server);
    OWNED(etcd) client = etcd_new(&config);
    json_auto_t *unused = NULL;
    err_t e = etcd_call_endpoint(client, 0, path, request, timeout_ms, ret ? ret : &unused, reterr);

    json_decref(request);
    return e;
}

static void set_problem(struct etcd_server *server, const char *text)
{
    size_t n = strlen(server->url);

    if (n && text_has_prefix(text, server->url) && text_has_prefix(text + n, ": "))
        text += n + 2;
    if (!*server->problem.text)
        (void)why(&server->problem, ERR_OK, "%s", text);
}

static uint64_t get_header_id(const struct etcd_server *server, const char *member)
{
    return etcd_get_id(json_object_get(server->status, "header"), member);
}

/* A member that has lost its peers still names a leader for a while, so only a read proves a quorum. */
static void probe_server(const struct etcd_survey *s, struct etcd_server *server)
{
    const char *error;
    struct why reason;

    if (etcd_call_server(s, server, "/v3/maintenance/status", NULL, PROBE_MS, &server->status, &reason)) {
        set_problem(server, reason.text);
        return;
    }
    error = json_string_value(json_array_get(json_object_get(server->status, "errors"), 0));
    if (error)
        set_problem(server, error);
    if (!etcd_get_id(server->status, "leader")) {
        set_problem(server, "it has no leader");
        return;
    }
    server->has_quorum = !etcd_call_server(
        s, server, "/v3/kv/range", json_pack("{s:s, s:b}", "key", "AA==", "count_only", 1), PROBE_MS, NULL,
        &reason);
    if (!server->has_quorum)
        set_problem(server, reason.text);
}

static struct etcd_server *add_server(struct etcd_survey *s, const char *url)
{
    s->servers = mem_resize_array(s->servers, s->n + 1, sizeof(*s->servers));
    s->servers[s->n] = (struct etcd_server){ .url = mem_strdup(url), .name = "", .peer_url = "" };
    return &s->servers[s->n++];
}

static uint64_t choose_cluster(const struct etcd_survey *s)
{
    uint64_t chosen = 0;
    unsigned most = 0;

    for (unsigned i = 0; i < s->n; i++) {
        uint64_t id = get_header_id(&s->servers[i], "cluster_id");
        unsigned count = 0;

        for (unsigned k = 0; id && k < s->n; k++)
            count += get_header_id(&s->servers[k], "cluster_id") == id;
        if (count > most) {
            most = count;
            chosen = id;
        }
    }
    return chosen;
}

/* Nothing else may be sent to such a server, nor may it count for a member that had its address. */
static void disregard_if_foreign(const struct etcd_survey *s, struct etcd_server *server)
{
    uint64_t id = get_header_id(server, "cluster_id");

    if (!server->status || id == s->cluster_id)
        return;
    (void)why(&server->problem, ERR_OK, "it belongs to another etcd cluster, %" PRIx64, id);
    json_decref(server->status);
    server->status = NULL;
    server->has_quorum = false;
}

static const struct etcd_server *choose_best(const struct etcd_survey *s)
{
    const struct etcd_server *best = NULL;

    for (const struct etcd_server *at = s->servers; at < s->servers + s->n; at++) {
        if (!at->status || (best && best->has_quorum && !at->has_quorum))
            continue;
        if (!best || at->has_quorum != best->has_quorum ||
            etcd_get_number(at->status, "raftAppliedIndex") >
                etcd_get_number(best->status, "raftAppliedIndex"))
            best = at;
    }
    return best;
}

static const char *get_first_url(const json_t *member, const char *list)
{
    const char *url = json_string_value(json_array_get(json_object_get(member, list), 0));

    return url ? url : "";
}

static bool differ_only_in_port(const char *a, const char *b)
{
    const char *colon = strrchr(a, ':');

    return colon && strncmp(a, b, (size_t)(colon - a) + 1) == 0;
}

/* A member that has never started has only a peer URL. */
static struct etcd_server *find_endpoint(const struct etcd_survey *s, const json_t *member)
{
    const char *url = get_first_url(member, "clientURLs"), *peer_url = get_first_url(member, "peerURLs");

    for (struct etcd_server *at = s->servers; at < s->servers + s->n; at++)
        if (get_header_id(at, "member_id") == etcd_get_id(member, "ID"))
            return at;
    for (struct etcd_server *at = s->servers; at < s->servers + s->n; at++)
        if (!at->id && !at->status &&
            (*url ? strcmp(at->url, url) == 0 : differ_only_in_port(at->url, peer_url)))
            return at;
    return NULL;
}

static void add_member(struct etcd_survey *s, const json_t *member)
{
    struct etcd_server *server = find_endpoint(s, member);

    if (!server) {
        server = add_server(s, get_first_url(member, "clientURLs"));
        if (text_has_prefix(server->url, "https://"))
            probe_server(s, server);
        else
            set_problem(server, "it is not among the endpoints, and has no https URL");
        disregard_if_foreign(s, server);
    }
    server->id = etcd_get_id(member, "ID");
    server->name = json_get_text_or_empty(member, "name");
    server->peer_url = get_first_url(member, "peerURLs");
    server->is_voter = !json_get_bool(member, "isLearner");
    server->is_leader = etcd_get_id(server->status, "leader") == server->id;
    if (!*server->name && !server->status)
        (void)why(&server->problem, ERR_OK, "it was added, but has not started yet");
    s->voters += server->is_voter;
    s->working += server->is_voter && server->has_quorum;
}

static void add_members(struct etcd_survey *s)
{
    const struct etcd_server *best = choose_best(s);
    const json_t *members;
    struct why reason;

    if (best && etcd_call_server(s, best, "/v3/cluster/member/list", NULL, PROBE_MS, &s->members, &reason))
        set_problem(&s->servers[best - s->servers], reason.text);
    members = json_object_get(s->members, "members");
    for (size_t i = 0; i < json_array_size(members); i++)
        add_member(s, json_array_get(members, i));
    for (struct etcd_server *at = s->servers; members && at < s->servers + s->n; at++)
        if (at->status && !etcd_find_server(s, get_header_id(at, "member_id")))
            set_problem(at, "it is not a member of the cluster");
}

void etcd_take_survey(struct etcd_survey *s)
{
    etcd_survey_done(s);
    for (unsigned i = 0; i < s->config->endpoints_n; i++)
        probe_server(s, add_server(s, s->config->endpoints[i]));
    s->cluster_id = choose_cluster(s);
    for (unsigned i = 0; i < s->n; i++)
        disregard_if_foreign(s, &s->servers[i]);
    add_members(s);
    s->best = choose_best(s);
}

void etcd_survey_done(struct etcd_survey *s)
{
    for (unsigned i = 0; i < s->n; i++) {
        json_decref(s->servers[i].status);
        mem_free(s->servers[i].url);
    }
    mem_free(s->servers);
    json_decref(s->members);
    *s = (struct etcd_survey){ .config = s->config };
}

const struct etcd_server *etcd_find_server(const struct etcd_survey *s, uint64_t id)
{
    for (unsigned i = 0; id && i < s->n; i++)
        if (s->servers[i].id == id)
            return &s->servers[i];
    return NULL;
}

const char *etcd_name_server(const struct etcd_server *server)
{
    if (*server->name)
        return server->name;
    return *server->url ? server->url : server->peer_url;
}

bool etcd_has_alarm(const struct etcd_survey *s, const char *alarm)
{
    for (unsigned i = 0; i < s->n; i++) {
        const json_t *errors = json_object_get(s->servers[i].status, "errors");

        for (size_t k = 0; k < json_array_size(errors); k++) {
            const char *text = json_string_value(json_array_get(errors, k));

            if (text && strstr(text, alarm))
                return true;
        }
    }
    return false;
}

err_t etcd_check_quorum(const struct etcd_survey *s, struct why *reterr)
{
    const struct etcd_server *witness = s->best ? s->best : &s->servers[0];

    if (s->working)
        return ERR_OK;
    return why(reterr, ERR_UNREACHABLE, "%s (%s: %s)",
               s->best ? "no member of etcd has a quorum" : "no member of etcd responds",
               etcd_name_server(witness), witness->problem.text);
}

/* `klammd etcd status` */
#include <inttypes.h>
#include <stdio.h>

#include "common/json.h"
#include "controlplane/ha/setup/setup.h"

static json_t *format_id(uint64_t id)
{
    return id ? json_sprintf("%" PRIx64, id) : NULL;
}

static json_t *get_size(const struct etcd_server *server, const char *member)
{
    return server->status ? json_integer(etcd_get_number(server->status, member)) : NULL;
}

static const char *omit_if_empty(const char *text)
{
    return *text ? text : NULL;
}

static json_t *describe_server(const struct etcd_server *server)
{
    const char *problem = server->problem.text;

    return json_pack("{s:s*, s:o*, s:s*, s:s*, s:b, s:b, s:s*, s:o*, s:o*, s:o*}", "name",
                     omit_if_empty(server->name), "id", format_id(server->id), "url",
                     omit_if_empty(server->url), "peerUrl", omit_if_empty(server->peer_url), "healthy",
                     !*problem, "leader", server->is_leader, "version",
                     json_get_text(server->status, "version"), "databaseBytes", get_size(server, "dbSize"),
                     "usedBytes", get_size(server, "dbSizeInUse"), "problem",
                     *problem ? json_string(problem) : NULL);
}

static json_t *describe_cluster(const struct etcd_survey *s, const char *state)
{
    static const char *const known_alarms[] = { "NOSPACE", "CORRUPT" };
    json_t *members = json_array(), *alarms = json_array();
    const char *leader = NULL;

    for (const struct etcd_server *at = s->servers; at < s->servers + s->n; at++) {
        json_array_append_new(members, describe_server(at));
        if (at->is_leader && at->has_quorum)
            leader = etcd_name_server(at);
    }
    for (size_t i = 0; i < ARRAY_LEN(known_alarms); i++)
        if (etcd_has_alarm(s, known_alarms[i]))
            json_array_append_new(alarms, json_string(known_alarms[i]));
    return json_pack("{s:s, s:o*, s:s*, s:b, s:o, s:o}", "state", state, "clusterId",
                     format_id(s->cluster_id), "leader", leader, "hasQuorum", s->working > 0, "alarms",
                     alarms, "members", members);
}

static int measure_column(const json_t *members, const char *key, size_t least)
{
    for (size_t i = 0; i < json_array_size(members); i++) {
        size_t n = json_get_str(json_array_get(members, i), key).n;

        least = n > least ? n : least;
    }
    return (int)least;
}

static void print_members(const json_t *members)
{
    int names = measure_column(members, "name", strlen("NAME"));
    int urls = measure_column(members, "url", strlen("ENDPOINT"));

    printf("%-*s  %-16s  %-*s  %-8s  %-7s  %8s  %8s  PROBLEM\n", names, "NAME", "ID", urls, "ENDPOINT",
           "ROLE", "VERSION", "SIZE MiB", "USED MiB");
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *m = json_array_get(members, i);

        printf("%-*s  %-16s  %-*s  ", names, json_get_text_or(m, "name", "-"), json_get_text_or(m, "id", "-"),
               urls, json_get_text_or(m, "url", "-"));
        if (json_object_get(m, "databaseBytes"))
            printf("%-8s  %-7s  %8.1f  %8.1f", json_get_bool(m, "leader") ? "leader" : "follower",
                   json_get_text_or(m, "version", "-"), (double)json_get_int(m, "databaseBytes") / (1 << 20),
                   (double)json_get_int(m, "usedBytes") / (1 << 20));
        else
            printf("%-8s  %-7s  %8s  %8s", "-", "-", "-", "-");
        printf("  %s\n", json_get_text_or(m, "problem", "-"));
    }
}

static void print_cluster(const json_t *cluster)
{
    const json_t *alarms = json_object_get(cluster, "alarms");

    printf("state:    %s\ncluster:  %s\nleader:   %s\nalarms:  ", json_get_text(cluster, "state"),
           json_get_text_or(cluster, "clusterId", "unknown"), json_get_text_or(cluster, "leader", "none"));
    for (size_t i = 0; i < json_array_size(alarms); i++)
        printf(" %s", json_string_value(json_array_get(alarms, i)));
    if (!json_array_size(alarms))
        printf(" %s", json_object_get(cluster, "clusterId") ? "none" : "unknown");
    printf("\n\n");
    print_members(json_object_get(cluster, "members"));
}

/* ERR_AGAIN: etcd works, but is degraded. */
static err_t judge_health(const struct etcd_survey *s, struct why *reterr)
{
    err_t e = etcd_check_quorum(s, reterr);

    if (e)
        return e;
    if (etcd_has_alarm(s, "NOSPACE"))
        return why(reterr, ERR_NO_SPACE, "etcd has reached its size quota; run `klammd etcd defragment`");
    if (etcd_has_alarm(s, "CORRUPT"))
        return why(reterr, ERR_CORRUPT, "etcd has found corrupt data, and refuses all changes");
    for (const struct etcd_server *at = s->servers; at < s->servers + s->n; at++)
        if (*at->problem.text && at->id)
            return why(reterr, ERR_AGAIN,
                       "%s is not healthy; see `journalctl -u etcd` on its machine, or run `klammd etcd "
                       "replace-member` if it is lost",
                       etcd_name_server(at));
    for (const struct etcd_server *at = s->servers; at < s->servers + s->n; at++)
        if (*at->problem.text)
            return why(reterr, ERR_AGAIN,
                       "the endpoint %s is not a member; repeat `klammd etcd replace-member` on this "
                       "machine, or correct the endpoints",
                       at->url);
    return ERR_OK;
}

err_t setup_show_status(const struct setup_options *o, struct etcd_survey *s, struct why *reterr)
{
    err_t e = judge_health(s, reterr);
    const char *trouble = e == ERR_AGAIN ? "DEGRADED" : "UNAVAILABLE";
    json_auto_t *cluster = describe_cluster(s, e ? trouble : "HEALTHY");

    if (o->prints_json) {
        (void)json_dumpf(cluster, stdout, JSON_INDENT(2));
        printf("\n");
    } else {
        print_cluster(cluster);
    }
    return e;
}

/* `klammd etcd defragment`. A member serves nothing while it is defragmented, so the members take turns, and
 * none of them leads during its turn. */
#include <poll.h>
#include <stdio.h>

#include "common/clock.h"
#include "common/json.h"
#include "controlplane/ha/setup/setup.h"

enum { WORK_MS = 600000, RECOVERY_MS = 60000, PAUSE_MS = 200 };

static double get_size_mib(const struct etcd_server *server)
{
    return (double)etcd_get_number(server->status, "dbSize") / (1 << 20);
}

/* The pause is unavoidable in a cluster of one or two, and costs nothing while etcd refuses all changes. */
static err_t check_spare_member(const struct setup_options *o, const struct etcd_survey *s,
                                struct why *reterr)
{
    err_t e = etcd_check_quorum(s, reterr);

    if (e || o->is_forced || s->working == s->voters || s->working - 1 > s->voters / 2 ||
        etcd_has_alarm(s, "NOSPACE"))
        return e;
    return why(reterr, ERR_CONFLICT,
               "only %u of %u members work, so pausing one would interrupt the quorum; repair the others "
               "first (see `klammd etcd status`), or add --force",
               s->working, s->voters);
}

static err_t move_leadership(const struct etcd_survey *s, const struct etcd_server *from, struct why *reterr)
{
    for (const struct etcd_server *to = s->servers; from->is_leader && to < s->servers + s->n; to++)
        if (to != from && to->is_voter && to->has_quorum)
            return etcd_call_server(s, from, "/v3/maintenance/transfer-leadership",
                                    json_pack("{s:o}", "targetID", etcd_make_id(to->id)), SETUP_CALL_MS, NULL,
                                    reterr);
    return ERR_OK;
}

/* Only the first request compacts. The others are refused, but not before their member has finished too. */
static err_t compact_history(const struct etcd_survey *s, const struct etcd_server *server, int64_t revision,
                             struct why *reterr)
{
    json_t *request = json_pack("{s:o, s:b}", "revision", etcd_make_number(revision), "physical", 1);
    err_t e = etcd_call_server(s, server, "/v3/kv/compaction", request, WORK_MS, NULL, reterr);

    return e == ERR_STALE ? ERR_OK : e;
}

static err_t await_recovery(struct etcd_survey *s, uint64_t id, double before_mib, struct why *reterr)
{
    int64_t deadline_ms = clock_mono_ms() + RECOVERY_MS;

    for (;;) {
        const struct etcd_server *server;

        etcd_take_survey(s);
        server = etcd_find_server(s, id);
        if (server && server->has_quorum) {
            printf("defragmented %s: %.1f MiB before, %.1f MiB now\n", etcd_name_server(server), before_mib,
                   get_size_mib(server));
            return ERR_OK;
        }
        if (clock_mono_ms() >= deadline_ms)
            return why(reterr, ERR_TIMEOUT, "a member has not recovered; see `klammd etcd status`");
        (void)poll(NULL, 0, PAUSE_MS);
    }
}

static err_t defragment_member(const struct setup_options *o, struct etcd_survey *s, uint64_t id,
                               int64_t revision, struct why *reterr)
{
    const struct etcd_server *server = etcd_find_server(s, id);
    err_t e = check_spare_member(o, s, reterr);

    if (e || !server)
        return e;
    if (!server->has_quorum) {
        printf("skipped %s: %s; repeat the command when it is back\n", etcd_name_server(server),
               server->problem.text);
        return ERR_OK;
    }
    e = compact_history(s, server, revision, reterr);
    if (!e)
        e = move_leadership(s, server, reterr);
    if (!e)
        e = etcd_call_server(s, server, "/v3/maintenance/defragment", NULL, WORK_MS, NULL, reterr);
    return e ? e : await_recovery(s, id, get_size_mib(server), reterr);
}

static err_t disarm_alarms(const struct etcd_survey *s, struct why *reterr)
{
    static const char path[] = "/v3/maintenance/alarm";
    json_auto_t *response = NULL;
    err_t e = etcd_call_server(s, s->best, path, NULL, SETUP_CALL_MS, &response, reterr);
    const json_t *alarms = json_object_get(response, "alarms");

    for (size_t i = 0; !e && i < json_array_size(alarms); i++) {
        const json_t *alarm = json_array_get(alarms, i);

        if (json_has_text(alarm, "alarm", "NOSPACE"))
            e = etcd_call_server(s, s->best, path,
                                 json_pack("{s:s, s:s, s:o}", "action", "DEACTIVATE", "alarm", "NOSPACE",
                                           "memberID", etcd_make_id(etcd_get_id(alarm, "memberID"))),
                                 SETUP_CALL_MS, NULL, reterr);
    }
    return e;
}

/* etcd compares a member's size with the quota only on a write. A lease is one that leaves nothing behind. */
static err_t check_room(const struct etcd_survey *s, struct why *reterr)
{
    err_t e = ERR_OK;

    for (const struct etcd_server *at = s->servers; !e && at < s->servers + s->n; at++) {
        if (at->has_quorum)
            e = etcd_call_server(s, at, "/v3/lease/grant", json_pack("{s:i}", "TTL", 1), SETUP_CALL_MS, NULL,
                                 reterr);
        if (e == ERR_NO_SPACE)
            return why(reterr, e,
                       "%s still exceeds its quota, with %.1f MiB; raise ETCD_QUOTA_BACKEND_BYTES in "
                       "/etc/default/etcd on each machine, restart etcd there, and repeat the command",
                       etcd_name_server(at), get_size_mib(at));
    }
    return e;
}

/* The leader is last, so that the leadership moves only once. */
static json_t *list_turns(const struct etcd_survey *s)
{
    json_t *turns = json_array();

    for (const struct etcd_server *at = s->servers; at < s->servers + s->n; at++)
        if (at->id)
            json_array_insert_new(turns, at->is_leader ? json_array_size(turns) : 0,
                                  json_pack("{s:o}", "id", etcd_make_id(at->id)));
    return turns;
}

err_t setup_defragment(const struct setup_options *o, struct etcd_survey *s, struct why *reterr)
{
    json_auto_t *turns = list_turns(s);
    bool was_full = etcd_has_alarm(s, "NOSPACE");
    err_t e = etcd_check_quorum(s, reterr);
    int64_t revision = e ? 0 : etcd_get_number(json_object_get(s->best->status, "header"), "revision");

    for (size_t i = 0; !e && i < json_array_size(turns); i++)
        e = defragment_member(o, s, etcd_get_id(json_array_get(turns, i), "id"), revision, reterr);
    if (!e)
        e = disarm_alarms(s, reterr);
    if (!e)
        e = check_room(s, reterr);
    if (!e && was_full)
        printf("cleared the NOSPACE alarm; etcd accepts changes again\n");
    return e;
}

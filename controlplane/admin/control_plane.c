#include "controlplane/admin/control_plane.h"

#include "api/doctor/finding.h"
#include "common/clock.h"
#include "common/json.h"

/* Three quarters of etcd's default quota, which the gateway does not report. */
#define DATABASE_BYTES_HIGH (INT64_C(1536) << 20)

/* Leaves room for a daily schedule. The alert KlammBackupOld has the same limit. */
enum { BACKUP_AGE_S_MAX = 26 * 3600 };

enum { ROLLBACK_S = 7 * 86400 }; /* for how long doctor reports one */

void rest_klamm_describe_control_plane(struct call *c)
{
    c->answer = member_describe(c->member, c->config);
}

void rest_klamm_hand_over_leadership(struct call *c)
{
    const json_t *to = json_object_get(c->body, "to");
    char successor[ETCD_NAME_MAX + 1];
    struct why reason;
    err_t e;

    if ((to && !json_is_string(to)) || json_object_size(c->body) > (size_t)(to != NULL)) {
        call_bad(c, "to", "The request may contain only `to`, the name of a klammd.");
        return;
    }
    if (!c->member) {
        call_conflict(c, "", "This klammd runs alone. See docs/guides/high-availability.md to add standbys.");
        return;
    }
    e = member_hand_over(c->member, json_string_value(to), c->dry, successor, &reason);
    if (e == ERR_NOT_FOUND)
        call_not_found(c, "to", "%s", reason.text);
    else if (e)
        call_conflict(c, "", "%s", reason.text);
    else
        c->answer = json_pack("{s:s, s:s}", "from", c->config->etcd.name, "to", successor);
}

static bool has_state(const json_t *member, const char *state)
{
    return strcmp(json_get_text_or_empty(member, "state"), state) == 0;
}

static void put_each(struct metrics *m, const json_t *list, const char *label, const char *key,
                     const char *member)
{
    const json_t *item;
    size_t i;

    json_array_foreach (list, i, item) {
        const struct metric_label l = { label, str_of(json_get_text_or_empty(item, key)) };
        const json_t *value = json_object_get(item, member);

        if (value)
            metrics_sample(m, &l, 1, json_is_boolean(value) ? json_is_true(value) : json_number_value(value));
    }
}

void control_plane_put_metrics(const json_t *status, struct metrics *m)
{
    const json_t *members = json_object_get(status, "members"), *etcd = json_object_get(status, "etcd"),
                 *backup_age = json_object_get(status, "backupAgeSeconds"), *member;
    size_t i;

    metrics_family(m, "klamm_control_plane_backup_age_seconds", "gauge",
                   "Age of the newest backup that any klammd has taken. Absent if there is none.");
    if (backup_age)
        metrics_sample(m, NULL, 0, json_number_value(backup_age));
    if (!members)
        return;
    metrics_family(m, "klamm_control_plane_has_leader", "gauge",
                   "Whether one of the replicated klammds is the leader. If not, changes are refused.");
    metrics_sample(m, NULL, 0, json_object_get(status, "leader") != NULL);
    metrics_family(m, "klamm_control_plane_member_state", "gauge",
                   "Current state of each klammd, given by the state label. The value is always 1.");
    json_array_foreach (members, i, member) {
        const struct metric_label l[] = { { "member", str_of(json_get_text_or_empty(member, "name")) },
                                          { "state", str_of(json_get_text_or_empty(member, "state")) } };

        metrics_sample(m, l, ARRAY_LEN(l), 1);
    }
    metrics_family(m, "klamm_control_plane_commits_behind", "gauge",
                   "Number of commits that a standby had not applied at its last report.");
    put_each(m, members, "member", "name", "commitsBehind");
    metrics_family(m, "klamm_etcd_endpoint_healthy", "gauge",
                   "Whether an etcd member responds, has a leader and reports no alarm.");
    put_each(m, json_object_get(etcd, "endpoints"), "endpoint", "url", "healthy");
    metrics_family(m, "klamm_etcd_database_bytes", "gauge", "Size of an etcd member's database, in bytes.");
    put_each(m, json_object_get(etcd, "endpoints"), "endpoint", "url", "databaseBytes");
}

/* A klammd is also DOWN if etcd cannot grant it a lease. */
static void check_member(const json_t *member, const json_t *leader, bool is_etcd_working, json_t *findings)
{
    OWNED_MEM char *subject = mem_printf("klammd %s", json_get_text_or_empty(member, "name"));

    if (has_state(member, "DOWN") && !is_etcd_working)
        finding_add(findings, FINDING_UNKNOWN, "control-plane", subject,
                    "the state of this klammd is unknown, because it is not registered in etcd\n"
                    "Fix the other problems of etcd and the control plane first.");
    else if (has_state(member, "DOWN"))
        finding_add(
            findings, FINDING_WARNING, "control-plane", subject,
            "the klammd at %s is not running, or cannot reach etcd\n"
            "Start it. If its machine is gone, run `klammd etcd remove %s` on another klammd's machine.",
            json_get_text_or_empty(member, "endpoint"), json_get_text_or_empty(member, "name"));
    else if (has_state(member, "BLOCKED"))
        finding_add(findings, FINDING_WARNING, "control-plane", subject,
                    "this klammd cannot take over: %s\nSee docs/guides/high-availability.md.",
                    json_get_text_or_empty(member, "reason"));
    else if (leader && strcmp(json_get_text_or_empty(member, "version"),
                              json_get_text_or_empty(leader, "version")) != 0)
        finding_add(findings, FINDING_WARNING, "control-plane", subject,
                    "this klammd runs version %s, but the leader runs %s\nFinish the upgrade.",
                    json_get_text_or_empty(member, "version"), json_get_text_or_empty(leader, "version"));
}

static bool is_full(const json_t *endpoint)
{
    return strstr(json_get_text_or_empty(endpoint, "problem"), "NOSPACE");
}

static void check_endpoint(const json_t *endpoint, bool is_etcd_working, json_t *findings)
{
    OWNED_MEM char *subject = mem_printf("etcd %s", json_get_text_or_empty(endpoint, "url"));
    int64_t bytes = json_integer_value(json_object_get(endpoint, "databaseBytes"));
    const char *problem = json_get_text_or_empty(endpoint, "problem");

    if (is_full(endpoint))
        finding_add(findings, FINDING_ERROR, "etcd", subject,
                    "etcd has reached its size quota, and refuses all changes: %s\n"
                    "On a klammd's machine, run `klammd etcd defragment`.",
                    problem);
    else if (!json_is_true(json_object_get(endpoint, "healthy")))
        finding_add(findings, FINDING_WARNING, "etcd", subject,
                    "this member of etcd is not healthy: %s\n"
                    "Run `klammd etcd status`, and `journalctl -u etcd` on the member's machine.%s",
                    *problem ? problem : "it has no leader",
                    is_etcd_working ? " If that machine is gone, run `klammd etcd replace-member`." : "");
    else if (bytes >= DATABASE_BYTES_HIGH)
        finding_add(findings, FINDING_WARNING, "etcd", subject,
                    "etcd's database has %lld MiB; its default quota is 2,048 MiB\n"
                    "Check that automatic compaction is on. Save etcd's data with `klammd etcd snapshot "
                    "FILE`, then run `klammd etcd defragment`.",
                    (long long)(bytes >> 20));
}

static void check_rollback(const json_t *rollback, json_t *findings)
{
    int64_t age_s = clock_wall_ms() / 1000 - json_get_int(rollback, "time");
    OWNED_MEM char *span = finding_span(age_s > 0 ? age_s * 1000 : 0);

    if (rollback && age_s < ROLLBACK_S)
        finding_add(findings, FINDING_WARNING, "control-plane", "klammd",
                    "klammd continues from older data, and noticed that %s ago: %s\n"
                    "Repeat the lost changes, as after a restore (docs/guides/backup.md).",
                    span, json_get_text_or_empty(rollback, "reason"));
}

void control_plane_add_findings(const json_t *status, json_t *findings)
{
    const json_t *members = json_object_get(status, "members"), *leader = NULL, *item;
    const json_t *endpoints = json_object_get(json_object_get(status, "etcd"), "endpoints");
    bool is_etcd_working = json_object_get(status, "leader") && !json_object_get(status, "reason");
    size_t i;

    if (!members)
        return;
    json_array_foreach (members, i, item)
        if (has_state(item, "LEADER"))
            leader = item;
    json_array_foreach (endpoints, i, item)
        is_etcd_working &= !is_full(item);
    if (json_object_get(status, "reason"))
        finding_add(findings, FINDING_ERROR, "control-plane", "klammd",
                    "nothing can be changed or healed. %s\n"
                    "Run `klamm control status`, and `klammd etcd status` on a klammd's machine.",
                    json_get_text_or_empty(status, "reason"));
    else if (json_array_size(members) == 1)
        finding_add(
            findings, FINDING_WARNING, "control-plane", "klammd",
            "there is no standby\nRun `klammd etcd token` here, and `klammd etcd join` on another machine.");
    json_array_foreach (members, i, item)
        check_member(item, leader, is_etcd_working, findings);
    json_array_foreach (endpoints, i, item)
        check_endpoint(item, is_etcd_working, findings);
    check_rollback(json_object_get(status, "rollback"), findings);
}

/* `of` is the status or one of its members. Returns whether it has a recent backup. */
static bool check_backup_age(const json_t *of, const char *subject, json_t *notices)
{
    int64_t age_s = json_get_int_or(of, "backupAgeSeconds", -1);
    OWNED_MEM char *span = age_s > BACKUP_AGE_S_MAX ? finding_span(age_s * 1000) : NULL;

    if (span)
        finding_add(notices, FINDING_WARNING, "backup", subject,
                    "the newest backup is %s old\n"
                    "On klammd's machine, run `systemctl status klammd-backup.timer klammd-backup`.",
                    span);
    else if (age_s < 0)
        finding_add(notices, FINDING_WARNING, "backup", subject,
                    "no backup is on record\n"
                    "Turn on the hourly backup, as docs/guides/backup.md describes.");
    return age_s >= 0 && !span;
}

void control_plane_check_backups(const json_t *status, json_t *notices)
{
    const json_t *member;
    size_t i;

    /* Without etcd, the backups of the other klammds are unknown. */
    if (json_object_get(status, "reason") || !check_backup_age(status, "klammd", notices))
        return;
    json_array_foreach (json_object_get(status, "members"), i, member) {
        OWNED_MEM char *subject = mem_printf("klammd %s", json_get_text_or_empty(member, "name"));

        if (has_state(member, "LEADER") || has_state(member, "STANDBY"))
            (void)check_backup_age(member, subject, notices);
    }
}

#include "controlplane/admin/control_plane.h"

#include "common/json.h"
#include "tests/lib/test.h"

/* Returns a line for each finding about a status, which is JSON with single quotes. The caller frees it. */
static char *print_findings(void (*check)(const json_t *status, json_t *findings), const char *text)
{
    OWNED_MEM char *copy = mem_strdup(text);
    json_auto_t *findings = json_array(), *status = NULL;
    OWNED_BUF lines = { 0 };
    const json_t *f;
    size_t i;

    for (char *quote = strchr(copy, '\''); quote; quote = strchr(quote, '\''))
        *quote = '"';
    status = json_loads(copy, 0, NULL);
    assert_non_null(status);
    check(status, findings);
    json_array_foreach (findings, i, f)
        buf_printf(&lines, "%s: %s. %s\n", json_get_text(f, "subject"), json_get_text(f, "problem"),
                   json_get_text(f, "remedy"));
    return mem_strdup(buf_text(&lines));
}

#define MEMBERS "'members': [{'name': 'a', 'state': 'LEADER'}, {'name': 'b', 'state': 'DOWN'}]"

static void removal_is_advised_only_while_etcd_works(void **state)
{
    OWNED_MEM char *lost = print_findings(
        control_plane_add_findings,
        "{'leader': 'a', " MEMBERS ", 'etcd': {'endpoints': [{'url': 'e', 'problem': 'timed out'}]}}");
    OWNED_MEM char *full = print_findings(
        control_plane_add_findings,
        "{'leader': 'a', " MEMBERS ", 'etcd': {'endpoints': [{'url': 'e', 'problem': 'alarm:NOSPACE'}]}}");
    OWNED_MEM char *leaderless = print_findings(
        control_plane_add_findings,
        "{'reason': 'No quorum.', " MEMBERS ", 'etcd': {'endpoints': [{'url': 'e', 'problem': 'slow'}]}}");

    (void)state;
    assert_non_null(strstr(lost, "`klammd etcd remove b`"));
    assert_non_null(strstr(lost, "`klammd etcd replace-member`"));
    assert_non_null(strstr(full, "alarm:NOSPACE. On a klammd's machine, run `klammd etcd defragment`"));
    assert_null(strstr(full, "remove"));
    assert_non_null(strstr(leaderless, "not healthy: slow."));
    assert_null(strstr(leaderless, "remove"));
    assert_null(strstr(leaderless, "replace"));
}

static void missing_and_old_backups_are_named(void **state)
{
    static const struct {
        const char *status, *notice; /* the beginning of the only notice, or "" */
    } cases[] = {
        { "{}", "klammd: no backup is on record" },
        { "{'reason': 'No quorum.'}", "" },
        { "{'backupAgeSeconds': 0}", "" },
        { "{'backupAgeSeconds': 93600}", "" },
        { "{'backupAgeSeconds': 259200, " MEMBERS "}", "klammd: the newest backup is 3 days old" },
        { "{'backupAgeSeconds': 5, " MEMBERS "}", "klammd a: no backup is on record" },
        { "{'backupAgeSeconds': 5, 'members': [{'state': 'STANDBY', 'backupAgeSeconds': 5}]}", "" },
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        OWNED_MEM char *notices = print_findings(control_plane_check_backups, cases[i].status);

        assert_int_equal(strncmp(notices, cases[i].notice, strlen(cases[i].notice)), 0);
        assert_int_equal(strlen(notices), *cases[i].notice ? strcspn(notices, "\n") + 1 : 0);
    }
}

static void a_single_klammd_exports_the_age_of_its_backup(void **state)
{
    json_auto_t *status = json_pack("{s:i}", "backupAgeSeconds", 42);
    OWNED_BUF text = { 0 };
    struct metrics m = { .out = &text };

    (void)state;
    control_plane_put_metrics(status, &m);
    assert_non_null(strstr(buf_text(&text), "\nklamm_control_plane_backup_age_seconds 42\n"));
}

TEST_MAIN(TEST(removal_is_advised_only_while_etcd_works), TEST(missing_and_old_backups_are_named),
          TEST(a_single_klammd_exports_the_age_of_its_backup))

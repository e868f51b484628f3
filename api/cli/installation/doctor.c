/* klamm doctor */
#include "api/cli/installation/doctor.h"

#include <stdio.h>

#include "api/doctor/finding.h"
#include "common/json.h"

/* A klammd that is there says so at once, and then has agents look for up to seven seconds
 * (controlplane/fleet/exam.h); one that is not leaves time for this machine. */
enum { ALIVE_MS = 1500, ANSWER_MS = 9400 };

static const struct cli_option options[] = {
    { "host", NULL, "check only this machine, without contacting klammd" },
    { "config", "FILE", "klammd configuration file for --host (default: /etc/klamm/klammd.yaml)" },
    { "data-dir", "DIR", "agent data directory for --host (default: /var/lib/klamm-agent)" },
    { NULL, NULL, NULL },
};

/* "klammd, 3 nodes, 2 clusters", or what of klamm is on this machine. */
static void put_looked(const json_t *looked, struct buf *ret)
{
    const char *config = cli_text(looked, "klammd"), *node = cli_text(looked, "node");

    if (json_object_get(looked, "nodes"))
        buf_printf(ret, "klammd, %u node%s, %u cluster%s", (unsigned)json_get_int(looked, "nodes"),
                   json_get_int(looked, "nodes") == 1 ? "" : "s",
                   (unsigned)json_get_int(looked, "clusters"),
                   json_get_int(looked, "clusters") == 1 ? "" : "s");
    if (*config)
        buf_printf(ret, "klammd (%s)", config);
    if (*node)
        buf_printf(ret, "%snode %s", ret->n ? ", " : "", node);
    if (!ret->n)
        buf_put_text(ret, "this machine, which runs neither klammd nor an agent");
}

/* "2 errors, 1 warning" */
static void put_count(const json_t *findings, struct buf *ret)
{
    static const char *const names[] = { "error", "warning", "item" };

    for (int i = 0; i < FINDING_SEVERITIES; i++) {
        unsigned n = findings_count(findings, i);

        if (n)
            buf_printf(ret, "%s%u %s%s%s", ret->n ? ", " : "", n, names[i], n == 1 ? "" : "s",
                       i == FINDING_UNKNOWN ? " that could not be checked" : "");
    }
}

/* What others have said may end with a mark of its own. */
static void print_finding(const char *label, const json_t *f)
{
    const char *problem = cli_text(f, "problem");

    printf("%-7s  %s: %s%s %s\n", label, cli_text(f, "subject"), problem,
           *problem && strchr(".?!", problem[strlen(problem) - 1]) ? "" : ".",
           cli_text(f, "remedy"));
}

/* One line for each version: "version  0.4.0+3d967f2b: 1 klammd, 3 agents, 3 brokers, 3 controllers" */
static void print_versions(const json_t *components)
{
    json_auto_t *lines = json_object();
    const char *version;
    json_t *line;

    for (size_t i = 0; i < json_array_size(components); i++) {
        const json_t *c = json_array_get(components, i);
        const char *before = json_string_value(json_object_get(lines, cli_text(c, "version")));
        unsigned n = (unsigned)json_get_int(c, "count");

        json_object_set_new(lines, cli_text(c, "version"),
                            json_sprintf("%s%s%u %s%s", before ? before : "", before ? ", " : "", n,
                                         cli_text(c, "component"), n == 1 ? "" : "s"));
    }
    json_object_foreach (lines, version, line)
        printf("%-7s  %s: %s\n", "version", version, json_string_value(line));
}

static void print_backup_age(int64_t age_s)
{
    OWNED_MEM char *span = age_s < 0 ? NULL : finding_span(age_s * 1000);

    if (span)
        printf("%-7s  the newest backup of klammd is %s old\n", "backup", span);
}

static void print(const json_t *findings, const json_t *notices, const json_t *looked)
{
    OWNED_BUF where = { 0 }, count = { 0 };
    const json_t *f;
    size_t i;

    put_looked(looked, &where);
    put_count(findings, &count);
    json_array_foreach((json_t *)(uintptr_t)findings, i, f) print_finding(cli_text(f, "severity"), f);
    json_array_foreach((json_t *)(uintptr_t)notices, i, f) print_finding("notice", f);
    print_backup_age(json_get_int_or(looked, "backupAgeSeconds", -1));
    print_versions(json_object_get(looked, "versions"));
    printf("%s: checked %s\n", count.n ? buf_text(&count) : "no problems found", buf_text(&where));
}

static int end(struct cli *c, json_t *findings, json_t *notices, json_t *looked)
{
    json_auto_t *sorted = findings_sorted(findings);
    json_auto_t *all =
        json_pack("{s:O, s:o, s:O}", "findings", sorted, "notices", notices, "lookedAt", looked);
    int code = json_array_size(sorted) ? CLI_REFUSED : CLI_OK;

    if (c->json)
        cli_print_json(all);
    else
        print(sorted, notices, looked);
    json_decref(looked);
    json_decref(findings);
    return code;
}

/* Why klammd says nothing, as a finding. */
static void say_refused(json_t *findings, const struct rest_refusal *refusal)
{
    const char *said = *refusal->message ? refusal->message : refusal->why.text;

    if (!refusal->status && strstr(said, "ertificate"))
        finding_add(findings, FINDING_ERROR, "certificate", "klammd",
                    "the server's TLS certificate could not be verified: %s\n"
                    "Pass the CA certificate with `--ca-file` or AWS_CA_BUNDLE (klammd's own CA certificate "
                    "is pki/ca.crt in its data directory). If the host name does not match, add it to "
                    "`names` in klammd.yaml.",
                    said);
    else if (!refusal->status)
        finding_add(findings, FINDING_ERROR, "klammd", "klammd",
                    "%s\n"
                    "On the klammd host, run `systemctl start klammd`. If it does not start, run `klamm "
                    "doctor --host` there. On a node, that command also checks the brokers.",
                    said);
    else if (refusal->status == 404)
        finding_add(findings, FINDING_UNKNOWN, "version", "klammd",
                    "this version of klammd is too old to support `klamm doctor`\n"
                    "Upgrade klammd. Until then, check `klamm node list` and `klamm cluster list`.");
    else if (refusal->status >= 500)
        finding_add(findings, FINDING_ERROR, "klammd", "klammd",
                    "klammd is running, but cannot serve the request: %s\n"
                    "On the klammd host, run `klamm doctor --host` and `journalctl -u klammd`.",
                    said);
    else
        finding_add(findings, FINDING_ERROR, "credentials", "klammd",
                    "the server rejected the request: %s\n"
                    "Check the access key (`--credentials` or AWS_ACCESS_KEY_ID), its permissions, and this "
                    "machine's clock.",
                    said);
}

static err_t call(struct cli *c, const char *target, int64_t timeout_ms, json_t **ret,
                  struct rest_refusal *reterr)
{
    err_t e;

    c->timeout_ms = timeout_ms;
    rest_client_free(c->client);
    c->client = NULL;
    e = cli_find_klammd(c, &reterr->why);
    return e ? e : cli_send(c, "GET", target, NULL, ret, reterr);
}

/* False: klammd is not there. What it has not said, and why, is a finding. */
static bool ask_klammd(struct cli *c, json_t *findings, json_t *notices, json_t **ret_looked)
{
    struct rest_refusal refusal = { 0 };
    json_auto_t *answer = NULL;
    err_t e = call(c, "/health", ALIVE_MS, NULL, &refusal);

    if (e && !c->client) {
        finding_add(findings, FINDING_ERROR, "klammd", "this machine",
                    "cannot contact klammd: %s\n"
                    "On the klammd host, run `. /etc/klamm/admin.env` to set the endpoint and credentials.",
                    refusal.why.text);
        return false;
    }
    if (e) {
        say_refused(findings, &refusal);
        return false;
    }
    e = call(c, "/klamm/v1/findings", ANSWER_MS, &answer, &refusal);
    if (e)
        say_refused(findings, &refusal);
    findings_take(findings, json_object_get(answer, "findings"));
    findings_take(notices, json_object_get(answer, "notices"));
    *ret_looked = e ? json_object() : json_incref(json_object_get(answer, "lookedAt"));
    return true;
}

/* Without klammd this machine is looked at: the cause may be here. */
static int doctor(struct cli *c)
{
    json_t *findings = json_array(), *notices = json_array(), *looked = NULL;

    if (args_get(c->args, "host") || !ask_klammd(c, findings, notices, &looked))
        doctor_host(c->args, findings, &looked);
    return end(c, findings, notices, looked);
}

const struct cli_command cli_doctor_commands[] = {
    { "doctor", "", "find problems and suggest how to fix them",
      "klammd reports the problems that it knows about, and each agent checks its node's ports, DNS names, "
      "clock, certificates, disks, resource limits and connections to other nodes. This takes a few seconds "
      "at most.\n"
      "With --host, or if klammd does not respond, the command checks only this machine.\n"
      "The exit code is 0 if there are no findings and 1 otherwise. Notices, for example about open "
      "clusters or an old backup, do not change the exit code.",
      0, 0, options, CLI_TRIES, doctor },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};

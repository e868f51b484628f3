#include "replicator/check/check.h"

#include <stdio.h>
#include <unistd.h>

#include "api/agent/tasks.h"
#include "api/doctor/finding.h"
#include "api/replicator/check.h"
#include "common/clock.h"
#include "common/fs.h"
#include "common/json.h"
#include "replicator/check/rules.h"
#include "replicator/check/survey.h"

enum { LISTED_MAX = 300, REPORT_MS = 1000, FILTER_STEPS = 2 };

static const struct {
    const char *subject;
    void (*gather)(struct survey *s);
    void (*judge)(const struct facts *f, json_t *out);
} steps[] = {
    { "connections", survey_connect, rules_judge_clusters },
    { "filters and groups", survey_select_names, rules_judge_selection },
    { "other replicators", survey_read_states, rules_judge_duplicates },
    { "topics", survey_describe_topics, rules_judge_topics },
    { "permissions and ACLs", survey_probe_access, rules_judge_access },
    { "sizes", survey_sample_batches, rules_judge_sizes },
};

/* Returns a new list that fits into the agent's report. */
static json_t *shorten_findings(json_t *all)
{
    json_t *listed = json_array_size(all) > LISTED_MAX ? findings_sorted(all) : json_copy(all);
    size_t n = json_array_size(listed);

    while (json_array_size(listed) > LISTED_MAX)
        json_array_remove(listed, LISTED_MAX);
    if (n > LISTED_MAX)
        finding_add(listed, FINDING_UNKNOWN, REPLICATOR_CHECK_INCOMPLETE, "findings",
                    "%zu more are not listed.\nCheck fewer topics at a time.", n - LISTED_MAX);
    return listed;
}

static void write_status(const struct survey *s, json_t *findings, size_t next, size_t end, bool is_final)
{
    json_t *listed = shorten_findings(findings);
    /* The agent ignores a status with the time of the previous one. */
    json_auto_t *status = json_pack("{s:i, s:i, s:i, s:I, s:s, s:o}", "generation", 0, "revision", 0,
                                    "startedMs", 0, "atMs", clock_wall_ms() + (json_int_t)next, "state",
                                    is_final ? TASK_FINISHED : "RUNNING", "findings", listed);
    OWNED_MEM char *path = mem_printf("%s/status.json", s->data_dir), *text = NULL;
    err_t e;

    for (size_t i = next; i < end; i++)
        finding_add(listed, FINDING_UNKNOWN, REPLICATOR_CHECK_INCOMPLETE, steps[i].subject, "%s",
                    is_final ? "Not examined without both clusters.\nFix the connection, and check again."
                             : "Not examined in time.\n"
                               "Make sure that the node reaches every broker, and run `klamm replicator "
                               "check`, if necessary with fewer topics.");
    text = json_dumps(status, JSON_COMPACT);
    e = fs_put(path, slice_make(text, strlen(text)), 0640);
    if (!e)
        return;
    (void)fprintf(stderr, "klamm-replicator: cannot write %s: %s\n", path, fs_error_text(e));
    _exit(1);
}

void check_run_if_requested(const char *config_path, const char *data_dir)
{
    json_auto_t *document = json_load_file(config_path, 0, NULL);
    json_auto_t *findings = json_array();
    size_t next = 0, end = json_get_bool(document, "onlyFilters") ? FILTER_STEPS : ARRAY_LEN(steps);
    struct survey s = { .data_dir = data_dir, .facts.request = document };
    struct why reason;

    if (!json_object_get(document, "check"))
        return;
    if (settings_new(json_object_get(document, "check"), &s.settings, &reason)) {
        (void)fprintf(stderr, "klamm-replicator: %s\n", reason.text);
        _exit(1);
    }
    s.facts.spec = &s.settings->spec;
    s.deadline_ms = clock_mono_ms() + json_get_int(document, "timeoutMs") - REPORT_MS;
    for (; next < end && (!next || s.topology); next++) {
        write_status(&s, findings, next, end, false);
        steps[next].gather(&s);
        steps[next].judge(&s.facts, findings);
    }
    write_status(&s, findings, next, end, true);
    for (;;)
        (void)pause();
}

/* Reports a metric history that cannot be written, was lost, or is shorter than its retention. */
#include "api/doctor/finding.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/metrics/history.h"

enum { HOUR_MS = 3600 * 1000, DAY_MS = 24 * HOUR_MS };

static bool is_within(const struct doctor *d, int64_t at_ms, int64_t span_ms)
{
    return at_ms && d->mono_ms - at_ms < span_ms;
}

void doctor_metric_history(struct doctor *d, struct metric_history *history, json_t *notices)
{
    static const char check[] = "metric-history";
    struct metric_status s;

    if (!history)
        return;
    s = metric_history_status(history);
    if (*s.failure.text)
        finding_add(d->findings, FINDING_ERROR, check, "klammd",
                    "new metric samples are being dropped: %s\n"
                    "Charts and alarms lack data, but clusters are not affected. Free some space or fix the "
                    "error; klammd then resumes by itself. You can delete metrics.db at any time.",
                    s.failure.text);
    else if (s.is_disk_low)
        finding_add(d->findings, FINDING_WARNING, check, "klammd",
                    "the metric history cannot grow, because the remaining disk space is left for klammd.db\n"
                    "New samples will replace the oldest ones. Free some space on the disk of data_dir.");
    else if (is_within(d, s.evicted_ms, DAY_MS))
        finding_add(notices, FINDING_WARNING, check, "klammd",
                    "the metric history of cluster %s was cut to less than 15 days for lack of space\n"
                    "To keep more, raise metrics.max_size (now %lld MiB) in klammd.yaml, or lower the "
                    "monitoring level of the cluster.",
                    s.evicted_cluster, (long long)(s.bytes_max >> 20));
    if (is_within(d, s.reset_ms, DAY_MS)) {
        OWNED_MEM char *age = finding_span(d->mono_ms - s.reset_ms);

        finding_add(d->findings, FINDING_WARNING, check, "klammd",
                    "the metric history was lost %s ago: %s\n"
                    "klammd has started a new history. If you did not cause this, check the disk of "
                    "data_dir. This warning ends after a day, or when klammd restarts.",
                    age, s.reset.text);
    } else if (is_within(d, s.damaged_ms, DAY_MS)) {
        finding_add(d->findings, FINDING_WARNING, check, "klammd",
                    "some samples in metrics.db are damaged, and appear as gaps\n"
                    "Check the disk of data_dir. The damaged samples expire like all others.");
    }
    if (is_within(d, s.overflow_ms, HOUR_MS))
        finding_add(d->findings, FINDING_WARNING, check, "klammd",
                    "samples of cluster %s arrived faster than they could be stored\n"
                    "Lower the monitoring level of the cluster, or move data_dir to a faster disk.",
                    s.overflow_cluster);
}

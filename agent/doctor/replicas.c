/* Findings from a broker's replica-status.json (broker/server/replica_status.h). */
#include <string.h>

#include "agent/doctor/parts.h"
#include "agent/supervise/replica_watch.h"
#include "api/doctor/finding.h"
#include "common/mem.h"

struct problem_kind {
    const char *name;
    const char *problem;
    const char *remedy;
};

static const struct problem_kind kinds[] = {
    { "damaged", "damaged",
      "The broker repairs a damaged replica as soon as another replica can supply the records. Start every "
      "broker that holds a replica. If no replica has the records, they are lost; the damaged files are "
      "kept." },
    { "offline", "offline",
      "The broker's log gives the reason. Check the broker's disk, then restart the broker." },
    { "differs", "different from another copy",
      "klamm cannot decide which copy is correct, because no majority of the replicas agrees, or it cannot "
      "replace an object in the store. Compare the segments or objects named in the broker's log." },
};

static void report_kind(struct look *l, const json_t *status, const struct problem_kind *kind,
                        const char *subject)
{
    const json_t *problems = json_object_get(status, "problems");
    const json_t *counts = json_object_get(status, "problemCounts");
    long long count = json_integer_value(json_object_get(counts, kind->name));
    OWNED_MEM char *example = NULL;

    for (size_t i = 0; i < json_array_size(problems) && !example; i++) {
        const char *topic, *name;
        int partition;

        if (json_unpack(json_array_get(problems, i), "{ss si ss}", "topic", &topic, "partition", &partition,
                        "kind", &name) || strcmp(name, kind->name) != 0)
            continue;
        example = mem_printf(", such as %s-%d", topic, partition);
    }
    if (count)
        finding_add(l->findings, FINDING_ERROR, "replicas", subject, "%lld %s %s%s\n%s", count,
                    count == 1 ? "replica is" : "replicas are", kind->problem, example ? example : "",
                    kind->remedy);
}

void look_at_replicas(struct look *l, const char *dir, pid_t pid, const char *subject)
{
    OWNED_MEM char *path = mem_printf("%s/data/replica-status.json", dir);
    json_t *status = replica_watch_load_status(path);

    /* Controllers and brokers of earlier releases write no such file. */
    if (json_integer_value(json_object_get(status, "pid")) == pid)
        for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
            report_kind(l, status, &kinds[i], subject);
    json_decref(status);
}

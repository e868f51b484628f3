/* Findings from a broker's replica-status.json (broker/runtime/replica_status.h). */
#include <string.h>

#include "agent/doctor/parts.h"
#include "agent/watch/replica_watch.h"
#include "api/agent/replicas.h"
#include "api/doctor/finding.h"
#include "common/mem.h"

struct problem_kind {
    enum replica_problem problem;
    const char *remedy;
};

static const struct problem_kind kinds[] = {
    { PROBLEM_DAMAGED,
      "The broker repairs a damaged replica as soon as another replica can supply the records. Start every "
      "broker that holds a replica. If no replica has the records, they are lost; the damaged files are "
      "kept." },
    { PROBLEM_OFFLINE,
      "The broker's log gives the reason. Check the broker's disk, then restart the broker." },
    { PROBLEM_DIFFERS,
      "klamm cannot decide which copy is correct, because no majority of the replicas agrees, or it cannot "
      "replace an object in the store. Compare the segments or objects named in the broker's log." },
    { PROBLEM_RECOVERING,
      "The broker keeps trying. If this lasts, check that the object store is reachable, and that its "
      "bucket, prefix or mounted directory is the one that holds the cluster's objects." },
    { PROBLEM_OBJECTS,
      "Brokers upload the records again if a replica has them. Otherwise, put the object back from a version "
      "or a copy of the bucket and run `klamm cluster verify`, or give up its records with "
      "kafka-delete-records.sh. Check that no lifecycle rule deletes objects." },
};

static const char *choose_remedy(const struct problem_kind *kind, const char *example)
{
    if (kind->problem == PROBLEM_RECOVERING && example &&
        (strstr(example, ".segment") || strstr(example, ".pack") || strstr(example, ".point")))
        return "The broker keeps trying. If the named object is missing or damaged, put it back from a "
               "version or a copy of the bucket.";
    return kind->remedy;
}

static void report_kind(struct look *l, const json_t *status, const struct problem_kind *kind,
                        const char *subject)
{
    const json_t *problems = json_object_get(status, "problems");
    const json_t *counts = json_object_get(status, "problemCounts");
    long long count = replica_problems_count(counts, kind->problem);
    OWNED_MEM char *example = NULL;

    for (size_t i = 0; i < json_array_size(problems) && !example; i++) {
        const char *topic, *name, *reason = "";
        int partition;

        if (json_unpack(json_array_get(problems, i), "{ss si ss s?s}", "topic", &topic, "partition",
                        &partition, "kind", &name, "reason", &reason) ||
            strcmp(name, replica_problem_name(kind->problem)) != 0)
            continue;
        example = !*topic   ? mem_printf(": %s", reason)
                  : *reason ? mem_printf(": in %s-%d, %s", topic, partition, reason)
                            : mem_printf(", such as %s-%d", topic, partition);
    }
    if (count)
        finding_add(l->findings, FINDING_ERROR, "replicas", subject, "%lld %s%s %s%s\n%s", count,
                    replica_problem_noun(kind->problem), count == 1 ? " is" : "s are",
                    replica_problem_phrase(kind->problem), example ? example : "",
                    choose_remedy(kind, example));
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

#include "controlplane/task_drivers.h"

#include "controlplane/collect/replicator_page.h"
#include "controlplane/collect/replicator_recorder.h"
#include "controlplane/fleet/replicators/replicators.h"

const struct task_driver task_drivers[] = {
    { .kind = "replicator",
      .build_spec = replicators_build_spec,
      .hash_inputs = replicators_hash_inputs,
      .find_fatal_problem = replicators_find_wrong_cluster,
      .note_status = replicators_note_cutover,
      .fenced_message = "A process of a newer generation has used the target. klammd is restarting "
                        "replication with a new generation.",
      .put_metrics = replicator_page_put,
      .record_metrics = replicator_recorder_add,
      .free_metrics = replicator_recorder_free },
    { 0 },
};

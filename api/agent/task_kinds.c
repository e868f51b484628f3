#include "api/agent/task_kinds.h"

const struct task_kind task_kinds[] = {
    { "replicator", "replicators", "Replicator", "REPLICATOR", "KafkaReplicatorLogs",
      .program = "klamm-replicator",
      .arguments = { "--config", "./files/spec.json", "--data-dir", "./data", "--routes", "./files/routes" },
      .silence_ms = 30000, .stop_ms = 10000,
      .status_list = "topics", .status_count = "topicCount", .status_news = "cutover" },
    { 0 },
};

/* commands - substitutes for the Apache Kafka tools that containers use for health checks and to create
 * topics. They have the same options, output and exit codes, and refuse the options that they lack.
 * `argv[0]` is the name of the subcommand. Each returns the exit code. */
#ifndef KLAMM_BROKER_TOOLS_COMMANDS_H
#define KLAMM_BROKER_TOOLS_COMMANDS_H

int tool_run_topics(int argc, char **argv);       /* kafka-topics.sh */
int tool_run_api_versions(int argc, char **argv); /* kafka-broker-api-versions.sh */
int tool_run_cluster_id(int argc, char **argv);   /* kafka-cluster.sh cluster-id */

#endif

/* records - the commands that search, produce to and inspect a topic. */
#ifndef KLAMM_API_CLI_KAFKA_RECORDS_H
#define KLAMM_API_CLI_KAFKA_RECORDS_H

#include "api/cli/cli.h"

extern const struct cli_command cli_record_commands[];

/* True if the options of `klamm topic read` need the search operation, which old servers do not have. */
bool cli_wants_search(const struct cli *c);
/* Runs `klamm topic read` with that operation. Returns an exit code. */
int cli_search_records(struct cli *c);

/* The topic that the arguments name. */
#define CLI_TOPIC_PATH "/klamm/v1/clusters/{cluster}/topics/{2}"

#endif

/* throughput - provisioned storage throughput in the messages between klammd and agents (messages.h).
 *
 *   wanted process   throughputMiB                      absent: no limit
 *   seen process     throughput: {mib, problem, partial}    only for a broker whose process is running
 *   node facts       throughput: {mib, problem}         only if the agent has --storage-throughput-mib
 *
 * All rates are in MiB/s. An agent of an earlier release sends neither member, so its node offers no
 * throughput and klammd places no broker there that needs some. */
#ifndef KLAMM_API_AGENT_THROUGHPUT_H
#define KLAMM_API_AGENT_THROUGHPUT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum { THROUGHPUT_MIB_MAX = 1000000, THROUGHPUT_PROBLEM_BYTES = 160 };

struct throughput {
    bool known;   /* false: the member is absent */
    bool partial; /* the limit does not apply to the kernel's background writeback */
    int64_t mib;  /* of a process: the limit in force, 0 if none; of a node: the declared capacity */
    char problem[THROUGHPUT_PROBLEM_BYTES]; /* why a limit cannot be set; "": it can */
};

/* Sets the member `throughput` of `o`, if `t` is known. */
void throughput_encode(const struct throughput *t, json_t *o);
/* A member that is absent or malformed is returned as unknown. */
struct throughput throughput_decode(const json_t *o);
/* Stores `text` as printable ASCII, shortened to fit. */
void throughput_set_problem(struct throughput *t, const char *text);

#endif

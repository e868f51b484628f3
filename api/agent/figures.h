/* figures - what a broker counts, on its way to whoever draws it: broker -> agent -> klammd.
 *
 * The agent asks its broker by DescribeConfigs for the one key FIGURES_KEY of the resource BROKER: it is told
 * to who names it, and never listed. Its value is an object as below; the agent's reports have the same one.
 * Apache Kafka's brokers know no such key, and have no figures. */
#ifndef KLAMM_API_AGENT_FIGURES_H
#define KLAMM_API_AGENT_FIGURES_H

#include <jansson.h>
#include <stdint.h>

#include "api/agent/upload_figures.h"
#include "common/err.h"

#define FIGURES_KEY "klamm.figures"

/* Whole numbers of 0 to 2^53. Those of the first two lines grow from the broker's start. */
#define FIGURES(F)                                                                                  \
    F(at_ms, "atMs") F(bytes_in, "bytesIn") F(bytes_out, "bytesOut") F(messages_in, "messagesIn")   \
    F(cpu_ms, "cpuMs") F(loop_ms, "loopMs")                                                         \
    F(memory_bytes, "memoryBytes") F(connections, "connections") F(leaders, "leaders")              \
    F(under_replicated, "underReplicated") F(offline, "offline")

struct figures {
#define FIGURES_MEMBER(member, name) int64_t member;
    FIGURES(FIGURES_MEMBER)
#undef FIGURES_MEMBER
    struct upload_figures uploads;
};

/* A new object of the caller. */
json_t *figures_encode(const struct figures *f);
/* ERR_INVALID names the member; what is missing is 0: an older broker does not know it. */
err_t figures_decode(const json_t *o, struct figures *ret, struct why *reterr);

#endif

/* health - checks from another process whether the local node serves, without credentials.
 *
 * A broker's listeners accept no connection until it has recovered its logs and the controller has unfenced
 * it, so any response proves that much. A node that is only a controller responds even without a quorum. */
#ifndef KLAMM_BROKER_TOOLS_HEALTH_H
#define KLAMM_BROKER_TOOLS_HEALTH_H

#include "broker/config/config.h"

/* Prints the result, and returns the exit code. */
int tool_check_health(const struct config *c);
/* Waits until the node serves, and logs the texts that Testcontainers expects of Apache Kafka. Gives up when
 * the parent process exits. Returns the exit code. */
int tool_await_start(const struct config *c);

#endif

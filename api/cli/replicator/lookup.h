/* lookup - finds a replicator, reads its description and status, and waits for a change of its state.
 *
 * Functions that return int return an exit code, and have printed the reason for a failure. */
#ifndef KLAMM_API_CLI_REPLICATOR_LOOKUP_H
#define KLAMM_API_CLI_REPLICATOR_LOOKUP_H

#include "api/cli/cli.h"
#include "api/replicator/spec.h"

#define REPLICATORS_PATH "/replication/v1/replicators"

enum { REPLICATOR_POLL_MS = 200, REPLICATOR_TIMEOUT_S = 3600 };

/* The ARN of the replicator that the first argument names, owned by the caller. */
int lookup_arn(struct cli *c, char **ret);
/* The response of DescribeReplicator for the first argument. */
int lookup_description(struct cli *c, json_t **ret);
/* The path of `route`, such as "status", in klamm's own API, owned by the caller. */
char *lookup_route(const json_t *description, const char *route);

/* These borrow from a description or from an element of ListReplicators. */
const json_t *lookup_flow(const json_t *description);
const json_t *lookup_side(const json_t *description, enum replicator_side side);
/* The name of a klamm cluster or the bootstrap string of an external one, owned by the caller. */
char *lookup_side_name(const json_t *side);

/* Whether a failed call may succeed after klammd has restarted or failed over. */
bool lookup_can_retry(err_t e);
/* The monotonic time at which --timeout ends. */
int lookup_deadline(const struct cli *c, int64_t *ret);
/* Waits while the replicator is in `state`, and returns its next description. Returns CLI_NOT_FOUND, without
 * a message, if it no longer exists. */
int lookup_wait(struct cli *c, const char *arn, const char *state, int64_t deadline_ms, json_t **ret);

/* Replaces the control characters in all strings of `document`, because clusters choose some of them. */
void lookup_make_printable(json_t *document);

#endif

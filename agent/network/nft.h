/* nft - runs the nft program, and receives the kernel's notifications of changes to the ruleset.
 *
 * All functions need CAP_NET_ADMIN. `table` is the name of a table in the inet family. */
#ifndef KLAMM_AGENT_NETWORK_NFT_H
#define KLAMM_AGENT_NETWORK_NFT_H

#include <stdbool.h>

#include "common/buf.h"
#include "common/err.h"

/* Runs `script` as one transaction. Needs no disk space. Errors are those of command_run. */
err_t nft_apply(struct slice script, struct why *reterr);
/* Appends the table's rules without their counters. Fails if the table does not exist. */
err_t nft_list(const char *table, struct buf *ret, struct why *reterr);

/* Returns a non-blocking socket that is readable after any change to the ruleset, or -1. */
int nft_open_monitor(void);
/* Reads pending notifications. Returns true if `table` may have changed. */
bool nft_read_monitor(int fd, const char *table);

#endif

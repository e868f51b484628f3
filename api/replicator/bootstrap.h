/* bootstrap - parses a list of bootstrap brokers. Pure.
 *
 * Entries are host:port, separated by commas or white space. An IPv6 address is in brackets. As in Kafka's
 * Java client, a prefix such as SASL_SSL:// is ignored; it does not select the security protocol. */
#ifndef KLAMM_API_REPLICATOR_BOOTSTRAP_H
#define KLAMM_API_REPLICATOR_BOOTSTRAP_H

#include <stddef.h>
#include <stdint.h>

#include "common/err.h"

enum { REPLICATOR_BOOTSTRAP_MAX = 256 };

struct endpoint {
    char *host; /* without brackets */
    uint16_t port;
};

/* Returns at least one endpoint. ERR_INVALID names the entry and the rule that it breaks. */
err_t replicator_bootstrap_parse(const char *text, struct endpoint **ret, size_t *ret_n, struct why *reterr);
/* NULL is fine; returns NULL. */
struct endpoint *replicator_bootstrap_free(struct endpoint *endpoints, size_t n);
/* As replicator_bootstrap_parse, without a result. */
err_t replicator_bootstrap_check(const char *text, struct why *reterr);

#endif

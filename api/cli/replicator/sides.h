/* sides - turns the --source and --target options into the two clusters of a CreateReplicator request. */
#ifndef KLAMM_API_CLI_REPLICATOR_SIDES_H
#define KLAMM_API_CLI_REPLICATOR_SIDES_H

#include "api/cli/cli.h"

#define SIDE_OPTIONS(side)                                                                                   \
    { side, "CLUSTER", "name or ARN of the " side ", if it is a cluster of this klamm" },                    \
    { side "-brokers", "LIST", "bootstrap string of an external " side ": HOST:PORT,..." },                  \
    { side "-id", "ID", "Kafka cluster ID of an external " side ", from `kafka-cluster.sh cluster-id`" },    \
    { side "-scram", "SECRET", "authenticate with the SASL/SCRAM user in this secret" },                     \
    { side "-mechanism", "NAME", "SCRAM mechanism: SHA512 (default) or SHA256" },                            \
    { side "-plain", "SECRET", "authenticate with the SASL/PLAIN user in this secret" },                     \
    { side "-oauth", "SECRET", "authenticate with SASL/OAUTHBEARER, as the OAuth client in this secret" },   \
    { side "-token-url", "URL", "OAuth token endpoint (required for OAuth)" },                               \
    { side "-token-auth", "NAME", "how to send the OAuth client's credentials: basic (default) or post" },   \
    { side "-token-ca", "SECRET", "trust this CA for the token endpoint (default: the node's CAs)" },        \
    { side "-scope", "TEXT", "OAuth scopes to request, separated by spaces" },                               \
    { side "-mtls", "SECRET", "authenticate with the client certificate in this secret" },                   \
    { side "-iam", "SECRET", "authenticate to an external " side " with the access key in this secret" },    \
    { side "-region", "NAME", "region of the external " side " (required for IAM)" },                        \
    { side "-ca", "SECRET", "use TLS, and trust the CA in this secret (default: the node's CAs)" },          \
    { side "-tls", NULL, "use TLS even without authentication or a CA" },                                    \
    { side "-plaintext", NULL, "use SASL without TLS, which exposes records, PLAIN passwords and tokens" },  \
    { side "-subnets", "IDS", "comma-separated subnet IDs (default: those of the klamm cluster)" },          \
    { side "-firewall", "IDS", "comma-separated security group IDs (default: those of the klamm cluster)" }

/* `side` is "source" or "target". Appends its element of kafkaClusters to `clusters`, and names it in `flow`.
 * Returns an exit code. */
int sides_add(struct cli *c, const char *side, json_t *clusters, json_t *flow);

#endif

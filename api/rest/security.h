/* security - which ways a cluster's clients have, out of its encryptionInfo and clientAuthentication. Pure.
 *
 * What is permitted together (MSK's guide, "Update security settings"; the API reference for what may stand
 * beside TLS_PLAINTEXT):
 *
 *   authentication    clientBroker                                      inCluster
 *   unauthenticated   TLS, TLS_PLAINTEXT, PLAINTEXT                     on or off
 *   TLS (mTLS)        TLS, TLS_PLAINTEXT                                on
 *   SASL (SCRAM, IAM) TLS; TLS_PLAINTEXT with unauthenticated as well   on
 *
 * A spec without encryptionInfo is of a cluster that was made when there was no encryption. */
#ifndef KLAMM_API_REST_SECURITY_H
#define KLAMM_API_REST_SECURITY_H

#include <jansson.h>
#include <stdbool.h>

struct refusal;

struct security {
    bool plaintext, tls;  /* clientBroker */
    bool in_cluster;      /* encryption inside is asked for */
    bool nodes;           /* nodes speak TLS with each other: where it is asked for, and on networks */
    bool open;            /* clients need not say who they are */
    bool certificates, scram, iam;
    const json_t *authorities; /* ARNs of who signs clients' certificates; of the spec, may be NULL */
};

/* A member of a spec that nobody is told of: the cluster's addresses are of a real network, where a node
 * that listens in plain text would let everybody in. */
#define SECURITY_ON_NETWORK "onNetwork"

void security_of(const json_t *spec, struct security *ret);

/* Those that clients of other networks have, too: vpcConnectivity of connectivityInfo. */
struct security_vpc {
    bool certificates, scram, iam;
};

void security_of_vpc(const json_t *connectivity, struct security_vpc *ret);

/* Whether `connectivity` turns public access on. */
bool security_is_public(const json_t *connectivity);

/* Whether the cluster itself has them; `reterr` says which it has not. */
bool security_check_vpc(const struct security_vpc *vpc, const struct security *s,
                        struct refusal *reterr);

/* Whether that may be: `spec` has both members as the cluster would have them. */
bool security_check(const json_t *spec, struct refusal *reterr);

/* What MSK gives a new cluster that does not say: TLS for clients, and inside. */
void security_complete(json_t *spec);
/* Applies default_client_broker of klammd.yaml to the validated `spec` of a create `request`. Members that
 * the request gives are kept, and a cluster that authenticates clients is unchanged. With "PLAINTEXT", a
 * plaintext cluster also gets the other defaults of release d99bbb6: inCluster is false, and
 * clientAuthentication reports unauthenticated access. */
void security_apply_default(json_t *spec, const json_t *request, const char *client_broker);

/* UpdateSecurity: encryptionInfo and clientAuthentication of `spec` with what `given` says of them, member by
 * member; what is not named stays as it is. A new object. */
json_t *security_update(const json_t *spec, const json_t *given);

#endif

/* sasl_client_iam - the part of sasl_client.h that only the mechanism AWS_MSK_IAM needs. */
#ifndef KLAMM_API_KAFKA_SASL_CLIENT_IAM_H
#define KLAMM_API_KAFKA_SASL_CLIENT_IAM_H

#include "api/kafka/msk_iam.h"
#include "api/kafka/sasl_client.h"

/* As sasl_login_new. `key` is copied. */
struct sasl_login *sasl_login_new_iam(const struct msk_iam_key *key);
/* The host name that the login signs; it is copied. Call it before the first request. `c` may be NULL. */
void sasl_client_set_host(struct sasl_client *c, const char *host);

#endif

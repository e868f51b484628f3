/* msk_iam - the client's messages of the SASL mechanism AWS_MSK_IAM. Pure.
 *
 * The client sends one JSON object: a GET request for the action kafka-cluster:Connect, presigned with AWS
 * Signature Version 4 for the broker's host name. */
#ifndef KLAMM_API_KAFKA_MSK_IAM_H
#define KLAMM_API_KAFKA_MSK_IAM_H

#include "common/buf.h"

#define MSK_IAM_MECHANISM "AWS_MSK_IAM"

/* All text is UTF-8. */
struct msk_iam_key {
    const char *region, *access_key_id, *secret_access_key;
    const char *session_token; /* NULL for a long-term key */
};

/* Appends the message. `host` is the name that was dialed, without a port. */
void msk_iam_put_request(const struct msk_iam_key *key, const char *host, int64_t now_ms, struct buf *out);
/* Whether this is a broker's answer to a successful login. */
bool msk_iam_is_acceptance(struct slice answer);

#endif

/* iam_claim - what a client of Amazon MSK says of itself, and whether a key signed it. Pure.
 *
 * It is a presigned GET of "/" (AWS Signature Version 4, service kafka-cluster, action
 * kafka-cluster:Connect), in one of two forms:
 *
 *   AWS_MSK_IAM   {"version":"2020_10_22","host":"b-1...","action":"kafka-cluster:Connect",
 *                  "x-amz-credential":"AKIA.../20261224/eu-west-1/kafka-cluster/aws4_request",...}
 *   OAUTHBEARER   base64url of "https://kafka.REGION.amazonaws.com/?Action=...&X-Amz-Signature=...",
 *                 with or without the "/" before the query
 *
 * The host is part of what is signed, and not compared with this node's names: clients reach it by
 * others, and the second form names none of them. */
#ifndef KLAMM_BROKER_SECURITY_IAM_CLAIM_H
#define KLAMM_BROKER_SECURITY_IAM_CLAIM_H

#include "api/iam/signing.h"
#include "common/arena.h"

enum { IAM_CLAIM_BYTES_MAX = 65536, IAM_CLAIM_SKEW_MS = 5 * 60 * 1000, IAM_CLAIM_SECONDS_MAX = 900 };

struct iam_claim {
    struct str host, action, algorithm, credential, date_time, expires, token, signed_headers, signature;
    /* Taken from them: */
    struct str access_key, date, region;
    int64_t signed_ms, until_ms; /* from when and until when it holds */
};

/* NULL, or what is wrong with it, for the log. Texts lie in the arena. */
const char *iam_claim_read_json(struct str message, struct arena *a, struct iam_claim *ret);
const char *iam_claim_read_url(struct str token, struct arena *a, struct iam_claim *ret);
/* In constant time. */
bool iam_claim_is_signed(const struct iam_claim *c, const uint8_t key[IAM_KEY_BYTES]);

#endif

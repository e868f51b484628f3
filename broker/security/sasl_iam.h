/* sasl_iam - AWS_MSK_IAM, and OAUTHBEARER as Amazon MSK has it: a signature of AWS credentials says who
 * the client is (iam_claim.h). One message each way.
 *
 * Who is refused hears "[<uuid>]: Access denied", whatever the fault; the log has the reason beside the
 * same uuid.
 *
 * A login is revoked (sasl_revalidate) when its access key is deleted or deactivated, when its user or role
 * is deleted or recreated, or when kafka-cluster:Connect is no longer allowed. Temporary credentials that
 * expire only end the SASL session: the client must re-authenticate before its next request (KIP-368). */
#ifndef KLAMM_BROKER_SECURITY_SASL_IAM_H
#define KLAMM_BROKER_SECURITY_SASL_IAM_H

#include "broker/security/iam_guard.h"
#include "broker/security/sasl.h"

/* A sasl_mechanism's `token` each, with a struct iam_guard as its ctx. */
enum sasl_verdict sasl_iam_token(void *ctx, struct sasl_login *l, struct slice token);
enum sasl_verdict sasl_iam_oauth_token(void *ctx, struct sasl_login *l, struct slice token);

#endif

/* iam_guard - what principals of IAM may do here: Kafka's questions, answered by their policies.
 *
 * A principal's type is "IAM". Its name is an ARN; behind that of a session stand a blank and what its
 * credentials say of it, so that a controller that gets the request in an Envelope decides alike:
 *
 *   arn:aws:sts::111122223333:assumed-role/ops/me {"issued":1798070400000,"owner":"AROA...",
 *                                                  "policy":{...},"source":"...","tags":{...}}
 *
 * "owner" is the unique ID of the role, or of the user for credentials from GetSessionToken, and "source"
 * is the source identity. Condition keys come from api/iam/condition_keys.h.
 *
 * Kafka's operations ask for these actions (of service kafka-cluster), each with Connect to the
 * cluster, and with the actions in brackets on the same resource. Anything else is nobody's.
 *
 *   Cluster          Describe        DescribeCluster
 *                    Alter           AlterCluster (DescribeCluster)
 *                    DescribeConfigs DescribeClusterDynamicConfiguration
 *                    AlterConfigs    AlterClusterDynamicConfiguration (Describe...)
 *                    IdempotentWrite WriteDataIdempotently
 *   Topic            Create          CreateTopic
 *                    Describe        DescribeTopic
 *                    Alter, Delete   AlterTopic, DeleteTopic (DescribeTopic)
 *                    DescribeConfigs DescribeTopicDynamicConfiguration
 *                    AlterConfigs    AlterTopicDynamicConfiguration (Describe...)
 *                    Read, Write     ReadData, WriteData (DescribeTopic)
 *   Group            Describe        DescribeGroup
 *                    Read, Delete    AlterGroup, DeleteGroup (DescribeGroup)
 *   TransactionalId  Describe        DescribeTransactionalId
 *                    Write           AlterTransactionalId (DescribeTransactionalId)
 *
 * Each thread has its own. Policies are compiled once for a principal and a book. A decision is kept
 * while the clock shows the same second, which is as closely as conditions may ask for the time, and
 * for the same client's address: so it is what a new one would be. */
#ifndef KLAMM_BROKER_SECURITY_IAM_GUARD_H
#define KLAMM_BROKER_SECURITY_IAM_GUARD_H

#include "api/iam/book.h"
#include "broker/security/acl.h"
#include "common/arena.h"

#define IAM_PRINCIPAL_TYPE "IAM"

enum {
    IAM_SUBJECTS_MAX = 1000,   /* principals whose policies are kept compiled */
    IAM_DECISIONS_MAX = 10000, /* that are kept for their second */
};

struct iam_guard;

/* `path`: klamm.iam.file; see iam_file_new. */
err_t iam_guard_new(const char *path, struct iam_guard **ret, struct why *reterr);
/* NULL is fine. Always returns NULL. */
struct iam_guard *iam_guard_free(struct iam_guard *g);
DEFINE_OWNED(iam_guard)

/* The book of now, until the next call of any of these. */
const struct iam_book *iam_guard_book(struct iam_guard *g);
/* Reloads the book now; errors are those of iam_file_refresh. `ret_edition` grows with each new book. */
err_t iam_guard_refresh(struct iam_guard *g, uint64_t *ret_edition);
bool iam_guard_allows(struct iam_guard *g, const struct acl_client *who, enum acl_operation operation,
                      enum acl_resource type, struct str name);
/* Whether `who` may log in: kafka-cluster:Connect. */
bool iam_guard_connects(struct iam_guard *g, const struct acl_client *who);

/* The name of a session's principal. `t` as iam_token_open gives it. */
struct str iam_principal_of(const struct iam_token *t, struct arena *a);
/* Its ARN alone. */
struct str iam_principal_arn(struct str name);

#endif

/* allow - what a handler asks before it serves: may this client do that? Without an authorizer
 * everybody may do everything, and a question costs one branch. */
#ifndef KLAMM_BROKER_HANDLERS_SHARED_ALLOW_H
#define KLAMM_BROKER_HANDLERS_SHARED_ALLOW_H

#include "broker/security/judge.h"
#include "broker/server/broker.h"

/* The client of `r`, in its arena; NULL when the broker has no authorizer. What comes with a frame
 * (request_let_next) is not in it. */
const struct asker *allow_asker(const struct broker *b, const struct request *r);

/* `who` as allow_asker gives it. */
static inline bool allow(const struct asker *who, enum acl_operation operation,
                         enum acl_resource type, struct str name)
{
    return !who || asker_may(who, operation, type, name);
}

static inline bool allow_cluster(const struct asker *who, enum acl_operation operation)
{
    return allow(who, operation, ACL_CLUSTER, (struct str)STR_LIT(ACL_CLUSTER_NAME));
}

/* What the client is told that it may do: a bit for each operation. */
int32_t allow_cluster_operations(const struct asker *who);
int32_t allow_topic_operations(const struct asker *who, struct str topic);

/* A part of a request that is a request of its own, as a group in OffsetFetch: `api` has the tables of the
 * part and of its answer. NULL: everything is allowed. `ret_refused`: nothing of it may be served. */
struct judging *allow_part(struct broker *b, const struct request *r, const struct kf_api *api,
                           const struct judge_rule *rule, void *part, int16_t *ret_refused);
/* The part's answer with what was refused; `j` may be NULL. */
const void *allow_part_answer(struct judging *j, const void *answer);

/* The topic's name when requests name it by its id; "" when there is none. */
struct str allow_topic_name(const struct broker *b, struct str name, const struct uuid *id);

#endif

/* acl_rules - decides which ACLs a replicator creates at the target. Pure.
 *
 * As in MSK, only LITERAL ACLs on the replicated topics are copied, and none is ever deleted. Permission to
 * write is not copied: Allow Write is skipped, and Allow All becomes Allow Read. */
#ifndef KLAMM_REPLICATOR_TOPICS_ACL_RULES_H
#define KLAMM_REPLICATOR_TOPICS_ACL_RULES_H

#include "api/kafka/msg/create_acls.h"
#include "api/kafka/msg/describe_acls.h"
#include "common/map.h"

/* Kafka's numbers. */
enum { TOPIC_ACL_RESOURCE = 2, TOPIC_ACL_LITERAL = 3, TOPIC_ACL_PREFIXED = 4 };
enum { TOPIC_ACL_ALL = 2, TOPIC_ACL_READ = 3, TOPIC_ACL_WRITE = 4 };
enum { TOPIC_ACL_DENY = 2, TOPIC_ACL_ALLOW = 3 };

/* The ACLs that the target should have. `target_names` maps each replicated topic to its name at the target.
 * The result points into the arguments. */
struct kf_create_acls_request acl_translate(const struct kf_describe_acls_response *source,
                                            const struct map *target_names, struct arena *a);

/* Removes from `wanted` what the target already has.
 *
 * `seen` may be NULL. Otherwise it remembers the wanted ACLs that the target has had, and those are not
 * created again: with two opposite replicators, an ACL that a user deletes would return from its own copy. */
void acl_keep_missing(struct kf_create_acls_request *wanted, const struct kf_describe_acls_response *target,
                      struct map *seen);

/* Whether the ACL could lock clients out: it denies, or it is the first to match its topic, which ends the
 * effect of allow.everyone.if.no.acl.found. `target` has the topic ACLs of all pattern types. */
bool acl_is_risky(const struct kf_create_acls_request_acl_creation *acl,
                  const struct kf_describe_acls_response *target);

#endif

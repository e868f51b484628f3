/* guard_rules - decides whether a change at the target needs an operator's approval. Pure.
 *
 * A risky change needs it if the target topic has records of its own, or began there. So does every setting
 * that would go back to where its topic began, and every topic or partition that a way back would create. */
#ifndef KLAMM_REPLICATOR_TOPICS_GUARD_RULES_H
#define KLAMM_REPLICATOR_TOPICS_GUARD_RULES_H

#include <stdbool.h>

enum change_kind {
    CHANGE_TOPIC, CHANGE_PARTITIONS, CHANGE_SETTINGS, CHANGE_RISKY_SETTINGS, CHANGE_RISKY_ACLS
};

/* Records of the target topic that this replicator did not write. */
enum own_records { OWN_RECORDS_UNKNOWN, OWN_RECORDS_NONE, OWN_RECORDS_FOUND };

struct topic_facts {
    bool is_way_back, has_identical_names;
    bool is_source_a_copy, is_target_a_copy; /* by config_is_of_a_copy */
    enum own_records own_records;
};

enum ruling { RULING_APPLY, RULING_ASK_FOR_RECORDS, RULING_WAY_BACK, RULING_BEGAN_THERE, RULING_OWN_RECORDS };

/* Whether the topic began at the target, whatever records it has. */
bool guard_is_target_original(const struct topic_facts *f);
enum ruling guard_judge_change(const struct topic_facts *f, enum change_kind kind);

#endif

/* config_rules - decides which topic settings a replicator writes at the target. Pure.
 *
 * The source's overrides are copied, except those that belong to one cluster or would break copying. A value
 * that the source takes from its brokers is copied only if it decides which records a topic keeps, and the
 * target would keep fewer. max.message.bytes is lowered only when the source lowers it, so that an operator
 * can raise it at the target. An override is removed only if its removal at the source was observed.
 *
 * With identical names, an opposite replicator may be copying in the other direction, so further rules apply:
 * - Only the side that changed last is copied. A change at the target is left alone.
 * - A change is copied after the opposite replicator has had time to see it, so that it recognizes the copy.
 * - The settings that decide which records are kept become equal, so that neither side raises the other's.
 * - A difference of unknown origin, as after a restart, waits for the opposite replicator to remove it. The
 *   two wait for different times, so that they do not exchange their values. A target that would lose
 *   records does not wait.
 *
 * The settings of a write block are neither copied nor overwritten. guard_rules.h can withhold a change. */
#ifndef KLAMM_REPLICATOR_TOPICS_CONFIG_RULES_H
#define KLAMM_REPLICATOR_TOPICS_CONFIG_RULES_H

#include "common/arena.h"
#include "common/map.h"

enum { PREFERRED_REPLICAS = 3 };

struct topic_setting {
    const char *name;
    const char *value; /* in a change, NULL removes the override */
    bool is_override;
};

/* The zero struct is empty. */
struct topic_config {
    struct topic_setting *items;
    size_t n;
};

struct config_context {
    bool has_identical_names;
    bool yields; /* true for exactly one of two opposite replicators */
    /* The whole configuration of some topic at the target. It shows the target's settings and defaults. */
    const struct topic_config *reference;
    int64_t now_ms;
};

/* What was last seen of one topic on both sides. The zero struct has seen nothing. */
struct config_history {
    struct map by_name;
    bool is_own_topic; /* this process has created the target topic */
};

/* The strings are borrowed. */
void topic_config_add(struct topic_config *c, struct topic_setting setting, struct arena *a);
/* NULL if absent. */
const char *topic_config_find(const struct topic_config *c, const char *name);
const char *topic_config_find_override(const struct topic_config *c, const char *name);

/* Returns INT64_MAX for a negative or invalid limit. */
int64_t config_parse_limit(const char *text);

/* How often config_plan_changes must be called for each topic. */
int64_t config_choose_interval_ms(bool has_identical_names);

struct topic_config config_plan_state_topic(int16_t replicas, struct arena *a);
/* Whether the cleanup policy keeps the last value of each key forever. */
bool config_is_only_compacted(const struct topic_config *c);
/* Whether the topic has the timestamp overrides with which replicators create topics. */
bool config_is_of_a_copy(const struct topic_config *c);
/* Whether the topic has a write block (api/replicator/handover.h). */
bool config_is_blocked(const struct topic_config *c);
/* Whether the change could make the target delete or reject records. */
bool config_is_risky(const struct config_context *x, const struct topic_setting *change,
                     const struct topic_config *target);

/* The settings of a new target topic. `source` is empty if configurations are not copied. */
struct topic_config config_plan_creation(const struct config_context *x, const struct topic_config *source,
                                         struct arena *a);
/* Records both configurations, and returns the changes that are due. A change is returned again until it is
 * passed to config_history_confirm or is no longer needed. */
struct topic_config config_plan_changes(const struct config_context *x, struct config_history *h,
                                        const struct topic_config *source, const struct topic_config *target,
                                        struct arena *a);
void config_history_confirm(struct config_history *h, const struct topic_setting *change);
/* Leaves the zero struct. */
void config_history_done(struct config_history *h);

/* The changes that make the target treat timestamps as the source does. */
struct topic_config config_plan_finish(const struct topic_config *source, const struct topic_config *target,
                                       struct arena *a);
/* The source's other overrides whose values the target lacks. */
struct topic_config config_list_left(const struct topic_config *source, const struct topic_config *target,
                                     struct arena *a);

#endif

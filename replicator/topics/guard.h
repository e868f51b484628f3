/* guard - withholds changes at the target, as guard_rules.h decides, until an operator approves them.
 *
 * A token is random, and lasts while the same change stays withheld. Its approval allows one attempt. */
#ifndef KLAMM_REPLICATOR_TOPICS_GUARD_H
#define KLAMM_REPLICATOR_TOPICS_GUARD_H

#include "replicator/topics/topic_table.h"

/* Call it at the start of each round. */
void guard_read_answers(struct topic_table *t);
void guard_note_creation(struct synced_topic *topic);

/* Whether the change may be made now. `change` describes it completely, starting with a verb. If it may not,
 * the step's hold has a problem or is waiting. A step without such a change calls hold_clear instead. */
bool guard_permit_change(struct topic_table *t, struct synced_topic *topic, enum topic_step step,
                         enum change_kind kind, const char *change);
/* Whether the step should examine the topic before its next turn. */
bool guard_is_due(const struct topic_table *t, const struct synced_topic *topic, enum topic_step step);

#endif

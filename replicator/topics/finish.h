/* finish - gives target topics the settings that copying has overridden (api/replicator/handover.h). */
#ifndef KLAMM_REPLICATOR_TOPICS_FINISH_H
#define KLAMM_REPLICATOR_TOPICS_FINISH_H

#include "replicator/topics/describe.h"

/* Records which sides of the topic are copies, and what finishing it would do. Returns those changes. */
struct topic_config survey_topic(struct synced_topic *topic, const struct description *source,
                                 const struct description *target, struct arena *a);
/* Makes one attempt at a new request, and sets `t->finish`. */
void finish_topics(struct topic_table *t);

#endif

/* describe - reads the configurations of topics. */
#ifndef KLAMM_REPLICATOR_TOPICS_DESCRIBE_H
#define KLAMM_REPLICATOR_TOPICS_DESCRIBE_H

#include "replicator/topics/topic_table.h"

struct description {
    int16_t error; /* Kafka's code */
    struct topic_config config;
};

/* Returns one description for each of `topics`, or NULL if the cluster did not answer. `keys` ends with NULL;
 * if it is NULL itself, all settings are read. Settings without a value are left out. */
struct description *describe_topics(struct topic_table *t, enum replicator_side side,
                                    struct synced_topic *const *topics, size_t n, const char *const *keys,
                                    struct arena *a);
/* The same, as one broker sees them. */
struct description *describe_topics_at(struct topic_table *t, enum replicator_side side, int32_t broker,
                                       struct synced_topic *const *topics, size_t n, const char *const *keys,
                                       struct arena *a);
/* Reports the error of a description as the problem of `step`, unless the topic does not exist. */
void report_description_error(struct synced_topic *topic, enum topic_step step, enum replicator_side side,
                              int16_t error);

#endif

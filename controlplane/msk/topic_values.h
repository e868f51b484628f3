/* topic_values - whether the values of a topic's configs were written as text or as JSON's numbers,
 * true and false. Kafka keeps text alone, and callers (Terraform) compare what DescribeTopic tells
 * with what they wrote, so it is told as it was written. Kept in the store as one document a topic
 * (store_resources), under its ARN: bare {name: true} of those that were no text. */
#ifndef KLAMM_CONTROLPLANE_MSK_TOPIC_VALUES_H
#define KLAMM_CONTROLPLANE_MSK_TOPIC_VALUES_H

#include "controlplane/call/call.h"

/* What the ARNs of a cluster's topics begin with, in the arena. */
const char *topic_values_arn(struct call *c, const struct cluster *cluster);

/* A number, true or false as Kafka's text; NULL: it is none of them. A new text. */
char *topic_values_text(const json_t *value);

/* Remembers what was written. `bare` has all names that the call has set, each with true when its
 * value was no text; NULL: none. `anew`: what was there before is forgotten. In a transaction. */
void topic_values_keep(struct store *s, const char *topic_arn, const json_t *bare, bool anew);
/* Forgets all topics whose ARN begins so. In a transaction. */
void topic_values_forget(struct store *s, const char *arn_prefix);

/* `configs` {name: text} as JSON's text, each value as it was written. A new text. */
char *topic_values_print(struct store *s, const char *topic_arn, const json_t *configs);

#endif

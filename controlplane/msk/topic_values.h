/* topic_values - remembers how callers wrote the values of a topic's configuration, so that DescribeTopic
 * can return them unchanged (api/rest/topic_spelling.h).
 *
 * The broker's value is authoritative: a spelling is returned only while it means the same. A topic that
 * needs one has a document in the store, under its ARN:
 *
 *   bare       {name: true} for values written as JSON numbers or booleans. They keep that type when a Kafka
 *              client changes them. Documents of earlier releases have only this member.
 *   spellings  {name: spelling} for values that would otherwise be returned differently
 *   writtenMs  the time of the last change
 *
 * The functions that change the store must be called in a transaction. */
#ifndef KLAMM_CONTROLPLANE_MSK_TOPIC_VALUES_H
#define KLAMM_CONTROLPLANE_MSK_TOPIC_VALUES_H

#include "controlplane/call/call.h"

enum {
    TOPIC_VALUES_BYTES_MAX = 8192,   /* per topic; a spelling that does not fit is not stored */
    TOPIC_VALUES_TOPICS_MAX = 20000, /* per cluster; the least recently written document makes room */
    TOPIC_VALUES_GRACE_MS = 600000,  /* how long a broker may be unaware of a new topic */
};

/* The common prefix of the ARNs of a cluster's topics, in the arena. */
const char *topic_values_arn(struct call *c, const struct cluster *cluster);

/* Records the `spellings` {name: spelling} that a broker has accepted; NULL means none. The spelling null
 * forgets a property. With `replace`, the topic's other properties are forgotten too. */
void topic_values_keep(struct store *s, const char *arn_prefix, const char *topic, const json_t *spellings,
                       bool replace, int64_t now_ms);

/* Forgets all topics of a cluster. */
void topic_values_forget(struct store *s, const char *arn_prefix);

/* Whether a topic has a document that should be removed if a broker does not know the topic. */
bool topic_values_is_removable(struct store *s, const char *topic_arn, int64_t now_ms);

/* One page of a cluster's topics, as a broker listed them. */
struct topic_listing {
    const char *prefix, *after; /* of the request; "" if absent */
    const json_t *topics;       /* [{name}], in ascending order */
    bool more;                  /* further pages follow */
};

/* Returns a new array with the ARNs of the removable documents whose topics should be in `listing` but are
 * not. Kafka clients have deleted those topics. */
json_t *topic_values_find_deleted(struct store *s, const char *arn_prefix,
                                  const struct topic_listing *listing, int64_t now_ms);

/* Returns the broker's `configs` {name: text} as the text of a JSON object, with each value as it was
 * written. Without `arrays`, an array is returned as the broker's string. The caller frees the result. */
char *topic_values_print(struct store *s, const char *topic_arn, const json_t *configs, bool arrays);

#endif

/* rules - decides what would go wrong with a replicator. Pure.
 *
 * Each function appends findings (api/doctor/finding.h), from the facts up to its step of survey.h. An error
 * means that records would be lost, repeated or not copied. Missing facts give FINDING_UNKNOWN. */
#ifndef KLAMM_REPLICATOR_CHECK_RULES_H
#define KLAMM_REPLICATOR_CHECK_RULES_H

#include "replicator/check/facts.h"

void rules_judge_clusters(const struct facts *f, json_t *out);
void rules_judge_selection(const struct facts *f, json_t *out);
void rules_judge_duplicates(const struct facts *f, json_t *out);
void rules_judge_topics(const struct facts *f, json_t *out);
void rules_judge_access(const struct facts *f, json_t *out);
void rules_judge_sizes(const struct facts *f, json_t *out);

/* The value that a setting will have at the target. INT64_MAX if it is unlimited or unknown. */
int64_t rules_predict_limit(const struct facts *f, const struct seen_topic *t, const char *name);
/* The codec of the stored copies. Returns false if it is that of each source batch. */
bool rules_predict_codec(const struct facts *f, const struct seen_topic *t, enum kf_codec *ret);

static inline const char *rules_name_side(enum replicator_side side)
{
    return side == REPLICATOR_SOURCE ? "source" : "target";
}

#endif

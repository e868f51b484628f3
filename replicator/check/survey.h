/* survey - gathers the facts of a check with blocking requests, in the order of the functions below.
 *
 * No request changes a cluster. That rules out FindCoordinator, which can create an internal topic. The
 * process runs one survey, and never frees it. */
#ifndef KLAMM_REPLICATOR_CHECK_SURVEY_H
#define KLAMM_REPLICATOR_CHECK_SURVEY_H

#include "replicator/check/facts.h"
#include "replicator/groups/topology.h"

struct survey {
    struct settings *settings;
    const char *data_dir;
    int64_t deadline_ms; /* monotonic */
    struct facts facts;
    struct arena arena;
    struct kf_cluster *sessions[REPLICATOR_SIDES];
    struct topology *topology;           /* NULL if survey_connect has failed, which ends the survey */
    struct map topics[REPLICATOR_SIDES]; /* struct seen_topic, by the name on that side */
};

void survey_connect(struct survey *s);
void survey_select_names(struct survey *s);
void survey_read_states(struct survey *s);
void survey_describe_topics(struct survey *s);
void survey_probe_access(struct survey *s);
void survey_sample_batches(struct survey *s);

#endif

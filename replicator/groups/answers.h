/* answers - answers the other threads' questions that need the runs (replicator/shared/board.h). */
#ifndef KLAMM_REPLICATOR_GROUPS_ANSWERS_H
#define KLAMM_REPLICATOR_GROUPS_ANSWERS_H

#include "replicator/groups/auditor.h"

/* A search for the target's own records. */
struct search {
    json_t *inquiries; /* that the auditor's pass is for */
    json_t *results;   /* as `ownRecords` */
    struct auditor auditor;
};

/* The zero struct is empty. The documents are replaced, and never modified. */
struct answers {
    json_t *origins;
    struct search for_topics, for_origins;
};

void answers_done(struct answers *a);
/* `questions` must be older than the round. Unless it `has_runs`, the source has state topics that cannot be
 * read, and every transactional record with the header counts as a loop. */
void answers_judge_origins(struct answers *a, struct round *r, struct topology *t, json_t *questions,
                           bool has_runs);
/* `inquiries` must be older than the round. Returns true if it needs more time. */
bool answers_find_own_records(struct search *a, struct round *r, struct topology *t, json_t *inquiries);

#endif

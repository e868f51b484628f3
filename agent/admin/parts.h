/* parts - partitions of topics, as a group or a reader has to do with them: who leads them, which
 * offsets they have at a time. */
#ifndef KLAMM_AGENT_ADMIN_PARTS_H
#define KLAMM_AGENT_ADMIN_PARTS_H

#include "agent/admin/work.h"
#include "common/map.h"

enum { PARTS_EARLIEST = -2, PARTS_LATEST = -1 }; /* times of ListOffsets */

struct part {
    const char *key; /* orders parts by topic, then by number */
    struct str topic;
    int32_t index;
    int32_t leader;     /* -1: none now */
    int16_t error;      /* what its leader has said last */
    int64_t committed;  /* -1: nothing */
    int64_t start, end; /* -1: not known */
    int64_t lag_ms;     /* -1: not known */
    const void *member; /* who has it, or NULL */
    bool chosen;
};

struct parts {
    struct part **v;
    size_t n;
    struct map by_key;
    bool committed_only; /* parts_offsets stops at the first open transaction */
};

void parts_done(struct parts *p);
/* That of the topic, which is kept as long as the work; a new one when it is not there yet. */
struct part *parts_get(struct work *w, struct parts *p, struct str topic, int32_t index);
/* NULL: it is not there. */
struct part *parts_find(struct work *w, const struct parts *p, struct str topic, int32_t index);
/* Sorts them by topic and index, as parts_offsets requires. */
void parts_sort(struct parts *p);
/* Orders them and finds their leaders. A topic that is gone leaves its parts without one. */
bool parts_lead(struct work *w, struct parts *p);
/* What `node` tells of one topic, and of all brokers. UNKNOWN_TOPIC_OR_PARTITION. */
bool parts_ask_topic(struct work *w, int32_t node, const char *topic,
                     const struct kf_metadata_response **ret);
/* All partitions of a topic, with their leaders. UNKNOWN_TOPIC_OR_PARTITION. */
bool parts_of_topic(struct work *w, const char *topic, struct parts *ret);
/* For each that has a leader the offset at `time`: of the first record that is not older,
 * PARTS_EARLIEST or PARTS_LATEST; -1: there is none. `ret` has room for p->n. */
bool parts_offsets(struct work *w, struct parts *p, int64_t time, int64_t *ret);

#endif

/* overwrite - decides whether a translated offset may replace a group's offset at the target. Pure. */
#ifndef KLAMM_REPLICATOR_GROUPS_OVERWRITE_H
#define KLAMM_REPLICATOR_GROUPS_OVERWRITE_H

#include "replicator/groups/translate.h"

/* An unchanged offset is committed again after this time, so that it does not expire. */
enum { OFFSET_REFRESH_MS = 60 * 60 * 1000 };

/* What the replicator remembers about one group and partition. It is stored before the commit is sent. */
struct note {
    int64_t written;  /* -1: nothing yet */
    int64_t replaced; /* what the target had before; -1 once `written` has been read back */
    int64_t written_ms;
    int64_t source; /* the source's offset when the note was made */
    uint32_t metadata_crc;
    bool is_confirmed; /* the commit has succeeded; not stored */
};

struct offset_facts {
    int64_t source;
    uint32_t metadata_crc; /* at the source */
    struct translation translation;
    bool is_two_way; /* the translation also skips no record that was written at the target */
    int64_t target; /* -1: none */
    uint32_t target_metadata_crc;
    bool has_consumers; /* at the target */
    int64_t now_ms;     /* wall clock */
};

enum overwrite_action {
    OVERWRITE_NOTHING,
    OVERWRITE_NOTE,   /* store the new note */
    OVERWRITE_COMMIT, /* store the new note, and then commit its `written` */
    OVERWRITE_CONFLICT, /* consumers have committed on both sides, and the source is further */
};

/* `note` is NULL if there is none. */
enum overwrite_action overwrite_decide(const struct note *note, const struct offset_facts *f,
                                       struct note *ret);
/* Whether `offset` at the note's target is the replicator's work rather than a consumer's. */
bool note_explains(const struct note *note, int64_t offset);

#endif

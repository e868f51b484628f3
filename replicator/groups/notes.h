/* notes - the format and the contents of partition 2 of a state topic. Pure.
 *
 * A key starts with the format version (1) and its kind:
 *
 *   'n'  partition, source topic, group   a note (overwrite.h)
 *   'm'  group                            the group belongs to the fixed selection
 *   'r'  group                            the group is released: it has passed a cutover check, and has not
 *                                         consumed at the source since; the value is an enum release
 *   't'  target topic id, source topic    the topic's producers have passed a cutover check
 *   'f'                                   the selection is complete; the value identifies its filter */
#ifndef KLAMM_REPLICATOR_GROUPS_NOTES_H
#define KLAMM_REPLICATOR_GROUPS_NOTES_H

#include "common/map.h"
#include "replicator/groups/overwrite.h"

enum release {
    RELEASE_NONE,
    RELEASE_PASSED = '1',
    RELEASE_MOVED = 'm',   /* it has also committed at the target */
    RELEASE_REWOUND = 'r', /* and then lost an offset there, which was replaced by the source's older one */
};

/* The zero struct is empty. */
struct notes {
    struct map offsets; /* encoded key -> struct note */
    struct map members, released; /* group name */
    struct map switched;
    bool has_selection;
    uint64_t filter_hash;
};

struct note_key {
    struct str group, topic;
    int32_t partition;
};

/* Records for one partition of a state topic, in order. The zero struct is empty. */
struct record_list {
    struct buf bytes;
};

/* A null `value` is a tombstone. */
void record_list_add(struct record_list *l, struct slice key, struct slice value);
/* `in` is a cursor over the list's bytes. Returns false after the last record. */
bool record_list_next(struct cursor *in, struct slice *ret_key, struct slice *ret_value);
void record_list_done(struct record_list *l);
#define OWNED_RECORDS __attribute__((cleanup(record_list_done))) struct record_list

void notes_done(struct notes *n);
/* Ignores the records of later releases. ERR_CORRUPT. */
err_t notes_apply(struct notes *n, struct slice key, struct slice value);
/* NULL if there is none. Valid until the next notes_apply. */
struct note *notes_find(const struct notes *n, struct note_key key);
/* As map_next, over the notes' keys. */
bool notes_next_key(const struct notes *n, size_t *at, struct note_key *ret);

static inline enum release notes_get_release(const struct notes *n, struct str group)
{
    return (enum release)(uintptr_t)map_get_str(&n->released, group);
}

bool notes_has_switch(const struct notes *n, struct str topic, const struct uuid *target_id);

/* These append a record. NULL and false delete. */
void notes_put_note(struct record_list *out, struct note_key key, const struct note *note);
void notes_put_member(struct record_list *out, struct str group, bool is_member);
void notes_put_release(struct record_list *out, struct str group, enum release release);
void notes_put_switch(struct record_list *out, struct str topic, const struct uuid *target_id);
void notes_put_selection(struct record_list *out, const uint64_t *filter_hash);

#endif

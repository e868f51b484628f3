/* tags - validates, adds, removes and lists the tags of a resource, by the rules of its service.
 *
 * Tags are stored as an object {key: value}. A key has 1 to 128 bytes, and a value at most 256. `old` may be
 * NULL and is never changed. Every result is a new value, also if the call is refused. */
#ifndef KLAMM_CONTROLPLANE_CALL_TAGS_H
#define KLAMM_CONTROLPLANE_CALL_TAGS_H

#include "controlplane/call/call.h"

struct tag_rules {
    const char *member;      /* of the request */
    const char *key, *value; /* the members of each item in a list of tags; NULL if requests have a map */
    unsigned max;
    const char *invalid;              /* the error's type */
    const char *too_many, *malformed; /* the types of these two errors; NULL: `invalid` */
    const char *reserved_message;     /* replaces the usual message for a key that begins with aws: */
    bool allows_reserved;
    bool ignores_case; /* a key replaces or removes its other spellings */
};

/* Returns `old` with the tags of `given`, which may be NULL. The limit applies to the result. */
json_t *tags_merge(struct call *c, const struct tag_rules *rules, const json_t *old, const json_t *given);
/* The same with the tags of the request. */
json_t *tags_add(struct call *c, const struct tag_rules *rules, const json_t *old);
/* Returns `old` without the keys in a list of strings. */
json_t *tags_remove_keys(const struct tag_rules *rules, const json_t *old, const json_t *keys);
/* Returns `old` without a list of tags. An item with a value removes only a tag that has this value. */
json_t *tags_remove_matching(const struct tag_rules *rules, const json_t *old, const json_t *items);
/* Returns the tags as a list of items. */
json_t *tags_list(const struct tag_rules *rules, const json_t *tags);

/* For a resource that is a document (documents.h) with the member `tags`. The result is borrowed. */
const json_t *tags_find(struct call *c, const char *arn);
/* Takes `tags` over, and stores them unless the call is refused. */
void tags_store(struct call *c, const char *arn, json_t *tags);
/* Add the request's tags, or remove its TagKeys. They do nothing if the call is already refused. */
void tags_tag_document(struct call *c, const struct tag_rules *rules, const char *arn);
void tags_untag_document(struct call *c, const struct tag_rules *rules, const char *arn);

#endif

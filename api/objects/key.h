/* key - the syntax of object keys, as object_store.h defines it. Valid keys need no escaping in a URL, in XML
 * or in a path. */
#ifndef KLAMM_API_OBJECTS_KEY_H
#define KLAMM_API_OBJECTS_KEY_H

#include "common/slice.h"

enum {
    OBJECT_SEGMENT_MAX = 255, /* the limit of a file name, in a directory and on some servers */
    OBJECT_DEPTH_MAX = 30,    /* sigv4_sign accepts 64 segments for the bucket, the prefix and the key */
};

/* Returns the length of the longest prefix of `text` that is a valid segment, or 0. */
size_t object_measure_segment(struct str text);
bool object_is_segment(struct str text);
bool object_is_key(struct str text);

#endif

/* remedy - suggests a fix for a failure of an object store. Pure.
 *
 * It works on the explanation instead of the error code, because one code covers several causes, and because
 * klammd receives only the explanation of a broker's failure. */
#ifndef KLAMM_API_OBJECTS_REMEDY_H
#define KLAMM_API_OBJECTS_REMEDY_H

/* `reason` is the `reterr` of a call of object_store.h. Returns one or two sentences, never NULL. */
const char *object_find_remedy(const char *reason);

#endif

/* restore_verdict - how the listing of restore points and both kinds of restore obtain and report a verdict
 * (controlplane/objects/points.h), so that they all agree. */
#ifndef KLAMM_CONTROLPLANE_ADMIN_RESTORE_VERDICT_H
#define KLAMM_CONTROLPLANE_ADMIN_RESTORE_VERDICT_H

#include "controlplane/call/call.h"
#include "controlplane/fleet/foresee.h"

/* Refuses the call, and returns false, if klammd has no object store. */
bool restore_require_store(struct call *c);
/* Returns the ID of a point of the query's folder, in the arena. */
const char *restore_format_id(struct call *c, const json_t *query, const json_t *point);
/* Returns the point's time as a new string. */
json_t *restore_format_time(const json_t *point);

/* Makes the query specific to the call's RESTORE_CHECK_TOKEN. Returns false if the call has none. */
bool restore_add_token(struct call *c, json_t *query);
/* Returns a borrowed verdict that is recent enough for a call that has not waited for it, or NULL. */
const json_t *restore_find_verdict(struct call *c, const json_t *query);
/* Starts a check unless there is such a verdict. `key` is the wrapped data key, or NULL. */
void restore_request_verdict(struct call *c, const json_t *query, const json_t *key);
/* Says why a verdict is not complete, and what to do instead. The text is in the arena. */
const char *restore_explain_verdict(struct call *c, const json_t *query, const json_t *verdict);
/* Returns a borrowed verdict that permits the restore. Otherwise it refuses the call, which may be handled
 * again after the check. */
const json_t *restore_require_verdict(struct call *c, const json_t *query, const json_t *key,
                                      bool is_partial);

/* Adds a sentence to the plan of a dry run, and to `warnings` unless that is NULL. */
void restore_add_risk(struct call *c, enum foresee_risk level, json_t *warnings, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Returns the new members that a response and an event have in common, and warns about the gaps. */
json_t *restore_describe_verdict(struct call *c, const json_t *query, const json_t *verdict,
                                 json_t *warnings);

/* Returns a new array with the ARNs of the restores from `folder` that have failed before they ever ran, so
 * that deleting them loses nothing. */
json_t *restore_list_failed(struct store *s, const char *folder);

/* Reads an optional boolean member of the request. May refuse the call. */
bool restore_read_flag(struct call *c, const char *member);
/* Refuses a name that no topic can have, and that of an internal topic. */
void restore_check_topic_name(struct call *c, const char *member, const char *name);

#endif

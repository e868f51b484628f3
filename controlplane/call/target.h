/* target - services on the same endpoint whose operation stands in the header X-Amz-Target.
 *
 * `POST /` with `<prefix>.<Operation>`, JSON 1.1, members in PascalCase, times in seconds. Every
 * refusal of a caller has status 400, its name in the body. */
#ifndef KLAMM_CONTROLPLANE_CALL_TARGET_H
#define KLAMM_CONTROLPLANE_CALL_TARGET_H

#include "controlplane/call/service.h"

/* Refuses with one of the service's own names. */
#define target_refuse(c, type, ...) call_refuse(c, 400, type, "", __VA_ARGS__)
#define target_bad(c, ...) target_refuse(c, "ValidationException", __VA_ARGS__)

/* A text of the body, borrowed. NULL: it is not there, or refused. */
const char *target_text(struct call *c, const char *member, bool required);
/* A whole number of the body from `min` to `max`; `otherwise` when it is not there, or refused. */
json_int_t target_number(struct call *c, const char *member, json_int_t min, json_int_t max,
                         json_int_t otherwise);
bool target_bool(struct call *c, const char *member, bool otherwise);
json_t *target_seconds(int64_t ms);

#endif

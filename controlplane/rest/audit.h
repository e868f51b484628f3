/* audit - who has asked for what: a line of JSON for every call that was answered, refused ones too.
 *
 *   {"time": "2026-12-24T06:17:01.234Z", "requestId": "...", "service": "kafka", "action":
 *    "UpdateSecurity", "principal": "arn:...", "accessKey": "AKIA...", "address": "10.0.0.7",
 *    "resource": "arn:...", "status": 200, "error": "...", "message": "..."}
 *
 * Members that nobody knows are absent: a call without a good signature has no principal. Nothing of a
 * request's body is in it. The file is opened for each line, so it may be moved away at any time. A dry run
 * has "dryRun": true. */
#ifndef KLAMM_CONTROLPLANE_REST_AUDIT_H
#define KLAMM_CONTROLPLANE_REST_AUDIT_H

#include "controlplane/call/call.h"
#include "controlplane/http/http.h"

/* `path` NULL: nobody asks for it. A line that cannot be written is told in klammd's log. */
void audit_call(const char *path, const struct http_request *r, const struct call *c);

/* Who a call is by, for the events of what it changes and, when it was refused for want of a
 * permission, for an event of its own. */
void audit_begin(const struct http_request *r, struct call *c);
void audit_end(struct call *c);

#endif

/* room - a klammd that can change nothing, its disk being full for example (store_trouble): a call that
 * stores nothing, such as AssumeRole, is answered, and any other is refused with 503 and the reason. */
#ifndef KLAMM_CONTROLPLANE_ROOM_H
#define KLAMM_CONTROLPLANE_ROOM_H

#include "controlplane/http/http.h"
#include "controlplane/store/store.h"

/* True: it has been refused, and answered. MSK's clients try again after that status. */
bool room_refuses(struct store *s, struct http_request *r);

/* Responds to GET /ready: with 200 if `trouble` is NULL, and otherwise with 503 and that reason. */
void room_answer_readiness(struct http_request *r, const char *trouble);

/* Whether the request may store something. */
bool room_is_change(const struct http_request *r);
/* Replies with status 500 or 503, in the protocol of the service that the request is for. */
void room_refuse(struct http_request *r, int status, const char *reason);

#endif

/* room - a klammd that can change nothing, its disk being full for example (store_trouble): a call that
 * stores nothing, such as AssumeRole, is answered, and any other is refused with 503 and the reason. */
#ifndef KLAMM_CONTROLPLANE_ROOM_H
#define KLAMM_CONTROLPLANE_ROOM_H

#include "controlplane/http/http.h"
#include "controlplane/store/store.h"

/* True: it has been refused, and answered. MSK's clients try again after that status. */
bool room_refuses(struct store *s, struct http_request *r);

#endif

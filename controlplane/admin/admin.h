/* admin - what calls have in common that an agent carries out in a cluster (api/agent/admin.h):
 * ACLs, quotas, groups, records.
 *
 * What a broker refuses is answered by Kafka's name for it, in front of the message and as
 * `kafkaError`: 404 where something is not there, 409 where it is in use, 503 where the same call
 * may succeed later, else 400. A dry run is the agent's: it looks and changes nothing, and the plan
 * has its answer as `result`. */
#ifndef KLAMM_CONTROLPLANE_ADMIN_ADMIN_H
#define KLAMM_CONTROLPLANE_ADMIN_ADMIN_H

#include "api/agent/admin.h"
#include "controlplane/call/call.h"

/* Of names that Kafka itself does not bound. */
enum { ADMIN_TEXT_MAX = 1024 };

/* Asks for `o` with the members of `with`, which is taken over; `finish` makes the answer. Nothing
 * when the call is refused already; refuses without a cluster that could be asked. */
void admin_ask(struct call *c, enum admin_operation o, json_t *with,
               void (*finish)(struct call *c, const json_t *answer));
/* False: the broker said no, and so has the call. */
bool admin_is_good(struct call *c, const json_t *answer);

/* maxResults and nextToken into `with`; nextToken of what was answered into c->answer. */
void admin_page(struct call *c, json_t *with);
void admin_page_end(struct call *c, const json_t *answer);

/* A member of `o` that must be a text of 1 to ADMIN_TEXT_MAX characters; NULL: it is not there, or
 * refused. `required`: refused when it is not there. */
const char *admin_text(struct call *c, const json_t *o, const char *member, bool required);
/* The query's parameter into `to`, when it is there; the same bounds. */
void admin_take_query(struct call *c, const char *name, json_t *to);

/* Where in a partition: one of position (earliest, latest), timestamp (ms since 1970, or ISO 8601)
 * and offset in `in`, as `time` and `offset` into `with`. None: refused when it is `required`, else
 * the latest. */
void admin_take_place(struct call *c, const json_t *in, bool required, json_t *with);
/* Digits alone, that fit. */
bool admin_number(struct str text, json_int_t *ret);

/* A line of the cluster's history; `detail` is taken over. Not of a dry run, nor on a full disk: the
 * broker has done it already, or was only asked. */
void admin_event(struct call *c, const char *type, json_t *detail, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

#endif

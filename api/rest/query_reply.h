/* query_reply - reads the XML response of a service that uses AWS's query protocol, such as IAM. No I/O. */
#ifndef KLAMM_API_REST_QUERY_REPLY_H
#define KLAMM_API_REST_QUERY_REPLY_H

#include <jansson.h>

#include "common/slice.h"

/* Returns a new object that maps the name of each element without children to its text. If a name is
 * repeated, the last one counts. Returns NULL for malformed XML and for a document with a DTD. */
json_t *query_reply_read(struct slice xml);

#endif

/* form - AWS's query protocol as JSON: a form comes in, XML goes out. Pure.
 *
 *   Tags.member.1.Key=a&Tags.member.1.Value=b    {"Tags": [{"Key": "a", "Value": "b"}]}
 *   {"User": {"Name": "a"}, "Names": ["b"]}      <User><Name>a</Name></User>
 *                                                <Names><member>b</member></Names>
 *
 * Every value that came in is text. An empty list comes as an empty text. */
#ifndef KLAMM_CONTROLPLANE_CALL_FORM_H
#define KLAMM_CONTROLPLANE_CALL_FORM_H

#include <jansson.h>

#include "common/buf.h"
#include "common/err.h"

enum { FORM_PAIRS_MAX = 2000, FORM_DEPTH_MAX = 8 };

/* An object, or NULL: `reterr` says what is wrong. Items of a list are sorted by their numbers, of
 * which some may be missing. */
json_t *form_read(struct str form, struct why *reterr);
/* Like form_read, with other limits on the number of parameters and on the parts of a name. */
json_t *form_read_limited(struct str form, unsigned pairs_max, unsigned depth_max, struct why *reterr);

/* The members of an object as elements, appended. Null ones are left out. */
void form_print(const json_t *answer, struct buf *ret);

/* XML text with its escapes, for any bytes; appended. */
void form_print_text(struct buf *b, struct str s);

#endif

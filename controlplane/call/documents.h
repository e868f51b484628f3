/* documents - what KMS and Secrets Manager keep of a thing: a document in the store under its ARN
 * (store/documents.h), which nobody changes in place. */
#ifndef KLAMM_CONTROLPLANE_CALL_DOCUMENTS_H
#define KLAMM_CONTROLPLANE_CALL_DOCUMENTS_H

#include "controlplane/call/target.h"
#include "controlplane/store/seal.h"

/* Borrowed; NULL: there is none. */
const json_t *document_find(struct call *c, const char *arn);
/* The ARNs that begin with `prefix`, ascending, in the arena. */
const char **document_list(struct call *c, enum document_kind kind, const char *prefix, size_t *ret_n);
/* The same for the keys of any object, which may be NULL. */
const char **document_list_keys(struct call *c, const json_t *object, const char *prefix, size_t *ret_n);
/* Whether a JSON array, which may be NULL, has an item equal to `value`. */
bool document_list_has(const json_t *list, const json_t *value);
/* Returns a copy without the member. */
json_t *document_copy_without(const json_t *document, const char *member);
/* A copy to change and put back; `members`, which is taken over, replace those of the same name. */
json_t *document_with(const json_t *document, json_t *members);
/* A random UUID with dashes, in the arena. */
const char *document_uuid(struct call *c);
/* An IAM ID: `prefix` followed by `digits` random characters from [A-Z2-7], in the arena. */
const char *entity_id(struct call *c, const char *prefix, unsigned digits);
/* `n` random characters from `alphabet`, in the arena. */
const char *document_make_random(struct call *c, const char *alphabet, size_t n);
/* A time as IAM and STS print it: ISO 8601, in whole seconds. */
json_t *entity_time(json_int_t ms);
/* Takes the document over. In a transaction of its own. */
void document_put(struct call *c, const char *arn, json_t *document);
void document_remove(struct call *c, const char *arn);
/* The same for a kind whose names are not ARNs. NULL removes the document. */
void document_put_as(struct call *c, enum document_kind kind, const char *name, json_t *document);

/* A page of a list that tells items with ascending keys: how many (member `most`), and the token of
 * the last page (member `token`), which is refused with `wrong`. */
bool document_page(struct call *c, const char *most, int limit, const char *token,
                   const char *wrong, struct page *ret);

/* Loads the key that seals stored keys and secrets, or refuses the call with the error `type`. */
bool document_load_sealing_key(struct call *c, const char *type, uint8_t ret[SEAL_KEY_BYTES]);

#endif

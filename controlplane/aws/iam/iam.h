/* iam - users, groups, roles, keys and policies as AWS IAM (2010-05-08) has them.
 *
 * A form comes in as JSON (controlplane/call/form.h), and the members of c->answer go out as XML. What is
 * kept of a thing stands in controlplane/store/access.h. A name is the same in any case. Refusals
 * have IAM's codes and sentences. For iam*.c and sts.c. */
#ifndef KLAMM_CONTROLPLANE_AWS_IAM_IAM_H
#define KLAMM_CONTROLPLANE_AWS_IAM_IAM_H

#include "api/iam/policy.h"
#include "controlplane/call/documents.h"
#include "controlplane/call/tags.h"
#include "controlplane/store/access.h"

/* What users, groups, roles and instance profiles have in common. */
struct entity_kind {
    const char *key;     /* in the store and in ARNs: "user" */
    const char *element; /* of answers, and what its members begin with: "User", "UserName" */
    const char *list;    /* "Users" */
    const char *prefix;  /* of its ids: "AIDA" */
    const char *quota;   /* "UsersPerAccount" */
    unsigned most;
    unsigned name_most;
    unsigned inline_most; /* characters of all its inline policies, without blanks */
    const struct tag_rules *tags; /* NULL: it has none */
};

extern const struct entity_kind entity_user, entity_group, entity_role, entity_profile,
    entity_policy;

typedef void (*iam_fn)(struct call *c, const struct entity_kind *k);

extern const struct aws_operation iam_operations[];

/* --- iam_entity.c: what all calls share --- */

#define entity_refuse(c, status, type, ...) call_refuse(c, status, type, "", __VA_ARGS__)
#define entity_invalid(c, ...) entity_refuse(c, 400, "ValidationError", __VA_ARGS__)
#define entity_missing(c, ...) entity_refuse(c, 404, "NoSuchEntity", __VA_ARGS__)
#define entity_conflict(c, ...) entity_refuse(c, 409, "DeleteConflict", __VA_ARGS__)
#define entity_full(c, ...) entity_refuse(c, 409, "LimitExceeded", __VA_ARGS__)

/* A text of the body, borrowed, with at most so many characters. NULL: not there, or refused. */
const char *entity_text(struct call *c, const char *member, unsigned most, bool required);
/* The same, of the characters that names have. */
const char *entity_name(struct call *c, const char *member, unsigned most, bool required);
/* Of Path or NewPath; `otherwise` when it is not there, or refused. */
const char *entity_path(struct call *c, const char *member, const char *otherwise);
json_int_t entity_number(struct call *c, const char *member, json_int_t min, json_int_t max,
                         json_int_t otherwise);
/* A policy's text, checked; NULL: refused. */
const char *entity_document(struct call *c, const char *member, enum iam_policy_kind kind);
/* Characters of a policy as quotas count them: without blanks. */
unsigned entity_size(const char *policy);

/* "UserName" of a kind, in the arena. */
const char *entity_member(struct call *c, const struct entity_kind *k, const char *suffix);
/* The one that the body's name names; NULL: refused. */
const json_t *entity_named(struct call *c, const struct entity_kind *k);
/* Returns the role with this ARN, or NULL. */
const json_t *entity_find_role(struct call *c, const char *arn);
/* Refuses when one has the name already. */
void entity_check_free(struct call *c, const struct entity_kind *k, const char *name);
/* Refuses when there are as many as there may be. */
void entity_check_quota(struct call *c, const struct entity_kind *k);
const char *entity_arn(struct call *c, const struct entity_kind *k, const json_t *document);

/* Returns its key in the store, in the arena, or NULL if `document` is NULL. */
const char *entity_key(struct call *c, const json_t *document);
/* In a transaction of its own. Takes `document` over. */
void entity_put(struct call *c, const struct entity_kind *k, json_t *document);
/* `document` with these members (taken over) in place of its own. */
void entity_change(struct call *c, const struct entity_kind *k, const json_t *document,
                   json_t *members);

json_t *entity_escaped(const char *policy);
/* As answers have it; `whole`: with tags and boundary, which lists leave out. */
json_t *entity_told(struct call *c, const struct entity_kind *k, const json_t *document,
                    bool whole);

/* Names of a kind, ascending, in the arena: keys of store_identities. */
const char **entity_names(struct call *c, const char *kind, size_t *ret_n);
/* MaxItems and Marker; entity_page_end says in the answer whether there is more. */
bool entity_page(struct call *c, struct page *ret);
void entity_page_end(struct call *c, const struct page *p);
/* A copy with or without it. */
json_t *entity_list_with(const json_t *list, const char *text);
json_t *entity_list_without(const json_t *list, const char *text);

/* --- the actions --- */

/* iam_make.c */
void iam_create(struct call *c, const struct entity_kind *k);
void iam_get(struct call *c, const struct entity_kind *k);
void iam_list(struct call *c, const struct entity_kind *k);
void iam_update(struct call *c, const struct entity_kind *k);
void iam_delete(struct call *c, const struct entity_kind *k);
/* iam_tags.c */
void iam_tag(struct call *c, const struct entity_kind *k);
void iam_untag(struct call *c, const struct entity_kind *k);
void iam_list_tags(struct call *c, const struct entity_kind *k);
/* iam_inline.c */
void iam_put_inline(struct call *c, const struct entity_kind *k);
void iam_get_inline(struct call *c, const struct entity_kind *k);
void iam_delete_inline(struct call *c, const struct entity_kind *k);
void iam_list_inline(struct call *c, const struct entity_kind *k);
/* iam_attach.c */
void iam_attach(struct call *c, const struct entity_kind *k);
void iam_detach(struct call *c, const struct entity_kind *k);
void iam_list_attached(struct call *c, const struct entity_kind *k);
void iam_put_boundary(struct call *c, const struct entity_kind *k);
void iam_delete_boundary(struct call *c, const struct entity_kind *k);
void iam_list_entities(struct call *c, const struct entity_kind *k);
/* iam_group.c */
void iam_add_user(struct call *c, const struct entity_kind *k);
void iam_remove_user(struct call *c, const struct entity_kind *k);
void iam_get_group(struct call *c, const struct entity_kind *k);
void iam_list_groups_of_user(struct call *c, const struct entity_kind *k);
/* iam_role.c */
void iam_update_role(struct call *c, const struct entity_kind *k);
void iam_update_description(struct call *c, const struct entity_kind *k);
void iam_update_trust(struct call *c, const struct entity_kind *k);
void iam_add_role(struct call *c, const struct entity_kind *k);
void iam_remove_role(struct call *c, const struct entity_kind *k);
void iam_list_profiles_of_role(struct call *c, const struct entity_kind *k);
/* iam_policy.c */
/* What PolicyArn names; NULL: refused. `own`: AWS's policies cannot be changed. */
const json_t *iam_policy_named(struct call *c, bool own);
/* Refuses one that is too long; NULL is fine. */
void iam_check_policy_size(struct call *c, const char *text);
void iam_create_policy(struct call *c, const struct entity_kind *k);
void iam_get_policy(struct call *c, const struct entity_kind *k);
void iam_list_policies(struct call *c, const struct entity_kind *k);
void iam_delete_policy(struct call *c, const struct entity_kind *k);
/* iam_versions.c */
void iam_create_version(struct call *c, const struct entity_kind *k);
void iam_get_version(struct call *c, const struct entity_kind *k);
void iam_list_versions(struct call *c, const struct entity_kind *k);
void iam_delete_version(struct call *c, const struct entity_kind *k);
void iam_set_default(struct call *c, const struct entity_kind *k);
/* iam_keys.c */
/* `user` is its entity_key. */
unsigned iam_count_keys(struct call *c, const char *user);
void iam_create_key(struct call *c, const struct entity_kind *k);
void iam_list_keys(struct call *c, const struct entity_kind *k);
void iam_update_key(struct call *c, const struct entity_kind *k);
void iam_delete_key(struct call *c, const struct entity_kind *k);
void iam_key_last_used(struct call *c, const struct entity_kind *k);

#endif

/* authorizer - what a node answers with: its rules, its ACLs, and a line in the log for who is refused.
 *
 * With authorizer.class.name each node has one a thread: broker and controller ask by themselves. */
#ifndef KLAMM_BROKER_SECURITY_AUTHORIZER_H
#define KLAMM_BROKER_SECURITY_AUTHORIZER_H

#include "broker/security/acl.h"
#include "common/err.h"

struct authorizer;

/* `super_users` and `allow_everyone` are the properties as the file has them, NULL when it has not.
 * ERR_INVALID names a super user that is none. */
err_t authorizer_new(const char *super_users, const char *allow_everyone, struct authorizer **ret,
                     struct why *reterr);
/* Principals of IAM are asked about by their policies (iam_guard.h), and by no ACL; without this they
 * may do nothing. `path`: klamm.iam.file; errors are those of iam_guard_new. */
err_t authorizer_read_iam(struct authorizer *a, const char *path, struct why *reterr);
/* Reloads the IAM file now, if there is one; see iam_guard_refresh. NULL is fine. */
err_t authorizer_refresh(struct authorizer *a);
/* NULL is fine. Always returns NULL. */
struct authorizer *authorizer_free(struct authorizer *a);
const struct acl_rules *authorizer_rules(const struct authorizer *a);

enum { HOST_TEXT_MAX = 48 };

/* An address of 4 or 16 bytes, as java.net.InetAddress has it. */
struct str host_text(const uint8_t *p, size_t n, char ret[HOST_TEXT_MAX]);

/* The client of a request. */
struct asker {
    struct authorizer *authorizer;
    const struct acls *acls;
    /* May be set after asker_init, for an asker that outlives `acls`: returns the current ones. */
    const struct acls *(*find_acls)(const void *owner);
    const void *acls_owner;
    struct acl_client who; /* its host is `host` */
    const char *api;       /* for the log */
    char host[HOST_TEXT_MAX];
};

/* `address` has 4 or 16 bytes. What `ret` has of texts is borrowed. */
void asker_init(struct asker *ret, struct authorizer *a, const struct acls *acls,
                struct str principal_type, struct str principal_name, const uint8_t *address,
                size_t address_n, const char *api);

/* A refusal is logged: each principal, operation and resource at most once a second. */
bool asker_may(const struct asker *a, enum acl_operation operation, enum acl_resource type,
               struct str name);
/* For what is only left out of an answer, or may be allowed by something else. */
bool asker_may_quietly(const struct asker *a, enum acl_operation operation, enum acl_resource type,
                       struct str name);
/* A bit for each operation that is allowed, of those that the type knows. */
int32_t asker_operations(const struct asker *a, enum acl_resource type, struct str name);

#endif

/* service - describes an AWS service to the code that all services share.
 *
 * That code reads c->service and never names a service. controlplane/rest/services has the descriptors, and
 * controlplane/rest/README.md explains how to add one. */
#ifndef KLAMM_CONTROLPLANE_CALL_SERVICE_H
#define KLAMM_CONTROLPLANE_CALL_SERVICE_H

#include "controlplane/call/call.h"

struct http_request;
struct model_member;
struct permission;
struct tag_rules;

enum aws_effect {
    AWS_CHANGES,   /* refused while klammd cannot store anything; a standby never forwards it twice */
    AWS_TRANSIENT, /* stores nothing, but counts as a change in a dry run */
    AWS_READS,     /* ignores the dry-run header */
};

struct aws_operation {
    const char *name; /* NULL ends a table */
    enum aws_effect effect;
    rest_fn handle;               /* NULL: a route that klamm refuses by name */
    const char *method, *pattern; /* REST-JSON only: "GET", "/v1/clusters/{}" */
    const char *note;    /* for the manual: the purpose of klamm's own operation, or an AWS one's limits */
    const void *context; /* for a handler that serves several operations */
    bool discloses;      /* a read that returns secrets or credentials (rest/stale.h) */
};

/* The entries of a table. The arguments after the name are `handle` and the members that follow it. */
#define CHANGES(operation, ...) { .name = (operation), .effect = AWS_CHANGES, .handle = __VA_ARGS__ }
#define TRANSIENT(operation, ...) { .name = (operation), .effect = AWS_TRANSIENT, .handle = __VA_ARGS__ }
#define READS(operation, ...) { .name = (operation), .effect = AWS_READS, .handle = __VA_ARGS__ }

/* The names of the errors that are raised outside the handlers. */
struct aws_errors {
    const char *missing_signature, *incomplete_signature, *wrong_signature, *expired_token;
    const char *invalid_request, *no_dry_run;
    struct {
        int status;
        const char *type, *preamble; /* the preamble, if any, begins the message */
    } unknown_key, denied;
};

struct aws_protocol {
    /* Returns the operation that `decode` would find, or NULL. The request need not be authenticated. */
    const struct aws_operation *(*find_operation)(const struct aws_service *s, const struct http_request *r);
    /* Sets c->operation, c->action, c->body and the parameters, or refuses the call. */
    void (*decode)(struct call *c, const struct http_request *r);
    /* See controlplane/permissions/models.h. NULL if `decode` removes unknown members itself. */
    void (*filter)(struct call *c, const struct model_member *members);
    /* Sends the response or the refusal, which ends the request. */
    void (*reply)(struct http_request *r, const struct call *c);
    struct aws_errors errors;
};

/* When a call waits for the brokers to confirm its changes (controlplane/fleet/handing.h). */
enum aws_access {
    AWS_ACCESS_IF_STORED, /* if it has stored a document or an identity */
    AWS_ACCESS_ALWAYS,    /* also after any other change, because clusters and nodes count no changes */
    AWS_ACCESS_NEVER,     /* the service's resources grant no access */
};

struct aws_service {
    unsigned id; /* unique, and part of stored receipts, so it never changes */
    const char *signing_name, *title;
    const char *action_prefix; /* in IAM policies; NULL: the signing name */

    const struct aws_protocol *protocol;
    const char *target_prefix;  /* of X-Amz-Target, with the dot */
    const char *message_member; /* of a refusal in the target protocol */
    const char *xml_namespace;  /* of the query protocols */

    /* The error for a dry-run header that is not signed; NULL: SignatureDoesNotMatch. */
    const char *unsigned_dry_run;

    const struct aws_operation *operations;
    const struct permission *permissions;
    const struct model_member *models;
    const struct tag_rules *tags; /* needed only if a tag's members are not Key and Value */

    enum aws_access affects_access;
    bool has_dry_runs;          /* the handlers change nothing but c->store, or check c->dry */
    bool has_no_receipts;       /* see controlplane/rest/receipt.h */
    bool is_global;             /* accepts signatures for any region */
    bool refuses_user_sessions; /* the credentials of GetSessionToken */

    /* Optional hooks. */
    bool (*admit)(struct call *c); /* runs between the permission check and the handler; false: refused */
    void (*after_change)(struct call *c); /* after a call that has stored a document or an identity */
    void (*adapt_error)(struct call *c);  /* may change the type and the status of a refusal */
    void (*refuse_operation)(struct call *c, const char *name); /* words the refusal of a missing one */
};

/* Returns NULL if `name` is NULL or the service has no such operation. */
const struct aws_operation *service_find_operation(const struct aws_service *s, const char *name);
const char *service_get_action_prefix(const struct aws_service *s);
/* Returns the rest of the name of one of klamm's own operations, "ListNodes" for KlammListNodes; or NULL. */
const char *service_get_own_name(const char *operation);

#endif

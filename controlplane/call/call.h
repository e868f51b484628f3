/* call - one authenticated call of an API: its parameters in, its answer or refusal out. */
#ifndef KLAMM_CONTROLPLANE_CALL_CALL_H
#define KLAMM_CONTROLPLANE_CALL_CALL_H

#include <jansson.h>

#include "api/rest/members.h"
#include "common/arena.h"
#include "common/buf.h"
#include "common/err.h"
#include "controlplane/config/config.h"
#include "controlplane/fleet/agents.h"
#include "controlplane/objects/checks.h"
#include "controlplane/store/store.h"

/* The last sentence of a refusal of a service or an operation that klamm does not have. */
#define CALL_SEE_GUIDE "See docs/guides/terraform-aws.md for what is supported and how to replace the rest."

enum { CALL_PARAMETERS_MAX = 3 };

struct aws_operation;
struct aws_service;
struct caller;
struct later;
struct wire_format;

struct call {
    struct store *store;
    const struct config *config;
    struct fleet *fleet;
    struct metric_history *metrics;
    struct log_service *logs;
    struct alarms *alarms;
    struct member *member;        /* controlplane/ha/member.h; NULL in a single klammd */
    struct arena *arena;          /* dies with the call */
    int64_t now_ms;
    const struct aws_service *service; /* named by the signature's scope (service.h) */
    const char *other_service;    /* if set, replaces `service`: one that klamm lacks (rest/unsupported.h) */
    struct str access_key;        /* whose signature was found good */
    const struct caller *caller;  /* whose key that is (caller.h) */
    const char *source_ip;        /* where the call came from */
    const char *user_agent, *referer; /* HTTP headers, or NULL */
    const char *view;             /* the header of api/rest/view.h, or NULL */
    bool secure;                  /* by TLS */
    struct str parameters[CALL_PARAMETERS_MAX]; /* of the path, unescaped */
    struct str query;             /* still escaped: call_query */
    json_t *body;                 /* an object, empty when the request had no body */
    const struct aws_operation *operation; /* NULL: none was found */
    const char *action;           /* its name in the request, also if klamm lacks it; may be NULL */
    bool is_stale;                /* the store may be out of date (rest/stale.h) */
    bool dry;                     /* only the plan is asked for (dry.h) */
    struct store *fork;           /* what a dry call changes in place of the store; NULL: none */

    /* What a broker of `asked` has to tell first, or all agents when that is NULL (fleet/exam.h);
     * `finish` makes the answer of it. NULL: nothing. */
    struct cluster *asked; /* may be gone when `finish` runs */
    const char *arn_prefix; /* of what is answered */
    struct ask ask;
    json_t *given;          /* what was asked for, for `finish`; or NULL */
    enum ask_action asked_for; /* of it, when it is gone to the fleet */
    void (*finish)(struct call *c, const json_t *answer);
    void (*dry_finish)(struct call *c, const json_t *answer); /* that of the operation itself */

    /* If set, this node's agent gets `ask` instead: an examination by a task (api/agent/tasks.h). */
    struct node *asked_node;

    /* If set, `finish` gets the results of a check of this node instead (fleet/nodes/node_check.h). In a dry
     * run, `answer` already holds the plan by then. */
    const char *checked_node;
    const json_t *checked_accepted; /* part of `body`, or NULL */

    /* Even if the call only grants access, the answer waits until this cluster's agents have written its
     * files. May be NULL. Calls that take access away wait without it (controlplane/fleet/handing.h). */
    const struct cluster *handed;

    /* A handler that needs a test of the object store sets `object_check` and changes nothing. The whole
     * request is then handled again, with `object_checked`. A timeout of 0 means that no test is needed. */
    struct object_check_request object_check;
    const struct object_check_result *object_checked; /* valid only until the handler returns */

    /* The same for checks of restore points: a list of queries (controlplane/objects/verdicts.h), or NULL. */
    json_t *awaited_checks;
    bool has_waited;

    /* What the changes to the store do not show, for the plan of a dry run: {risks: [{level, text}], bytes},
     * or NULL. `level` is an enum foresee_risk. The plan then also has the answer, as `result`. */
    json_t *plan_notes;

    struct later *later; /* set while the answer is deferred (later.h) */

    /* The answer. */
    const struct wire_format *wire; /* of CloudWatch alone, in the arena */
    int status;                   /* 200 unless set */
    json_t *answer;               /* NULL: no body */
    struct buf xml;               /* of EC2, STS and IAM: what stands inside of the answer */
    json_t *default_group;        /* of EC2 alone (ec2_groups.c) */
    const char *error_type;       /* set by call_refuse */
    const char *kafka_error;      /* what a broker has refused it by, or NULL (admin.h) */
    char invalid_parameter[64];
    struct {
        char text[REASONS_BYTES];
    } why;                        /* a sentence for each refusal */
};

/* Sets c->answer or refuses. A store that fails to commit is ERR_IO: klammd stops. */
typedef void (*rest_fn)(struct call *c);

/* Refuses: status, error shape, the member or parameter that is wrong ("" for none), the sentence. What is
 * refused further for the same error is said as well, so that all that is wrong comes at once; of another
 * error the first one counts. */
void call_refuse(struct call *c, int status, const char *type, const char *parameter,
                 const char *format, ...) __attribute__((format(printf, 5, 6)));
#define call_bad(c, parameter, ...)                                                                \
    call_refuse(c, 400, "BadRequestException", parameter, __VA_ARGS__)
#define call_not_found(c, ...) call_refuse(c, 404, "NotFoundException", __VA_ARGS__)
#define call_conflict(c, ...) call_refuse(c, 409, "ConflictException", __VA_ARGS__)
static inline bool call_refused(const struct call *c)
{
    return c->error_type != NULL;
}
/* Returns the message of a refusal as a new JSON string. */
json_t *call_format_reason(const struct call *c);

/* The unescaped value of a query parameter in the arena, or null. The n-th of several. */
struct str call_query(struct call *c, const char *name, unsigned n);

/* The cluster of the path's first parameter; refuses with NotFoundException or a bad ARN. */
struct cluster *call_cluster(struct call *c);

/* Commits; when that fails klammd stops: what is in memory cannot be believed. */
void call_commit(struct call *c);

/* maxResults and nextToken: how a list is cut into pages. Keys ascend over a list, numbers by their value,
 * all else by its bytes. A token has the last one that was told, so it holds when that item is gone. */
struct page {
    int max;             /* 1 to 100 */
    struct str after;    /* key of the last item of the page before, null at the beginning */
    int taken;
    const char *last;    /* key of the last item taken */
    bool more;
    const char *token;   /* the answer's member for the token; NULL: nextToken */
};
/* Refuses a maxResults or nextToken that klammd did not make. */
bool call_page(struct call *c, struct page *ret);
/* For every item in order: take it? */
bool page_take(struct page *p, const char *key);
/* Sets nextToken in the answer when there is more. */
void page_end(struct call *c, const struct page *p);
/* The key of an operation in a list with the newest first, of which `left` are told yet with this one. */
const char *page_key_newest(struct call *c, unsigned left);

/* What page tokens are made of: the key of the last item. False: not one that this service gave. */
bool page_token_parse(struct call *c, struct str token, struct str *ret_key);
json_t *page_token_print(const char *key);

/* Returns the pagination key of a cluster (struct page), in the arena. */
const char *rest_cluster_key(struct call *c, const struct cluster *cluster);
/* A random UUID with MSK's "-1" behind it, in the arena. */
char *rest_new_uuid(struct arena *a);

/* ISO 8601 with milliseconds, as MSK prints times. */
json_t *json_time(int64_t ms);

#endif

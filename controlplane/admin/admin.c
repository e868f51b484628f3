#include "controlplane/admin/admin.h"

#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

#include "api/iam/value.h"
#include "controlplane/store/event.h"

enum { SENTENCE_BYTES = 1024 };

static const struct {
    const char *error;
    int status;
} refusals[] = {
    { "GROUP_ID_NOT_FOUND", 404 },
    { "RESOURCE_NOT_FOUND", 404 },
    { "UNKNOWN_TOPIC_OR_PARTITION", 404 },
    { "UNKNOWN_TOPIC_ID", 404 },
    { "NON_EMPTY_GROUP", 409 },
    { "GROUP_SUBSCRIBED_TO_TOPIC", 409 },
    { "REBALANCE_IN_PROGRESS", 409 },
    { "REASSIGNMENT_IN_PROGRESS", 409 },
    { "UNKNOWN_MEMBER_ID", 409 },
    { ASK_UNREACHABLE, 503 },
    { "REQUEST_TIMED_OUT", 503 },
    { "NOT_CONTROLLER", 503 },
    { "BROKER_NOT_AVAILABLE", 503 },
    { "LEADER_NOT_AVAILABLE", 503 },
    { "NOT_LEADER_OR_FOLLOWER", 503 },
    { "COORDINATOR_NOT_AVAILABLE", 503 },
    { "COORDINATOR_LOAD_IN_PROGRESS", 503 },
    { "NOT_COORDINATOR", 503 },
    { "THROTTLING_QUOTA_EXCEEDED", 503 },
};

static const char *type_of(int status)
{
    return status == 404   ? "NotFoundException"
           : status == 409 ? "ConflictException"
           : status == 503 ? "ServiceUnavailableException"
                           : "BadRequestException";
}

bool admin_is_good(struct call *c, const json_t *answer)
{
    const char *error = json_string_value(json_object_get(answer, "error"));
    const char *message = json_string_value(json_object_get(answer, "message"));
    int status = 400;

    if (!error)
        return true;
    for (unsigned i = 0; i < ARRAY_LEN(refusals); i++)
        if (strcmp(error, refusals[i].error) == 0)
            status = refusals[i].status;
    c->kafka_error = arena_printf(c->arena, "%s", error);
    call_refuse(c, status, type_of(status), "", "%s: %s", error, message ? message : error);
    return false;
}

void admin_ask(struct call *c, enum admin_operation o, json_t *with,
               void (*finish)(struct call *c, const json_t *answer))
{
    struct cluster *cluster = call_refused(c) ? NULL : call_cluster(c);

    if (cluster && (cluster->state == CLUSTER_CREATING || cluster->state == CLUSTER_FAILED ||
                    cluster->state == CLUSTER_DELETING))
        call_bad(c, "clusterArn", "You can't perform this operation on a cluster in %s state.",
                 store_cluster_state_name(cluster->state));
    if (call_refused(c)) {
        json_decref(with);
        return;
    }
    json_object_set_new(with, "operation", json_string(admin_operation_name(o)));
    c->asked = cluster;
    c->ask = (struct ask){ .action = ASK_ADMIN, .with = with };
    c->asked_for = ASK_ADMIN;
    c->finish = finish;
}

/* --- pages --- */

void admin_page(struct call *c, json_t *with)
{
    struct page page;

    if (!call_page(c, &page))
        return;
    json_object_set_new(with, "max", json_integer(page.max));
    if (page.after.p &&
        json_object_set_new(with, "after", json_stringn(page.after.p, page.after.n)))
        call_bad(c, "nextToken",
                 "nextToken: the pagination token is not valid. Use the token from the previous response.");
}

void admin_page_end(struct call *c, const json_t *answer)
{
    const char *last = json_string_value(json_object_get(answer, "last"));

    if (last && json_is_true(json_object_get(answer, "more")))
        json_object_set_new(c->answer, "nextToken", page_token_print(last));
}

/* --- texts --- */

static bool has_good_length(struct call *c, const char *name, size_t n)
{
    if (n < 1 || n > ADMIN_TEXT_MAX)
        call_bad(c, name, "%s: must have 1 to %d characters.", name, ADMIN_TEXT_MAX);
    return n >= 1 && n <= ADMIN_TEXT_MAX;
}

const char *admin_text(struct call *c, const json_t *o, const char *member, bool required)
{
    const json_t *in = json_object_get(o, member);

    if (!in || json_is_null(in)) {
        if (required)
            call_bad(c, member, "The request is missing a required parameter: %s.", member);
        return NULL;
    }
    if (!json_is_string(in)) {
        call_bad(c, member, "%s: must be a string.", member);
        return NULL;
    }
    return has_good_length(c, member, json_string_length(in)) ? json_string_value(in) : NULL;
}

void admin_take_query(struct call *c, const char *name, json_t *to)
{
    struct str value = call_query(c, name, 0);

    if (value.p && has_good_length(c, name, value.n) &&
        json_object_set_new(to, name, json_stringn(value.p, value.n)))
        call_bad(c, name, "%s: must be valid UTF-8.", name);
}

/* --- places in a partition --- */

bool admin_number(struct str text, json_int_t *ret)
{
    *ret = 0;
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] < '0' || text.p[i] > '9' || __builtin_mul_overflow(*ret, 10, ret) ||
            __builtin_add_overflow(*ret, text.p[i] - '0', ret))
            return false;
    return text.n > 0;
}

static void take_position(struct call *c, const json_t *in, json_t *with)
{
    const char *text = json_string_value(in);
    bool latest = text && strcasecmp(text, "latest") == 0;

    if (!text || (!latest && strcasecmp(text, "earliest") != 0))
        call_bad(c, "position", "position: must be 'earliest' or 'latest'.");
    json_object_set_new(with, "time", json_integer(latest ? -1 : -2));
}

static void take_timestamp(struct call *c, const json_t *in, json_t *with)
{
    int64_t ms = json_integer_value(in);
    bool text = json_is_string(in) && strchr(json_string_value(in), '-');

    if ((!json_is_integer(in) && !(text && iam_date_read(str_of(json_string_value(in)), &ms))) ||
        ms < 0)
        call_bad(c, "timestamp",
                 "timestamp: must be milliseconds since the Unix epoch, or a time such as "
                 "2026-12-24T18:00:00Z.");
    json_object_set_new(with, "time", json_integer(ms));
}

void admin_take_place(struct call *c, const json_t *in, bool required, json_t *with)
{
    const json_t *position = json_object_get(in, "position"),
                 *timestamp = json_object_get(in, "timestamp"),
                 *offset = json_object_get(in, "offset");
    int n = (position != NULL) + (timestamp != NULL) + (offset != NULL);

    if (n > 1 || (required && !n))
        call_bad(c, "position", "Specify exactly one of position, timestamp or offset.");
    else if (position)
        take_position(c, position, with);
    else if (timestamp)
        take_timestamp(c, timestamp, with);
    else if (!offset)
        json_object_set_new(with, "time", json_integer(-1));
    else if (json_is_integer(offset) && json_integer_value(offset) >= 0)
        json_object_set(with, "offset", (json_t *)(uintptr_t)offset);
    else
        call_bad(c, "offset", "offset: must be a non-negative integer.");
}

void admin_event(struct call *c, const char *type, json_t *detail, const char *format, ...)
{
    const struct cluster *cluster = store_cluster(c->store, c->parameters[0]);
    char sentence[SENTENCE_BYTES];
    va_list ap;

    if (c->dry || !cluster || !store_has_room(c->store)) {
        json_decref(detail);
        return;
    }
    va_start(ap, format);
    (void)vsnprintf(sentence, sizeof(sentence), format, ap);
    va_end(ap);
    store_begin(c->store);
    store_put_event(c->store, cluster->arn, type, detail, "%s", sentence);
    call_commit(c);
}

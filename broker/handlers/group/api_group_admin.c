#include "api/kafka/msg/consumer_group_describe.h"
#include "api/kafka/msg/delete_groups.h"
#include "api/kafka/msg/describe_groups.h"
#include "api/kafka/msg/list_groups.h"

#include <ctype.h>

#include "broker/handlers/group/group_ask.h"
#include "broker/handlers/group/handlers.h"

typedef struct kf_list_groups_response_listed_group listed;

void api_describe_groups(struct broker *b, struct request *r)
{
    struct kf_describe_groups_request *q = REQUEST_DECODE(r, kf_describe_groups_request);

    if (q)
        group_ask_descriptions(b, r, GROUP_DESCRIBE, q->groups, q->groups_n,
                               q->include_authorized_operations);
}

static void reply_deleted(struct group_asks *all)
{
    struct kf_delete_groups_response *m = MESSAGE_NEW(all->r->arena, kf_delete_groups_response);

    KF_ALLOC_ARRAY(all->r->arena, m->results, all->n);
    for (int32_t i = 0; i < all->n; i++)
        m->results[i] =
            *(const struct kf_delete_groups_response_deletable_group_result *)all->asks[i]
                 .call.response;
    request_reply(all->r, &kf_delete_groups_response_schema, m);
}

/* Groups whose state at share coordinators could not be deleted stay. */
static void delete_all(struct broker *b, struct request *r, const int16_t *errors, void *ctx)
{
    const struct kf_delete_groups_request *q = ctx;
    struct group_asks *all = group_asks_new(b, r, GROUP_DELETE, q->groups_names_n);

    all->done = reply_deleted;
    for (int32_t i = 0; i < all->n; i++) {
        all->asks[i].call.group_id = q->groups_names[i];
        all->asks[i].refused = errors[i] == KF_ERR_COORDINATOR_NOT_AVAILABLE ? errors[i] : 0;
    }
    group_asks_begin(all);
}

void api_delete_groups(struct broker *b, struct request *r)
{
    struct kf_delete_groups_request *q = REQUEST_DECODE(r, kf_delete_groups_request);

    if (q)
        share_forget_groups(b, r, q->groups_names, q->groups_names_n, delete_all, q);
}

void api_consumer_group_describe(struct broker *b, struct request *r)
{
    struct kf_consumer_group_describe_request *q =
        REQUEST_DECODE(r, kf_consumer_group_describe_request);

    if (q)
        group_ask_descriptions(b, r, GROUP_CONSUMER_DESCRIBE, q->group_ids, q->group_ids_n,
                               q->include_authorized_operations);
}

/* Upper and lower case are one: the tools write states as they like. */
static bool same_word(struct str a, struct str b)
{
    if (a.n != b.n)
        return false;
    for (size_t i = 0; i < a.n; i++)
        if (tolower((unsigned char)a.p[i]) != tolower((unsigned char)b.p[i]))
            return false;
    return true;
}

/* There are only a few states and types, so the filter is searched once for each. */
struct word_filter {
    const struct str *words;
    int32_t n;
    struct map results; /* word -> &matched or &unmatched */
};

static bool wanted(struct word_filter *f, const char *word)
{
    static char matched, unmatched;
    char *result = f->n <= 0 ? &matched : map_get_str(&f->results, str_of(word));

    if (result)
        return result == &matched;
    result = &unmatched;
    for (int32_t i = 0; i < f->n; i++)
        if (same_word(f->words[i], str_of(word)))
            result = &matched;
    (void)map_set(&f->results, word, strlen(word), result);
    return result == &matched;
}

static void put_listed(struct request *r, const struct group_listing *in, listed *out)
{
    out->group_id = arena_str(r->arena, in->id);
    out->protocol_type = arena_str(r->arena, in->protocol_type);
    out->group_state = str_of(in->state);
    out->group_type = str_of(in->type);
}

static void list_all(struct broker *b, struct request *r, const struct kf_list_groups_request *q,
                     struct kf_list_groups_response *m)
{
    struct word_filter states = { .words = q->states_filter, .n = q->states_filter_n };
    struct word_filter types = { .words = q->types_filter, .n = q->types_filter_n };
    struct groups_walk at = { 0 };
    struct group_listing in;
    size_t n = 0;

    while (groups_next(b, &at, &in))
        n++;
    m->groups = arena_array(r->arena, n, sizeof(*m->groups));
    for (at = (struct groups_walk){ 0 }; groups_next(b, &at, &in);)
        if (wanted(&states, in.state) && wanted(&types, in.type))
            put_listed(r, &in, &m->groups[m->groups_n++]);
    map_done(&states.results);
    map_done(&types.results);
}

/* Groups that are still being loaded are missing: the error says so, as Kafka's does. */
void api_list_groups(struct broker *b, struct request *r)
{
    struct kf_list_groups_request *q = REQUEST_DECODE(r, kf_list_groups_request);
    struct kf_list_groups_response *m;

    if (!q)
        return;
    m = MESSAGE_NEW(r->arena, kf_list_groups_response);
    if (groups_any_loading(b))
        m->error_code = KF_ERR_COORDINATOR_LOAD_IN_PROGRESS;
    else
        list_all(b, r, q, m);
    request_reply(r, &kf_list_groups_response_schema, m);
}

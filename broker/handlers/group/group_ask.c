#include "broker/handlers/group/group_ask.h"

#include <arpa/inet.h>
#include <stdio.h>

#include "api/kafka/fields.h"

/* As Java's InetAddress.toString: a slash, IPv6 in eight groups without zeroes in front. */
static struct str client_host(const struct request *r)
{
    const uint8_t *p = r->peer_address;

    if (r->peer_address_n == 4)
        return str_of(arena_printf(r->arena, "/%u.%u.%u.%u", p[0], p[1], p[2], p[3]));
    return str_of(arena_printf(r->arena, "/%x:%x:%x:%x:%x:%x:%x:%x", p[0] << 8 | p[1],
                               p[2] << 8 | p[3], p[4] << 8 | p[5], p[6] << 8 | p[7],
                               p[8] << 8 | p[9], p[10] << 8 | p[11], p[12] << 8 | p[13],
                               p[14] << 8 | p[15]));
}

struct group_asks *group_asks_new(struct broker *b, struct request *r, enum group_api api,
                                  int32_t n)
{
    struct group_asks *all = arena_new(r->arena, struct group_asks);
    struct str host = client_host(r);

    all->b = b;
    all->r = r;
    all->n = n;
    all->asks = arena_array(r->arena, (size_t)n, sizeof(*all->asks));
    for (int32_t i = 0; i < n; i++)
        all->asks[i].call = (struct group_call){
            .api = api,
            .version = r->api_version,
            .arena = r->arena,
            .client_id = r->client_id,
            .client_host = host,
        };
    return all;
}

static void answered(struct group_ask *a)
{
    struct group_asks *all = a->ctx;

    if (--all->open == 0 && !all->asking)
        all->done(all);
}

static void cancelled(struct request *r)
{
    struct group_asks *all = r->parked;

    repeats_done(&all->repeats);
    for (int32_t i = 0; i < all->asked; i++)
        groups_ask_cancel(&all->asks[i]);
}

static bool ask_next(struct request_steps *s)
{
    struct group_asks *all = container_of(s, struct group_asks, steps);
    struct group_ask *a;

    if (all->asked == all->n)
        return false;
    a = &all->asks[all->asked];
    if (all->prepare)
        all->prepare(all, all->asked);
    if (all->n > 1 && !a->refused &&
        !repeats_admit(&all->repeats, a->call.group_id.p, a->call.group_id.n, all->r->arena->used))
        a->refused = KF_ERR_INVALID_REQUEST;
    a->done = answered;
    a->ctx = all;
    all->asked++;
    groups_ask(all->b, a);
    return true;
}

static void finish_asking(struct request_steps *s)
{
    struct group_asks *all = container_of(s, struct group_asks, steps);

    repeats_done(&all->repeats);
    all->asking = false;
    if (!all->open)
        all->done(all);
}

void group_asks_begin(struct group_asks *all)
{
    all->r->parked = all;
    all->r->cancelled = cancelled;
    all->open = all->n;
    all->asking = true;
    all->steps = (struct request_steps){ .step = ask_next, .finish = finish_asking };
    request_steps_run(&all->steps, all->b->loop, all->r);
}

void group_ask_one(struct broker *b, struct request *r, enum group_api api, struct str group_id,
                   const void *request, void (*done)(struct group_asks *all))
{
    struct group_asks *all = group_asks_new(b, r, api, 1);

    all->asks[0].call.group_id = group_id;
    all->asks[0].call.request = request;
    all->done = done;
    group_asks_begin(all);
}

void group_asks_reply(struct group_asks *all)
{
    request_reply(all->r, kf_api(all->r->api_key)->response, all->asks[0].call.response);
}

static void reply_descriptions(struct group_asks *all)
{
    const struct kf_schema *s = kf_api(all->r->api_key)->response;
    const struct kf_field *list = kf_find_field(s, "groups");
    size_t size = kf_element_size(list);
    uint8_t *m = message_new(all->r->arena, s, s->size);
    uint8_t *groups = arena_array(all->r->arena, (size_t)all->n, size);

    for (int32_t i = 0; i < all->n; i++)
        memcpy(groups + (size_t)i * size, all->asks[i].call.response, size);
    *(void **)(void *)(m + list->offset) = groups;
    *(int32_t *)(void *)(m + list->count_offset) = all->n;
    request_reply(all->r, s, m);
}

void group_ask_descriptions(struct broker *b, struct request *r, enum group_api api, const struct str *ids,
                            int32_t n, bool operations)
{
    struct group_asks *all = group_asks_new(b, r, api, n);

    for (int32_t i = 0; i < n; i++) {
        all->asks[i].call.group_id = ids[i];
        all->asks[i].call.operations = operations;
    }
    all->done = reply_descriptions;
    group_asks_begin(all);
}

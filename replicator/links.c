#include "replicator/links.h"

#include <stdio.h>

#include "common/invariant.h"
#include "common/limits.h"
#include "common/map.h"

enum { CONNECT_MS = 5000, BACKOFF_MS = 50, BACKOFF_MS_MAX = 1000, IDLE_MS = 300000, KEY_BYTES = 320 };

struct link {
    struct links *links;
    struct list node;
    char key[KEY_BYTES];
    enum replicator_side side;
    struct kf_channel *channel; /* NULL between attempts */
    bool was_up;
    err_t failure; /* of the last attempt to connect */
    struct why reason;
    int64_t retry_at_ms, backoff_ms, used_ms;
};

struct links {
    struct transport transport;
    struct loop *loop;
    struct board *board;
    struct loop_task *changed;
    struct map by_key;
    struct list all;
};

static struct link *get_link(struct links *l, const struct link_address *to)
{
    char key[KEY_BYTES];
    struct link *link;

    (void)snprintf(key, sizeof(key), "%d%d:%u:%s", to->side, to->lane, to->port, to->host);
    link = map_get(&l->by_key, key, strlen(key));
    if (!link) {
        link = mem_new(struct link);
        link->links = l;
        link->side = to->side;
        memcpy(link->key, key, strlen(key) + 1);
        map_set(&l->by_key, key, strlen(key), link);
        list_push(&l->all, &link->node);
    }
    link->used_ms = loop_now_ms(l->loop);
    return link;
}

static void handle_up(void *ctx)
{
    struct link *link = ctx;

    link->was_up = true;
    link->failure = ERR_OK;
    link->backoff_ms = 0;
    loop_defer(link->links->loop, link->links->changed);
}

static void handle_down(void *ctx, err_t e, const char *reason)
{
    struct link *link = ctx;
    struct links *l = link->links;

    /* Brokers close idle and expired connections, which says nothing about the next attempt. */
    if (!link->was_up)
        link->failure = why(&link->reason, e == ERR_AGAIN ? ERR_UNREACHABLE : e, "%s", reason);
    l->transport.failed_logins[link->side] += e == ERR_UNAUTHENTICATED;
    link->was_up = false;
    link->backoff_ms =
        link->backoff_ms * 2 < BACKOFF_MS_MAX ? link->backoff_ms * 2 + BACKOFF_MS : BACKOFF_MS_MAX;
    link->retry_at_ms = loop_now_ms(l->loop) + link->backoff_ms;
    link->channel = kf_channel_free(link->channel);
    loop_defer(l->loop, l->changed);
}

static void dial(struct link *link, const struct link_address *to)
{
    struct settings *settings = board_get_settings(link->links->board);
    struct kf_channel_options o = { .loop = link->links->loop,
                                    .host = to->host,
                                    .port = to->port,
                                    .security = settings->sides[to->side].security,
                                    .client_id = "klamm-replicator",
                                    .response_bytes_max = FETCH_RESPONSE_BYTES_MAX,
                                    .connect_timeout_ms = CONNECT_MS,
                                    .frees_buffers = true,
                                    .awaits_transfers = true,
                                    .up = handle_up,
                                    .down = handle_down,
                                    .ctx = link };
    struct why reason = { "" };
    err_t e = kf_channel_new(&o, &link->channel, &reason);

    settings_free(settings);
    if (e) {
        link->channel = NULL;
        handle_down(link, e, reason.text);
    }
}

static err_t connect_link(struct transport *t, const struct link_address *to, struct why *reterr)
{
    struct links *l = container_of(t, struct links, transport);
    struct link *link = get_link(l, to);

    if (!link->channel && link->retry_at_ms <= loop_now_ms(l->loop))
        dial(link, to);
    if (link->channel && kf_channel_is_up(link->channel))
        return ERR_OK;
    return link->failure ? why(reterr, link->failure, "%s", link->reason.text) : ERR_AGAIN;
}

static err_t call_link(struct transport *t, const struct link_address *to, const struct kf_call *call,
                       struct why *reterr)
{
    struct link *link = get_link(container_of(t, struct links, transport), to);

    INVARIANT(link->channel);
    return kf_channel_call(link->channel, call, reterr);
}

static bool take_input(struct transport *t, const struct link_address *to, const uint8_t *inside,
                       struct buf *ret)
{
    struct link *link = get_link(container_of(t, struct links, transport), to);

    return link->channel && kf_channel_take_input(link->channel, inside, ret);
}

struct links *links_new(struct loop *loop, struct board *board, struct loop_task *changed)
{
    struct links *l = mem_new(struct links);

    *l =
        (struct links){ .transport = { .connect = connect_link, .call = call_link, .take_input = take_input },
                        .loop = loop,
                        .board = board,
                        .changed = changed };
    list_init(&l->all);
    return l;
}

static void close_links(struct links *l, int64_t used_before_ms)
{
    list_each_item (link, &l->all, struct link, node) {
        if (link->used_ms >= used_before_ms)
            continue;
        map_remove(&l->by_key, link->key, strlen(link->key));
        list_remove(&link->node);
        kf_channel_free(link->channel);
        mem_free(link);
    }
}

struct links *links_free(struct links *l)
{
    if (!l)
        return NULL;
    close_links(l, INT64_MAX);
    map_done(&l->by_key);
    mem_free(l);
    return NULL;
}

struct transport *links_transport(struct links *l)
{
    return &l->transport;
}

void links_close_idle(struct links *l)
{
    close_links(l, loop_now_ms(l->loop) - IDLE_MS);
}

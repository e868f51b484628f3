#include <stdlib.h>

#include "replicator/copy/copier_internal.h"

enum { FAST_MS = 1000, SLOW_MS = 2500 };

struct request *request_new(struct copier *c, struct broker *broker,
                            void (*handle)(struct request *, const void *, const char *))
{
    struct request *r = mem_new(struct request);

    *r = (struct request){ .copier = c, .handle = handle, .broker = broker, .life = c->transaction.life };
    r->sent_ms = c->now_ms;
    list_push(&c->requests, &r->node);
    return r;
}

void request_add(struct request *r, struct partition *p)
{
    size_t n = r->partitions_n;

    if (!(n & (n - 1)))
        r->partitions = (struct partition **)mem_resize_array((void *)r->partitions, n ? 2 * n : 1,
                                                              sizeof(struct partition *));
    r->partitions[r->partitions_n++] = p;
}

bool request_starts_topic(const struct request *r, size_t i)
{
    return !i || r->partitions[i]->topic != r->partitions[i - 1]->topic;
}

static int compare_partitions(const void *left, const void *right)
{
    const struct partition *a = *(struct partition *const *)left, *b = *(struct partition *const *)right;

    if (a->topic != b->topic)
        return a->topic->number < b->topic->number ? -1 : 1;
    return a->index - b->index;
}

void request_sort(struct request *r)
{
    qsort((void *)r->partitions, r->partitions_n, sizeof(struct partition *), compare_partitions);
}

void request_adapt_window(const struct request *r, bool is_throttled, size_t max, size_t *window)
{
    int64_t ms = r->copier->now_ms - r->sent_ms;

    if (r->error == ERR_TIMEOUT)
        *window = 0;
    else if (is_throttled || ms > SLOW_MS)
        *window /= 2;
    else if (ms < FAST_MS && !r->error)
        *window = *window + r->bytes < max ? *window + r->bytes : max;
}

void request_free(struct request *r)
{
    list_remove(&r->node);
    mem_free((void *)r->partitions);
    mem_free(r);
}

err_t request_connect(struct copier *c, int side, enum lane lane, const struct endpoint *to,
                      struct why *reterr)
{
    struct link_address address = { (enum replicator_side)side, lane, to->host, to->port };
    struct why reason = { "" };
    err_t e = c->o.transport->connect(c->o.transport, &address, &reason);

    return e ? why(reterr, e, "%s:%u: %s", to->host, to->port, reason.text) : ERR_OK;
}

static void finish_request(struct request *r, const void *msg, const char *failure)
{
    struct copier *c = r->copier;

    r->handle(r, msg, failure);
    request_free(r);
    c->o.wake(c->o.ctx);
}

static void receive_response(void *ctx, err_t e, const void *msg, int16_t version)
{
    struct request *r = ctx;

    (void)version;
    r->error = e;
    finish_request(r, e ? NULL : msg, err_text(e));
}

void request_send(struct request *r, int side, enum lane lane, const struct endpoint *to, int16_t api_key,
                  int16_t version_max, const void *msg)
{
    struct link_address address = { (enum replicator_side)side, lane, to->host, to->port };
    struct transport *transport = r->copier->o.transport;
    struct kf_call call = { .api_key = api_key,
                            .version_max = version_max,
                            .msg = msg,
                            .timeout_ms = REQUEST_MS,
                            .done = receive_response,
                            .ctx = r };
    struct why reason = { "" };

    if (transport->call(transport, &address, &call, &reason))
        finish_request(r, NULL, reason.text);
}

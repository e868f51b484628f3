#include "broker/net/backlog.h"

#include <unistd.h>

#include "broker/net/conn.h"
#include "common/invariant.h"
#include "common/log.h"

enum { LOG_AGAIN_MS = 60000, MEMORY_SHARE = 8 };

void backlog_init(struct backlog *b, struct loop *loop)
{
    *b = (struct backlog){ .loop = loop, .limit = SIZE_MAX };
    list_init(&b->holders);
}

void backlog_set_limit(struct backlog *b, int64_t queued_bytes)
{
    int64_t bytes =
        queued_bytes > 0 ? queued_bytes : sysconf(_SC_PHYS_PAGES) / MEMORY_SHARE * sysconf(_SC_PAGESIZE);

    b->limit = bytes > BACKLOG_LIMIT_MIN ? (size_t)bytes : BACKLOG_LIMIT_MIN;
}

static void resize_share(struct backlog_share *s, size_t bytes)
{
    struct backlog *b = s->of;

    INVARIANT(s->bytes <= b->used);
    if (!bytes) {
        list_remove(&s->node);
    } else if (!s->bytes) {
        list_push(&b->holders, &s->node);
        s->progress_ms = loop_now_ms(b->loop);
    }
    b->used = b->used - s->bytes + bytes;
    s->bytes = bytes;
}

static struct backlog_share *choose_victim(struct backlog *b, const struct backlog_share *spared)
{
    struct backlog_share *victim = NULL;
    double highest = 0;

    list_each (node, &b->holders) {
        struct backlog_share *s = list_item(node, struct backlog_share, node);
        double score = (double)s->bytes * (double)(loop_now_ms(b->loop) - s->progress_ms + 1);

        if (s != spared && score > highest) {
            victim = s;
            highest = score;
        }
    }
    return victim;
}

static void evict(struct backlog *b, struct backlog_share *s)
{
    struct conn *c = container_of(s, struct conn, backlog);
    int64_t now_ms = loop_now_ms(b->loop);

    if (!b->logged_ms || now_ms - b->logged_ms >= LOG_AGAIN_MS) {
        b->logged_ms = now_ms;
        log_event(LOG_WARN, "connection_evicted", "listener=%s bytes=%zu limit=%zu reason=\"%s\"", c->l->name,
                  s->bytes, b->limit, "unsent responses and waiting requests use too much memory");
    }
    resize_share(s, 0);
    s->evicted = true;
    b->evicted_n++;
    conn_close(c, "the connection uses too much memory");
    conn_out_discard(c);
}

void backlog_update(struct conn *c)
{
    struct backlog_share *s = &c->backlog, *victim;
    size_t bytes = c->out.bytes.n + c->loan.out_memory + c->held_n + c->arenas_n;
    bool grows = bytes > s->bytes;

    if (!s->of || s->evicted || (bytes <= BACKLOG_FREE_BYTES && !s->bytes))
        return;
    resize_share(s, bytes > BACKLOG_FREE_BYTES ? bytes : 0);
    while (grows && s->of->used > s->of->limit && (victim = choose_victim(s->of, s)))
        evict(s->of, victim);
}

void backlog_leave(struct conn *c)
{
    struct backlog_share *s = &c->backlog;

    if (!s->of)
        return;
    resize_share(s, 0);
    s->of->evicted_n -= s->evicted;
    s->of = NULL;
}

#include "agent/topics/topics_internal.h"

#include <string.h>

#include "common/log.h"
#include "common/mem.h"

static void let_go(struct topic_job *j)
{
    kf_link_close(&j->link);
    loop_timer_clear(j->topics->loop, &j->timeout);
}

static void job_free(struct topic_job *j)
{
    let_go(j);
    list_remove(&j->node);
    ask_done(&j->ask);
    json_decref(j->answer);
    json_decref(j->found);
    mem_free(j);
}

void topic_job_end(struct topic_job *j, const char *error, const char *message)
{
    let_go(j);
    j->answer = j->found && !error ? json_incref(j->found) : json_object();
    json_object_set_new(j->answer, "id", json_integer(j->ask.id));
    if (error)
        json_object_set_new(j->answer, "error", json_string(error));
    if (message)
        json_object_set_new(j->answer, "message", json_string(message));
    j->topics->changed(j->topics->ctx);
}

static void on_timeout(struct loop_timer *t)
{
    struct topic_job *j = container_of(t, struct topic_job, timeout);

    topic_job_end(j, "REQUEST_TIMED_OUT", "the broker did not respond in time");
}

static void on_down(void *ctx)
{
    struct topic_job *j = ctx;

    topic_job_end(j, ASK_UNREACHABLE, j->link.reason.text);
}

static void dial(struct topic_job *j)
{
    j->link = (struct kf_link){ .loop = j->topics->loop, .client_id = "klamm-agent",
                                .connect_timeout_ms = ASK_MS, .ready = topic_job_begin, .failed = on_down,
                                .ctx = j };
    j->link.host = j->topics->address(j->topics->ctx, j->ask.process, &j->link.port, &j->link.security);
    if (j->link.host)
        kf_link_wake(&j->link);
    else
        topic_job_end(j, ASK_UNREACHABLE, "the broker or controller is not on this node");
}

static void begin(struct topics *t, struct ask *a)
{
    struct topic_job *j = mem_new(struct topic_job);

    j->topics = t;
    j->ask = *a;
    j->listed = true;
    j->timeout.fire = on_timeout;
    list_push(&t->all, &j->node);
    loop_timer_in(t->loop, &j->timeout, ASK_MS);
    dial(j);
}

static struct topic_job *find(struct topics *t, int64_t id)
{
    list_each_item (j, &t->all, struct topic_job, node)
        if (j->ask.id == id)
            return j;
    return NULL;
}

static void want(struct topics *t, const json_t *o)
{
    struct topic_job *j;
    struct why reason;
    struct ask a;

    if (ask_decode(o, &a, &reason)) {
        log_event(LOG_ERROR, "ask_refused", "reason=\"%s\"", reason.text);
        return;
    }
    if (a.action == ASK_EXAMINE || a.action == ASK_ADMIN || a.action == ASK_TRANSFER) { /* other modules' */
        ask_done(&a);
        return;
    }
    j = find(t, a.id);
    if (!j) {
        begin(t, &a);
        return;
    }
    j->listed = true;
    ask_done(&a);
}

void topics_want(struct topics *t, const json_t *asks)
{
    list_each (node, &t->all)
        list_item(node, struct topic_job, node)->listed = false;
    for (size_t i = 0; i < json_array_size(asks) && i < ASKS_MAX; i++)
        want(t, json_array_get(asks, i));
    list_each_item (j, &t->all, struct topic_job, node)
        if (!j->listed)
            job_free(j);
}

json_t *topics_answers(const struct topics *t)
{
    json_t *all = json_array();

    list_each_item (j, &t->all, const struct topic_job, node)
        if (j->answer)
            json_array_append(all, j->answer);
    return all;
}

#include "agent/admin/admins.h"

#include <pthread.h>

#include "agent/admin/work.h"
#include "api/agent/admin.h"
#include "api/agent/ask.h"

/* klammd rejects a report above REST_BODY_BYTES_MAX, and the status of the node's processes with it. */
enum { ANSWER_BYTES_MAX = 768 << 10, REPORT_ANSWERS_BYTES_MAX = 512 << 10 };

struct admin {
    struct list node; /* admins.all */
    struct admins *admins;
    struct ask ask;
    struct kf_security *security;
    struct work work; /* of the thread until `ended` has run */
    struct loop_task ended;
    json_t *answer; /* NULL: the thread is at work */
    size_t answer_bytes;
    bool listed;
};

static void admin_free(struct admin *a)
{
    list_remove(&a->node);
    kf_security_free(a->security);
    ask_done(&a->ask);
    json_decref(a->answer);
    mem_free(a);
}

static json_t *answer_of(const struct admin *a)
{
    const struct work *w = &a->work;

    if (w->error)
        return json_pack("{s:s, s:o}", "error", w->error, "message",
                         work_json(str_of(w->message.text)));
    return w->found ? json_incref(w->found) : json_object();
}

static void on_ended(struct loop_task *t)
{
    struct admin *a = container_of(t, struct admin, ended);

    a->answer = answer_of(a);
    a->answer_bytes = json_dumpb(a->answer, NULL, 0, JSON_COMPACT);
    if (a->answer_bytes > ANSWER_BYTES_MAX) {
        json_decref(a->answer);
        a->answer = json_pack("{s:s, s:s}", "error", "MESSAGE_TOO_LARGE", "message",
                              "The response is too large. Request fewer results or fewer bytes.");
        a->answer_bytes = 0;
    }
    json_object_set_new(a->answer, "id", json_integer(a->ask.id));
    work_done(&a->work);
    if (a->listed)
        a->admins->changed(a->admins->ctx);
    else
        admin_free(a);
}

static void *run(void *ctx)
{
    struct admin *a = ctx;

    work_run(&a->work);
    loop_post(a->admins->loop, &a->ended);
    return NULL;
}

static void begin(struct admins *all, struct ask *ask)
{
    struct admin *a = mem_new(struct admin);
    uint16_t port = 0;
    const char *host = all->address(all->ctx, ask->process, &port, &a->security);
    bool begun = false;
    pthread_t thread;

    a->admins = all;
    a->ask = *ask;
    a->listed = true;
    a->ended.run = on_ended;
    list_push(&all->all, &a->node);
    work_init(&a->work, a->ask.with, host ? host : "", port, a->security);
    /* klammd repeats an ask until it is answered, so the previous run may have carried this one out. */
    if (!all->has_polled && admin_operation_in(a->ask.with) == ADMIN_PRODUCE_RECORD)
        work_fail(&a->work, ASK_UNREACHABLE, "The node's agent restarted. The record may have been written.");
    else if (!host)
        work_fail(&a->work, ASK_UNREACHABLE,
                  "the requested broker does not run on the node that received the request");
    else if (pthread_create(&thread, NULL, run, a))
        work_fail(&a->work, ASK_UNREACHABLE, "the node's agent could not start a thread for the request");
    else
        begun = true; /* from here on `work` is the thread's */
    if (begun)
        pthread_detach(thread);
    else
        loop_defer(all->loop, &a->ended);
}

static struct admin *find(struct admins *all, int64_t id)
{
    list_each_item (a, &all->all, struct admin, node)
        if (a->ask.id == id)
            return a;
    return NULL;
}

static void want(struct admins *all, const json_t *o)
{
    struct why reason;
    struct admin *a;
    struct ask ask;

    if (ask_decode(o, &ask, &reason))
        return; /* agent/topics says so */
    a = find(all, ask.id);
    if (a)
        a->listed = true;
    if (a || ask.action != ASK_ADMIN)
        ask_done(&ask);
    else
        begin(all, &ask);
}

void admins_want(struct admins *all, const json_t *asks)
{
    list_each (node, &all->all)
        list_item(node, struct admin, node)->listed = false;
    for (size_t i = 0; i < json_array_size(asks) && i < ASKS_MAX; i++)
        want(all, json_array_get(asks, i));
    all->has_polled = true;
    list_each_item (a, &all->all, struct admin, node)
        if (!a->listed && a->answer)
            admin_free(a);
}

void admins_answer(const struct admins *all, json_t *answers)
{
    size_t bytes = 0;

    list_each_item (a, &all->all, const struct admin, node) {
        if (!a->answer || (bytes && bytes + a->answer_bytes > REPORT_ANSWERS_BYTES_MAX))
            continue;
        bytes += a->answer_bytes;
        json_array_append(answers, a->answer);
    }
}

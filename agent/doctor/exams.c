#include "agent/doctor/exams.h"

#include <pthread.h>

#include "agent/network/connections.h"
#include "api/agent/ask.h"
#include "common/mem.h"
#include "common/version.h"

struct exam {
    struct list node; /* exams.all */
    struct exams *exams;
    struct ask ask;
    int64_t begun_ms;
    json_t *findings; /* of the thread until `found` has run */
    json_t *blocked;  /* likewise; may be NULL */
    struct loop_task found;
    json_t *answer; /* NULL: a thread looks */
    bool listed;
};

static void exam_free(struct exam *e)
{
    list_remove(&e->node);
    ask_done(&e->ask);
    json_decref(e->answer);
    mem_free(e);
}

static void on_found(struct loop_task *t)
{
    struct exam *e = container_of(t, struct exam, found);

    e->answer = json_pack("{s:I, s:o, s:s, s:I, s:I}", "id", (json_int_t)e->ask.id, "findings",
                          e->findings, "version", version_text(), "begunMs",
                          (json_int_t)e->begun_ms, "endedMs", (json_int_t)clock_wall_ms());
    if (e->blocked)
        json_object_set_new(e->answer, "blockedClients", e->blocked);
    if (e->listed)
        e->exams->changed(e->exams->ctx);
    else
        exam_free(e);
}

static void *look(void *ctx)
{
    struct exam *e = ctx;
    struct examined of = e->exams->of;

    of.exam = e->ask.exam;
    e->findings = examine_node(&of);
    e->blocked = connections_find_blocked(json_object_get(of.exam, "firewall"));
    loop_post(e->exams->loop, &e->found);
    return NULL;
}

static void begin(struct exams *x, struct ask *a)
{
    struct exam *e = mem_new(struct exam);
    pthread_t id;

    *e = (struct exam){
        .exams = x, .ask = *a, .begun_ms = clock_wall_ms(), .listed = true, .found.run = on_found
    };
    list_push(&x->all, &e->node);
    if (pthread_create(&id, NULL, look, e))
        exam_free(e); /* it is listed again, and klammd does not wait for ever */
    else
        pthread_detach(id);
}

static struct exam *find(struct exams *x, int64_t id)
{
    list_each_item (e, &x->all, struct exam, node)
        if (e->ask.id == id)
            return e;
    return NULL;
}

static void want(struct exams *x, const json_t *o)
{
    struct why reason;
    struct exam *e;
    struct ask a;

    if (ask_decode(o, &a, &reason))
        return; /* agent/topics says so */
    e = find(x, a.id);
    if (e)
        e->listed = true;
    if (e || a.action != ASK_EXAMINE || a.with) /* agent/tasks takes those with a task */
        ask_done(&a);
    else
        begin(x, &a);
}

void exams_want(struct exams *x, const json_t *asks)
{
    list_each (node, &x->all)
        list_item(node, struct exam, node)->listed = false;
    for (size_t i = 0; i < json_array_size(asks) && i < ASKS_MAX; i++)
        want(x, json_array_get(asks, i));
    list_each_item (e, &x->all, struct exam, node)
        if (!e->listed && e->answer)
            exam_free(e);
}

void exams_answer(const struct exams *x, json_t *answers)
{
    list_each_item (e, &x->all, const struct exam, node)
        if (e->answer)
            json_array_append(answers, e->answer);
}

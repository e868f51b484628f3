#include "agent/transfer/transfers.h"

#include <unistd.h>

#include "agent/transfer/files.h"
#include "api/agent/ask.h"
#include "api/agent/transfer.h"

static json_t *find(const json_t *answers, int64_t id)
{
    for (size_t i = 0; i < json_array_size(answers); i++)
        if (json_integer_value(json_object_get(json_array_get(answers, i), "id")) == id)
            return json_array_get(answers, i);
    return NULL;
}

static json_t *carry_out(const struct transfers *t, const struct ask *a)
{
    json_t *answer = json_object();
    struct why reason;
    int dir = -1;
    err_t e =
        t->open(t->ctx, a->process, json_integer_value(json_object_get(a->with, "revision")), &dir, &reason);

    if (!e) {
        e = transfer_files_step(dir, a->with, answer, &reason);
        close(dir);
    }
    if (e) {
        const char *error = e == ERR_AGAIN ? TRANSFER_NOT_READY : TRANSFER_FAILED;

        json_object_clear(answer);
        json_object_set_new(answer, "error", json_string(error));
        json_object_set_new(answer, "message", json_string(reason.text));
    }
    json_object_set_new(answer, "id", json_integer(a->id));
    return answer;
}

void transfers_want(struct transfers *t, const json_t *asks)
{
    json_t *answers = json_array();

    for (size_t i = 0; i < json_array_size(asks) && i < ASKS_MAX; i++) {
        struct why reason;
        struct ask a;

        if (ask_decode(json_array_get(asks, i), &a, &reason))
            continue; /* agent/topics reports it */
        if (a.action == ASK_TRANSFER) {
            json_t *known = find(t->answers, a.id);

            json_array_append_new(answers, known ? json_incref(known) : carry_out(t, &a));
        }
        ask_done(&a);
    }
    json_decref(t->answers);
    t->answers = answers;
}

void transfers_answer(const struct transfers *t, json_t *answers)
{
    if (t->answers)
        json_array_extend(answers, t->answers);
}

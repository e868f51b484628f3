/* The copier's questions about the origin of records, and their answers (replicator/state/origin.h). */
#include "common/json.h"
#include "replicator/copy/copier_internal.h"

enum { ANSWERS_MAX = 256, UNCERTAIN_MS = 60000 };

static int64_t identify_producer(const struct kf_batch *batch)
{
    return batch->attributes & KF_ATTR_TRANSACTIONAL ? batch->producer_id : -1;
}

enum record_origin origins_find(const struct copier *c, const struct partition *p,
                                const struct kf_batch *batch, int64_t offset)
{
    const struct origin_answer *answers = (const void *)p->answers.p;

    for (size_t i = p->answers.n / sizeof(*answers); i-- > 0;)
        if (answers[i].producer == identify_producer(batch) && answers[i].from <= batch->last_offset &&
            max_i64(offset, batch->base_offset) < answers[i].until && c->now_ms < answers[i].expires_ms)
            return answers[i].origin;
    return RECORD_UNKNOWN;
}

void origins_ask(struct copier *c, struct partition *p, const struct kf_batch *batch)
{
    p->question = (struct origin_question){ identify_producer(batch), p->built_offset,
                                            max_i64(p->end_offset, batch->last_offset + 1), c->now_ms };
    partition_drop_inputs(c, p);
    c->edition++;
}

void origins_forget(struct partition *p)
{
    p->question.asked_ms = p->withheld_since_ms = 0;
    p->is_approved = false;
    buf_done(&p->answers);
}

static char *make_key(const struct partition *p)
{
    return mem_printf("%s:%d:%d:%lld", p->topic->names[SOURCE], p->index, p->working.lineage,
                      (long long)p->question.offset);
}

json_t *origins_list_questions(const struct copier *c)
{
    json_t *questions = json_object();

    for (size_t i = 0; i < c->selected_n; i++) {
        const struct partition *p = c->selected[i];
        OWNED_MEM char *key = p->question.asked_ms ? make_key(p) : NULL;

        if (key)
            json_object_set_new(
                questions, key,
                json_pack("{s:s, s:i, s:i, s:I, s:b, s:I, s:I}", "topic", p->topic->names[SOURCE],
                          "partition", p->index, "lineage", p->working.lineage, "offset",
                          (json_int_t)p->question.offset, "isTransactional", p->question.producer >= 0,
                          "ageMs", (json_int_t)(c->now_ms - p->question.asked_ms), "endOffset",
                          (json_int_t)p->question.end_offset));
    }
    return questions;
}

static void accept_answer(const struct copier *c, struct partition *p, const json_t *given)
{
    struct origin_answer answer = {
        .producer = p->question.producer,
        .from = p->question.offset,
        .until = json_get_int(given, "until"),
        .expires_ms = json_get_bool(given, "isCertain") ? INT64_MAX : c->now_ms + UNCERTAIN_MS,
        .origin = json_get_bool(given, "isLoop") ? RECORD_LOOPS : RECORD_NEW,
    };

    INVARIANT(answer.until > answer.from);
    if (p->answers.n == ANSWERS_MAX * sizeof(answer))
        buf_clear(&p->answers);
    buf_put(&p->answers, &answer, sizeof(answer));
    p->question.asked_ms = 0;
}

void copier_set_origins(struct copier *c, const json_t *answers)
{
    for (size_t i = 0; json_object_size(answers) && i < c->selected_n; i++) {
        OWNED_MEM char *key = c->selected[i]->question.asked_ms ? make_key(c->selected[i]) : NULL;

        if (key && json_object_get(answers, key))
            accept_answer(c, c->selected[i], json_object_get(answers, key));
    }
}

#include "replicator/groups/answers.h"

#include "common/json.h"
#include "replicator/groups/spans.h"

enum { METADATA_DELAY_MS = 3000 };

static void end_search(struct search *s)
{
    json_decref(s->results);
    json_decref(s->inquiries);
    auditor_done(&s->auditor);
}

void answers_done(struct answers *a)
{
    json_decref(a->origins);
    end_search(&a->for_topics);
    end_search(&a->for_origins);
}

static err_t judge_origin(const struct round *r, const json_t *question, struct origin_verdict *ret)
{
    const struct resolver *resolver = r->resolver;
    struct str topic = json_get_str(question, "topic");
    const struct replicated_partition *p =
        topology_find(resolver->topology, topic, (int32_t)json_get_int(question, "partition"));
    struct mapping opposites[OPPOSITES_MAX], own;
    size_t n = 0;
    err_t e;

    if (!p || !topology_describe(resolver->topology, REPLICATOR_TARGET, topic) ||
        !ledger_get_mapping(resolver->own, topic, p->index, &own) ||
        own.position->lineage != json_get_int(question, "lineage"))
        return ERR_AGAIN;
    for (size_t i = 0; i < resolver->opposites.n; i++)
        n += ledger_get_mapping(resolver->opposites.items[i], topic, p->index, &opposites[n]) &&
             topic_ids_match(&opposites[n].position->target_topic_id, &p->topic->ids[REPLICATOR_SOURCE]);
    /* A replicator writes only in transactions. If there is none, another tool carried the header. */
    if (!json_get_bool(question, "isTransactional")) {
        *ret = (struct origin_verdict){ !n, n > 0, INT64_MAX };
        return ERR_OK;
    }
    /* A way back restores a topic only after an operator has resolved its recreation. */
    e = span_judge_origin(opposites, n, &p->topic->ids[REPLICATOR_TARGET],
                          !r->settings->spec.is_way_back || own.position->lineage,
                          json_get_int(question, "offset"), ret);
    /* The writer could be a new replicator whose state topic our broker does not list yet. */
    if (!e && !ret->is_loop && !ret->is_certain && json_get_int(question, "ageMs") < METADATA_DELAY_MS)
        return ERR_AGAIN;
    return e;
}

static void add_answer(json_t *answers, const char *key, struct origin_verdict v)
{
    json_object_set_new(answers, key,
                        json_pack("{s:b, s:b, s:I}", "isLoop", v.is_loop, "isCertain", v.is_certain, "until",
                                  (json_int_t)v.until));
}

/* Without runs, a header can be from an earlier move. It is if the target never had records of its own. */
static bool may_be_outdated(const struct round *r, const json_t *question, struct origin_verdict v)
{
    const struct replicated_partition *p = topology_find(
        r->resolver->topology, json_get_str(question, "topic"), (int32_t)json_get_int(question, "partition"));

    return v.is_loop && !v.is_certain && !r->settings->spec.is_way_back &&
           p->sides[REPLICATOR_TARGET].offsets[OFFSET_START] == 0;
}

void answers_judge_origins(struct answers *a, struct round *r, struct topology *t, json_t *questions,
                           bool has_runs)
{
    json_t *answers = json_object(), *question;
    json_auto_t *doubts = json_object(); /* {<topic>: {<key>: true}} */
    const char *key;

    json_object_foreach (questions, key, question) {
        struct origin_verdict v = { json_get_bool(question, "isTransactional"), false, INT64_MAX };
        json_auto_t *doubt = json_pack("{s:{s:b}}", json_get_text(question, "topic"), key, true);

        if (has_runs && judge_origin(r, question, &v))
            continue;
        add_answer(answers, key, v);
        if (has_runs && may_be_outdated(r, question, v))
            json_object_update_recursive(doubts, doubt);
    }
    (void)answers_find_own_records(&a->for_origins, r, t, doubts);
    json_object_foreach (questions, key, question) {
        const char *topic = json_get_text(question, "topic");
        const json_t *result = json_object_get(a->for_origins.results, topic);

        if (!json_object_get(json_object_get(doubts, topic), key))
            continue;
        if (!result)
            json_object_del(answers, key);
        else if (!json_get_bool(result, "found"))
            add_answer(answers, key,
                       (struct origin_verdict){ false, true, json_get_int(question, "endOffset") });
    }
    json_decref(a->origins);
    a->origins = answers;
}

/* Returns NULL while the answer is unknown. */
static json_t *conclude_inquiry(const struct search *a, const struct round *r, struct str name)
{
    const struct topology *t = r->resolver->topology;
    const struct replicated_partition *p = topology_find(t, name, 0);
    const struct kf_metadata_response_metadata_response_topic *target =
        p ? topology_describe(t, REPLICATOR_TARGET, p->topic->names[REPLICATOR_TARGET]) : NULL;
    bool is_complete = true;

    if (!target || target->error_code)
        return NULL;
    /* The surplus partitions are not the replicator's. */
    if (target->partitions_n > p->topic->partitions_n)
        return json_true();
    for (int32_t i = 0; i < target->partitions_n; i++) {
        const struct audit *audit = auditor_find(&a->auditor, &p[i]);
        const int64_t *offsets = p[i].sides[REPLICATOR_TARGET].offsets;
        struct mapping m;

        if (offsets[OFFSET_END] >= 0 && offsets[OFFSET_END] == offsets[OFFSET_START])
            continue;
        if (audit && audit_find_foreign(audit) >= 0)
            return json_true();
        /* Nothing has been copied to a recreated topic. */
        if (offsets[OFFSET_END] > 0 && ledger_get_mapping(r->resolver->own, name, i, &m) &&
            !topic_ids_match(&m.position->target_topic_id, &target->topic_id))
            return json_true();
        is_complete &= audit != NULL;
    }
    return is_complete ? json_false() : NULL;
}

bool answers_find_own_records(struct search *a, struct round *r, struct topology *t, json_t *inquiries)
{
    json_t *answers = json_object(), *id;
    struct map open = { 0 };
    const char *topic;
    err_t e = ERR_OK;

    json_object_foreach (inquiries, topic, id) {
        json_t *known = json_object_get(a->results, topic);

        if (json_equal(json_object_get(known, "id"), id))
            json_object_set(answers, topic, known);
        else
            map_set(&open, topic, strlen(topic), id);
    }
    if (!json_equal(inquiries, a->inquiries))
        auditor_begin_pass(&a->auditor, true);
    json_decref(a->inquiries);
    a->inquiries = json_incref(inquiries);
    a->auditor.mode = AUDIT_OWN_RECORDS;
    if (open.n)
        e = auditor_run(&a->auditor, r, t, &open, true, NULL);
    else
        auditor_done(&a->auditor);
    json_object_foreach (inquiries, topic, id) {
        json_t *found = map_get_str(&open, str_of(topic)) ? conclude_inquiry(a, r, str_of(topic)) : NULL;

        if (found)
            json_object_set_new(answers, topic, json_pack("{s:O, s:o}", "id", id, "found", found));
    }
    map_done(&open);
    json_decref(a->results);
    a->results = answers;
    return e == ERR_BUSY;
}

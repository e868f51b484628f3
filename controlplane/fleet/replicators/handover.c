#include "controlplane/fleet/replicators/handover.h"

#include "common/json.h"
#include "controlplane/fleet/tasks/history.h"

static const struct transition {
    const char *from, *to, *event, *text;
} transitions[] = {
    { "PREPARING", "BLOCKING", "WRITES_BLOCKING", "are being blocked" },
    { "BLOCKING", "BLOCKED", "WRITES_BLOCKED", "are blocked" },
    { "UNBLOCKING", NULL, "WRITES_UNBLOCKED", "are no longer blocked" },
};

json_t *handover_get_blocks(const struct replicator *r)
{
    return json_object_get(r->owner.fleet, "blocks");
}

static bool has_same_member(const json_t *a, const json_t *b, const char *name)
{
    return json_equal(json_object_get(a, name), json_object_get(b, name));
}

static bool is_blocking_check(const struct replicator *r)
{
    return json_get_bool(r->cutover, "blockWrites") && !json_object_get(r->cutover, "failure");
}

static bool is_waiting_for_blocks(const struct replicator *r)
{
    const char *topic;
    json_t *block;

    json_object_foreach (handover_get_blocks(r), topic, block)
        if (has_same_member(block, r->cutover, "id") && !json_has_text(block, "state", "BLOCKED"))
            return true;
    return false;
}

/* NULL unless the process has answered the block's current state. */
static json_t *find_answer(const json_t *status, const char *topic, const json_t *block)
{
    json_t *answer = json_object_get(json_object_get(status, "blocks"), topic);

    return has_same_member(answer, block, "id") && has_same_member(answer, block, "state") ? answer : NULL;
}

void handover_block_topic(struct replicator *r, const char *topic)
{
    json_auto_t *update = json_pack("{s:{s:{s:I, s:s}}}", "blocks", topic, "id",
                                    json_get_int(r->cutover, "id"), "state", "PREPARING");

    json_object_update_recursive(r->owner.fleet, update);
}

void handover_end_check(struct replicator *r)
{
    json_t *blocks = handover_get_blocks(r), *block;
    const char *topic;
    void *next;

    json_object_foreach_safe (blocks, next, topic, block) {
        if (!has_same_member(block, r->cutover, "id"))
            continue;
        if (json_object_get(block, "saved"))
            json_object_set_new(block, "state",
                                json_string(json_get_bool(block, "isKept") ? "BLOCKED" : "UNBLOCKING"));
        else
            json_object_del(blocks, topic);
    }
}

/* `finding` is moved, and may be NULL. */
static json_t *describe_check(const struct replicator *r, const char *phase, const char *message,
                              json_t *finding)
{
    return json_pack("{s:I, s:s, s:s, s:[o*]}", "id", json_get_int(r->cutover, "id"), "phase", phase,
                     "message", message, "findings", finding);
}

static json_t *describe_failure(const struct replicator *r, const char *topic, const char *reason)
{
    return describe_check(r, "FAILED", "Clients must not switch: writes are not blocked.",
                          json_sprintf("Topic %s: %s", topic, reason));
}

static void fail_check(struct replicator *r, json_t *failure)
{
    json_object_set_new(r->cutover, "failure", failure);
    handover_end_check(r);
}

void handover_unblock_topic(struct replicator *r, const char *topic, int64_t id, bool forgets)
{
    json_t *blocks = handover_get_blocks(r), *block;

    if (is_blocking_check(r) && has_same_member(json_object_get(blocks, topic), r->cutover, "id"))
        fail_check(r, describe_failure(r, topic, "Another request has removed the block."));
    block = json_object_get(blocks, topic);
    if (forgets || !block)
        json_object_del(blocks, topic);
    else
        json_object_set_new(blocks, topic,
                            json_pack("{s:I, s:s, s:O*}", "id", (json_int_t)id, "state", "UNBLOCKING",
                                      "saved", json_object_get(block, "saved")));
}

static void advance_blocks(json_t *blocks, const struct transition *t, const json_t *status, json_t *events)
{
    json_auto_t *detail = json_pack("{s:{}}", "saved");
    json_t *saved = json_object_get(detail, "saved"), *block;
    const char *topic;
    void *next;

    json_object_foreach_safe (blocks, next, topic, block) {
        const json_t *answer = find_answer(status, topic, block);

        if (!json_has_text(answer, "state", t->from) || json_object_get(answer, "error"))
            continue;
        json_object_set_new(block, "saved", json_deep_copy(json_object_get(answer, "saved")));
        json_object_set(saved, topic, json_object_get(block, "saved"));
        if (t->to)
            json_object_set_new(block, "state", json_string(t->to));
        else
            json_object_del(blocks, topic);
    }
    if (json_object_size(saved))
        task_history_append_event(events, t->event, detail,
                                  json_sprintf("Writes to %zu topic%s %s at the source.",
                                               json_object_size(saved),
                                               json_object_size(saved) == 1 ? "" : "s", t->text));
}

/* `check` is the process's report on the current check, or NULL. */
static json_t *find_failure(const struct replicator *r, const json_t *status, const json_t *check)
{
    json_t *blocks = handover_get_blocks(r), *item;
    const char *topic;
    size_t i;

    json_object_foreach (blocks, topic, item) {
        const char *error = json_get_text(find_answer(status, topic, item), "error");

        if (error && has_same_member(item, r->cutover, "id"))
            return describe_failure(r, topic, error);
    }
    json_array_foreach (json_object_get(check, "topics"), i, item) {
        topic = json_string_value(item);
        if (topic && !has_same_member(json_object_get(blocks, topic), r->cutover, "id"))
            return describe_failure(r, topic, "It appeared after the check had started. Repeat the check.");
    }
    return json_has_text(check, "phase", "FAILED") ? json_deep_copy(check) : NULL;
}

static void settle_check(struct replicator *r, const json_t *status, json_t *events)
{
    const json_t *reported = json_object_get(status, "cutover");
    const json_t *check = has_same_member(reported, r->cutover, "id") ? reported : NULL;
    json_t *failure = find_failure(r, status, check), *block;
    json_auto_t *detail = json_pack("{s:I, s:O*}", "cutoverId", json_get_int(r->cutover, "id"), "findings",
                                    json_object_get(failure, "findings"));
    const char *topic;

    if (failure) {
        fail_check(r, failure);
        task_history_append_event(events, "WRITES_UNBLOCKING", detail,
                                  json_string("The cutover check has failed, so its new blocks are lifted."));
    } else if (json_has_text(check, "phase", "READY")) {
        json_object_set_new(r->cutover, "hasPassed", json_true());
        json_object_foreach (handover_get_blocks(r), topic, block)
            if (has_same_member(block, r->cutover, "id"))
                json_object_set_new(block, "isKept", json_true());
        task_history_append_event(events, "WRITES_BLOCKED", detail,
                                  json_string("The cutover check has passed, so writes stay blocked."));
    }
}

void handover_note_status(struct replicator *r, const json_t *status, json_t *events)
{
    json_t *request = json_object_get(r->owner.fleet, "finish"), *answer = json_object_get(status, "finish");
    size_t events_n = json_array_size(events);

    if (is_blocking_check(r) && !json_get_bool(r->cutover, "hasPassed"))
        settle_check(r, status, events);
    for (size_t i = 0; i < ARRAY_LEN(transitions); i++)
        advance_blocks(handover_get_blocks(r), &transitions[i], status, events);
    if (json_object_get(request, "topics") && has_same_member(request, answer, "id")) {
        json_object_set_new(r->owner.fleet, "finish", json_deep_copy(answer));
        task_history_append_event(events, "FINISH_ENDED", answer,
                                  json_string("The request to finish topics has ended."));
    }
    r->handover_changes += json_array_size(events) > events_n;
}

void handover_add_requests(const struct replicator *r, json_t *spec)
{
    const json_t *finish = json_object_get(r->owner.fleet, "finish");
    json_t *blocks = json_deep_copy(handover_get_blocks(r)), *block;
    const char *topic;

    if (json_object_size(r->cutover) && !json_object_get(r->cutover, "failure") && !is_waiting_for_blocks(r))
        json_object_set_new(spec, "cutover", json_deep_copy(r->cutover));
    /* The verdict must not change the spec, because the process would verify again. */
    json_object_del(json_object_get(spec, "cutover"), "hasPassed");
    json_object_foreach (blocks, topic, block)
        json_object_del(block, "isKept");
    json_object_set_new(spec, "blocks", blocks);
    if (json_object_get(finish, "topics"))
        json_object_set_new(spec, "finish", json_deep_copy(finish));
}

/* Returns what replaces the process's report, or NULL. A verdict counts only once it is stored. */
static json_t *shape_check(const struct replicator *r, const json_t *check)
{
    bool has_options = json_object_size(r->cutover) > 2; /* beyond `id` and `quietMs` */

    if (has_options && json_has_text(check, "phase", "READY") && !json_object_get(check, "full"))
        return describe_check(r, "FAILED", "The replicator's process is too old for these parameters.",
                              json_string("Upgrade the replicator's node, and repeat the check."));
    if (!is_blocking_check(r))
        return json_deep_copy(json_object_get(r->cutover, "failure"));
    if (is_waiting_for_blocks(r))
        return describe_check(r, "WAITING_FOR_PRODUCERS", "Blocking writes at the source.", NULL);
    if (json_has_text(check, "phase", "READY") && !json_get_bool(r->cutover, "hasPassed"))
        return describe_check(r, "VERIFYING", "Storing the verdict.", NULL);
    return NULL;
}

void handover_shape_status(const struct replicator *r, json_t *status)
{
    json_t *blocks = json_object(), *block;
    const char *topic;

    /* The result of an earlier check must not be taken for that of the requested one. */
    if (!has_same_member(json_object_get(status, "cutover"), r->cutover, "id"))
        json_object_del(status, "cutover");
    json_object_set_new(status, "cutover", shape_check(r, json_object_get(status, "cutover")));
    json_object_foreach (handover_get_blocks(r), topic, block)
        json_object_set_new(blocks, topic,
                            json_pack("{s:s, s:O*, s:s*}", "state", json_get_text(block, "state"), "saved",
                                      json_object_get(block, "saved"), "error",
                                      json_get_text(find_answer(status, topic, block), "error")));
    json_object_del(status, "blocks");
    if (json_object_size(blocks))
        json_object_set(status, "blocks", blocks);
    json_decref(blocks);
    json_object_set_new(status, "finish", json_deep_copy(json_object_get(r->owner.fleet, "finish")));
}

#include "replicator/topics/guard.h"

#include "api/rest/members.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/log.h"
#include "common/rng.h"

enum {
    NONE_VALID_MS = 3000,   /* a producer can start at any time */
    FOUND_VALID_MS = 60000, /* after that, the answer is used until the next one arrives */
    PATIENCE_MS = 30000,
    PROPAGATION_MS = 3000, /* until the brokers show an approved change */
};

static void record_answer(struct synced_topic *topic, enum own_records answer)
{
    topic->facts.own_records = answer;
    topic->answered_ms = clock_mono_ms();
    topic->inquiry_ms = 0;
}

void guard_note_creation(struct synced_topic *topic)
{
    record_answer(topic, OWN_RECORDS_NONE);
}

void guard_read_answers(struct topic_table *t)
{
    json_auto_t *groups = board_read(t->board, BOARD_GROUPS);

    for (size_t i = 0; i < t->topics_n; i++) {
        struct synced_topic *topic = t->topics[i];
        const json_t *answer = json_object_get(json_object_get(groups, "ownRecords"), topic->name);

        if (topic->inquiry_ms && json_get_int(answer, "id") == topic->inquiry_ms)
            record_answer(topic, json_get_bool(answer, "found") ? OWN_RECORDS_FOUND : OWN_RECORDS_NONE);
        else if (topic->facts.own_records == OWN_RECORDS_NONE &&
                 t->context.now_ms - topic->answered_ms > NONE_VALID_MS)
            topic->facts.own_records = OWN_RECORDS_UNKNOWN;
    }
}

static bool is_approved(const struct topic_table *t, const struct change_hold *hold)
{
    return hold->problem &&
           members_list_has(t->settings->spec.resolutions, json_get_text(hold->problem, "token"));
}

static void report_change(const struct synced_topic *topic, struct change_hold *hold, enum ruling ruling,
                          const char *change)
{
    static const char *const reasons[] = {
        [RULING_ASK_FOR_RECORDS] = "it cannot determine whether the topic has records of its own",
        [RULING_WAY_BACK] = "it is a way back",
        [RULING_BEGAN_THERE] = "the topic began there",
        [RULING_OWN_RECORDS] = "the topic has records of its own",
    };
    uint64_t digest = map_hash(0, change, strlen(change));

    if (!hold->problem || hold->digest != digest)
        rng_system(&hold->token, sizeof(hold->token));
    hold->digest = digest;
    hold->is_waiting = false;
    problem_set(&hold->problem, PROBLEM_CHANGE_WITHHELD, topic->name,
                "The replicator needs approval to change topic %s at the target, because %s. It would %s.",
                topic->target_name, reasons[ruling], change);
    json_object_set_new(hold->problem, "token",
                        json_sprintf("change-%016llx", (unsigned long long)hold->token));
}

static bool defer_change(struct change_hold *hold)
{
    hold_clear(hold);
    hold->is_waiting = true;
    return false;
}

bool guard_permit_change(struct topic_table *t, struct synced_topic *topic, enum topic_step step,
                         enum change_kind kind, const char *change)
{
    struct change_hold *hold = &topic->holds[step];
    enum ruling ruling = guard_judge_change(&topic->facts, kind);
    int64_t now_ms = t->context.now_ms;
    bool is_unknown = ruling == RULING_ASK_FOR_RECORDS;

    if ((kind != CHANGE_TOPIC && !topic->is_surveyed) || now_ms < hold->settled_ms)
        return defer_change(hold);
    if (!topic->inquiry_ms &&
        (is_unknown || (ruling == RULING_OWN_RECORDS && now_ms - topic->answered_ms > FOUND_VALID_MS))) {
        topic->inquiry_ms = now_ms;
        t->has_new_inquiry = true;
    }
    if (is_unknown && now_ms - topic->inquiry_ms < PATIENCE_MS)
        return defer_change(hold);
    if (ruling != RULING_APPLY) {
        report_change(topic, hold, ruling, change);
        if (!is_approved(t, hold))
            return false;
        log_event(LOG_INFO, "change_approved", "topic=%s", topic->target_name);
        hold->settled_ms = now_ms + PROPAGATION_MS;
    }
    hold_clear(hold);
    return true;
}

bool guard_is_due(const struct topic_table *t, const struct synced_topic *topic, enum topic_step step)
{
    const struct change_hold *hold = &topic->holds[step];

    return hold->is_waiting || is_approved(t, hold) ||
           (hold->problem && topic->facts.own_records == OWN_RECORDS_NONE);
}

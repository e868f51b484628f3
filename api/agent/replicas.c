#include "api/agent/replicas.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "api/agent/fields.h"
#include "api/agent/messages.h"
#include "common/limits.h"
#include "common/mem.h"

static const char *const states[] = { "waiting", "running", "finished", "unknown" };

static const struct {
    const char *name;
    size_t offset;
} numbers[] = {
    { "id", offsetof(struct verify_progress, id) },
    { "bytesDone", offsetof(struct verify_progress, bytes_done) },
    { "bytesTotal", offsetof(struct verify_progress, bytes_total) },
    { "bytesUncompared", offsetof(struct verify_progress, bytes_uncompared) },
    { "repairs", offsetof(struct verify_progress, repairs) },
    { "pid", offsetof(struct verify_progress, pid) },
    { "signalledMs", offsetof(struct verify_progress, signalled_ms) },
    { "repairsBefore", offsetof(struct verify_progress, repairs_before) },
};

static const struct {
    const char *name, *noun, *phrase;
} kinds[PROBLEM_KINDS] = {
    [PROBLEM_DAMAGED] = { "damaged", "replica", "damaged" },
    [PROBLEM_OFFLINE] = { "offline", "replica", "offline" },
    [PROBLEM_DIFFERS] = { "differs", "replica", "different from another copy" },
    [PROBLEM_RECOVERING] = { "recovering", "partition", "unavailable until recovered from the object store" },
    [PROBLEM_RESTORING] = { "restoring", "partition", "being restored from the object store" },
    [PROBLEM_OBJECTS] = { "objects", "stored object", "missing or damaged" },
};

const char *replica_problem_name(enum replica_problem kind)
{
    return kinds[kind].name;
}

const char *replica_problem_noun(enum replica_problem kind)
{
    return kinds[kind].noun;
}

const char *replica_problem_phrase(enum replica_problem kind)
{
    return kinds[kind].phrase;
}

static json_t *copy_example(json_t *example)
{
    const char *topic, *kind, *reason = json_string_value(json_object_get(example, "reason"));
    int partition;

    if (json_unpack(example, "{ss si ss}", "topic", &topic, "partition", &partition, "kind", &kind) ||
        strlen(topic) > TOPIC_NAME_MAX)
        return NULL;
    for (int i = 0; i < PROBLEM_KINDS; i++)
        if (strcmp(kind, replica_problem_name(i)) == 0)
            return json_pack("{ss si ss ss*}", "topic", topic, "partition", partition, "kind", kind, "reason",
                             reason && strlen(reason) <= REPLICA_REASON_MAX ? reason : NULL);
    return NULL;
}

json_t *replica_problems_new(const json_t *counts, const json_t *examples)
{
    json_t *replicas = json_array(), *problems = json_pack("{so}", "replicas", replicas);

    for (int i = 0; i < PROBLEM_KINDS; i++) {
        int64_t count;

        if (i > PROBLEM_DIFFERS && !json_object_get(counts, replica_problem_name(i)))
            continue;
        if (field_number(counts, replica_problem_name(i), 0, AGENT_REPLICAS_MAX, &count, NULL)) {
            json_decref(problems);
            return NULL;
        }
        json_object_set_new(problems, replica_problem_name(i), json_integer(count));
    }
    for (size_t i = 0; i < json_array_size(examples) && i < REPLICA_EXAMPLES_MAX; i++)
        (void)json_array_append_new(replicas, copy_example(json_array_get(examples, i)));
    return problems;
}

int64_t replica_problems_count(const json_t *problems, enum replica_problem kind)
{
    return json_integer_value(json_object_get(problems, replica_problem_name(kind)));
}

json_t *verify_progress_encode(const struct verify_progress *p)
{
    json_t *o = json_pack("{ss ss ss sO*}", "state", states[p->state], "reason", p->reason, "incarnation",
                          p->incarnation, "problems", p->problems);

    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        int64_t value;

        memcpy(&value, (const char *)p + numbers[i].offset, sizeof(value));
        json_object_set_new(o, numbers[i].name, json_integer(value));
    }
    return o;
}

static bool copy_text(const json_t *o, const char *key, char *ret, size_t size)
{
    const char *text = json_string_value(json_object_get(o, key));

    return text && (size_t)snprintf(ret, size, "%s", text) < size;
}

bool verify_progress_decode(const json_t *o, struct verify_progress *ret)
{
    const json_t *problems = json_object_get(o, "problems");
    const char *state = json_string_value(json_object_get(o, "state"));
    size_t found = 0;

    *ret = (struct verify_progress){ 0 };
    while (state && found < ARRAY_LEN(states) && strcmp(state, states[found]) != 0)
        found++;
    if (!state || found == ARRAY_LEN(states) || !copy_text(o, "reason", ret->reason, sizeof(ret->reason)) ||
        !copy_text(o, "incarnation", ret->incarnation, sizeof(ret->incarnation)))
        return false;
    ret->state = (enum verify_state)found;
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        int64_t value;

        if (field_number(o, numbers[i].name, 0, i == 0 ? INT64_MAX : AGENT_BYTES_MAX, &value, NULL))
            return false;
        memcpy((char *)ret + numbers[i].offset, &value, sizeof(value));
    }
    if (ret->state != VERIFY_FINISHED)
        return true;
    ret->problems = replica_problems_new(problems, json_object_get(problems, "replicas"));
    return ret->problems != NULL;
}

void verify_progress_done(struct verify_progress *p)
{
    json_decref(p->problems);
    *p = (struct verify_progress){ 0 };
}

bool verify_progress_is_over(const struct verify_progress *p)
{
    return p->state == VERIFY_FINISHED || p->state == VERIFY_UNKNOWN;
}

void verify_progress_give_up(struct verify_progress *p, const char *reason)
{
    p->state = VERIFY_UNKNOWN;
    (void)snprintf(p->reason, sizeof(p->reason), "%s", reason);
}

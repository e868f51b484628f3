#include "api/agent/heartbeat.h"

#include "common/json.h"

static json_t *copy_lasting_members(const json_t *report)
{
    json_t *copy = json_deep_copy(report), *process;
    size_t i;

    json_array_foreach (json_object_get(copy, "processes"), i, process) {
        json_object_del(process, "usedBytes");
        json_object_del(process, "figures");
        json_object_del(json_object_get(process, "view"), "ageMs");
    }
    return copy;
}

bool heartbeat_is_same_report(const json_t *before, const json_t *report)
{
    json_auto_t *a = copy_lasting_members(before);
    json_auto_t *b = copy_lasting_members(report);

    return json_equal(a, b);
}

static json_t *copy_remembered_members(const json_t *poll)
{
    json_t *copy = json_deep_copy(poll);

    json_object_del(copy, "identities");
    json_object_del(copy, "firewallSources");
    return copy;
}

bool heartbeat_is_same_poll(const json_t *before, const json_t *poll)
{
    json_auto_t *a = copy_remembered_members(before);
    json_auto_t *b = copy_remembered_members(poll);

    return json_equal(a, b);
}

static void add_if_changed(json_t *to, const json_t *before, const json_t *now, const char *member)
{
    json_t *value = json_object_get(now, member);

    if (value && !json_equal(value, json_object_get(before, member)))
        json_object_set(to, member, value);
}

json_t *heartbeat_encode(json_int_t tag, const json_t *before, const json_t *report)
{
    json_t *processes = json_object(), *now;
    size_t i;

    json_array_foreach (json_object_get(report, "processes"), i, now) {
        const json_t *old = json_array_get(json_object_get(before, "processes"), i);
        json_auto_t *changes = json_object();

        add_if_changed(changes, NULL, json_object_get(now, "view"), "ageMs");
        add_if_changed(changes, old, now, "usedBytes");
        add_if_changed(changes, old, now, "figures");
        if (json_object_size(changes))
            json_object_set(processes, json_get_text(now, "id"), changes);
    }
    return json_pack("{s:I, s:o}", "tag", tag, "processes", processes);
}

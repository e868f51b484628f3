#include "replicator/topics/guard_rules.h"

bool guard_is_target_original(const struct topic_facts *f)
{
    /* A prefixed name cannot return to its cluster. */
    if (!f->has_identical_names)
        return false;
    return f->is_source_a_copy == f->is_target_a_copy ? f->is_way_back : f->is_source_a_copy;
}

enum ruling guard_judge_change(const struct topic_facts *f, enum change_kind kind)
{
    if (f->is_way_back && (kind == CHANGE_TOPIC || kind == CHANGE_PARTITIONS))
        return RULING_WAY_BACK;
    if (kind == CHANGE_TOPIC)
        return RULING_APPLY;
    if (guard_is_target_original(f))
        return RULING_BEGAN_THERE;
    if (kind == CHANGE_SETTINGS && (f->is_target_a_copy || !f->has_identical_names))
        return RULING_APPLY;
    if (f->own_records == OWN_RECORDS_UNKNOWN)
        return RULING_ASK_FOR_RECORDS;
    return f->own_records == OWN_RECORDS_FOUND ? RULING_OWN_RECORDS : RULING_APPLY;
}

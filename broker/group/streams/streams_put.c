#include "api/kafka/msg/streams_group_current_member_assignment.h"
#include "api/kafka/msg/streams_group_target_assignment_member.h"
#include "api/kafka/msg/streams_group_target_assignment_metadata.h"

#include "broker/group/group_internal.h"

void streams_put_member(struct group_out *out, struct str group_id, struct str id,
                        const streams_info *i)
{
    group_record_put_member(out, GROUP_RECORD_STREAMS_MEMBER, group_id, id, i);
}

void streams_put_topology(struct group_out *out, struct str group_id, const streams_topology *t)
{
    group_record_put_group(out, GROUP_RECORD_STREAMS_TOPOLOGY, group_id, t);
}

void streams_put_epoch(struct group_out *out, struct str group_id, int32_t epoch, int64_t hash,
                       int32_t validated_epoch, const streams_assignment_config *configs,
                       int32_t configs_n)
{
    struct kf_streams_group_metadata_value v = {
        .epoch = epoch,
        .metadata_hash = hash,
        .validated_topology_epoch = validated_epoch,
        .last_assignment_configs = arena_array(out->arena, (size_t)configs_n, sizeof(*configs)),
        .last_assignment_configs_n = configs_n,
    };

    if (configs_n)
        memcpy(v.last_assignment_configs, configs, (size_t)configs_n * sizeof(*configs));
    group_record_put_group(out, GROUP_RECORD_STREAMS, group_id, &v);
}

void streams_put_target_member(struct group_out *out, struct str group_id, struct str id,
                               const struct task_sets *t)
{
    struct kf_streams_group_target_assignment_member_value v = { 0 };

    v.active_tasks = tasks_write(out->arena, &t->of[TASKS_ACTIVE], &v.active_tasks_n);
    v.standby_tasks = tasks_write(out->arena, &t->of[TASKS_STANDBY], &v.standby_tasks_n);
    v.warmup_tasks = tasks_write(out->arena, &t->of[TASKS_WARMUP], &v.warmup_tasks_n);
    group_record_put_member(out, GROUP_RECORD_STREAMS_TARGET_MEMBER, group_id, id, &v);
}

void streams_put_target(struct group_out *out, struct str group_id, int32_t epoch, int64_t wall_ms)
{
    struct kf_streams_group_target_assignment_metadata_value v = { .assignment_epoch = epoch,
                                                                   .assignment_timestamp =
                                                                       wall_ms };

    group_record_put_group(out, GROUP_RECORD_STREAMS_TARGET, group_id, &v);
}

void streams_put_progress(struct group_out *out, struct str group_id, struct str id,
                          const struct streams_progress *p)
{
    struct kf_streams_group_current_member_assignment_value v = {
        .member_epoch = p->epoch,
        .previous_member_epoch = p->previous_epoch,
        .state = (int8_t)p->state,
    };
    struct arena *a = out->arena;

    v.active_tasks =
        tasks_write_epochs(a, &p->assigned.of[TASKS_ACTIVE], TASKS_ACTIVE, &v.active_tasks_n);
    v.standby_tasks =
        tasks_write_epochs(a, &p->assigned.of[TASKS_STANDBY], TASKS_STANDBY, &v.standby_tasks_n);
    v.warmup_tasks =
        tasks_write_epochs(a, &p->assigned.of[TASKS_WARMUP], TASKS_WARMUP, &v.warmup_tasks_n);
    v.active_tasks_pending_revocation = tasks_write_epochs(
        a, &p->revoking.of[TASKS_ACTIVE], TASKS_ACTIVE, &v.active_tasks_pending_revocation_n);
    v.standby_tasks_pending_revocation = tasks_write_epochs(
        a, &p->revoking.of[TASKS_STANDBY], TASKS_STANDBY, &v.standby_tasks_pending_revocation_n);
    v.warmup_tasks_pending_revocation = tasks_write_epochs(
        a, &p->revoking.of[TASKS_WARMUP], TASKS_WARMUP, &v.warmup_tasks_pending_revocation_n);
    group_record_put_member(out, GROUP_RECORD_STREAMS_CURRENT_MEMBER, group_id, id, &v);
}

void streams_put_member_gone(struct group_out *out, struct str group_id, struct str id)
{
    group_record_put_member(out, GROUP_RECORD_STREAMS_CURRENT_MEMBER, group_id, id, NULL);
    group_record_put_member(out, GROUP_RECORD_STREAMS_TARGET_MEMBER, group_id, id, NULL);
    group_record_put_member(out, GROUP_RECORD_STREAMS_MEMBER, group_id, id, NULL);
}

void streams_put_group_gone(struct group_out *out, const struct group *group)
{
    group_record_put_group(out, GROUP_RECORD_STREAMS_TARGET, group->id, NULL);
    group_record_put_group(out, GROUP_RECORD_STREAMS, group->id, NULL);
    group_record_put_group(out, GROUP_RECORD_STREAMS_TOPOLOGY, group->id, NULL);
}

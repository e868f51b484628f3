/* Topics and partitions, with their queues. */
#include <stdarg.h>
#include <stdio.h>

#include "common/json.h"
#include "replicator/copy/copier_internal.h"

struct topic *topic_get(struct copier *c, struct str source_name)
{
    struct topic *t = map_get_str(&c->by_name[SOURCE], source_name);

    if (t)
        return t;
    t = mem_new(struct topic);
    t->names[SOURCE] = mem_strndup(source_name.p, source_name.n);
    t->names[TARGET] = replicator_target_topic(c->spec, source_name);
    t->number = c->topics_n;
    for (int side = 0; side < REPLICATOR_SIDES; side++)
        map_set(&c->by_name[side], t->names[side], strlen(t->names[side]), t);
    c->topics = (struct topic **)mem_resize_array((void *)c->topics, c->topics_n + 1, sizeof(struct topic *));
    c->topics[c->topics_n++] = t;
    topic_read_limits(c, t);
    return t;
}

void topic_read_limits(const struct copier *c, struct topic *t)
{
    const json_t *limits = json_object_get(c->limits, t->names[TARGET]);
    int64_t max = json_integer_value(json_object_get(limits, "maxMessageBytes"));
    const json_t *log = json_object_get(limits, json_object_get(limits, "source") ? "source" : "target");

    for (int32_t i = 0; i < t->partitions_n && max > t->message_bytes_max; i++)
        if (t->partitions[i]->hold.problem == PROBLEM_RECORD_TOO_LARGE)
            t->partitions[i]->hold.retry_at_ms = 0;
    t->message_bytes_max = max;
    t->tombstone_ms = json_get_int_or(log, "tombstoneMs", -1);
    t->is_compacted_more =
        json_get_bool(json_object_get(limits, "target"), "isCompacted") && !json_get_bool(log, "isCompacted");
    t->in_sync_min = json_integer_value(json_object_get(limits, "minInSyncReplicas"));
}

void topic_done(struct copier *c, struct topic *t)
{
    for (int32_t i = 0; i < t->partitions_n; i++) {
        struct partition *p = t->partitions[i];

        partition_rewind(c, p);
        partition_release(p);
        trouble_clear(&p->troubles[SOURCE]);
        trouble_clear(&p->troubles[TARGET]);
        origins_forget(p);
        mem_free(p);
    }
    mem_free((void *)t->partitions);
    mem_free(t->names[SOURCE]);
    mem_free(t->names[TARGET]);
}

struct partition *topic_get_partition(struct topic *t, int32_t index)
{
    if (index >= t->partitions_n)
        t->partitions = (struct partition **)mem_resize_array((void *)t->partitions, (size_t)index + 1,
                                                              sizeof(struct partition *));
    while (t->partitions_n <= index) {
        struct partition *p = mem_new(struct partition);

        p->topic = t;
        p->index = t->partitions_n;
        p->start_offset = p->checked_epoch = -1;
        p->oldest_timestamp = INT64_MAX;
        list_init(&p->dirty_node);
        list_init(&p->inputs);
        list_init(&p->ready_node);
        list_init(&p->outputs);
        list_init(&p->writing_node);
        t->partitions[t->partitions_n++] = p;
    }
    return t->partitions[index];
}

struct partition *topic_find_partition(const struct topic *t, int32_t index)
{
    return t && index >= 0 && index < t->partitions_n ? t->partitions[index] : NULL;
}

void fetched_release(struct copier *c, struct fetched *f)
{
    if (!f || --f->references)
        return;
    c->input_bytes -= f->bytes.capacity;
    buf_done(&f->bytes);
    mem_free(f);
}

void partition_queue_input(struct copier *c, struct partition *p, struct input *in)
{
    if (list_empty(&p->inputs))
        list_push(&c->ready, &p->ready_node);
    list_push(&p->inputs, &in->node);
    c->input_bytes += sizeof(*in);
    p->fetch_offset = in->next_offset;
    p->fetch_epoch = in->leader_epoch;
}

void partition_free_input(struct copier *c, struct partition *p, struct input *in)
{
    c->input_bytes -= sizeof(*in);
    list_remove(&in->node);
    fetched_release(c, in->fetched);
    mem_free(in);
    if (list_empty(&p->inputs))
        list_remove(&p->ready_node);
}

void partition_drop_inputs(struct copier *c, struct partition *p)
{
    list_each(node, &p->inputs)
        partition_free_input(c, p, list_item(node, struct input, node));
    p->fetch_offset = p->built_offset;
    p->fetch_epoch = p->built_epoch;
    p->checked_epoch = -1;
    p->reading = NULL;
    p->query = QUERY_NONE;
}

void partition_free_output(struct copier *c, struct partition *p)
{
    struct rebuilt *batch = list_item(p->outputs.next, struct rebuilt, node);

    c->output_bytes -= batch->bytes.n + batch->runs_n * sizeof(struct run);
    rebuilt_free(batch);
    if (!--p->outputs_n)
        list_remove(&p->writing_node);
}

void partition_seek(struct copier *c, struct partition *p)
{
    INVARIANT(!p->outputs_n);
    p->built_offset = p->working.open.source_to;
    p->built_epoch = p->working.leader_epoch;
    partition_drop_inputs(c, p);
}

void partition_rewind(struct copier *c, struct partition *p)
{
    if (p->outputs_n)
        p->sequence = list_item(p->outputs.next, struct rebuilt, node)->sequence;
    while (p->outputs_n)
        partition_free_output(c, p);
    list_remove(&p->dirty_node);
    p->working = p->committed;
    p->has_working = p->has_committed;
    p->pending_records = p->pending_bytes = p->pending_loop_records = 0;
    p->oldest_timestamp = INT64_MAX;
    partition_seek(c, p);
    /* The records before the obstacle must be copied again. */
    if (p->hold.offset != p->built_offset)
        partition_release(p);
}

void partition_mark_dirty(struct copier *c, struct partition *p)
{
    if (list_empty(&p->dirty_node))
        list_push(&c->dirty, &p->dirty_node);
}

void partition_hold(struct copier *c, struct partition *p, enum replicator_problem problem,
                    int64_t resume_offset, int64_t retry_ms, const char *format, ...)
{
    char message[768];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(message, sizeof(message), format, args);
    va_end(args);
    partition_release(p);
    partition_drop_inputs(c, p);
    p->hold = (struct hold){ .problem = problem,
                             .message = mem_strdup(message),
                             .offset = p->built_offset,
                             .resume_offset = resume_offset,
                             .retry_at_ms = retry_ms < 0 ? INT64_MAX : c->now_ms + retry_ms };
    c->failures++;
}

void partition_release(struct partition *p)
{
    mem_free(p->hold.message);
    p->hold = (struct hold){ 0 };
}

bool partition_is_recreated(const struct partition *p, int side)
{
    const struct uuid *known = side == SOURCE ? &p->working.source_topic_id : &p->working.target_topic_id;
    const struct uuid *listed = &p->topic->ids[side];

    return p->has_working && p->topic->is_listed[side] && !uuid_is_zero(known) && !uuid_is_zero(listed) &&
           !uuid_eq(known, listed);
}

bool partition_can_copy(const struct copier *c, const struct partition *p)
{
    const struct topic *t = p->topic;

    return p->has_working && p->index < t->selected_n && p->hold.retry_at_ms <= c->now_ms &&
           t->is_listed[TARGET] && t->message_bytes_max && p->leaders[TARGET].broker &&
           p->leaders[TARGET].in_sync_n >= t->in_sync_min && !partition_is_recreated(p, SOURCE) &&
           !partition_is_recreated(p, TARGET) && !p->question.asked_ms && !p->withheld_since_ms;
}

bool partition_is_suspect(const struct partition *p)
{
    return p->built_offset < p->suspect_until;
}

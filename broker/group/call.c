/* A call from its arrival to its answer: parked, taken up again, answered, refused. Each API says
 * an error in its own way: responses whose errors stand at every item repeat it there. */
#include "broker/group/group_internal.h"

#include "api/kafka/msg/consumer_group_describe.h"
#include "api/kafka/msg/consumer_group_heartbeat.h"
#include "api/kafka/msg/delete_groups.h"
#include "api/kafka/msg/describe_groups.h"
#include "api/kafka/msg/heartbeat.h"
#include "api/kafka/msg/join_group.h"
#include "api/kafka/msg/leave_group.h"
#include "api/kafka/msg/offset_delete.h"
#include "api/kafka/msg/offset_fetch.h"
#include "api/kafka/msg/alter_share_group_offsets.h"
#include "api/kafka/msg/delete_share_group_offsets.h"
#include "api/kafka/msg/describe_share_group_offsets.h"
#include "api/kafka/msg/share_group_describe.h"
#include "api/kafka/msg/share_group_heartbeat.h"
#include "api/kafka/msg/streams_group_describe.h"
#include "api/kafka/msg/streams_group_heartbeat.h"
#include "api/kafka/msg/sync_group.h"
#include "api/kafka/msg/txn_offset_commit.h"
#include "common/invariant.h"

enum { PROTOCOL_NULL_SINCE = 7 };

static const struct kf_schema *const responses[GROUP_APIS] = {
    [GROUP_JOIN] = &kf_join_group_response_schema,
    [GROUP_SYNC] = &kf_sync_group_response_schema,
    [GROUP_HEARTBEAT] = &kf_heartbeat_response_schema,
    [GROUP_LEAVE] = &kf_leave_group_response_schema,
    [GROUP_OFFSET_COMMIT] = &kf_offset_commit_response_schema,
    [GROUP_TXN_OFFSET_COMMIT] = &kf_txn_offset_commit_response_schema,
    [GROUP_OFFSET_FETCH] = &kf_offset_fetch_response_offset_fetch_response_group_schema,
    [GROUP_OFFSET_DELETE] = &kf_offset_delete_response_schema,
    [GROUP_DESCRIBE] = &kf_describe_groups_response_described_group_schema,
    [GROUP_DELETE] = &kf_delete_groups_response_deletable_group_result_schema,
    [GROUP_CONSUMER_HEARTBEAT] = &kf_consumer_group_heartbeat_response_schema,
    [GROUP_CONSUMER_DESCRIBE] = &kf_consumer_group_describe_response_described_group_schema,
    [GROUP_SHARE_HEARTBEAT] = &kf_share_group_heartbeat_response_schema,
    [GROUP_SHARE_DESCRIBE] = &kf_share_group_describe_response_described_group_schema,
    [GROUP_SHARE_OFFSETS] =
        &kf_describe_share_group_offsets_response_describe_share_group_offsets_response_group_schema,
    [GROUP_SHARE_ALTER] = &kf_alter_share_group_offsets_response_schema,
    [GROUP_SHARE_FORGET] = &kf_delete_share_group_offsets_response_schema,
    [GROUP_STREAMS_HEARTBEAT] = &kf_streams_group_heartbeat_response_schema,
    [GROUP_STREAMS_DESCRIBE] = &kf_streams_group_describe_response_described_group_schema,
};

void *group_call_response(struct group_call *call)
{
    INVARIANT(call->api < GROUP_APIS && responses[call->api]);
    call->response = message_new(call->arena, responses[call->api], kf_schema_size(responses[call->api]));
    return call->response;
}

static void join_error(struct group_call *call, int16_t error)
{
    const struct kf_join_group_request *q = call->request;
    struct kf_join_group_response *r = group_call_response(call);

    r->error_code = error;
    r->protocol_name = str_make(call->version >= PROTOCOL_NULL_SINCE ? NULL : "", 0);
    r->leader = str_make("", 0);
    r->member_id = arena_str(call->arena, q->member_id);
}

static void commit_error(struct group_call *call, int16_t error)
{
    const struct kf_offset_commit_request *q = call->request;
    struct kf_offset_commit_response *r = group_call_response(call);

    KF_ALLOC_ARRAY(call->arena, r->topics, q->topics_n);
    for (int32_t i = 0; i < q->topics_n; i++) {
        const struct kf_offset_commit_request_offset_commit_request_topic *in = &q->topics[i];

        r->topics[i].name = in->name;
        r->topics[i].topic_id = in->topic_id;
        KF_ALLOC_ARRAY(call->arena, r->topics[i].partitions, in->partitions_n);
        for (int32_t k = 0; k < in->partitions_n; k++) {
            r->topics[i].partitions[k].partition_index = in->partitions[k].partition_index;
            r->topics[i].partitions[k].error_code = error;
        }
    }
}

static void txn_commit_error(struct group_call *call, int16_t error)
{
    const struct kf_txn_offset_commit_request *q = call->request;
    struct kf_txn_offset_commit_response *r = group_call_response(call);

    KF_ALLOC_ARRAY(call->arena, r->topics, q->topics_n);
    for (int32_t i = 0; i < q->topics_n; i++) {
        const struct kf_txn_offset_commit_request_txn_offset_commit_request_topic *in = &q->topics[i];

        r->topics[i].name = in->name;
        KF_ALLOC_ARRAY(call->arena, r->topics[i].partitions, in->partitions_n);
        for (int32_t k = 0; k < in->partitions_n; k++) {
            r->topics[i].partitions[k].partition_index = in->partitions[k].partition_index;
            r->topics[i].partitions[k].error_code = error;
        }
    }
}

static void describe_error(struct group_call *call, int16_t error)
{
    struct kf_describe_groups_response_described_group *r = group_call_response(call);

    r->error_code = error;
    r->group_id = call->group_id;
    r->group_state = r->protocol_type = r->protocol_data = str_make("", 0);
}

/* The other responses have one error code. Those that are entries of a list also name their group. */
static void set_plain_error(struct group_call *call, int16_t error)
{
    void *r = group_call_response(call);
    int16_t *error_code = kf_find_member(responses[call->api], r, "error_code");
    struct str *group_id = kf_find_member(responses[call->api], r, "group_id");

    INVARIANT(error_code);
    *error_code = error;
    if (group_id)
        *group_id = call->group_id;
}

void group_call_error(struct group_call *call, int16_t error)
{
    call->failed = true;
    call->parts_n = 0;
    call->wanted_topics = NULL;
    if (call->api == GROUP_JOIN)
        join_error(call, error);
    else if (call->api == GROUP_OFFSET_COMMIT)
        commit_error(call, error);
    else if (call->api == GROUP_TXN_OFFSET_COMMIT)
        txn_commit_error(call, error);
    else if (call->api == GROUP_DESCRIBE)
        describe_error(call, error);
    else
        set_plain_error(call, error);
}

void call_park(struct group_call *call, struct group_call **place)
{
    INVARIANT(!*place && !call->place); /* G2 */
    *place = call;
    call->place = place;
}

struct group_call *call_take(struct group_call **place)
{
    struct group_call *call = *place;

    INVARIANT(!call || call->place == place); /* G2 */
    if (call)
        call->place = NULL;
    *place = NULL;
    return call;
}

void groups_forget(struct group_call *call)
{
    if (call->place)
        (void)call_take(call->place);
}

void step_answer(struct step *s, const struct group *group, struct group_call *call)
{
    INVARIANT(call->response && !call->place && list_empty(&call->node)); /* G2 */
    call->required = group ? group->written : -1;
    list_push(&s->out->answered, &call->node);
}

void step_error(struct step *s, const struct group *group, struct group_call *call, int16_t error)
{
    group_call_error(call, error);
    step_answer(s, group, call);
}

void group_out_init(struct group_out *out, struct arena *a)
{
    *out = (struct group_out){ .arena = a, .records_bytes_max = SIZE_MAX, .producer_id = -1,
                               .producer_epoch = -1 };
    list_init(&out->answered);
}

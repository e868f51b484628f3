#include "api/kafka/msg/consumer_group_heartbeat.h"
#include "api/kafka/msg/heartbeat.h"
#include "api/kafka/msg/join_group.h"
#include "api/kafka/msg/leave_group.h"
#include "api/kafka/msg/sync_group.h"

#include "api/kafka/errors.h"
#include "broker/handlers/group/group_ask.h"
#include "broker/handlers/group/handlers.h"

enum { PROTOCOL_SINCE = 5, PROTOCOLS_MAX = 64 };

void api_join_group(struct broker *b, struct request *r)
{
    struct kf_join_group_request *q = REQUEST_DECODE(r, kf_join_group_request);

    if (!q)
        return;
    if (q->protocols_n <= PROTOCOLS_MAX)
        group_ask_one(b, r, GROUP_JOIN, q->group_id, q, group_asks_reply);
    else
        request_reply_error(r, KF_ERR_INVALID_REQUEST, NULL);
}

void api_consumer_group_heartbeat(struct broker *b, struct request *r)
{
    struct kf_consumer_group_heartbeat_request *q =
        REQUEST_DECODE(r, kf_consumer_group_heartbeat_request);

    if (q)
        group_ask_one(b, r, GROUP_CONSUMER_HEARTBEAT, q->group_id, q, group_asks_reply);
}

/* Since version 5 a member says by what protocol it thinks that the group has been balanced. */
void api_sync_group(struct broker *b, struct request *r)
{
    struct kf_sync_group_request *q = REQUEST_DECODE(r, kf_sync_group_request);

    if (!q)
        return;
    if (r->api_version < PROTOCOL_SINCE || (q->protocol_type.p && q->protocol_name.p))
        group_ask_one(b, r, GROUP_SYNC, q->group_id, q, group_asks_reply);
    else
        request_reply_error(r, KF_ERR_INCONSISTENT_GROUP_PROTOCOL, NULL);
}

void api_heartbeat(struct broker *b, struct request *r)
{
    struct kf_heartbeat_request *q = REQUEST_DECODE(r, kf_heartbeat_request);

    if (q)
        group_ask_one(b, r, GROUP_HEARTBEAT, q->group_id, q, group_asks_reply);
}

void api_leave_group(struct broker *b, struct request *r)
{
    struct kf_leave_group_request *q = REQUEST_DECODE(r, kf_leave_group_request);

    if (q)
        group_ask_one(b, r, GROUP_LEAVE, q->group_id, q, group_asks_reply);
}

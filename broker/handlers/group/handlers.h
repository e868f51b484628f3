/* handlers - group membership, group administration and committed offsets. Each responds once. */
#ifndef KLAMM_BROKER_HANDLERS_GROUP_HANDLERS_H
#define KLAMM_BROKER_HANDLERS_GROUP_HANDLERS_H

struct broker;
struct request;

void api_join_group(struct broker *b, struct request *r);
void api_consumer_group_heartbeat(struct broker *b, struct request *r);
void api_sync_group(struct broker *b, struct request *r);
void api_heartbeat(struct broker *b, struct request *r);
void api_leave_group(struct broker *b, struct request *r);
void api_describe_groups(struct broker *b, struct request *r);
void api_delete_groups(struct broker *b, struct request *r);
void api_consumer_group_describe(struct broker *b, struct request *r);
void api_list_groups(struct broker *b, struct request *r);
void api_offset_commit(struct broker *b, struct request *r);
void api_offset_delete(struct broker *b, struct request *r);
void api_offset_fetch(struct broker *b, struct request *r);
void api_share_group_heartbeat(struct broker *b, struct request *r);
void api_share_group_describe(struct broker *b, struct request *r);
void api_describe_share_group_offsets(struct broker *b, struct request *r);
void api_alter_share_group_offsets(struct broker *b, struct request *r);
void api_delete_share_group_offsets(struct broker *b, struct request *r);
void api_streams_group_heartbeat(struct broker *b, struct request *r);
void api_streams_group_describe(struct broker *b, struct request *r);
void api_txn_offset_commit(struct broker *b, struct request *r);

#endif

/* handlers - share groups' fetches, acknowledgements and state. Each responds once. */
#ifndef KLAMM_BROKER_HANDLERS_SHARE_HANDLERS_H
#define KLAMM_BROKER_HANDLERS_SHARE_HANDLERS_H

struct broker;
struct request;

void api_share_acknowledge(struct broker *b, struct request *r);
void api_share_fetch(struct broker *b, struct request *r);
void api_initialize_share_group_state(struct broker *b, struct request *r);
void api_read_share_group_state(struct broker *b, struct request *r);
void api_write_share_group_state(struct broker *b, struct request *r);
void api_delete_share_group_state(struct broker *b, struct request *r);
void api_read_share_group_state_summary(struct broker *b, struct request *r);

#endif

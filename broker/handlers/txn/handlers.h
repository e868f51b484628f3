/* handlers - producer IDs and transactions. Each responds once. */
#ifndef KLAMM_BROKER_HANDLERS_TXN_HANDLERS_H
#define KLAMM_BROKER_HANDLERS_TXN_HANDLERS_H

struct broker;
struct request;

void api_init_producer_id(struct broker *b, struct request *r);
void api_end_txn(struct broker *b, struct request *r);
void api_add_offsets_to_txn(struct broker *b, struct request *r);
void api_add_partitions_to_txn(struct broker *b, struct request *r);
void api_describe_transactions(struct broker *b, struct request *r);
void api_list_transactions(struct broker *b, struct request *r);
void api_write_txn_markers(struct broker *b, struct request *r);

#endif

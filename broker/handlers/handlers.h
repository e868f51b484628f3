/* handlers - one function per API that a broker serves; each answers its request once. The subfolders
 * declare theirs in a handlers.h of their own. */
#ifndef KLAMM_BROKER_HANDLERS_HANDLERS_H
#define KLAMM_BROKER_HANDLERS_HANDLERS_H

#include <stdint.h>

struct broker;
struct request;

typedef void (*api_handler)(struct broker *b, struct request *r);
/* NULL: this broker does not serve the API (and ApiVersions does not name it). */
api_handler api_handler_of(int16_t api_key);
/* The listeners' entry. */
void broker_handle(struct request *r);
/* The same of listeners that ask who their clients are (listener.h: greet). */
void broker_greet(struct request *r);
void broker_versions(struct request *r); /* ApiVersions alone */

void api_produce(struct broker *b, struct request *r);
void api_fetch(struct broker *b, struct request *r);
void api_list_offsets(struct broker *b, struct request *r);
void api_metadata(struct broker *b, struct request *r);
void api_find_coordinator(struct broker *b, struct request *r);
void api_versions(struct broker *b, struct request *r);
void api_sasl_handshake(struct broker *b, struct request *r);
void api_sasl_authenticate(struct broker *b, struct request *r);
void api_get_telemetry_subscriptions(struct broker *b, struct request *r);
void api_push_telemetry(struct broker *b, struct request *r);
void api_delete_records(struct broker *b, struct request *r);
void api_describe_producers(struct broker *b, struct request *r);
void api_offset_for_leader_epoch(struct broker *b, struct request *r);
void api_describe_configs(struct broker *b, struct request *r);
void api_alter_configs(struct broker *b, struct request *r);
void api_incremental_alter_configs(struct broker *b, struct request *r);
void api_describe_client_quotas(struct broker *b, struct request *r);
void api_describe_user_scram_credentials(struct broker *b, struct request *r);
void api_describe_acls(struct broker *b, struct request *r);
void api_create_acls(struct broker *b, struct request *r);
void api_delete_acls(struct broker *b, struct request *r);
void api_create_delegation_token(struct broker *b, struct request *r);
void api_renew_delegation_token(struct broker *b, struct request *r);
void api_expire_delegation_token(struct broker *b, struct request *r);
void api_describe_delegation_token(struct broker *b, struct request *r);
void api_describe_log_dirs(struct broker *b, struct request *r);
void api_alter_replica_log_dirs(struct broker *b, struct request *r);
void api_describe_cluster(struct broker *b, struct request *r);
void api_list_config_resources(struct broker *b, struct request *r);
void api_describe_topic_partitions(struct broker *b, struct request *r);

#endif

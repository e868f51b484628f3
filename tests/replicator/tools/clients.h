/* clients - librdkafka clients for the campaign's programs, which use none of klamm's code. */
#ifndef KLAMM_TESTS_REPLICATOR_TOOLS_CLIENTS_H
#define KLAMM_TESTS_REPLICATOR_TOOLS_CLIENTS_H

#include <stdint.h>

#include <librdkafka/rdkafka.h>

/* Prints the message and exits with status 2. All other functions call it when they fail. */
__attribute__((noreturn, format(printf, 1, 2))) void die(const char *format, ...);
int64_t parse_count(const char *text);
int64_t read_wall_ms(void);

/* The client reconnects and refreshes its metadata quickly. */
rd_kafka_conf_t *make_config(const char *brokers);
void set_option(rd_kafka_conf_t *config, const char *name, const char *value);
/* `config` is moved. */
rd_kafka_t *make_client(rd_kafka_type_t type, rd_kafka_conf_t *config);

#endif

/* traffic - writes the campaign's records. No two records of a topic are equal.
 *
 *   traffic BROKERS PREFIX PARTITIONS SEED
 *
 *   PREFIX-plain              an idempotent producer
 *   PREFIX-transactions       two transactional producers, interleaved, which abort every fifth transaction
 *   PREFIX-ledger             the same producers, each on partitions of its own, with repeated keys and
 *   PREFIX-compacted          tombstones. A transaction writes the same records to all three topics, so the
 *   PREFIX-compacted-source   ledger shows what the other two held before compaction.
 *
 * Each line of standard input is a goal: a total of committed records in the first three topics. Below the
 * goal, the producers run at full speed, and otherwise slowly. After the end of the input they reach the
 * goal, and the program prints `COMMITTED ABORTED`. Records with an unknown outcome are in neither total. */
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/replicator/tools/clients.h"

enum topic { PLAIN, TRANSACTIONS, LEDGER, COMPACTED, COMPACTED_SOURCE, TOPICS };

enum {
    TRANSACTIONAL_PRODUCERS = 2,
    PRODUCERS = TRANSACTIONAL_PRODUCERS + 1,
    FAST_RECORDS = 5000,
    SLOW_RECORDS = 40,
    SLOW_PLAIN_PAUSE_MS = 60,
    SLOW_TRANSACTION_PAUSE_MS = 300,
    KEYS = 3000,
    VALUE_BYTES_MAX = 200,
    TIMEOUT_MS = 120000,
};

struct producer {
    int number;
    unsigned random;
    int64_t sequence;
    rd_kafka_t *client;
    pthread_t thread;
};

static const char *brokers, *prefix;
static char topics[TOPICS][256], filler[2 * VALUE_BYTES_MAX];
static int partitions;
static atomic_int_fast64_t goal, committed, aborted;
static atomic_bool is_ending;

static int pick_below(struct producer *p, int limit)
{
    return rand_r(&p->random) % limit;
}

/* Returns false if the producer must abort or restart. */
static bool send_record(struct producer *p, enum topic first, enum topic last, int partition)
{
    char key[16], origin[48];
    int key_size = snprintf(key, sizeof(key), "key-%d", pick_below(p, KEYS));
    int origin_size = snprintf(origin, sizeof(origin), "%d-%" PRId64, p->number, p->sequence++);
    char *value = pick_below(p, 50) ? filler + pick_below(p, VALUE_BYTES_MAX) : NULL;
    size_t value_size = value ? (size_t)pick_below(p, VALUE_BYTES_MAX) : 0;
    bool has_key = first == LEDGER || pick_below(p, 4);
    int64_t timestamp = read_wall_ms() - pick_below(p, 1000);

    for (enum topic t = first; t <= last; t++) {
        if (rd_kafka_producev(p->client, RD_KAFKA_V_TOPIC(topics[t]), RD_KAFKA_V_PARTITION(partition),
                              RD_KAFKA_V_KEY(has_key ? key : NULL, has_key ? (size_t)key_size : 0),
                              RD_KAFKA_V_VALUE(value, value_size), RD_KAFKA_V_TIMESTAMP(timestamp),
                              RD_KAFKA_V_HEADER("sequence", origin, origin_size), RD_KAFKA_V_END))
            return false;
    }
    return true;
}

static void count_delivery(rd_kafka_t *client, const rd_kafka_message_t *message, void *unused)
{
    (void)client;
    (void)unused;
    committed += !message->err;
}

static void start_client(struct producer *p)
{
    static const char *const codecs[PRODUCERS] = { "none", "zstd", "lz4" };
    rd_kafka_conf_t *config = make_config(brokers);
    bool is_transactional = p->number < TRANSACTIONAL_PRODUCERS;
    rd_kafka_error_t *error;
    char id[256];

    if (p->client)
        rd_kafka_destroy(p->client);
    (void)snprintf(id, sizeof(id), "%s-traffic-%d", prefix, p->number);
    set_option(config, "compression.type", codecs[p->number]);
    set_option(config, "linger.ms", "50");
    set_option(config, "enable.idempotence", "true");
    if (is_transactional)
        set_option(config, "transactional.id", id);
    else
        rd_kafka_conf_set_dr_msg_cb(config, count_delivery);
    p->client = make_client(RD_KAFKA_PRODUCER, config);
    if (is_transactional && (error = rd_kafka_init_transactions(p->client, TIMEOUT_MS)))
        die("%s: %s", id, rd_kafka_error_string(error));
}

/* Consumes `error`. */
static bool check_success(struct producer *p, rd_kafka_error_t *error)
{
    if (!error)
        return true;
    fprintf(stderr, "producer %d: %s\n", p->number, rd_kafka_error_string(error));
    rd_kafka_error_destroy(error);
    return false;
}

static bool write_plain(struct producer *p, int count)
{
    for (int i = 0; i < count; i++) {
        if (!send_record(p, PLAIN, PLAIN, i % partitions))
            return false;
    }
    return rd_kafka_flush(p->client, TIMEOUT_MS) == RD_KAFKA_RESP_ERR_NO_ERROR;
}

static bool write_transaction(struct producer *p, int count)
{
    int own = p->number + TRANSACTIONAL_PRODUCERS * pick_below(p, partitions / TRANSACTIONAL_PRODUCERS);
    bool aborts = !pick_below(p, 5);

    if (!check_success(p, rd_kafka_begin_transaction(p->client)))
        return false;
    for (int i = 0; i < count; i++) {
        if (!(i % 7 ? send_record(p, TRANSACTIONS, TRANSACTIONS, i % partitions)
                    : send_record(p, LEDGER, COMPACTED_SOURCE, own)))
            return false;
    }
    /* Without the flush, an abort would discard the records before they reach the log. */
    if (rd_kafka_flush(p->client, TIMEOUT_MS) ||
        !check_success(p, aborts ? rd_kafka_abort_transaction(p->client, TIMEOUT_MS)
                                 : rd_kafka_commit_transaction(p->client, TIMEOUT_MS)))
        return false;
    *(aborts ? &aborted : &committed) += count;
    return true;
}

static void *run_producer(void *argument)
{
    struct producer *p = argument;
    bool is_transactional = p->number < TRANSACTIONAL_PRODUCERS, succeeded = true;

    start_client(p);
    while (!is_ending || committed < goal || !succeeded) {
        bool is_fast = committed < goal;
        int count = partitions + pick_below(p, is_fast ? FAST_RECORDS : SLOW_RECORDS);
        int pause_ms = is_transactional ? SLOW_TRANSACTION_PAUSE_MS : SLOW_PLAIN_PAUSE_MS;

        succeeded = is_transactional ? write_transaction(p, count) : write_plain(p, count);
        if (!succeeded)
            start_client(p); /* this ends the open transaction */
        for (int ms = 0; ms < pause_ms && committed >= goal; ms += 20)
            (void)usleep(20 * 1000);
    }
    return NULL;
}

int main(int argc, char **argv)
{
    static const char *const names[TOPICS] = { "plain", "transactions", "ledger", "compacted",
                                               "compacted-source" };
    static struct producer producers[PRODUCERS];
    unsigned seed;
    char line[64];

    if (argc != 5)
        die("usage: traffic BROKERS PREFIX PARTITIONS SEED");
    brokers = argv[1];
    prefix = argv[2];
    partitions = (int)parse_count(argv[3]);
    seed = (unsigned)parse_count(argv[4]);
    if (partitions < TRANSACTIONAL_PRODUCERS)
        die("at least %d partitions are needed", TRANSACTIONAL_PRODUCERS);
    for (int t = 0; t < TOPICS; t++)
        (void)snprintf(topics[t], sizeof(topics[t]), "%s-%s", prefix, names[t]);
    for (size_t i = 0; i < sizeof(filler); i++)
        filler[i] = (char)rand_r(&seed);
    for (int i = 0; i < PRODUCERS; i++) {
        producers[i] = (struct producer){ .number = i, .random = (unsigned)rand_r(&seed) };
        if (pthread_create(&producers[i].thread, NULL, run_producer, &producers[i]))
            die("cannot start a thread");
    }
    while (fgets(line, sizeof(line), stdin))
        goal = parse_count(line);
    is_ending = true;
    for (int i = 0; i < PRODUCERS; i++)
        pthread_join(producers[i].thread, NULL);
    printf("%" PRIdFAST64 " %" PRIdFAST64 "\n", (int_fast64_t)committed, (int_fast64_t)aborted);
    return 0;
}

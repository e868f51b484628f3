/* compare - checks a copy against its original. No two records of an original partition may be equal.
 *
 *   compare RULE PARTITIONS WAIT_MS ORIGINAL_BROKERS ORIGINAL_TOPIC COPY_BROKERS COPY_TOPIC
 *
 *   equal       the copy has the same committed records in each partition, in the same order
 *   compacted   the same, except that it may lack a record whose key appears again later in the original
 *
 * Records are compared by a hash of the key, the value, the timestamp and the headers other than __mskmr.
 * The program waits up to WAIT_MS for the last record of each partition to appear in the copy. It prints
 * `ok ORIGINAL_RECORDS COPY_RECORDS`, or each partition's first defect, and then exits with status 1. A
 * defect is a duplicate, a gap, a swap or a foreign record. */
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "tests/replicator/tools/clients.h"

enum rule { EQUAL, COMPACTED, RULES };

enum { PARTITIONS_MAX = 64, MESSAGES_PER_CALL = 1000, SILENCE_MS_MAX = 120000 };

struct record {
    uint64_t hash, key_hash;
    int64_t offset;
    bool is_optional;
};

struct partition {
    struct record *records;
    size_t n, capacity;
    bool is_at_end;
};

static int partitions;

/* The length is part of the hash, and null differs from empty. */
static uint64_t hash_bytes(uint64_t hash, const void *bytes, size_t n)
{
    return bytes ? XXH3_64bits_withSeed(bytes, n, hash + n + 1)
                 : XXH3_64bits_withSeed(&hash, sizeof(hash), 0);
}

static struct record summarize_message(const rd_kafka_message_t *m)
{
    struct record record = { .key_hash = hash_bytes(0, m->key, m->key_len), .offset = m->offset };
    int64_t timestamp = rd_kafka_message_timestamp(m, NULL);
    rd_kafka_headers_t *headers;
    const char *name;
    const void *value;
    size_t size;

    record.hash = hash_bytes(hash_bytes(record.key_hash, m->payload, m->len), &timestamp, sizeof(timestamp));
    if (rd_kafka_message_headers(m, &headers))
        return record;
    for (size_t i = 0; !rd_kafka_header_get_all(headers, i, &name, &value, &size); i++) {
        if (strcmp(name, "__mskmr") != 0)
            record.hash = hash_bytes(hash_bytes(record.hash, name, strlen(name)), value, size);
    }
    return record;
}

static void add_message(struct partition *p, const rd_kafka_message_t *m)
{
    p->is_at_end = m->err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
    if (p->is_at_end)
        return;
    if (m->err)
        die("partition %d: %s", m->partition, rd_kafka_message_errstr(m));
    if (p->n == p->capacity) {
        p->capacity = 2 * p->capacity + 1024;
        p->records = reallocarray(p->records, p->capacity, sizeof(*p->records));
        if (!p->records)
            die("out of memory");
    }
    p->records[p->n++] = summarize_message(m);
}

static bool has_same_end(const struct partition *a, const struct partition *b)
{
    return a->n && b->n ? a->records[a->n - 1].hash == b->records[b->n - 1].hash : a->n == b->n;
}

/* Reads to the end. With `original`, it also waits until the last records match or `wait_ms` have passed. */
static void read_topic(const char *brokers, const char *name, const struct partition *original,
                       int64_t wait_ms, struct partition *ret)
{
    rd_kafka_conf_t *config = make_config(brokers);
    int64_t heard_ms = read_wall_ms(), deadline = heard_ms + wait_ms;
    rd_kafka_message_t *messages[MESSAGES_PER_CALL];
    rd_kafka_queue_t *queue;
    rd_kafka_topic_t *topic;
    rd_kafka_t *client;

    set_option(config, "isolation.level", "read_committed");
    set_option(config, "enable.partition.eof", "true");
    set_option(config, "check.crcs", "true");
    set_option(config, "auto.offset.reset", "error");
    set_option(config, "fetch.wait.max.ms", "20");
    /* When its queue is full, librdkafka pauses for a second. */
    set_option(config, "queued.min.messages", "2000000");
    set_option(config, "queued.max.messages.kbytes", "500000");
    client = make_client(RD_KAFKA_CONSUMER, config);
    topic = rd_kafka_topic_new(client, name, NULL);
    queue = rd_kafka_queue_new(client);
    for (int p = 0; p < partitions; p++) {
        if (rd_kafka_consume_start_queue(topic, p, 0, queue))
            die("%s: %s", name, rd_kafka_err2str(rd_kafka_last_error()));
    }
    for (int done = 0; done < partitions;) {
        ssize_t n = rd_kafka_consume_batch_queue(queue, 20, messages, MESSAGES_PER_CALL);
        int64_t now_ms = read_wall_ms();

        for (ssize_t i = 0; i < n; i++) {
            add_message(&ret[messages[i]->partition], messages[i]);
            rd_kafka_message_destroy(messages[i]);
            heard_ms = now_ms;
        }
        if (now_ms > heard_ms + wait_ms + SILENCE_MS_MAX)
            die("%s cannot be read to its end", name);
        done = 0;
        for (int p = 0; p < partitions; p++)
            done +=
                ret[p].is_at_end && (!original || now_ms > deadline || has_same_end(&original[p], &ret[p]));
    }
    for (int p = 0; p < partitions; p++)
        rd_kafka_consume_stop(topic, p);
    rd_kafka_queue_destroy(queue);
    rd_kafka_topic_destroy(topic);
    rd_kafka_destroy(client);
}

static int order_by_offset(const void *a, const void *b)
{
    const struct record *x = a, *y = b;

    return (x->offset > y->offset) - (x->offset < y->offset);
}

static int order_by_key(const void *a, const void *b)
{
    const struct record *x = a, *y = b;

    return x->key_hash == y->key_hash ? order_by_offset(a, b) : x->key_hash > y->key_hash ? 1 : -1;
}

static void mark_superseded(struct partition *p)
{
    if (!p->n)
        return;
    qsort(p->records, p->n, sizeof(*p->records), order_by_key);
    for (size_t i = 0; i + 1 < p->n; i++)
        p->records[i].is_optional = p->records[i].key_hash == p->records[i + 1].key_hash;
    qsort(p->records, p->n, sizeof(*p->records), order_by_offset);
}

/* Returns the index of the first such record at or after `from`, or the number of records. */
static size_t find_record(const struct partition *p, size_t from, uint64_t hash)
{
    while (from < p->n && p->records[from].hash != hash)
        from++;
    return from;
}

/* Record `i` of the original is required next, and record `j` of the copy differs. Either can be the end. */
static void report_defect(int number, const struct partition *original, size_t i,
                          const struct partition *copy, size_t j)
{
    const struct record *found = j < copy->n ? &copy->records[j] : NULL;
    size_t at = found ? find_record(original, 0, found->hash) : original->n;
    const char *kind = "gap";

    if (found && find_record(copy, 0, found->hash) < j)
        kind = "duplicate";
    else if (found && at == original->n)
        kind = "foreign record";
    else if (at < i || (i < original->n && find_record(copy, 0, original->records[i].hash) < copy->n))
        kind = "swap";
    printf("%s in partition %d: offset %" PRId64 " of the copy, offset %" PRId64 " of the original\n", kind,
           number, found ? found->offset : -1, i < original->n ? original->records[i].offset : -1);
}

static bool check_partition(enum rule rule, int number, struct partition *original,
                            const struct partition *copy)
{
    size_t i = 0, j = 0;

    if (rule == COMPACTED)
        mark_superseded(original);
    while (i < original->n || j < copy->n) {
        if (i < original->n && j < copy->n && original->records[i].hash == copy->records[j].hash) {
            i++;
            j++;
        } else if (i < original->n && original->records[i].is_optional) {
            i++;
        } else {
            report_defect(number, original, i, copy, j);
            return false;
        }
    }
    return true;
}

int main(int argc, char **argv)
{
    static const char *const names[RULES] = { "equal", "compacted" };
    static struct partition original[PARTITIONS_MAX], copy[PARTITIONS_MAX];
    size_t original_n = 0, copy_n = 0;
    enum rule rule = EQUAL;
    bool ok = true;

    while (argc == 8 && rule < RULES && strcmp(argv[1], names[rule]) != 0)
        rule++;
    if (argc != 8 || rule == RULES || parse_count(argv[2]) > PARTITIONS_MAX)
        die("usage: compare RULE PARTITIONS WAIT_MS ORIGINAL_BROKERS ORIGINAL_TOPIC COPY_BROKERS COPY_TOPIC");
    partitions = (int)parse_count(argv[2]);
    read_topic(argv[4], argv[5], NULL, 0, original);
    read_topic(argv[6], argv[7], original, parse_count(argv[3]), copy);
    for (int p = 0; p < partitions; p++) {
        ok &= check_partition(rule, p, &original[p], &copy[p]);
        original_n += original[p].n;
        copy_n += copy[p].n;
    }
    if (ok)
        printf("ok %zu %zu\n", original_n, copy_n);
    return !ok;
}

/* load stream - an uninterrupted librdkafka load that reports its progress (load_progress.h).
 *
 * Records are consecutive slices of a payload file. With a rate of 0, the producer sends large
 * batches as fast as it can. With any other rate, it sends one record at a time and a consumer in
 * the same process measures the end-to-end latency. */
#include <fcntl.h>
#include <pthread.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/bench/load.h"
#include "tests/bench/load_progress.h"

enum { POLL_EVERY = 1024, QUEUE_FULL_WAIT_MS = 5 };

struct payloads {
    char *bytes; /* a private, writable mapping of the file */
    size_t record_size, count;
};

static struct payloads map_payloads(const char *path, size_t record_size)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct stat file;
    char *bytes;

    if (fd < 0 || fstat(fd, &file))
        die("cannot read %s", path);
    if (record_size < sizeof(int64_t) || record_size > (size_t)file.st_size)
        die("the record size must be between 8 and the size of %s", path);
    bytes = mmap(NULL, (size_t)file.st_size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_POPULATE, fd, 0);
    if (bytes == MAP_FAILED)
        die("cannot map %s", path);
    close(fd);
    return (struct payloads){ bytes, record_size, (size_t)file.st_size / record_size };
}

static void count_delivery(rd_kafka_t *client, const rd_kafka_message_t *message, void *unused)
{
    (void)client;
    (void)unused;
    progress_count_delivery(!message->err);
}

static void *receive_records(void *queue)
{
    for (;;) {
        rd_kafka_message_t *message = rd_kafka_consume_queue(queue, 1000);
        int64_t sent_ns;

        if (!message)
            continue;
        if (!message->err && message->len >= sizeof(sent_ns)) {
            memcpy(&sent_ns, message->payload, sizeof(sent_ns));
            progress_count_receipt(sent_ns);
        }
        rd_kafka_message_destroy(message);
    }
    return NULL;
}

static void start_receiver(const char *brokers, const char *topic)
{
    rd_kafka_t *client = consumer(brokers);
    rd_kafka_topic_t *handle = rd_kafka_topic_new(client, topic, NULL);
    pthread_t thread;

    if (pthread_create(&thread, NULL, receive_records, start_all(client, handle, RD_KAFKA_OFFSET_BEGINNING)))
        die("cannot start the consumer thread");
}

static void send_record(rd_kafka_t *client, rd_kafka_topic_t *topic, char *value, size_t size)
{
    while (rd_kafka_produce(topic, RD_KAFKA_PARTITION_UA, RD_KAFKA_MSG_F_COPY, value, size, NULL, 0, NULL)) {
        if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL)
            die("cannot produce: %s", rd_kafka_err2str(rd_kafka_last_error()));
        rd_kafka_poll(client, QUEUE_FULL_WAIT_MS);
    }
}

void run_stream(const char *brokers, const char *topic, const char *payload_path, size_t size, int rate)
{
    struct payloads payloads = map_payloads(payload_path, size);
    rd_kafka_conf_t *conf = make_producer_conf(brokers, rate ? "0" : "5");
    rd_kafka_topic_t *handle;
    rd_kafka_t *client;
    int64_t start_ns;

    rd_kafka_conf_set_dr_msg_cb(conf, count_delivery);
    client = client_new(RD_KAFKA_PRODUCER, conf);
    handle = rd_kafka_topic_new(client, topic, NULL);
    progress_start_reporting();
    if (rate) {
        start_receiver(brokers, topic);
        prctl(PR_SET_TIMERSLACK, 1);
    }
    start_ns = progress_read_clock_ns();
    for (int64_t i = 0;; i++) {
        char *value = payloads.bytes + (size_t)i % payloads.count * payloads.record_size;

        if (rate) {
            int64_t sent_ns;

            progress_wait_until_due(start_ns, i, rate);
            sent_ns = progress_read_clock_ns();
            memcpy(value, &sent_ns, sizeof(sent_ns));
        }
        send_record(client, handle, value, size);
        if (rate || i % POLL_EVERY == 0)
            rd_kafka_poll(client, 0);
    }
}

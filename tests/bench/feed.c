/* feed - a producer that resends prebuilt requests, and therefore costs less CPU than the broker.
 *
 *   feed [OPTION...] TOPIC PAYLOAD_FILE ADDRESS:PORT=PARTITION,...  [ADDRESS:PORT=PARTITION,...]...
 *
 *   -r BYTES  the size of a record's value (1024)
 *   -n COUNT  records per batch (126)
 *   -p COUNT  the most partitions per request, with one batch each (4)
 *   -c COUNT  connections to each broker (4)
 *   -f COUNT  requests in flight on each connection (5)
 *   -a        acks=all instead of acks=1
 *   -t        TLS; the broker's certificate is not verified
 *   -z        zstd
 *
 * Each broker is named by its IPv4 address, with the partitions that it leads. Every connection has a
 * thread and cycles through all the partitions of its broker. Any error, including a change of leader,
 * ends the process. load_progress.h describes the output, which counts records. */
#include <err.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "common/endian.h"
#include "common/fs.h"
#include "tests/bench/client.h"
#include "tests/bench/feed_frame.h"
#include "tests/bench/limit_link.h"
#include "tests/bench/load_progress.h"

enum {
    BROKERS_MAX = 16,
    CONNECTIONS_MAX = 64,
    PARTITIONS_MAX = 256,
    PAYLOAD_BYTES_MAX = 64 << 20,
    RESPONSE_BYTES_MAX = 64 << 10,
};

/* Request i is the range from offsets[i] to offsets[i + 1] of both `bytes` and `file`. */
struct broker {
    const char *address;
    uint16_t port;
    struct buf bytes;
    int file;
    size_t offsets[PARTITIONS_MAX + 1], requests, request_batches;
};

struct connection {
    const struct broker *broker;
    struct link link;
    size_t next_request;
};

static struct frame_options frame_options = { .record_bytes = 1024, .batch_records = 126, .acks = 1 };
static long request_partitions = 4, connections_per_broker = 4, in_flight = 5;
static bool use_tls;

static size_t parse_partitions(char *list, int32_t *partitions)
{
    size_t count = 0;

    for (const char *word; (word = strsep(&list, ","));) {
        if (count == PARTITIONS_MAX)
            errx(2, "a broker can lead at most %d partitions", PARTITIONS_MAX);
        partitions[count++] = strcmp(word, "0") == 0 ? 0 : (int32_t)number(word);
    }
    return count;
}

static void prepare_broker(struct broker *broker, char *argument)
{
    int32_t led[PARTITIONS_MAX], chosen[PARTITIONS_MAX];
    const char *port;
    size_t count;

    broker->address = strsep(&argument, ":");
    port = strsep(&argument, "=");
    if (!argument)
        errx(2, "a broker must have the form ADDRESS:PORT=PARTITION,...");
    broker->port = (uint16_t)number(port);
    count = parse_partitions(argument, led);
    broker->request_batches = count < (size_t)request_partitions ? count : (size_t)request_partitions;
    for (size_t next = 0; next < count;) {
        for (size_t i = 0; i < broker->request_batches; i++)
            chosen[i] = led[next++ % count];
        frame_encode_request(&frame_options, chosen, broker->request_batches, &broker->bytes);
        broker->offsets[++broker->requests] = broker->bytes.n;
    }
    broker->file = memfd_create("requests", MFD_CLOEXEC);
    if (broker->file < 0 || write(broker->file, broker->bytes.p, broker->bytes.n) != (ssize_t)broker->bytes.n)
        err(1, "cannot store the requests");
}

/* In plaintext, sendfile() passes references to the pages, so the client copies nothing. */
static void send_request(struct connection *c)
{
    const struct broker *broker = c->broker;
    size_t index = c->next_request++ % broker->requests;
    off_t offset = (off_t)broker->offsets[index], end = (off_t)broker->offsets[index + 1];

    if (use_tls) {
        link_send(&c->link, broker->bytes.p + offset, (size_t)(end - offset));
        return;
    }
    while (offset < end)
        if (sendfile(c->link.fd, broker->file, &offset, (size_t)(end - offset)) <= 0)
            err(1, "cannot send to %s", broker->address);
}

static void receive_response(struct connection *c)
{
    uint8_t response[RESPONSE_BYTES_MAX];
    uint32_t size;

    link_receive(&c->link, response, sizeof(size));
    size = be32_get(response);
    if (size > sizeof(response))
        errx(1, "%s sent a response of %u bytes", c->broker->address, size);
    link_receive(&c->link, response, size);
    frame_check_response(slice_make(response, size), c->broker->request_batches);
    progress_add_deliveries((int64_t)c->broker->request_batches * frame_options.batch_records);
}

static void *run_connection(void *connection)
{
    struct connection *c = connection;

    link_connect(&c->link, c->broker->address, c->broker->port);
    if (use_tls) {
        link_start_tls(&c->link, NULL);
        link_combine_writes(&c->link);
    }
    for (long i = 1; i < in_flight; i++)
        send_request(c);
    for (;;) {
        send_request(c);
        receive_response(c);
    }
    return NULL;
}

static void parse_options(int argc, char **argv)
{
    for (int option; (option = getopt(argc, argv, "r:n:p:c:f:atz")) != -1;) {
        switch (option) {
        case 'r':
            frame_options.record_bytes = (size_t)number(optarg);
            break;
        case 'n':
            frame_options.batch_records = number(optarg);
            break;
        case 'p':
            request_partitions = number(optarg);
            break;
        case 'c':
            connections_per_broker = number(optarg);
            break;
        case 'f':
            in_flight = number(optarg);
            break;
        case 'a':
            frame_options.acks = -1;
            break;
        case 't':
            use_tls = true;
            break;
        case 'z':
            frame_options.codec = KF_CODEC_ZSTD;
            break;
        default:
            exit(2);
        }
    }
    if (argc - optind < 3)
        errx(2, "usage: feed [OPTION...] TOPIC PAYLOAD_FILE ADDRESS:PORT=PARTITION,... ...");
    if (argc - optind - 2 > BROKERS_MAX || connections_per_broker > CONNECTIONS_MAX)
        errx(2, "at most %d brokers with %d connections each are supported", BROKERS_MAX, CONNECTIONS_MAX);
}

int main(int argc, char **argv)
{
    static struct broker brokers[BROKERS_MAX];
    static struct connection connections[BROKERS_MAX][CONNECTIONS_MAX];
    static struct buf payload;

    parse_options(argc, argv);
    frame_options.topic = argv[optind];
    if (fs_read_all(fs_posix(), argv[optind + 1], PAYLOAD_BYTES_MAX, &payload) ||
        payload.n < frame_options.record_bytes)
        errx(1, "cannot read a record from %s", argv[optind + 1]);
    frame_options.payload = buf_slice(&payload);
    (void)signal(SIGPIPE, SIG_IGN);
    for (int b = 0; optind + 2 + b < argc; b++) {
        prepare_broker(&brokers[b], argv[optind + 2 + b]);
        for (long i = 0; i < connections_per_broker; i++) {
            pthread_t thread;

            connections[b][i] = (struct connection){ .broker = &brokers[b], .next_request = (size_t)i };
            if (pthread_create(&thread, NULL, run_connection, &connections[b][i]))
                errx(1, "cannot start a thread");
        }
    }
    progress_start_reporting();
    for (;;)
        pause();
}

/* limit - the physical limit of a workload: a server that makes only the unavoidable system calls.
 *
 *   limit DIRECTORY REQUEST_BYTES RATE FOLLOWERS CONSUMERS [KEYSTORE]
 *
 * For each request, the leader receives it, forwards it to the followers, appends it to a file,
 * waits for the followers' replies, sends it to the consumer and replies to the producer. It parses
 * and checks nothing, and the consumer sends no fetch requests.
 *
 * RATE is in requests per second; 0 means full speed. FOLLOWERS is 0 to 2 and CONSUMERS is 0 or 1.
 * With KEYSTORE, a PEM key and certificate, all connections use TLS.
 *
 * The servers are child processes and the clients are threads of this process. The first line of
 * output lists the servers' process IDs; load_progress.h describes the other lines. */
#include <err.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "tests/bench/limit_link.h"
#include "tests/bench/load_progress.h"

enum {
    FOLLOWERS_MAX = 2,
    REQUEST_BYTES_MAX = 4 << 20,
    REPLY_BYTES = 64,
    SEGMENT_BYTES = 32 << 20,
    FULL_SPEED_IN_FLIGHT = 8,
};

struct options {
    const char *directory, *keystore;
    size_t request_bytes;
    long rate, followers, consumers;
};

/* The connections of one server. A follower has only `source`. */
struct server {
    struct link source, consumer, followers[FOLLOWERS_MAX];
    long follower_count, consumer_count;
    const char *keystore;
};

static struct options options;
static char request[REQUEST_BYTES_MAX];

/* Truncating a full segment stands in for retention, which frees as many pages as are written. */
static void append_request(int file, size_t *file_bytes)
{
    if (*file_bytes >= SEGMENT_BYTES) {
        if (ftruncate(file, 0))
            err(1, "cannot truncate the log");
        *file_bytes = 0;
    }
    if (write(file, request, options.request_bytes) != (ssize_t)options.request_bytes)
        err(1, "cannot append to the log");
    *file_bytes += options.request_bytes;
}

__attribute__((noreturn)) static void serve_requests(struct server *s)
{
    char reply[REPLY_BYTES] = { 0 }, path[4096];
    size_t file_bytes = 0;
    int file;

    (void)snprintf(path, sizeof(path), "%s/limit-%d.log", options.directory, (int)getpid());
    file = open(path, O_CREAT | O_EXCL | O_WRONLY | O_APPEND, 0600);
    if (file < 0 || unlink(path))
        err(1, "cannot create %s", path);
    if (s->keystore)
        link_start_tls(&s->source, s->keystore);
    if (s->keystore && s->consumer_count)
        link_start_tls(&s->consumer, s->keystore);
    for (long i = 0; s->keystore && i < s->follower_count; i++)
        link_start_tls(&s->followers[i], NULL);
    for (;;) {
        link_receive(&s->source, request, options.request_bytes);
        for (long i = 0; i < s->follower_count; i++)
            link_send(&s->followers[i], request, options.request_bytes);
        append_request(file, &file_bytes);
        for (long i = 0; i < s->follower_count; i++)
            link_receive(&s->followers[i], reply, sizeof(reply));
        if (s->consumer_count)
            link_send(&s->consumer, request, options.request_bytes);
        link_send(&s->source, reply, sizeof(reply));
    }
}

/* Forks a server that is killed when this process exits, and closes this process's copies of its sockets. */
static pid_t start_server(struct server *s)
{
    pid_t parent = getpid(), child = fork();

    if (child < 0)
        err(1, "cannot fork");
    if (!child) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent)
            _exit(1);
        serve_requests(s);
    }
    close(s->source.fd);
    if (s->consumer_count)
        close(s->consumer.fd);
    for (long i = 0; i < s->follower_count; i++)
        close(s->followers[i].fd);
    return child;
}

static void start_servers(struct link *producer, struct link *consumer)
{
    struct server leader = { .follower_count = options.followers,
                             .consumer_count = options.consumers,
                             .keystore = options.keystore };
    pid_t pids[FOLLOWERS_MAX + 1] = { 0 };

    for (long i = 0; i < options.followers; i++) {
        struct server follower = { .keystore = options.keystore };

        link_connect_pair(&leader.followers[i], &follower.source);
        pids[i + 1] = start_server(&follower);
    }
    link_connect_pair(producer, &leader.source);
    if (options.consumers)
        link_connect_pair(consumer, &leader.consumer);
    pids[0] = start_server(&leader);
    for (long i = 0; i <= options.followers; i++)
        printf("%d%c", (int)pids[i], i < options.followers ? ' ' : '\n');
    if (fflush(stdout))
        err(1, "cannot write to standard output");
}

static void *consume_requests(void *link)
{
    static char received[REQUEST_BYTES_MAX];

    for (;;) {
        int64_t sent_ns;

        link_receive(link, received, options.request_bytes);
        memcpy(&sent_ns, received, sizeof(sent_ns));
        progress_count_receipt(sent_ns);
    }
    return NULL;
}

__attribute__((noreturn)) static void produce_requests(struct link *link)
{
    int64_t start_ns = progress_read_clock_ns(), in_flight = options.rate ? 1 : FULL_SPEED_IN_FLIGHT;
    char reply[REPLY_BYTES];

    memset(request, 'x', options.request_bytes);
    prctl(PR_SET_TIMERSLACK, 1);
    for (int64_t i = 0;; i++) {
        int64_t sent_ns;

        if (options.rate)
            progress_wait_until_due(start_ns, i, (double)options.rate);
        sent_ns = progress_read_clock_ns();
        memcpy(request, &sent_ns, sizeof(sent_ns));
        link_send(link, request, options.request_bytes);
        if (i + 1 >= in_flight) {
            link_receive(link, reply, sizeof(reply));
            progress_count_delivery(true);
        }
    }
}

static long parse_number(const char *name, const char *text, long least, long most)
{
    char *end;
    long value = strtol(text, &end, 10);

    if (*end || end == text || value < least || value > most)
        errx(2, "%s must be a number from %ld to %ld, not %s", name, least, most, text);
    return value;
}

int main(int argc, char **argv)
{
    static struct link producer, consumer;
    pthread_t thread;

    if (argc != 6 && argc != 7)
        errx(2, "usage: limit DIRECTORY REQUEST_BYTES RATE FOLLOWERS CONSUMERS [KEYSTORE]");
    options.directory = argv[1];
    options.request_bytes = (size_t)parse_number("REQUEST_BYTES", argv[2], 8, REQUEST_BYTES_MAX);
    options.rate = parse_number("RATE", argv[3], 0, 1000000);
    options.followers = parse_number("FOLLOWERS", argv[4], 0, FOLLOWERS_MAX);
    options.consumers = parse_number("CONSUMERS", argv[5], 0, 1);
    options.keystore = argc == 7 ? argv[6] : NULL;
    start_servers(&producer, &consumer);
    if (options.keystore)
        link_start_tls(&producer, NULL);
    if (options.keystore && options.consumers)
        link_start_tls(&consumer, NULL);
    if (options.consumers && pthread_create(&thread, NULL, consume_requests, &consumer))
        errx(1, "cannot start the consumer thread");
    progress_start_reporting();
    produce_requests(&producer);
}

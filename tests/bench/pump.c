/* pump - a producer by SASL_SSL that costs little beside encryption: it shows what a broker takes.
 *
 *   pump ADDRESS PORT TOPIC PARTITIONS COUNT SIZE CA_FILE USER PASSWORD PID
 *
 * Each partition has its batch of about 256 KiB, made once, and sent again until COUNT records of SIZE
 * bytes are acknowledged (acks=1), two requests a partition under way. PID is the server's: its CPU time
 * is printed. */
#include <err.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/kafka/batch.h"
#include "api/kafka/channel.h"
#include "api/kafka/msg/produce.h"
#include "common/clock.h"
#include "common/fs.h"
#include "common/tls/tls.h"
#include "tests/bench/client.h"

enum { BATCH_BYTES = 256 * 1024, UNDER_WAY = 2, PARTITIONS_MAX = 64, VERSION = 9 };

static struct loop *loop;
static struct kf_channel *channel;
static const char *topic;
static struct buf batches[PARTITIONS_MAX];
static long partitions, per_batch, left, unanswered, records;

static void make_batch(struct buf *b, size_t size)
{
    static char value[BATCH_BYTES];
    struct kf_batch_builder builder;

    for (size_t i = 0; i < size; i++)
        value[i] = (char)('a' + i * 7 % 26);
    kf_batch_begin(&builder, b, 0, -1, 0);
    for (long i = 0; i < per_batch; i++)
        kf_batch_put(&builder, clock_wall_ms(), slice_make(NULL, 0), slice_make(value, size), NULL, 0);
    if (kf_batch_end(&builder))
        errx(1, "no batch");
}

static void answered(void *ctx, err_t e, const void *msg, int16_t version);

static void send_one(long partition)
{
    struct kf_produce_request_partition_produce_data p = { .index = (int32_t)partition };
    struct kf_produce_request_topic_produce_data t = { .name = str_of(topic), .partition_data = &p,
                                                       .partition_data_n = 1 };
    struct kf_produce_request q = { .acks = 1, .timeout_ms = 30000, .topic_data = &t, .topic_data_n = 1 };
    struct kf_call call = { KF_API_PRODUCE, VERSION, &q, 60000, answered, &batches[partition] };
    struct why reason;

    p.records = buf_slice(&batches[partition]);
    left -= per_batch;
    unanswered++;
    if (kf_channel_call(channel, &call, &reason))
        errx(1, "%s", reason.text);
}

static void answered(void *ctx, err_t e, const void *msg, int16_t version)
{
    const struct kf_produce_response *r = msg;

    (void)version;
    if (e || r->responses_n != 1 || r->responses[0].partition_responses[0].error_code)
        errx(1, "a batch was refused: %s", e ? err_name(e) : "see the server's log");
    unanswered--;
    records += per_batch;
    if (left > 0)
        send_one((struct buf *)ctx - batches);
    else if (!unanswered)
        loop_stop(loop);
}

static void begin(void *ctx)
{
    (void)ctx;
    for (long i = 0; i < partitions * UNDER_WAY && left > 0; i++)
        send_one(i % partitions);
}

static void down(void *ctx, err_t e, const char *reason)
{
    (void)ctx;
    errx(1, "%s: %s", err_name(e), reason);
}

static struct kf_security *security(const char *ca_file, const char *user, const char *password)
{
    struct kf_security *s = kf_security_new();
    struct sasl_login *login = sasl_login_new("PLAIN", user, password);
    struct tls_options o = { .peer = TLS_PEER_REQUIRED };
    OWNED(tls_store) trusted = NULL;
    OWNED_BUF text = { 0 };
    struct why reason;
    SSL_CTX *c;

    if (fs_read_all(fs_posix(), ca_file, TLS_STORE_BYTES_MAX, &text) ||
        tls_store_from_pem((struct str){ (const char *)text.p, text.n }, NULL, NULL, &trusted, &reason))
        errx(1, "%s cannot be used", ca_file);
    o.trusted = trusted;
    if (tls_context_new(&o, &c, &reason))
        errx(1, "%s", reason.text);
    kf_security_set_tls(s, c, true);
    kf_security_set_login(s, login);
    return s;
}

int main(int argc, char **argv)
{
    struct kf_channel_options o = { .client_id = "pump", .up = begin, .down = down };
    clockid_t clock;
    struct why reason;
    double cpu, seconds;
    int64_t from;
    long size;

    if (argc != 11)
        errx(2, "usage: pump ADDRESS PORT TOPIC PARTITIONS COUNT SIZE CA_FILE USER PASSWORD PID");
    topic = argv[3];
    partitions = number(argv[4]);
    left = number(argv[5]);
    size = number(argv[6]);
    if (partitions > PARTITIONS_MAX || size > BATCH_BYTES ||
        clock_getcpuclockid((pid_t)number(argv[10]), &clock))
        errx(2, "at most %d partitions, %d bytes, of a server that runs", PARTITIONS_MAX, BATCH_BYTES);
    per_batch = BATCH_BYTES / size;
    for (long i = 0; i < partitions; i++)
        make_batch(&batches[i], (size_t)size);
    (void)signal(SIGPIPE, SIG_IGN);
    o.host = argv[1];
    o.port = (uint16_t)number(argv[2]);
    o.security = security(argv[7], argv[8], argv[9]);
    if (loop_new(&loop))
        errx(1, "no loop");
    o.loop = loop;
    from = clock_mono_ns();
    cpu = cpu_of(clock);
    if (kf_channel_new(&o, &channel, &reason) || loop_run(loop))
        errx(1, "%s", reason.text);
    seconds = (double)(clock_mono_ns() - from) / 1e9;
    cpu = cpu_of(clock) - cpu;
    printf("pump n=%ld size=%ld seconds=%.3f cpu_s=%.3f cpu_s_per_GB=%.3f\n", records, size, seconds, cpu,
           cpu / ((double)records * (double)size) * 1e9);
    return 0;
}

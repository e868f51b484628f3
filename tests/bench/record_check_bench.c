/* record_check_bench - what it costs to look at every record of a produced batch.
 *
 *   record_check_bench [MEGABYTES]
 * For batches of 100 B and 1 KiB records, plain and of each codec: the checksum alone, and the whole
 * check that a leader does. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "api/kafka/batch.h"
#include "broker/replica/client_batch.h"

enum { NOW = 1000000, BATCH = 128 * 1024, BATCHES = 64 };

/* Many batches, so that they come from memory as a socket's do. */
static void make(struct buf *b, enum kf_codec codec, size_t record)
{
    uint8_t value[1024];
    struct kf_batch_builder builder;

    for (size_t i = 0; i < sizeof(value); i++)
        value[i] = (uint8_t)(i * i % 61 + ' ');
    kf_batch_begin(&builder, b, 0, -1, (int16_t)codec);
    for (size_t n = 0; n < BATCH; n += record)
        kf_batch_put(&builder, NOW + (int64_t)(n / 4096), slice_make(NULL, 0), slice_make(value, record),
                     NULL, 0);
    if (kf_batch_end(&builder))
        exit(1);
}

static double cpu_seconds(void)
{
    struct timespec t;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static double seconds(const struct buf *b, long rounds, bool whole)
{
    struct log_config config = log_config_default();
    OWNED_ARENA arena = { 0 };
    double from = cpu_seconds();

    for (long i = 0; i < rounds; i++) {
        struct slice s = buf_slice(&b[i % BATCHES]);

        if (whole) {
            struct client_batch c = client_batch_check(s, &(struct client_batch_place){
                STR_LIT("t"), 0, &config, 8, NOW, &arena, 0, 0, NULL });

            if (c.error)
                exit(1);
            client_batch_done(&c);
        } else if (crc32c(0, s.p + HEAD_CRC_FROM, s.n - HEAD_CRC_FROM) !=
                   be32_get(s.p + BATCH_AT_CRC)) {
            exit(1);
        }
    }
    return cpu_seconds() - from;
}

int main(int argc, char **argv)
{
    long rounds = (argc > 1 ? strtol(argv[1], NULL, 10) : 2000) * 1000000 / BATCH;
    static const size_t records[] = { 100, 1024 };

    for (unsigned i = 0; i < 2; i++)
        for (int codec = 0; codec < KF_CODECS; codec++) {
            double gigabytes = (double)rounds * BATCH / 1e9, crc, whole;
            double count = gigabytes * 1e9 / (double)records[i];
            struct buf b[BATCHES] = { { 0 } };

            for (int k = 0; k < BATCHES; k++)
                make(&b[k], (enum kf_codec)codec, records[i]);
            crc = seconds(b, rounds, false);
            whole = seconds(b, rounds, true);
            printf("%4zu B, %-6s checksum %.3f s/GB, whole check %.3f s/GB, %.1f ns a record more\n",
                   records[i], kf_codec_name(codec), crc / gigabytes, whole / gigabytes,
                   (whole - crc) * 1e9 / count);
            for (int k = 0; k < BATCHES; k++)
                buf_done(&b[k]);
        }
    return 0;
}

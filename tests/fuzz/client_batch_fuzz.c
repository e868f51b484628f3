/* client_batch_fuzz - any bytes as the records of a Produce request. What is taken reads back whole,
 * with offsets that rise by one and a header that is right. The first byte chooses the topic's
 * configuration; the checksum is mended, for few random bytes would get past it. */
#include <stdint.h>

#include "api/kafka/batch.h"
#include "broker/replica/client_batch.h"
#include "common/invariant.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_back(struct slice bytes)
{
    OWNED_BUF scratch = { 0 };
    struct kf_records records;
    struct kf_record r;
    struct kf_batch b;
    int64_t n = 0;
    err_t e;

    MUST(!kf_batch_parse(bytes, &b) && b.bytes.n == bytes.n && kf_batch_crc_ok(&b));
    MUST(!kf_records_open(&b, &scratch, SIZE_MAX >> 1, &records));
    while (!(e = kf_records_next(&records, &r)))
        MUST(r.offset == n++);
    INVARIANT(e == ERR_OUT_OF_RANGE && n == b.count);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct log_config config = log_config_default();
    OWNED_ARENA arena = { 0 };
    OWNED_BUF bytes = { 0 };
    struct record_walk summary;
    struct client_batch b;
    bool is_summarized;

    if (size < 1)
        return 0;
    config.compact = data[0] & 1;
    config.log_append_time = data[0] & 2;
    config.recompress = data[0] & 4;
    config.codec = (enum kf_codec)((data[0] >> 3) % KF_CODECS);
    config.codec_level = kf_codec_default_level(config.codec);
    buf_put(&bytes, data + 1, size - 1);
    if (bytes.n > KF_BATCH_HEADER)
        be32_put(bytes.p + BATCH_AT_CRC,
                 crc32c(0, bytes.p + KF_BATCH_CRC_FROM, bytes.n - KF_BATCH_CRC_FROM));
    is_summarized = data[0] & 0x80 && client_batch_summarize(buf_slice(&bytes), &summary);
    b = client_batch_check(buf_slice(&bytes), &(struct client_batch_place){
        STR_LIT("t"), 0, &config, 8, 1700000000000, &arena, 0, 0, is_summarized ? &summary : NULL });
    if (!b.error)
        read_back(b.bytes);
    client_batch_done(&b);
    return 0;
}

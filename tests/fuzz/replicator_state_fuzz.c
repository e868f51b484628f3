/* Any bytes as a record of a replicator's state topic, and as a batch from its source. Every batch that is
 * rebuilt must be valid, fit the limit, and have runs that cover its records. */
#include "common/invariant.h"
#include "common/limits.h"
#include "replicator/copy/rebuild.h"
#include "replicator/state/records.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void check_position(struct slice input)
{
    struct position position, again;
    OWNED_BUF out = { 0 };

    if (position_decode(input, &position))
        return;
    (void)position_decode_record(
        &(struct kf_record){ .value = input,
                             .headers = cursor_over(slice_make(position.open.bytes, position.open.n)) },
        &again);
    position_encode(&position, &out);
    MUST(position_decode(buf_slice(&out), &again) == ERR_OK);
    INVARIANT(again.open.source_end == position.open.source_end &&
              again.open.source_end <= again.open.source_to);
}

static void check_rebuilt(const struct rebuilt *rebuilt, size_t limit)
{
    OWNED_BUF scratch = { 0 };
    struct kf_records records;
    struct kf_record record;
    struct kf_batch batch;
    int64_t covered = 0;

    MUST(!kf_batch_parse(rebuilt->bytes, &batch) && kf_batch_crc_ok(&batch) && batch.bytes.n <= limit);
    MUST(kf_records_open(&batch, &scratch, STORED_PLAIN_BYTES_MAX, &records) == ERR_OK);
    for (size_t i = 0; i < rebuilt->runs_n; i++)
        for (int64_t j = 0; j < rebuilt->runs[i].length; j++, covered++)
            MUST(!kf_records_next(&records, &record) && record.offset == rebuilt->runs[i].target + j);
    MUST(covered == rebuilt->count && kf_records_next(&records, &record) == ERR_OUT_OF_RANGE);
}

static void check_rebuild(struct slice input)
{
    struct rebuild_memory memory = { 0 };
    struct kf_batch batch;
    struct list batches;
    struct rebuild r = { .memory = &memory, .batches = &batches, .loop = slice_make("v", 1) };

    if (kf_batch_parse(input, &batch))
        return;
    r.codec = (enum kf_codec)(batch.crc % KF_CODECS);
    r.keeps_codec = batch.crc >> 21 & 1;
    r.verdict = (enum record_origin)((batch.crc >> 22) % 3);
    r.message_bytes_max = batch.crc >> 8 & 1023;
    r.origin = slice_make(batch.crc >> 20 & 1 ? "origin" : NULL, batch.crc >> 20 & 1 ? 6 : 0);
    list_init(&batches);
    (void)rebuild_add(&r, &batch);
    rebuild_end(&r);
    list_each(node, &batches) {
        check_rebuilt(list_item(node, struct rebuilt, node), r.message_bytes_max);
        rebuilt_free(list_item(node, struct rebuilt, node));
    }
    rebuild_memory_done(&memory);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct state_key key;

    if (!state_key_decode(slice_make(data, n), &key))
        INVARIANT(key.topic.n < n);
    check_position(slice_make(data, n));
    check_rebuild(slice_make(data, n));
    return 0;
}

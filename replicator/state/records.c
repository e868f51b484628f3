#include "replicator/state/records.h"

#include "common/limits.h"
#include "common/mem.h"

enum { STATE_VERSION = 1 };

static bool names_partition(enum state_kind kind)
{
    return kind == STATE_POSITION || kind == STATE_CHUNK;
}

void state_key_encode(const struct state_key *key, struct buf *out)
{
    buf_put_u8(out, STATE_VERSION);
    buf_put_u8(out, (uint8_t)key->kind);
    if (!names_partition(key->kind))
        return;
    buf_put_u8(out, (uint8_t)key->topic.n);
    buf_put(out, key->topic.p, key->topic.n);
    buf_put_varint(out, key->partition);
    if (key->kind != STATE_CHUNK)
        return;
    buf_put_varint(out, key->lineage);
    buf_put_varlong(out, key->source_from);
}

err_t state_key_decode(struct slice bytes, struct state_key *ret)
{
    struct cursor in = cursor_over(bytes);
    uint8_t version = cursor_u8(&in), kind = cursor_u8(&in);

    if (cursor_bad(&in))
        return ERR_CORRUPT;
    if (version != STATE_VERSION ||
        (kind != STATE_OWNER && kind != STATE_BASELINE && kind != STATE_POSITION && kind != STATE_CHUNK))
        return ERR_UNSUPPORTED;
    *ret = (struct state_key){ .kind = (enum state_kind)kind };
    if (names_partition(ret->kind)) {
        ret->topic.n = cursor_u8(&in);
        ret->topic.p = (const char *)cursor_take(&in, ret->topic.n);
        ret->partition = cursor_varint(&in);
        if (!ret->topic.n || ret->topic.n > TOPIC_NAME_MAX || ret->partition < 0)
            return ERR_CORRUPT;
    }
    if (kind == STATE_CHUNK) {
        ret->lineage = cursor_varint(&in);
        ret->source_from = cursor_varlong(&in);
    }
    return cursor_bad(&in) || cursor_left(&in) ? ERR_CORRUPT : ERR_OK;
}

void position_encode(const struct position *p, struct buf *out)
{
    buf_put(out, p->source_topic_id.b, sizeof(p->source_topic_id.b));
    buf_put(out, p->target_topic_id.b, sizeof(p->target_topic_id.b));
    buf_put_varint(out, p->lineage);
    buf_put_varlong(out, p->first_offset);
    buf_put_varint(out, p->leader_epoch);
    buf_put_varlong(out, p->lost_offsets);
    buf_put_varlong(out, p->lost_until);
    chunk_encode(&p->open, out);
}

static struct uuid read_uuid(struct cursor *in)
{
    struct uuid id = { 0 };
    const uint8_t *bytes = cursor_take(in, sizeof(id.b));

    if (bytes)
        memcpy(id.b, bytes, sizeof(id.b));
    return id;
}

err_t position_decode(struct slice bytes, struct position *ret)
{
    struct cursor in = cursor_over(bytes);

    ret->source_topic_id = read_uuid(&in);
    ret->target_topic_id = read_uuid(&in);
    ret->lineage = cursor_varint(&in);
    ret->first_offset = cursor_varlong(&in);
    ret->leader_epoch = cursor_varint(&in);
    ret->lost_offsets = cursor_varlong(&in);
    ret->lost_until = cursor_varlong(&in);
    if (!chunk_decode(&in, &ret->open) || cursor_left(&in) || ret->lineage < 0 || ret->first_offset < 0 ||
        ret->lost_offsets < 0)
        return ERR_CORRUPT;
    return ERR_OK;
}

void position_encode_header(const struct position *p, struct buf *out)
{
    const struct position_history *h = &p->history;
    const int64_t numbers[] = { h->earlier_end,     h->first_copy,    h->intruded.from,
                                h->intruded.to,     h->left_out.from, h->left_out.to,
                                h->skipped_offsets, h->caught_up_ms,  h->tombstones_missed_end,
                                h->compacted_end };
    OWNED_BUF value = { 0 };

    buf_put(&value, h->earlier_topic_id.b, sizeof(h->earlier_topic_id.b));
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
        buf_put_varlong(&value, numbers[i]);
    buf_put_varint(out, 1);
    buf_put_u8(out, 'h');
    buf_put_varint(out, (int32_t)value.n);
    buf_put(out, value.p, value.n);
}

err_t position_decode_record(const struct kf_record *record, struct position *ret)
{
    struct position_history *h = &ret->history;
    int64_t *numbers[] = { &h->earlier_end,     &h->first_copy,    &h->intruded.from,
                           &h->intruded.to,     &h->left_out.from, &h->left_out.to,
                           &h->skipped_offsets, &h->caught_up_ms,  &h->tombstones_missed_end,
                           &h->compacted_end };
    struct cursor in = record->headers;
    struct kf_record_header header;

    if (position_decode(record->value, ret))
        return ERR_CORRUPT;
    *h = (struct position_history){ .intruded = { 0, ret->open.target_end },
                                    .left_out = { 0, ret->open.source_to },
                                    .caught_up_ms = max_i64(record->timestamp, 0) };
    if (!kf_record_header_next(&in, &header) || !str_is(header.key, "h"))
        return ERR_OK;
    in = cursor_over(header.value);
    h->earlier_topic_id = read_uuid(&in);
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        *numbers[i] = cursor_varlong(&in);
        if (*numbers[i] < 0)
            return ERR_CORRUPT;
    }
    return cursor_bad(&in) ? ERR_CORRUPT : ERR_OK;
}

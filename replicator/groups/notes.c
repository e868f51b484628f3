#include "replicator/groups/notes.h"

#include "common/invariant.h"
#include "common/map_values.h"
#include "common/mem.h"

enum { NOTES_VERSION = 1, KEY_HEAD_BYTES = 2 };
enum { KIND_NOTE = 'n', KIND_MEMBER = 'm', KIND_SELECTION = 'f', KIND_RELEASE = 'r', KIND_SWITCH = 't' };

static void put_field(struct buf *out, struct slice field)
{
    buf_put_varint(out, field.p ? (int32_t)field.n : -1);
    if (field.n)
        buf_put(out, field.p, field.n);
}

static struct slice take_field(struct cursor *in)
{
    int32_t n = cursor_varint(in);

    return n < 0 ? slice_make(NULL, 0) : slice_make(cursor_take(in, (size_t)n), (size_t)n);
}

void record_list_add(struct record_list *l, struct slice key, struct slice value)
{
    put_field(&l->bytes, key);
    put_field(&l->bytes, value);
}

bool record_list_next(struct cursor *in, struct slice *ret_key, struct slice *ret_value)
{
    if (!cursor_left(in))
        return false;
    *ret_key = take_field(in);
    *ret_value = take_field(in);
    return true;
}

void record_list_done(struct record_list *l)
{
    buf_done(&l->bytes);
}

static void begin_key(struct buf *out, uint8_t kind)
{
    buf_put_u8(out, NOTES_VERSION);
    buf_put_u8(out, kind);
}

static void encode_note_key(struct note_key key, struct buf *out)
{
    begin_key(out, KIND_NOTE);
    buf_put_be32(out, (uint32_t)key.partition);
    buf_put_u8(out, (uint8_t)key.topic.n);
    buf_put(out, key.topic.p, key.topic.n);
    buf_put(out, key.group.p, key.group.n);
}

static bool decode_note_key(struct slice bytes, struct note_key *ret)
{
    struct cursor in = cursor_over(bytes);

    cursor_take(&in, KEY_HEAD_BYTES);
    ret->partition = (int32_t)cursor_be32(&in);
    ret->topic.n = cursor_u8(&in);
    ret->topic.p = (const char *)cursor_take(&in, ret->topic.n);
    ret->group = str_make((const char *)in.p, cursor_left(&in));
    return !cursor_bad(&in);
}

void notes_done(struct notes *n)
{
    map_free_values(&n->offsets);
    map_done(&n->members);
    map_done(&n->released);
    map_done(&n->switched);
    *n = (struct notes){ 0 };
}

static err_t apply_note(struct notes *n, struct slice key, struct slice value)
{
    struct note *note = map_get(&n->offsets, key.p, key.n), read = { 0 };
    struct cursor in = cursor_over(value);
    struct note_key decoded;

    if (!value.p) {
        mem_free(map_remove(&n->offsets, key.p, key.n));
        return ERR_OK;
    }
    read.written = cursor_varlong(&in);
    read.replaced = cursor_varlong(&in);
    read.written_ms = cursor_varlong(&in);
    read.source = cursor_varlong(&in);
    read.metadata_crc = cursor_be32(&in);
    if (cursor_bad(&in) || !decode_note_key(key, &decoded) || read.written_ms < 0)
        return ERR_CORRUPT;
    if (!note) {
        note = mem_new(struct note);
        map_set(&n->offsets, key.p, key.n, note);
    }
    /* A note is applied when it is written, and again when it is read back. */
    read.is_confirmed = note->is_confirmed && note->written == read.written &&
                        note->written_ms == read.written_ms;
    *note = read;
    return ERR_OK;
}

static void apply_mark(struct map *marks, struct slice key, struct slice value)
{
    if (value.n && value.p[0])
        map_set(marks, key.p + KEY_HEAD_BYTES, key.n - KEY_HEAD_BYTES, (void *)(uintptr_t)value.p[0]);
    else
        map_remove(marks, key.p + KEY_HEAD_BYTES, key.n - KEY_HEAD_BYTES);
}

err_t notes_apply(struct notes *n, struct slice key, struct slice value)
{
    if (key.n < KEY_HEAD_BYTES || key.p[0] != NOTES_VERSION)
        return ERR_OK;
    if (key.p[1] == KIND_NOTE)
        return apply_note(n, key, value);
    if (key.p[1] == KIND_MEMBER)
        apply_mark(&n->members, key, value);
    else if (key.p[1] == KIND_RELEASE)
        apply_mark(&n->released, key, value);
    else if (key.p[1] == KIND_SWITCH)
        apply_mark(&n->switched, key, value);
    if (key.p[1] != KIND_SELECTION)
        return ERR_OK;
    if (value.p && value.n < sizeof(n->filter_hash))
        return ERR_CORRUPT;
    n->has_selection = value.p != NULL;
    n->filter_hash = value.p ? be64_get(value.p) : 0;
    return ERR_OK;
}

struct note *notes_find(const struct notes *n, struct note_key key)
{
    OWNED_BUF bytes = { 0 };

    encode_note_key(key, &bytes);
    return map_get(&n->offsets, bytes.p, bytes.n);
}

bool notes_next_key(const struct notes *n, size_t *at, struct note_key *ret)
{
    struct slice key;
    void *note;

    if (!map_next(&n->offsets, at, &key, &note))
        return false;
    MUST(decode_note_key(key, ret));
    return true;
}

void notes_put_note(struct record_list *out, struct note_key key, const struct note *note)
{
    OWNED_BUF name = { 0 };
    OWNED_BUF value = { 0 };

    encode_note_key(key, &name);
    if (note) {
        buf_put_varlong(&value, note->written);
        buf_put_varlong(&value, note->replaced);
        buf_put_varlong(&value, note->written_ms);
        buf_put_varlong(&value, note->source);
        buf_put_be32(&value, note->metadata_crc);
    }
    record_list_add(out, buf_slice(&name), slice_make(value.p, value.n));
}

/* A `mark` of 0 deletes. */
static void put_mark(struct record_list *out, uint8_t kind, struct str name, uint8_t mark)
{
    OWNED_BUF key = { 0 };

    begin_key(&key, kind);
    buf_put(&key, name.p, name.n);
    record_list_add(out, buf_slice(&key), mark ? slice_make(&mark, 1) : slice_make(NULL, 0));
}

void notes_put_member(struct record_list *out, struct str group, bool is_member)
{
    put_mark(out, KIND_MEMBER, group, is_member ? '1' : 0);
}

void notes_put_release(struct record_list *out, struct str group, enum release release)
{
    put_mark(out, KIND_RELEASE, group, (uint8_t)release);
}

static struct str name_switch(struct buf *out, struct str topic, const struct uuid *target_id)
{
    buf_put(out, target_id->b, sizeof(target_id->b));
    buf_put(out, topic.p, topic.n);
    return str_make((const char *)out->p, out->n);
}

void notes_put_switch(struct record_list *out, struct str topic, const struct uuid *target_id)
{
    OWNED_BUF name = { 0 };

    put_mark(out, KIND_SWITCH, name_switch(&name, topic, target_id), '1');
}

bool notes_has_switch(const struct notes *n, struct str topic, const struct uuid *target_id)
{
    OWNED_BUF name = { 0 };

    return map_get_str(&n->switched, name_switch(&name, topic, target_id)) != NULL;
}

void notes_put_selection(struct record_list *out, const uint64_t *filter_hash)
{
    OWNED_BUF key = { 0 };
    OWNED_BUF value = { 0 };

    begin_key(&key, KIND_SELECTION);
    if (filter_hash)
        buf_put_be64(&value, *filter_hash);
    record_list_add(out, buf_slice(&key), slice_make(value.p, value.n));
}

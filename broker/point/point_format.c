#include "broker/point/point_format.h"

#include <time.h>

#include "broker/tier/remote_text.h"
#include "common/cursor.h"

enum { REF_BYTES = 24, POSITION_BYTES = 60, EXTENT_BYTES = 40, RANGE_BYTES = 48 };

#define KEEP_PREFIX "point_"

/* Leaves room for the margins that a restore adds. */
static const int64_t number_max = INT64_MAX / 2;

static void put_ref(const struct pack_ref *r, struct buf *out)
{
    buf_put_be64(out, (uint64_t)r->number);
    buf_put_be64(out, r->nonce);
    buf_put_be64(out, (uint64_t)r->bytes);
}

static void put_refs(const struct pack_ref *refs, uint32_t n, struct buf *out)
{
    buf_put_be32(out, n);
    for (uint32_t i = 0; i < n; i++)
        put_ref(&refs[i], out);
}

void pack_put_index(const struct pack *p, struct buf *out)
{
    put_refs(p->earlier, p->earlier_n, out);
    buf_put_be32(out, p->positions_n);
    for (uint32_t i = 0; i < p->positions_n; i++) {
        const struct pack_position *x = &p->positions[i];

        buf_put(out, x->topic_id.b, sizeof(x->topic_id.b));
        buf_put_be32(out, (uint32_t)x->partition);
        buf_put_be32(out, (uint32_t)x->leader_epoch);
        buf_put_be32(out, (uint32_t)x->floor_epoch);
        buf_put_be64(out, (uint64_t)x->start);
        buf_put_be64(out, (uint64_t)x->floor);
        buf_put_be64(out, (uint64_t)x->stable);
        buf_put_be64(out, (uint64_t)x->end);
    }
    buf_put_be32(out, p->extents_n);
    for (uint32_t i = 0; i < p->extents_n; i++) {
        const struct pack_extent *x = &p->extents[i];

        buf_put(out, x->topic_id.b, sizeof(x->topic_id.b));
        buf_put_be32(out, (uint32_t)x->partition);
        buf_put_be32(out, x->bytes);
        buf_put_be64(out, (uint64_t)x->base);
        buf_put_be64(out, (uint64_t)x->end);
    }
}

err_t pack_put_record(void *out, struct slice record)
{
    buf_put_be32(out, (uint32_t)record.n);
    buf_put(out, record.p, record.n);
    return ERR_OK;
}

void point_put(const struct point *p, struct buf *out)
{
    buf_put_be64(out, (uint64_t)p->metadata_offset);
    put_ref(&p->metadata, out);
    put_refs(p->packs, p->packs_n, out);
}

void point_put_keep(const struct point_keep *k, struct buf *out)
{
    buf_put_be64(out, (uint64_t)k->kept_ms);
    buf_put_u8(out, k->is_scheduled);
    put_refs(k->packs, k->packs_n, out);
    buf_put_be32(out, k->ranges_n);
    for (uint32_t i = 0; i < k->ranges_n; i++) {
        const struct keep_range *x = &k->ranges[i];

        buf_put(out, x->topic_id.b, sizeof(x->topic_id.b));
        buf_put_be32(out, (uint32_t)x->partition);
        buf_put_be32(out, (uint32_t)x->leader_epoch);
        buf_put_be64(out, (uint64_t)x->generation);
        buf_put_be64(out, (uint64_t)x->start);
        buf_put_be64(out, (uint64_t)x->floor);
    }
}

/* --- parsing --- */

static void require(struct cursor *c, bool is_valid)
{
    if (!is_valid)
        cursor_fail(c);
}

static int64_t read_number(struct cursor *c)
{
    int64_t v = (int64_t)cursor_be64(c);

    require(c, v >= 0 && v <= number_max);
    return v;
}

static uint32_t read_count(struct cursor *c, size_t item_bytes)
{
    uint32_t n = cursor_be32(c);

    require(c, n <= cursor_left(c) / item_bytes);
    return cursor_bad(c) ? 0 : n;
}

static void read_partition(struct cursor *c, struct uuid *ret_topic_id, int32_t *ret_partition)
{
    const uint8_t *p = cursor_take(c, sizeof(ret_topic_id->b));

    if (!cursor_bad(c))
        memcpy(ret_topic_id->b, p, sizeof(ret_topic_id->b));
    *ret_partition = (int32_t)cursor_be32(c);
    require(c, *ret_partition >= 0);
}

static struct pack_ref read_ref(struct cursor *c)
{
    struct pack_ref r;

    r.number = read_number(c);
    r.nonce = cursor_be64(c);
    r.bytes = read_number(c);
    require(c, r.number > 0);
    return r;
}

static struct pack_ref *read_refs(struct cursor *c, struct arena *a, uint32_t *ret_n)
{
    struct pack_ref *refs;

    *ret_n = read_count(c, REF_BYTES);
    refs = arena_array(a, *ret_n, sizeof(*refs));
    for (uint32_t i = 0; i < *ret_n; i++)
        refs[i] = read_ref(c);
    return refs;
}

static void read_position(struct cursor *c, struct pack_position *x)
{
    read_partition(c, &x->topic_id, &x->partition);
    x->leader_epoch = (int32_t)cursor_be32(c);
    x->floor_epoch = (int32_t)cursor_be32(c);
    x->start = read_number(c);
    x->floor = read_number(c);
    x->stable = read_number(c);
    x->end = read_number(c);
    require(c, x->leader_epoch >= 0 && x->floor_epoch >= -1 && x->floor_epoch <= x->leader_epoch);
    require(c, x->start <= x->floor && x->floor <= x->stable && x->stable <= x->end);
}

bool pack_parse(struct slice bytes, struct arena *a, struct pack *ret)
{
    struct cursor c = cursor_over(bytes);
    uint64_t batch_bytes = 0;

    ret->earlier = read_refs(&c, a, &ret->earlier_n);
    ret->positions_n = read_count(&c, POSITION_BYTES);
    ret->positions = arena_array(a, ret->positions_n, sizeof(*ret->positions));
    for (uint32_t i = 0; i < ret->positions_n; i++)
        read_position(&c, &ret->positions[i]);
    ret->extents_n = read_count(&c, EXTENT_BYTES);
    ret->extents = arena_array(a, ret->extents_n, sizeof(*ret->extents));
    for (uint32_t i = 0; i < ret->extents_n; i++) {
        struct pack_extent *x = &ret->extents[i];

        read_partition(&c, &x->topic_id, &x->partition);
        x->bytes = cursor_be32(&c);
        x->base = read_number(&c);
        x->end = read_number(&c);
        require(&c, x->base < x->end);
        batch_bytes += x->bytes;
    }
    if (cursor_bad(&c) || batch_bytes != cursor_left(&c))
        return false;
    ret->batches = slice_make(bytes.p + bytes.n - batch_bytes, (size_t)batch_bytes);
    return true;
}

bool point_parse(struct slice bytes, struct arena *a, struct point *ret)
{
    struct cursor c = cursor_over(bytes);

    ret->metadata_offset = read_number(&c);
    ret->metadata = read_ref(&c);
    ret->packs = read_refs(&c, a, &ret->packs_n);
    return !cursor_bad(&c) && !cursor_left(&c);
}

bool point_parse_keep(struct slice bytes, struct arena *a, struct point_keep *ret)
{
    struct cursor c = cursor_over(bytes);
    uint8_t flag;

    ret->kept_ms = read_number(&c);
    flag = cursor_u8(&c);
    require(&c, flag <= 1);
    ret->is_scheduled = flag;
    ret->packs = read_refs(&c, a, &ret->packs_n);
    ret->ranges_n = read_count(&c, RANGE_BYTES);
    ret->ranges = arena_array(a, ret->ranges_n, sizeof(*ret->ranges));
    for (uint32_t i = 0; i < ret->ranges_n; i++) {
        struct keep_range *x = &ret->ranges[i];

        read_partition(&c, &x->topic_id, &x->partition);
        x->leader_epoch = (int32_t)cursor_be32(&c);
        x->generation = read_number(&c);
        x->start = read_number(&c);
        x->floor = read_number(&c);
    }
    return !cursor_bad(&c) && !cursor_left(&c);
}

/* --- names --- */

static struct remote_key print_folder(const struct uuid *store_id, const char *name)
{
    struct remote_key k;

    REMOTE_PRINT(k, "v1/%s/%s/", uuid_print(store_id).text, name);
    return k;
}

struct remote_key pack_print_folder(const struct uuid *store_id)
{
    return print_folder(store_id, "packs");
}

struct remote_key point_print_folder(const struct uuid *store_id)
{
    return print_folder(store_id, "points");
}

static struct remote_key print_pack(const char *folder, const struct pack_ref *ref)
{
    struct remote_key k;

    REMOTE_PRINT(k, "%s%020lld_%016llx.pack", folder, (long long)ref->number,
                 (unsigned long long)ref->nonce);
    return k;
}

static struct remote_key print_point(const char *folder, const struct point_name *name, bool is_marker)
{
    struct remote_key k;

    REMOTE_PRINT(k, "%s%s%020lld_%lld_%016llx.%s", folder, is_marker ? KEEP_PREFIX : "",
                 (long long)name->number, (long long)name->time_ms, (unsigned long long)name->nonce,
                 is_marker ? "keep" : "point");
    return k;
}

struct remote_key pack_print_key(const struct uuid *store_id, const struct pack_ref *ref)
{
    return print_pack(pack_print_folder(store_id).text, ref);
}

struct remote_key point_print_key(const struct uuid *store_id, const struct point_name *name)
{
    return print_point(point_print_folder(store_id).text, name, false);
}

struct remote_key point_print_keep_key(const struct uuid *store_id, const struct point_name *name)
{
    return print_point(point_print_folder(store_id).text, name, true);
}

bool pack_parse_name(struct str name, struct pack_ref *ret)
{
    char text[REMOTE_NAME_BYTES_MAX], *at = text;

    if (!remote_copy_name(name, text))
        return false;
    ret->number = remote_read_field(&at);
    ret->nonce = strtoull(at, NULL, 16);
    return ret->number > 0 && str_is(name, print_pack("", ret).text);
}

static bool parse_point(struct str name, bool is_marker, struct point_name *ret)
{
    size_t prefix_n = is_marker ? strlen(KEEP_PREFIX) : 0;
    char text[REMOTE_NAME_BYTES_MAX], *at = text + prefix_n;

    if (name.n < prefix_n || !remote_copy_name(name, text))
        return false;
    ret->number = remote_read_field(&at);
    ret->time_ms = remote_read_field(&at);
    ret->nonce = strtoull(at, NULL, 16);
    return ret->number > 0 && ret->number <= number_max && ret->time_ms >= 0 &&
           str_is(name, print_point("", ret, is_marker).text);
}

bool point_parse_name(struct str name, struct point_name *ret)
{
    return parse_point(name, false, ret);
}

bool point_parse_keep_name(struct str name, struct point_name *ret)
{
    return parse_point(name, true, ret);
}

static struct remote_key print_fence(const char *folder, int64_t era)
{
    struct remote_key k;

    REMOTE_PRINT(k, "%sera_%lld.fence", folder, (long long)era);
    return k;
}

struct remote_key point_print_fence_key(const struct uuid *store_id, int64_t era)
{
    return print_fence(point_print_folder(store_id).text, era);
}

bool point_parse_fence_name(struct str name, int64_t *ret_era)
{
    char text[REMOTE_NAME_BYTES_MAX], *at = text + strlen("era_");

    if (name.n <= strlen("era_") || !remote_copy_name(name, text))
        return false;
    *ret_era = remote_read_field(&at);
    return *ret_era > 0 && *ret_era <= INT32_MAX && str_is(name, print_fence("", *ret_era).text);
}

bool point_is_newer(const struct point_name *a, const struct point_name *b)
{
    if (a->number != b->number)
        return a->number > b->number;
    return a->time_ms != b->time_ms ? a->time_ms > b->time_ms : a->nonce > b->nonce;
}

bool point_is_same(const struct point_name *a, const struct point_name *b)
{
    return a->number == b->number && a->time_ms == b->time_ms && a->nonce == b->nonce;
}

struct point_time point_print_time(const struct point_name *name)
{
    time_t seconds = (time_t)(name->time_ms / 1000);
    struct point_time t = { "an unknown time" };
    struct tm parts;

    if (gmtime_r(&seconds, &parts))
        (void)strftime(t.text, sizeof(t.text), "%Y-%m-%dT%H:%M:%SZ", &parts);
    return t;
}

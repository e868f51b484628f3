#include "broker/controller/core/core.h"

#include <stdarg.h>
#include <stdio.h>

#include "broker/config/topic_config.h"
#include "api/kafka/msg/broker_heartbeat.h"
#include "common/invariant.h"
#include "common/limits.h"
#include "common/mem.h"

void records_done(struct records *r)
{
    buf_done(&r->bytes);
    buf_done(&r->ends);
}

void records_clear(struct records *r)
{
    records_cut(r, 0);
}

static size_t end_of(const struct records *r, int i)
{
    size_t end;

    if (i < 0)
        return 0;
    INVARIANT((size_t)i < r->ends.n / sizeof(end));
    memcpy(&end, r->ends.p + (size_t)i * sizeof(end), sizeof(end));
    return end;
}

void records_put(struct records *r, enum metadata_record type, int16_t version, const void *msg)
{
    size_t end;

    record_put(&r->bytes, type, version, msg);
    end = r->bytes.n;
    buf_put(&r->ends, &end, sizeof(end));
    r->n++;
    INVARIANT(r->ends.n == (size_t)r->n * sizeof(end));
}

struct slice records_at(const struct records *r, int i)
{
    size_t begin = end_of(r, i - 1);

    INVARIANT(i >= 0 && i < r->n && begin < end_of(r, i));
    return slice_make(r->bytes.p + begin, end_of(r, i) - begin);
}

void records_cut(struct records *r, int n)
{
    INVARIANT(n >= 0 && n <= r->n);
    INVARIANT(end_of(r, n - 1) <= r->bytes.n);
    r->bytes.n = end_of(r, n - 1);
    r->ends.n = (size_t)n * sizeof(size_t);
    r->n = n;
}

void core_init(struct core *c, struct image *image)
{
    memset(c, 0, sizeof(*c));
    c->image = image;
    image_index_brokers(image);
    c->session_timeout_ms = 9000;
    rng_seed(&c->rng, 1);
    client_quotas_init(&c->quotas, 11, 1000);
}

void core_done(struct core *c)
{
    client_quotas_done(&c->quotas);
    mem_free(c->contacts);
    c->contacts = NULL;
    c->contacts_n = 0;
}

struct contact *core_contact(struct core *c, int32_t id)
{
    for (int n = 0; n < c->contacts_n; n++) {
        if (c->contacts[n].id == id)
            return &c->contacts[n];
    }
    c->contacts = mem_resize_array(c->contacts, (size_t)c->contacts_n + 1, sizeof(*c->contacts));
    c->contacts[c->contacts_n] = (struct contact){ .id = id, .epoch = -1, .shutdown_offset = -1 };
    return &c->contacts[c->contacts_n++];
}

void core_overhear(struct core *c, const struct kf_broker_heartbeat_request *r, int64_t now_ms)
{
    const struct broker_registration *b = image_broker(c->image, r->broker_id);
    struct contact *x;

    if (!b || b->epoch != r->broker_epoch || r->want_fence)
        return;
    x = core_contact(c, b->id);
    x->epoch = b->epoch;
    x->heard_ms = now_ms;
    x->overheard = true;
}

/* Its session ends so long after this. */
static int64_t heard_of(struct core *c, const struct broker_registration *b, int64_t now_ms)
{
    const struct contact *x = core_contact(c, b->id);
    bool overheard = x->overheard && x->epoch == b->epoch;
    int64_t left_ms = overheard ? OVERHEARD_SESSION_MS_MIN : FIRST_SESSION_MS_MIN;
    int64_t heard_ms = overheard ? x->heard_ms : now_ms, least_ms = now_ms + left_ms - c->session_timeout_ms;

    return heard_ms > least_ms ? heard_ms : least_ms;
}

void core_activate(struct core *c, int64_t now_ms)
{
    const struct broker_registration *b;
    size_t at = 0;

    c->balance_at_ms =
        now_ms +
        1000 * config_age(core_config_int(c, "leader.imbalance.check.interval.seconds", 300));
    c->unclean_at_ms = c->tokens_at_ms = now_ms; /* the config may have changed since */
    while ((b = image_broker_next(c->image, &at))) {
        int64_t heard_ms = heard_of(c, b, now_ms);

        *core_contact(c, b->id) = (struct contact){
            b->id, b->epoch, heard_ms, -1, -1, true, now_ms, false, false,
        };
    }
}

void core_stood_still(struct core *c, int64_t ms)
{
    INVARIANT(ms >= 0);
    for (int n = 0; n < c->contacts_n; n++) {
        c->contacts[n].heard_ms += ms;
        c->contacts[n].back_ms += ms;
    }
}

int16_t core_level(const struct core *c)
{
    return image_feature(c->image, "metadata.version");
}

bool core_elr(const struct core *c)
{
    return image_feature(c->image, "eligible.leader.replicas.version") > 0;
}

struct uuid core_new_id(struct core *c)
{
    struct uuid id;

    do {
        uint64_t high = rng_next(&c->rng), low = rng_next(&c->rng);

        memcpy(id.b, &high, 8);
        memcpy(id.b + 8, &low, 8);
        id.b[6] = (uint8_t)((id.b[6] & 0x0f) | 0x40);
        id.b[8] = (uint8_t)((id.b[8] & 0x3f) | 0x80);
    } while (!uuid_usable(&id) || image_topic_by_id(c->image, &id));
    return id;
}

const char *core_text(const struct call *k, const char *format, ...)
{
    char text[512];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    return arena_text(k->a, str_of(text));
}

struct refusal core_reserve(struct call *k, int64_t records, int64_t bytes)
{
    enum { RECORD_OVERHEAD = 64 }; /* the fixed fields and the batch's framing */

    bytes += records * RECORD_OVERHEAD;
    if (k->reserved_records + records > RECORDS_PER_CALL_MAX ||
        k->reserved_bytes + bytes > RECORD_BYTES_PER_CALL_MAX)
        return (struct refusal){ KF_ERR_POLICY_VIOLATION,
                                 "Unable to perform excessively large batch operation." };
    k->reserved_records += records;
    k->reserved_bytes += bytes;
    return (struct refusal){ 0 };
}

void core_note_change(struct call *k, const struct partition_state *p)
{
    uintptr_t key = (uintptr_t)p;

    (void)map_set(&k->changed, &key, sizeof(key), k);
}

bool core_has_changed(const struct call *k, const struct partition_state *p)
{
    uintptr_t key = (uintptr_t)p;

    return map_get(&k->changed, &key, sizeof(key));
}

struct str core_shorten(struct str name)
{
    enum { ILLEGAL_NAME_BYTES = 32 };

    return str_make(name.p, name.n <= TOPIC_NAME_MAX ? name.n : ILLEGAL_NAME_BYTES);
}

const char *core_config_text(const struct core *c, const char *name)
{
    char id[16];
    const char *text;

    snprintf(id, sizeof(id), "%d", c->node_id);
    text = image_config(c->image, RESOURCE_BROKER, str_of(id), name);
    if (!text)
        text = image_config(c->image, RESOURCE_BROKER, str_make("", 0), name);
    return text || !c->config ? text : c->config(c->config_ctx, name);
}

int64_t core_config_int(const struct core *c, const char *name, int64_t otherwise)
{
    const char *text = core_config_text(c, name);
    int64_t n;

    return text && config_parse_int64(text, &n) ? n : otherwise;
}

bool core_config_bool(const struct core *c, const char *name, bool otherwise)
{
    const char *text = core_config_text(c, name);
    bool flag;

    return text && config_parse_bool(text, &flag) ? flag : otherwise;
}

const struct partition_state *core_partition(const struct topic_state *t, int32_t id)
{
    return t && id >= 0 && id < t->partitions_n && t->partitions[id].directories
               ? &t->partitions[id]
               : NULL;
}

int16_t core_check_epoch(const struct core *c, int32_t broker, int64_t epoch)
{
    const struct broker_registration *b = image_broker(c->image, broker);

    return b && b->epoch == epoch ? KF_ERR_NONE : KF_ERR_STALE_BROKER_EPOCH;
}

int32_t config_min_isr(const struct core *c, struct str topic)
{
    const char *text = image_config(c->image, RESOURCE_TOPIC, topic, "min.insync.replicas");
    int64_t n;

    if (text && config_parse_int64(text, &n))
        return (int32_t)n;
    return (int32_t)core_config_int(c, "min.insync.replicas", 1);
}

struct uuid partition_directory(const struct call *k, int32_t broker)
{

    const struct broker_registration *b = image_broker(k->c->image, broker);

    if (!b || !b->log_dirs_n)
        return (struct uuid){ { 0 } };
    return b->log_dirs_n == 1 ? b->log_dirs[0] : directory_unassigned;
}

#include "broker/controller/core/throttle.h"

#include "api/kafka/msg/client_quota_record.h"
#include "broker/metadata/topic_name.h"

enum { WINDOWS_DEFAULT = 11 };

typedef struct kf_client_quota_record_entity_data entity_part;

static entity_part make_part(const char *type, const struct quota_part *p)
{
    struct str name = p->name.p ? p->name : str_of("");

    return (entity_part){ str_of(type), p->named ? name : (struct str){ 0 } };
}

static double look_up_limit(const void *ctx, enum quota_kind kind, const struct quota_part *user,
                            const struct quota_part *client)
{
    const struct call *k = ctx;
    entity_part parts[2];
    struct kf_client_quota_record r = {
        .entity = parts,
        .key = str_of(kind == QUOTA_MUTATION ? "controller_mutation_rate" : "request_percentage"),
    };
    struct slice record;

    if (user)
        parts[r.entity_n++] = make_part("user", user);
    if (client)
        parts[r.entity_n++] = make_part("client-id", client);
    if (!image_record_find(k->c->image, RECORD_CLIENT_QUOTA, &r, &record))
        return -1;
    record_read(record, k->a, &r);
    return kind == QUOTA_MUTATION ? r.value : r.value * QUOTA_NS_PER_PERCENT;
}

static struct quota_match match_caller(const struct call *k, enum quota_kind kind)
{
    return k->who ? quota_find_match(&k->c->quotas, look_up_limit, k, kind,
                                     quota_user_name(k->who->type, k->who->name), k->who->client_id)
                  : (struct quota_match){ .per_s = -1 };
}

struct mutation_quota mutation_quota_begin(struct call *k, int16_t strict_since)
{
    return (struct mutation_quota){
        .k = k,
        .match = match_caller(k, QUOTA_MUTATION),
        .burst_s = (double)core_config_int(k->c, "controller.quota.window.num", WINDOWS_DEFAULT) *
                   (double)core_config_int(k->c, "controller.quota.window.size.seconds", 1),
        .strict = k->version >= strict_since,
    };
}

static int32_t take_tokens(const struct mutation_quota *q, int32_t n)
{
    return (int32_t)client_quotas_take_tokens(&q->k->c->quotas, &q->match, q->burst_s, n, q->k->now_ms);
}

/* A strict client without debt may take any amount, or no topic could be larger than the bucket. */
struct refusal mutation_quota_charge(struct mutation_quota *q, int32_t partitions)
{
    if (q->match.per_s <= 0)
        return (struct refusal){ 0 };
    q->throttle_ms = take_tokens(q, q->strict ? 0 : partitions);
    if (q->strict && q->throttle_ms)
        return (struct refusal){ KF_ERR_THROTTLING_QUOTA_EXCEEDED,
                                 "The throttling quota has been exceeded." };
    if (q->strict)
        (void)take_tokens(q, partitions);
    return (struct refusal){ 0 };
}

struct refusal mutation_quota_charge_creation(struct mutation_quota *q, struct str topic, int32_t partitions)
{
    bool is_exempt = topic_is_internal(topic) && q->k->who && !q->k->who->forwarded;

    return is_exempt ? (struct refusal){ 0 } : mutation_quota_charge(q, partitions);
}

int32_t throttle_charge_time(struct call *k, int64_t ns)
{
    struct quota_match m = match_caller(k, QUOTA_REQUEST);

    return (int32_t)client_quotas_charge(&k->c->quotas, QUOTA_REQUEST, &m, ns, k->now_ms);
}

#include "replicator/topics/acl_rules.h"

static char member; /* the value of every key in a set */

static bool is_literal_topic(const struct kf_describe_acls_response_describe_acls_resource *r)
{
    return r->resource_type == TOPIC_ACL_RESOURCE && r->pattern_type == TOPIC_ACL_LITERAL;
}

static struct kf_create_acls_request_acl_creation
translate_acl(struct str topic, const struct kf_describe_acls_response_acl_description *acl)
{
    bool allows_all = acl->permission_type == TOPIC_ACL_ALLOW && acl->operation == TOPIC_ACL_ALL;

    return (struct kf_create_acls_request_acl_creation){
        .resource_type = TOPIC_ACL_RESOURCE,
        .resource_name = topic,
        .resource_pattern_type = TOPIC_ACL_LITERAL,
        .principal = acl->principal,
        .host = acl->host,
        .operation = (int8_t)(allows_all ? TOPIC_ACL_READ : acl->operation),
        .permission_type = acl->permission_type,
    };
}

struct kf_create_acls_request acl_translate(const struct kf_describe_acls_response *source,
                                            const struct map *target_names, struct arena *a)
{
    struct kf_create_acls_request wanted = { 0 };
    size_t n = 1;

    for (int32_t i = 0; i < source->resources_n; i++)
        n += (size_t)source->resources[i].acls_n;
    wanted.creations = arena_array(a, n, sizeof(*wanted.creations));
    for (int32_t i = 0; i < source->resources_n; i++) {
        const struct kf_describe_acls_response_describe_acls_resource *r = &source->resources[i];
        const char *topic = is_literal_topic(r) ? map_get_str(target_names, r->resource_name) : NULL;

        for (int32_t k = 0; topic && k < r->acls_n; k++)
            if (r->acls[k].permission_type != TOPIC_ACL_ALLOW || r->acls[k].operation != TOPIC_ACL_WRITE)
                wanted.creations[wanted.creations_n++] = translate_acl(str_of(topic), &r->acls[k]);
    }
    return wanted;
}

static void build_key(const struct kf_create_acls_request_acl_creation *acl, struct buf *key)
{
    const struct str parts[] = { acl->resource_name, acl->principal, acl->host };

    buf_clear(key);
    buf_put_u8(key, (uint8_t)acl->operation);
    buf_put_u8(key, (uint8_t)acl->permission_type);
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        buf_put_be32(key, (uint32_t)parts[i].n);
        buf_put(key, parts[i].p, parts[i].n);
    }
}

/* The target's ACLs are translated too, because its Allow All makes an Allow Read unnecessary. */
static void index_acls(const struct kf_describe_acls_response *target, struct map *present)
{
    OWNED_BUF key = { 0 };

    for (int32_t i = 0; i < target->resources_n; i++) {
        const struct kf_describe_acls_response_describe_acls_resource *r = &target->resources[i];

        for (int32_t k = 0; is_literal_topic(r) && k < r->acls_n; k++) {
            struct kf_create_acls_request_acl_creation acl = translate_acl(r->resource_name, &r->acls[k]);

            build_key(&acl, &key);
            (void)map_set(present, key.p, key.n, &member);
        }
    }
}

void acl_keep_missing(struct kf_create_acls_request *wanted, const struct kf_describe_acls_response *target,
                      struct map *seen)
{
    struct map present = { 0 }, missing = { 0 }, still_seen = { 0 };
    OWNED_BUF key = { 0 };
    int32_t n = 0;

    index_acls(target, &present);
    for (int32_t i = 0; i < wanted->creations_n; i++) {
        build_key(&wanted->creations[i], &key);
        if (map_get(&present, key.p, key.n) || (seen && map_get(seen, key.p, key.n)))
            (void)map_set(&still_seen, key.p, key.n, &member);
        else if (!map_set(&missing, key.p, key.n, &member))
            wanted->creations[n++] = wanted->creations[i];
    }
    wanted->creations_n = n;
    map_done(&present);
    map_done(&missing);
    map_done(seen ? seen : &still_seen);
    if (seen)
        *seen = still_seen;
}

static bool matches_topic(const struct kf_describe_acls_response_describe_acls_resource *r, struct str topic)
{
    if (r->pattern_type == TOPIC_ACL_PREFIXED && topic.n > r->resource_name.n)
        topic.n = r->resource_name.n;
    return str_eq(r->resource_name, topic) || (is_literal_topic(r) && str_is(r->resource_name, "*"));
}

bool acl_is_risky(const struct kf_create_acls_request_acl_creation *acl,
                  const struct kf_describe_acls_response *target)
{
    for (int32_t i = 0; i < target->resources_n; i++)
        if (target->resources[i].acls_n && matches_topic(&target->resources[i], acl->resource_name))
            return acl->permission_type != TOPIC_ACL_ALLOW;
    return true;
}

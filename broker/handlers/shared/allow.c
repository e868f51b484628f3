#include "broker/handlers/shared/allow.h"

#include "api/kafka/operations.h"

/* Loading a snapshot replaces the image while requests are parked. */
static const struct acls *find_acls(const void *broker)
{
    return image_acls(((const struct broker *)broker)->image);
}

const struct asker *allow_asker(const struct broker *b, const struct request *r)
{
    struct asker *a;

    if (!b->authorizer)
        return NULL;
    a = arena_new(r->arena, struct asker);
    asker_init(a, b->authorizer, image_acls(b->image), r->principal_type, r->principal_name,
               r->peer_address, r->peer_address_n, kf_api(r->api_key)->name);
    a->find_acls = find_acls;
    a->acls_owner = b;
    return a;
}

int32_t allow_cluster_operations(const struct asker *who)
{
    if (!who)
        return CLUSTER_OPERATIONS;
    return allow_cluster(who, ACL_DESCRIBE)
               ? asker_operations(who, ACL_CLUSTER, str_of(ACL_CLUSTER_NAME))
               : 0;
}

int32_t allow_topic_operations(const struct asker *who, struct str topic)
{
    return who ? asker_operations(who, ACL_TOPIC, topic) : TOPIC_OPERATIONS;
}

static struct str topic_of(void *broker, const struct uuid *id)
{
    return allow_topic_name(broker, str_make("", 0), id);
}

struct judging *allow_part(struct broker *b, const struct request *r, const struct kf_api *api,
                           const struct judge_rule *rule, void *part, int16_t *ret_refused)
{
    struct judging *j;

    *ret_refused = KF_ERR_NONE;
    if (!b->authorizer)
        return NULL;
    j = arena_new(r->arena, struct judging);
    *j = (struct judging){ .who = allow_asker(b, r), .rule = rule, .api = api,
                           .version = r->api_version < api->min ? api->min : r->api_version,
                           .arena = r->arena, .topic = topic_of,
                           .ctx = b };
    if (judge_request(j, part))
        *ret_refused = judge_error(rule->whole[0].type);
    return j;
}

const void *allow_part_answer(struct judging *j, const void *answer)
{
    return j ? judge_answer(j, answer) : answer;
}

struct str allow_topic_name(const struct broker *b, struct str name, const struct uuid *id)
{
    const struct topic_state *t = uuid_is_zero(id) ? NULL : image_topic_by_id(b->image, id);

    return t ? str_of(t->name) : name.p ? name : str_make("", 0);
}

/* Tags of users, roles, instance profiles and policies. */
#include "controlplane/aws/iam/iam.h"

/* What a call names: a policy by its ARN, all else by its name. */
static const json_t *tagged(struct call *c, const struct entity_kind *k)
{
    return k == &entity_policy ? iam_policy_named(c, true) : entity_named(c, k);
}

/* Takes `tags` over. */
static void store_tags(struct call *c, const struct entity_kind *k, const json_t *document, json_t *tags)
{
    if (!call_refused(c))
        entity_change(c, k, document, json_pack("{s:O}", "tags", tags));
    json_decref(tags);
}

void iam_tag(struct call *c, const struct entity_kind *k)
{
    const json_t *document = tagged(c, k);

    store_tags(c, k, document, tags_add(c, k->tags, json_object_get(document, "tags")));
}

void iam_untag(struct call *c, const struct entity_kind *k)
{
    const json_t *document = tagged(c, k), *keys = json_object_get(c->body, "TagKeys");

    store_tags(c, k, document, tags_remove_keys(k->tags, json_object_get(document, "tags"), keys));
}

void iam_list_tags(struct call *c, const struct entity_kind *k)
{
    const json_t *document = tagged(c, k);

    if (document)
        c->answer = json_pack("{s:o, s:b}", "Tags", tags_list(k->tags, json_object_get(document, "tags")),
                              "IsTruncated", false);
}

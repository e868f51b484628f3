/* Tags of users, roles, instance profiles and policies. */
#include "controlplane/aws/iam/iam_members.h"

static const struct tag_names tag_names = { "Key", "Value", "InvalidInput", 50 };

/* What a call names: a policy by its ARN, all else by its name. */
static const json_t *tagged(struct call *c, const struct entity_kind *k)
{
    return k == &entity_policy ? iam_policy_named(c, true) : entity_named(c, k);
}

void iam_tag(struct call *c, const struct entity_kind *k)
{
    const json_t *document = tagged(c, k);
    json_t *tags = iam_tags_added(c, k, json_object_get(document, "tags"));

    if (call_refused(c))
        json_decref(tags);
    else
        entity_change(c, k, document, json_pack("{s:o}", "tags", tags));
}

void iam_untag(struct call *c, const struct entity_kind *k)
{
    const json_t *document = tagged(c, k);

    if (document)
        entity_change(
            c, k, document,
            json_pack("{s:o}", "tags", iam_tags_removed(c, k, json_object_get(document, "tags"))));
}

void iam_list_tags(struct call *c, const struct entity_kind *k)
{
    const json_t *document = tagged(c, k);

    if (document)
        c->answer = json_pack("{s:o, s:b}", "Tags",
                              tags_told(&tag_names, json_object_get(document, "tags")),
                              "IsTruncated", false);
}

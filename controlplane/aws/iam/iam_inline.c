/* Policies that are part of a user, a group or a role. */
#include "common/json.h"
#include "controlplane/aws/iam/iam.h"

enum { POLICY_NAME_MOST = 128 };

static const json_t *policies_of(const json_t *document)
{
    return json_object_get(document, "inline");
}

/* The text of the one that PolicyName names; NULL: refused. */
static const char *named(struct call *c, const struct entity_kind *k, const json_t *document)
{
    const char *name = entity_name(c, "PolicyName", POLICY_NAME_MOST, true),
               *text = name ? json_get_text(policies_of(document), name) : NULL;

    if (document && name && !text)
        entity_missing(c, "The %s policy with name %s cannot be found.", k->key, name);
    return call_refused(c) ? NULL : text;
}

static void check_size(struct call *c, const struct entity_kind *k, const json_t *document,
                       const json_t *policies)
{
    unsigned size = 0;
    const char *name;
    json_t *text;

    json_object_foreach ((json_t *)(uintptr_t)policies, name, text)
        size += entity_size(json_string_value(text));
    if (size > k->inline_most)
        entity_full(c, "Maximum policy size of %u bytes exceeded for %s %s", k->inline_most, k->key,
                    json_get_text(document, "name"));
}

void iam_put_inline(struct call *c, const struct entity_kind *k)
{
    const json_t *document = entity_named(c, k);
    const char *name = entity_name(c, "PolicyName", POLICY_NAME_MOST, true),
               *text = entity_document(c, "PolicyDocument", IAM_IDENTITY_POLICY);
    json_t *policies;

    if (call_refused(c))
        return;
    policies = document_with(policies_of(document), json_pack("{s:s}", name, text));
    check_size(c, k, document, policies);
    if (call_refused(c))
        json_decref(policies);
    else
        entity_change(c, k, document, json_pack("{s:o}", "inline", policies));
}

void iam_get_inline(struct call *c, const struct entity_kind *k)
{
    const json_t *document = entity_named(c, k);
    const char *text = named(c, k, document);

    if (text)
        c->answer = json_pack("{s:O, s:O, s:o}", entity_member(c, k, "Name"),
                              json_object_get(document, "name"), "PolicyName",
                              json_object_get(c->body, "PolicyName"), "PolicyDocument",
                              entity_escaped(text));
}

void iam_delete_inline(struct call *c, const struct entity_kind *k)
{
    const json_t *document = entity_named(c, k);
    const char *name = json_get_text(c->body, "PolicyName");

    if (named(c, k, document))
        entity_change(c, k, document,
                      json_pack("{s:o}", "inline", document_copy_without(policies_of(document), name)));
}

void iam_list_inline(struct call *c, const struct entity_kind *k)
{
    const json_t *document = entity_named(c, k);
    json_t *names = json_array(), *text;
    const char *name;

    c->answer = json_pack("{s:o, s:b}", "PolicyNames", names, "IsTruncated", false);
    json_object_foreach ((json_t *)(uintptr_t)policies_of(document), name, text)
        json_array_append_new(names, json_string(name));
}

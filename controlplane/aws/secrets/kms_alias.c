/* Names of keys. */
#include "common/json.h"
#include "controlplane/aws/secrets/kms.h"

enum { NAME_BYTES_MAX = 256 };

const char *kms_arn(struct call *c, const char *kind, const char *name)
{
    return arena_printf(c->arena, "arn:aws:kms:%s:%s:%s/%s", c->config->region,
                        c->config->account_id, kind, name);
}

static bool is_name(const char *s)
{
    for (; *s; s++)
        if (!strchr("/_-", *s) && !(*s >= '0' && *s <= '9') &&
            !((*s | 32) >= 'a' && (*s | 32) <= 'z'))
            return false;
    return true;
}

/* The ARN of AliasName; NULL: refused. */
static const char *alias_given(struct call *c, bool changes)
{
    static const char prefix[] = "alias/", own[] = "alias/aws/";
    const char *name = target_text(c, "AliasName", true);

    if (!name)
        return NULL;
    if (strncmp(name, prefix, strlen(prefix)) != 0 || !name[strlen(prefix)])
        target_refuse(
            c, "InvalidAliasNameException",
            "Alias must start with the prefix \"alias/\". Please see the AWS KMS documentation.");
    else if (changes && strncmp(name, own, strlen(own)) == 0)
        target_refuse(c, "NotAuthorizedException",
                      "Names that begin with alias/aws/ are reserved.");
    else if (strlen(name) > NAME_BYTES_MAX || !is_name(name))
        target_bad(c,
                   "AliasName: '%.80s' must have at most %d characters and contain only letters, digits, "
                   "slashes, underscores and hyphens.", name,
                   NAME_BYTES_MAX);
    else
        return kms_arn(c, "alias", name + strlen(prefix));
    return NULL;
}

/* The ARN of TargetKeyId, which must be a key and none that goes. */
static const char *key_given(struct call *c)
{
    const char *id = target_text(c, "TargetKeyId", true), *arn;

    if (id && strstr(id, "alias/"))
        target_bad(c, "TargetKeyId: an alias must refer to a key, not to an alias.");
    arn = id && !call_refused(c) ? kms_find(c, id, "NotFoundException") : NULL;
    if (arn && strcmp(json_get_text(document_find(c, arn), "state"), "PendingDeletion") == 0)
        target_refuse(c, "KMSInvalidStateException", "%s is pending deletion.", arn);
    return call_refused(c) ? NULL : arn;
}

static void put(struct call *c, const char *alias, const char *key)
{
    const json_t *old = document_find(c, alias);
    json_int_t now_ms = (json_int_t)c->now_ms, created = old ? json_get_int(old, "created") : now_ms;

    document_put(
        c, alias,
        json_pack("{s:s, s:I, s:I}", "target", key, "created", created, "updated", now_ms));
}

void kms_create_alias(struct call *c)
{
    const char *alias = alias_given(c, true), *key = key_given(c);

    if (alias && document_find(c, alias))
        target_refuse(c, "AlreadyExistsException", "An alias with the name %s already exists",
                      alias);
    if (!call_refused(c))
        put(c, alias, key);
}

/* The alias of the request, which is there. */
static const char *existing(struct call *c)
{
    const char *alias = alias_given(c, true);

    if (alias && !document_find(c, alias))
        target_refuse(c, "NotFoundException", "Alias %s is not found.", alias);
    return call_refused(c) ? NULL : alias;
}

void kms_update_alias(struct call *c)
{
    const char *alias = existing(c), *key = key_given(c);

    if (!call_refused(c))
        put(c, alias, key);
}

void kms_delete_alias(struct call *c)
{
    const char *alias = existing(c);

    if (alias)
        document_remove(c, alias);
}

static void tell(struct call *c, json_t *list, const char *arn)
{
    const json_t *alias = document_find(c, arn);

    json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:o, s:o}", "AliasName",
                                          strstr(arn, ":alias/") + 1, "AliasArn", arn, "TargetKeyId",
                                          strrchr(json_get_text(alias, "target"), '/') + 1, "CreationDate",
                                          target_seconds(json_get_int(alias, "created")), "LastUpdatedDate",
                                          target_seconds(json_get_int(alias, "updated"))));
}

void kms_list_aliases(struct call *c)
{
    const char *id = target_text(c, "KeyId", false),
               *key = id ? kms_find(c, id, "NotFoundException") : NULL;
    json_t *list = json_array();
    const char **arns;
    struct page page;
    size_t n;

    c->answer = json_pack("{s:o, s:b}", "Aliases", list, "Truncated", false);
    if (!document_page(c, "Limit", 100, "Marker", "InvalidMarkerException", &page))
        return;
    arns = document_list(c, DOCUMENT_KMS, kms_arn(c, "alias", ""), &n);
    for (size_t i = 0; i < n; i++)
        if ((!key || strcmp(json_get_text(document_find(c, arns[i]), "target"), key) == 0) &&
            page_take(&page, arns[i]))
            tell(c, list, arns[i]);
    if (page.more) {
        json_object_set_new(c->answer, "Truncated", json_true());
        json_object_set_new(c->answer, "NextMarker", page_token_print(page.last));
    }
}

void kms_drop_aliases(struct call *c, const char *key_arn)
{
    size_t n;
    const char **arns = document_list(c, DOCUMENT_KMS, kms_arn(c, "alias", ""), &n);

    for (size_t i = 0; i < n; i++)
        if (strcmp(json_get_text(document_find(c, arns[i]), "target"), key_arn) == 0)
            document_remove(c, arns[i]);
}

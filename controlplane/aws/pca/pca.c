#include "controlplane/aws/pca/pca.h"

#include <openssl/evp.h>

#include "common/base64.h"
#include "common/hex.h"
#include "common/log.h"
#include "controlplane/store/sober.h"

const char *pca_prefix(struct call *c)
{
    return arena_printf(c->arena, "arn:aws:acm-pca:%s:%s:certificate-authority/", c->config->region,
                        c->config->account_id);
}

bool pca_is(struct call *c, const char *arn, const char *state)
{
    return strcmp(authority_state(document_find(c, arn), c->now_ms), state) == 0;
}

void pca_change(struct call *c, const char *arn, json_t *members)
{
    document_put(c, arn, document_with(document_find(c, arn), members));
}

bool pca_is_over(struct call *c, const char *arn)
{
    json_int_t at_ms = json_integer_value(json_object_get(document_find(c, arn), "deletionMs"));

    if (!at_ms || at_ms > c->now_ms)
        return false;
    if (store_has_room(c->store) && sober_is_steady(c->store)) {
        store_begin(c->store);
        authority_trust_remove(c->store, arn, c->now_ms);
        call_commit(c);
        log_event(LOG_INFO, "authority_deleted", "arn=%s", arn);
    }
    return true;
}

const char *pca_find(struct call *c, const char *member)
{
    const char *arn = target_text(c, member, true), *prefix = pca_prefix(c);

    if (!arn)
        return NULL;
    if (strncmp(arn, "arn:aws:acm-pca:", 16) != 0 || !strstr(arn, ":certificate-authority/"))
        target_refuse(c, "InvalidArnException", "Not a valid arn.");
    else if (strncmp(arn, prefix, strlen(prefix)) != 0 || !document_find(c, arn) ||
             pca_is_over(c, arn))
        target_refuse(c, "ResourceNotFoundException", "Could not find specified CA");
    if (call_refused(c))
        return NULL;
    pca_advance(c, arn);
    return arn;
}

const char *pca_find_kept(struct call *c, const char *member)
{
    const char *arn = pca_find(c, member);

    if (!arn || !pca_is(c, arn, "DELETED"))
        return arn;
    pca_unfit(
        c,
        "The certificate authority is in the DELETED state and must be restored to complete this "
        "action.");
    return NULL;
}

const char *pca_request(struct call *c)
{
    OWNED_MEM char *text = json_dumps(c->body, JSON_COMPACT | JSON_SORT_KEYS);
    uint8_t digest[32];
    OWNED_BUF hex = { 0 };

    if (!target_text(c, "IdempotencyToken", false))
        return NULL;
    EVP_Digest(text, strlen(text), digest, NULL, EVP_sha256(), NULL);
    hex_put(&hex, digest, sizeof(digest));
    return arena_printf(c->arena, "%s", buf_text(&hex));
}

bool pca_blob(struct call *c, const char *member, bool required, size_t most, struct buf *ret)
{
    const json_t *o = json_object_get(c->body, member);
    const char *text = json_string_value(o);

    if ((!o || json_is_null(o)) && !required)
        return false;
    if (!o || json_is_null(o))
        target_bad(c,
                   "1 validation error detected: Value at '%s' failed to satisfy constraint: "
                   "Member must not "
                   "be null",
                   member);
    else if (!text || !base64_read(str_of(text), ret))
        target_refuse(c, "SerializationException", "%s must be base64-encoded.", member);
    else if (ret->n > most || !ret->n)
        target_bad(c,
                   "1 validation error detected: Value at '%s' failed to satisfy constraint: "
                   "Member must have "
                   "length between 1 and %zu",
                   member, most);
    return !call_refused(c);
}

const struct aws_operation pca_operations[] = {
    CHANGES("CreateCertificateAuthority", pca_create),
    READS("DescribeCertificateAuthority", pca_describe),
    READS("ListCertificateAuthorities", pca_list),
    CHANGES("UpdateCertificateAuthority", pca_update),
    CHANGES("DeleteCertificateAuthority", pca_delete),
    CHANGES("RestoreCertificateAuthority", pca_restore),
    READS("GetCertificateAuthorityCsr", pca_get_csr),
    CHANGES("ImportCertificateAuthorityCertificate", pca_import),
    READS("GetCertificateAuthorityCertificate", pca_get_own),
    CHANGES("IssueCertificate", pca_issue),
    READS("GetCertificate", pca_get_certificate),
    CHANGES("RevokeCertificate", pca_revoke),
    READS("ListTags", pca_list_tags),
    CHANGES("TagCertificateAuthority", pca_tag),
    CHANGES("UntagCertificateAuthority", pca_untag),
    READS("GetPolicy", pca_get_policy),
    CHANGES("PutPolicy", pca_put_policy),
    CHANGES("DeletePolicy", pca_delete_policy),
    CHANGES("CreatePermission", pca_create_permission),
    READS("ListPermissions", pca_list_permissions),
    CHANGES("DeletePermission", pca_delete_permission),
    { .name = NULL },
};

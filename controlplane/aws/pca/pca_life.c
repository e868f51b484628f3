#include "common/json.h"
#include "common/log.h"
#include "controlplane/aws/pca/pca.h"

enum { DAYS_MIN = 7, DAYS_MAX = 30, PAGE_MAX = 100, PAGE_ASKED_MAX = 1000 };

/* --- making --- */

/* One of `values`, which a NULL ends; `otherwise` when it is not there. */
static const char *one_of(struct call *c, const json_t *o, const char *member,
                          const char *const *values, const char *otherwise)
{
    const json_t *value = json_object_get(o, member);
    const char *text = json_string_value(value);

    if (!value || json_is_null(value))
        return otherwise;
    for (const char *const *v = values; text && *v; v++)
        if (strcmp(text, *v) == 0)
            return text;
    target_bad(c,
               "1 validation error detected: Value '%.64s' at '%s' failed to satisfy constraint: "
               "Member must "
               "satisfy enum value set",
               text ? text : "", member);
    return NULL;
}

static void check_algorithms(struct call *c, const json_t *configuration)
{
    const char *key = json_get_text_or_empty(configuration, "KeyAlgorithm"),
               *sign = json_get_text_or_empty(configuration, "SigningAlgorithm");

    if (!x509_knows_key(key))
        pca_wrong(c,
                  "KeyAlgorithm: '%.64s' is not supported by klamm. Supported values: RSA_2048, RSA_3072, "
                  "RSA_4096, EC_prime256v1, EC_secp384r1 and EC_secp521r1.",
                  key);
    else if (!x509_signs_with(key, sign))
        pca_wrong(c, "SigningAlgorithm: '%.64s' cannot be used with the key algorithm %s.", sign, key);
}

static void check_configuration(struct call *c, const json_t *configuration)
{
    const json_t *subject = json_object_get(configuration, "Subject");
    X509_NAME *name;
    struct why reason;

    if (!json_is_object(configuration)) {
        target_bad(c, "1 validation error detected: Value at 'certificateAuthorityConfiguration' "
                      "failed to satisfy "
                      "constraint: Member must not be null");
        return;
    }
    check_algorithms(c, configuration);
    name = x509_name(subject, &reason);
    if (!name)
        pca_wrong(c, "%s", reason.text);
    X509_NAME_free(name);
    if (json_object_size(json_object_get(configuration, "CsrExtensions")))
        pca_wrong(c, "CsrExtensions: CSR extensions are not supported by klamm.");
}

static bool is_enabled(const json_t *configuration)
{
    const json_t *enabled = json_object_get(configuration, "Enabled");

    return enabled && !json_is_null(enabled) && !json_is_false(enabled);
}

static void check_revocation(struct call *c)
{
    const json_t *r = json_object_get(c->body, "RevocationConfiguration");

    if (is_enabled(json_object_get(r, "CrlConfiguration")))
        pca_wrong(c, "CrlConfiguration: klamm does not publish certificate revocation lists. Brokers enforce "
                     "RevokeCertificate without them.");
    if (is_enabled(json_object_get(r, "OcspConfiguration")))
        pca_wrong(c, "OcspConfiguration: OCSP is not supported by klamm. Brokers enforce RevokeCertificate "
                     "without it.");
}

static void check_key_storage(struct call *c)
{
    if (target_text(c, "KeyStorageSecurityStandard", false))
        pca_wrong(c, "KeyStorageSecurityStandard: not supported by klamm, which keeps CA keys encrypted in "
                     "its database and not in a hardware security module. Omit the member.");
}

/* The authority that the same call has made, in the arena; NULL: none. */
static const char *made_before(struct call *c, const char *request)
{
    const char **arns;
    size_t n;

    if (!request)
        return NULL;
    arns = document_list(c, DOCUMENT_AUTHORITY, pca_prefix(c), &n);
    for (size_t i = 0; i < n; i++) {
        const json_t *a = document_find(c, arns[i]);

        if (strcmp(json_get_text_or_empty(a, "request"), request) == 0 && !pca_is(c, arns[i], "DELETED") &&
            json_get_int(a, "created") > c->now_ms - PCA_AGAIN_MS)
            return arns[i];
    }
    return NULL;
}

/* Takes `tags` over. */
static const char *make(struct call *c, const char *type, const char *usage, const char *request,
                        json_t *tags)
{
    const char *arn = arena_printf(c->arena, "%s%s", pca_prefix(c), document_uuid(c));

    document_put(c, arn,
                 json_pack("{s:s, s:s, s:I, s:I, s:O, s:s, s:s*, s:o}", "type", type, "state",
                           "CREATING", "created", (json_int_t)c->now_ms, "changed",
                           (json_int_t)c->now_ms, "configuration",
                           json_object_get(c->body, "CertificateAuthorityConfiguration"), "usage",
                           usage, "request", request, "tags", tags));
    pca_advance(c, arn);
    return arn;
}

void pca_create(struct call *c)
{
    static const char *const types[] = { "ROOT", "SUBORDINATE", NULL },
                             *const usages[] = { "GENERAL_PURPOSE", "SHORT_LIVED_CERTIFICATE",
                                                 NULL };
    const char *type = target_text(c, "CertificateAuthorityType", true)
                           ? one_of(c, c->body, "CertificateAuthorityType", types, NULL)
                           : NULL,
               *usage = one_of(c, c->body, "UsageMode", usages, usages[0]),
               *request = pca_request(c), *arn = made_before(c, request);
    json_auto_t *tags = NULL;

    check_configuration(c, json_object_get(c->body, "CertificateAuthorityConfiguration"));
    check_revocation(c);
    check_key_storage(c);
    tags = pca_read_first_tags(c);
    if (!call_refused(c) && !arn)
        arn = make(c, type, usage, request, json_incref(tags));
    if (!call_refused(c))
        c->answer = json_pack("{s:s}", PCA_ARN, arn);
}

/* --- telling --- */

static void tell_certificate(const json_t *a, json_t *to)
{
    static const char *const times[][2] = { { "NotBefore", "notBeforeMs" },
                                            { "NotAfter", "notAfterMs" } };

    if (!json_object_get(a, "certificate"))
        return;
    json_object_set(to, "Serial", json_object_get(a, "serial"));
    for (unsigned i = 0; i < ARRAY_LEN(times); i++)
        json_object_set_new(to, times[i][0], target_seconds(json_get_int(a, times[i][1])));
}

static json_t *told(struct call *c, const char *arn)
{
    const json_t *a = document_find(c, arn);
    json_int_t until_ms = json_get_int(a, "deletionMs");
    json_t *ret = json_pack(
        "{s:s, s:s, s:o, s:o, s:O, s:s, s:O, s:{s:{s:b}, s:{s:b}}, s:O*, s:O}", "Arn", arn, "OwnerAccount",
        c->config->account_id, "CreatedAt", target_seconds(json_get_int(a, "created")), "LastStateChangeAt",
        target_seconds(json_get_int(a, "changed")), "Type", json_object_get(a, "type"), "Status",
        authority_state(a, c->now_ms), "CertificateAuthorityConfiguration",
        json_object_get(a, "configuration"), "RevocationConfiguration", "CrlConfiguration", "Enabled", 0,
        "OcspConfiguration", "Enabled", 0, "KeyStorageSecurityStandard", json_object_get(a, "standard"),
        "UsageMode", json_object_get(a, "usage"));

    tell_certificate(a, ret);
    if (until_ms)
        json_object_set_new(ret, "RestorableUntil", target_seconds(until_ms));
    return ret;
}

void pca_describe(struct call *c)
{
    const char *arn = pca_find(c, PCA_ARN);

    if (arn)
        c->answer = json_pack("{s:o}", "CertificateAuthority", told(c, arn));
}

void pca_list(struct call *c)
{
    bool others = strcmp(json_get_text_or_empty(c->body, "ResourceOwner"), "OTHER_ACCOUNTS") == 0;
    json_t *list = json_array();
    struct page page;
    const char **arns;
    size_t n;

    c->answer = json_pack("{s:o}", "CertificateAuthorities", list);
    if (!document_page(c, "MaxResults", PAGE_ASKED_MAX, "NextToken", "InvalidNextTokenException",
                       &page))
        return;
    page.max = page.max < PAGE_MAX ? page.max : PAGE_MAX;
    arns = document_list(c, DOCUMENT_AUTHORITY, pca_prefix(c), &n);
    for (size_t i = 0; i < n && !others; i++)
        if (!pca_is_over(c, arns[i]) && page_take(&page, arns[i])) {
            pca_advance(c, arns[i]);
            json_array_append_new(list, told(c, arns[i]));
        }
    page_end(c, &page);
}

/* --- changing --- */

void pca_update(struct call *c)
{
    static const char *const states[] = { "ACTIVE", "DISABLED", NULL };
    const char *arn = pca_find_kept(c, PCA_ARN),
               *state = one_of(c, c->body, "Status", states, NULL);

    check_revocation(c);
    if (arn && !pca_is(c, arn, "ACTIVE") && !pca_is(c, arn, "DISABLED"))
        pca_unfit(
            c, "The certificate authority must be in the ACTIVE or DISABLED state to be updated");
    if (call_refused(c) || !state || pca_is(c, arn, state))
        return;
    pca_change(c, arn, json_pack("{s:s, s:I}", "state", state, "changed", (json_int_t)c->now_ms));
    log_event(LOG_INFO, "authority_changed", "arn=%s state=%s", arn, state);
}

/* One without a key yet has nothing to restore. */
void pca_delete(struct call *c)
{
    json_int_t days = target_number(c, "PermanentDeletionTimeInDays", DAYS_MIN, DAYS_MAX, DAYS_MAX);
    const char *arn = pca_find_kept(c, PCA_ARN);

    if (arn && pca_is(c, arn, "ACTIVE"))
        pca_unfit(c, "The certificate authority is not in a valid state for deletion.");
    if (call_refused(c))
        return;
    if (pca_is(c, arn, "CREATING"))
        document_remove(c, arn);
    else
        pca_change(c, arn,
                   json_pack("{s:s, s:O, s:I, s:I}", "state", "DELETED", "before",
                             json_object_get(document_find(c, arn), "state"), "changed",
                             (json_int_t)c->now_ms, "deletionMs",
                             (json_int_t)(c->now_ms + days * PCA_DAY_MS)));
    log_event(LOG_INFO, "authority_deletion_scheduled", "arn=%s days=%lld", arn, (long long)days);
}

void pca_restore(struct call *c)
{
    const char *arn = pca_find(c, PCA_ARN);
    json_t *a;

    if (arn && !pca_is(c, arn, "DELETED"))
        pca_unfit(c, "The certificate authority is not in a valid state for restoration; it must "
                     "be DELETED.");
    if (call_refused(c))
        return;
    a = document_with(document_find(c, arn),
                      json_pack("{s:O, s:I}", "state",
                                json_object_get(document_find(c, arn), "before"), "changed",
                                (json_int_t)c->now_ms));
    json_object_del(a, "before");
    json_object_del(a, "deletionMs");
    document_put(c, arn, a);
}

#include "controlplane/fleet/security/expiry.h"

#include <stdlib.h>

#include "api/doctor/finding.h"
#include "api/rest/security.h"
#include "common/log.h"
#include "common/tls/tls_store.h"
#include "controlplane/fleet/security/x509.h"

enum { DAY_MS = 86400 * 1000 };

static int64_t find_earliest_ms(const json_t *authority)
{
    const char *pem = json_string_value(json_object_get(authority, "chain"));
    int64_t ret = json_integer_value(json_object_get(authority, "notAfterMs"));
    OWNED(tls_store) chain = NULL;
    struct why reason;

    if (!pem || tls_store_from_pem(str_of(pem), NULL, NULL, &chain, &reason))
        return ret;
    for (unsigned i = 0; i < chain->n; i++)
        if (x509_expires_ms(chain->certificates[i]) < ret)
            ret = x509_expires_ms(chain->certificates[i]);
    return ret;
}

struct expiry *expiry_list(const struct ca *ca, struct store *s, size_t *ret_n)
{
    struct expiry *all = mem_new(struct expiry);
    json_t *seen = json_object();
    size_t n = 0;

    all[n++] = (struct expiry){ NULL, x509_expires_ms(ca_current(ca)) };
    list_each (node, store_clusters(s)) {
        struct security security = cluster_get_spec(list_item(node, struct cluster, node))->security;

        for (size_t i = 0; security.certificates && i < json_array_size(security.authorities); i++) {
            const char *arn = json_string_value(json_array_get(security.authorities, i));
            const json_t *authority = store_document(s, DOCUMENT_AUTHORITY, arn);

            if (!json_object_get(authority, "notAfterMs") || json_object_get(seen, arn))
                continue;
            json_object_set_new(seen, arn, json_true());
            all = mem_resize_array(all, n + 1, sizeof(*all));
            all[n++] = (struct expiry){ arn, find_earliest_ms(authority) };
        }
    }
    json_decref(seen);
    *ret_n = n;
    return all;
}

static const char *choose_remedy(const struct ca *ca, const struct expiry *e)
{
    if (e->arn)
        return "Issue the clients' certificates from a new CA, and give the clusters that CA with "
               "`klamm cluster secure --authority`.";
    return ca_next(ca) ? "Give all clients the output of `klamm ca bundle`, then run `klamm ca retire`."
                       : "Replace it with `klamm ca rotate`.";
}

void expiry_add_findings(const struct ca *ca, struct store *s, int64_t now_ms, json_t *findings)
{
    size_t n;
    OWNED_MEM struct expiry *all = expiry_list(ca, s, &n);

    for (size_t i = 0; i < n; i++) {
        int64_t left_ms = all[i].at_ms - now_ms;
        OWNED_MEM char *span = finding_span(llabs(left_ms));

        if (left_ms > EXPIRY_WARNING_MS)
            continue;
        finding_add(findings, left_ms > 0 ? FINDING_WARNING : FINDING_ERROR, "certificate",
                    all[i].arn ? all[i].arn : "klammd", "%s %s %s%s\n%s",
                    all[i].arn ? "the certificate of this client CA, or of its issuer,"
                               : "the certificate of klammd's CA",
                    left_ms > 0 ? "expires in" : "expired", span, left_ms > 0 ? "" : " ago",
                    choose_remedy(ca, &all[i]));
    }
}

void expiry_log(const struct ca *ca, struct store *s, int64_t now_ms, json_t *logged)
{
    json_t *findings = json_array(), *finding;
    size_t i;

    expiry_add_findings(ca, s, now_ms, findings);
    json_array_foreach (findings, i, finding) {
        const char *subject = json_string_value(json_object_get(finding, "subject"));

        if (llabs(now_ms - json_integer_value(json_object_get(logged, subject))) < DAY_MS)
            continue;
        json_object_set_new(logged, subject, json_integer(now_ms));
        log_event(LOG_WARN, "certificate_expires", "subject=%s reason=\"%s\" remedy=\"%s\"", subject,
                  json_string_value(json_object_get(finding, "problem")),
                  json_string_value(json_object_get(finding, "remedy")));
    }
    json_decref(findings);
}

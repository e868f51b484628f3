/* Any bytes as a replicator's spec, and as a list of bootstrap brokers. A refusal has a reason, and an
 * accepted spec has everything that its users rely on. */
#include "api/replicator/bootstrap.h"
#include "api/replicator/names.h"
#include "api/replicator/security.h"
#include "common/invariant.h"
#include "common/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void use_cluster(const struct replicator_cluster *c)
{
    struct kf_security *security = NULL;
    struct why reason = { "" };
    err_t e;

    INVARIANT(c->alias && !c->certificate_pem == !c->private_key_pem);
    MUST(replicator_bootstrap_check(c->bootstrap, NULL) == ERR_OK);
    if (c->has_tls && !c->ca_pem) /* loading the system's CAs is slow */
        return;
    e = replicator_security_new(c, &security, &reason);
    INVARIANT(e ? reason.text[0] != '\0' : kf_security_has_tls(security) == c->has_tls);
    kf_security_free(security);
}

static void use_spec(const struct replicator_spec *spec)
{
    struct replicator_filter *filter;

    INVARIANT(spec->id && spec->name && kf_codec_name((int)spec->codec) && spec->cutover_quiet_ms >= 0);
    use_cluster(&spec->clusters[REPLICATOR_SOURCE]);
    use_cluster(&spec->clusters[REPLICATOR_TARGET]);
    if (!replicator_filter_new(spec->topics_included, spec->topics_excluded, &filter, NULL))
        (void)replicator_filter_selects(filter, str_of(spec->name));
    replicator_filter_free(filter);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    OWNED_MEM char *text = mem_strndup(n ? (const char *)data : "", n);
    json_t *document = json_loadb(text, n, JSON_ALLOW_NUL, NULL);
    struct replicator_spec spec;
    struct why reason = { "" };

    if (replicator_spec_decode(document, &spec, &reason))
        INVARIANT(reason.text[0]);
    else
        use_spec(&spec);
    json_decref(document);
    (void)replicator_bootstrap_check(text, NULL);
    return 0;
}

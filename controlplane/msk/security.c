/* UpdateSecurity: which ways clients have to a cluster that runs.
 *
 * New ones are opened broker by broker, in one roll, beside those that are there. What is no longer
 * wanted is closed when all brokers have the new ones, without a restart
 * (controlplane/fleet/network/listeners.h). */
#include "api/rest/security.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/msk/msk_handlers.h"
#include "controlplane/msk/update.h"
#include "controlplane/spec/validate.h"
#include "controlplane/store/authority.h"

static const char *const members[] = { "encryptionInfo", "clientAuthentication" };

/* The two members of a spec; what is absent is null, or left out. */
static json_t *both(const json_t *spec, bool with_null)
{
    json_t *ret = json_object();

    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        json_t *value = json_object_get(spec, members[i]);

        if (value)
            json_object_set(ret, members[i], value);
        else if (with_null)
            json_object_set_new(ret, members[i], json_null());
    }
    return ret;
}

static void refuse_same(struct call *c, const json_t *spec)
{
    json_auto_t *now = both(spec, false);
    OWNED_MEM char *text = json_dumps(now, JSON_COMPACT);

    call_bad(c, "clientAuthentication",
             "The request does not include any updates to the security setting of the cluster. Verify the "
             "request, then try again. The current settings are %s.",
             text);
}

/* Brokers of a cluster that is older than encryption talk with each other where its clients do. */
static void check_plaintext_stays(struct call *c, const struct cluster_spec *spec, const json_t *wanted)
{
    struct security s;

    security_of(wanted, &s);
    if (!spec->has_listeners_apart && !s.plaintext)
        call_bad(
            c, "clientBroker",
            "clientBroker: this cluster was created by a klamm release without encryption support, and its "
            "brokers use the plaintext client listener to communicate with each other. That listener "
            "cannot be turned off: use TLS_PLAINTEXT instead of TLS.");
}

void rest_check_authorities(struct call *c, const json_t *spec, const json_t *old)
{
    struct security s, before;

    security_of(spec, &s);
    security_of(old, &before);
    for (size_t i = 0; i < json_array_size(s.authorities); i++) {
        const char *arn = json_string_value(json_array_get(s.authorities, i));
        const json_t *authority = store_document(c->store, DOCUMENT_AUTHORITY, arn);

        if (members_list_has(before.authorities, arn))
            continue;
        if (!authority)
            call_bad(c, "certificateAuthorityArnList",
                     "certificateAuthorityArnList: the certificate authority '%.160s' was not found.",
                     arn);
        else if (strcmp(authority_state(authority, c->now_ms), "ACTIVE") != 0)
            call_bad(c, "certificateAuthorityArnList",
                     "certificateAuthorityArnList: the certificate authority '%.160s' is %s, but must be "
                     "ACTIVE.",
                     arn, authority_state(authority, c->now_ms));
    }
}

/* UpdateConnectivity turns it off first: its clients would lose it unseen. */
static void check_vpc(struct call *c, const struct cluster *cluster, const json_t *wanted)
{
    json_auto_t *whole = cluster_spec_merge(cluster->spec, wanted);
    struct refusal refusal = { 0 };
    struct security s;

    security_of(wanted, &s);
    if (!security_check_vpc(&cluster_get_spec(cluster)->vpc, &s, &refusal))
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    rest_check_public(c, whole);
}

static void restart_brokers(struct call *c, struct cluster *cluster, struct operation *o)
{
    json_t *undo = both(cluster->spec, true);

    json_object_set_new(undo, LISTENERS_BEFORE, json_null());
    store_set_spec(cluster, LISTENERS_BEFORE, both(cluster->spec, false));
    update_touch(c, o, "restart", NULL, false);
    json_object_set_new(o->plan, "undo", undo);
}

static void set(struct call *c, struct cluster *cluster, json_t *wanted)
{
    struct operation *o = update_begin(c, cluster, "UPDATE_SECURITY");

    json_object_update_new(o->source, both(cluster->spec, false));
    json_object_update(o->target, wanted);
    if (listeners_open_more(cluster_get_spec(cluster), wanted))
        restart_brokers(c, cluster, o);
    store_replace_spec(cluster, cluster_spec_merge(cluster->spec, wanted));
    update_answer(c, cluster, o);
}

void rest_update_security(struct call *c)
{
    struct cluster *cluster = update_cluster(c, true);
    struct refusal refusal = { 0 };
    json_auto_t *wanted = NULL, *now = NULL;

    if (!cluster)
        return;
    wanted = validate_security(c->body, cluster->spec, &refusal);
    now = both(cluster->spec, false);
    if (!wanted)
        call_bad(c, refusal.parameter, "%s", refusal.why.text);
    else if (json_equal(wanted, now))
        refuse_same(c, cluster->spec);
    else
        check_plaintext_stays(c, cluster_get_spec(cluster), wanted);
    if (wanted)
        check_vpc(c, cluster, wanted);
    if (wanted)
        rest_check_authorities(c, wanted, cluster->spec);
    if (!call_refused(c))
        set(c, cluster, wanted);
}

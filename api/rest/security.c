#include "api/rest/security.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "api/rest/members.h"

static const json_t *at(const json_t *o, const char *const *path)
{
    for (; *path; path++)
        o = json_object_get(o, *path);
    return o;
}
#define AT(o, ...) at(o, (const char *const[]){ __VA_ARGS__, NULL })

static bool is_on(const json_t *o)
{
    return json_is_true(json_object_get(o, "enabled"));
}

void security_of(const json_t *spec, struct security *ret)
{
    const json_t *transit = AT(spec, "encryptionInfo", "encryptionInTransit");
    const json_t *auth = AT(spec, "clientAuthentication"), *tls = AT(auth, "tls");
    const json_t *open = AT(auth, "unauthenticated", "enabled");
    const char *mode = json_string_value(AT(transit, "clientBroker"));

    memset(ret, 0, sizeof(*ret));
    ret->plaintext = !mode || strcmp(mode, "TLS") != 0;
    ret->tls = mode && strcmp(mode, "PLAINTEXT") != 0;
    ret->in_cluster = json_is_true(AT(transit, "inCluster"));
    ret->nodes = ret->in_cluster || json_is_true(AT(spec, SECURITY_ON_NETWORK));
    ret->authorities = AT(tls, "certificateAuthorityArnList");
    /* `enabled` is younger than the list. */
    ret->certificates = is_on(tls) || (!AT(tls, "enabled") && json_array_size(ret->authorities));
    ret->scram = is_on(AT(auth, "sasl", "scram"));
    ret->iam = is_on(AT(auth, "sasl", "iam"));
    ret->open = open ? json_is_true(open) : !ret->certificates && !ret->scram && !ret->iam;
}

void security_of_vpc(const json_t *connectivity, struct security_vpc *ret)
{
    const json_t *auth = AT(connectivity, "vpcConnectivity", "clientAuthentication");

    ret->certificates = is_on(AT(auth, "tls"));
    ret->scram = is_on(AT(auth, "sasl", "scram"));
    ret->iam = is_on(AT(auth, "sasl", "iam"));
}

bool security_is_public(const json_t *connectivity)
{
    const char *type = json_string_value(AT(connectivity, "publicAccess", "type"));

    return type && strcmp(type, "SERVICE_PROVIDED_EIPS") == 0;
}

/* One more sentence; always false. */
static bool add(struct refusal *all, const char *parameter, const char *text)
{
    struct refusal one = { 0 };

    refuse(&one, parameter, "%s", text);
    refusal_add(all, &one);
    return false;
}

static bool check_sasl(const struct security *s, struct refusal *r)
{
    bool good = true;

    if (!s->scram && !s->iam)
        return true;
    if (!s->in_cluster)
        good = add(r, "inCluster",
                   "To turn on SASL, you must also turn on encryption in transit by setting inCluster to "
                   "true.");
    if (!s->tls)
        good = add(r, "clientBroker",
                   "To turn on SASL, you must set clientBroker to either TLS or TLS_PLAINTEXT.");
    else if (s->plaintext && !s->open)
        good = add(r, "unauthenticated",
                   "To turn on SASL with clientBroker TLS_PLAINTEXT, you must also set unauthenticated to "
                   "true.");
    return good;
}

static bool check_certificates(const struct security *s, struct refusal *r)
{
    bool good = true;

    if (!s->certificates)
        return true;
    if (!s->in_cluster)
        good = add(r, "inCluster",
                   "To turn on TLS client authentication, you must also turn on encryption in transit by "
                   "setting inCluster to true.");
    if (!s->tls)
        good = add(r, "clientBroker",
                   "To turn on TLS client authentication, you must set clientBroker to either TLS or "
                   "TLS_PLAINTEXT.");
    if (!json_array_size(s->authorities))
        good = add(r, "certificateAuthorityArnList",
                   "To turn on TLS client authentication, you must specify a private CA in "
                   "tls.certificateAuthorityArnList.");
    return good;
}

bool security_check(const json_t *spec, struct refusal *r)
{
    struct security s;
    bool good;

    security_of(spec, &s);
    good = check_sasl(&s, r);
    good &= check_certificates(&s, r);
    if (!s.open && !s.certificates && !s.scram && !s.iam)
        good = add(r, "clientAuthentication",
                   "Unauthenticated cannot be set to false without enabling any authentication "
                   "mechanisms. (clientAuthentication)");
    return good;
}

bool security_check_vpc(const struct security_vpc *vpc, const struct security *s, struct refusal *r)
{
    const struct {
        bool wanted, there;
        const char *name;
    } ways[] = { { vpc->certificates, s->certificates, "tls" },
                 { vpc->scram, s->scram, "sasl.scram" },
                 { vpc->iam, s->iam, "sasl.iam" } };
    bool good = true;

    for (size_t i = 0; i < sizeof(ways) / sizeof(*ways); i++) {
        char text[160];

        if (!ways[i].wanted || ways[i].there)
            continue;
        (void)snprintf(
            text, sizeof(text),
            "vpcConnectivity: %s can be enabled for clients in other VPCs only if it is also enabled in "
            "the cluster's clientAuthentication.",
            ways[i].name);
        good = add(r, "vpcConnectivity", text);
    }
    return good;
}

static json_t *object_in(json_t *o, const char *name)
{
    json_t *ret = json_object_get(o, name);

    if (!ret) {
        ret = json_object();
        json_object_set_new(o, name, ret);
    }
    return ret;
}

void security_complete(json_t *spec)
{
    json_t *transit = object_in(object_in(spec, "encryptionInfo"), "encryptionInTransit");

    if (!json_object_get(transit, "clientBroker"))
        json_object_set_new(transit, "clientBroker", json_string("TLS"));
    if (!json_object_get(transit, "inCluster"))
        json_object_set_new(transit, "inCluster", json_true());
}

void security_apply_default(json_t *spec, const json_t *request, const char *client_broker)
{
    const json_t *given = AT(request, "encryptionInfo", "encryptionInTransit");
    json_t *transit = object_in(object_in(spec, "encryptionInfo"), "encryptionInTransit");
    struct security s;

    security_of(spec, &s);
    if (s.certificates || s.scram || s.iam)
        return;
    if (!json_is_string(AT(given, "clientBroker")))
        json_object_set_new(transit, "clientBroker", json_string(client_broker));
    security_of(spec, &s);
    if (s.tls || strcmp(client_broker, "PLAINTEXT") != 0)
        return;
    if (!json_is_boolean(AT(given, "inCluster")))
        json_object_set_new(transit, "inCluster", json_false());
    json_object_set_new(object_in(object_in(spec, "clientAuthentication"), "unauthenticated"), "enabled",
                        json_true());
}

/* What `change` has goes over what is in `o`, member by member; lists are replaced whole. */
static void lay_over(json_t *o, const json_t *change)
{
    const char *name;
    json_t *value;

    json_object_foreach ((json_t *)(uintptr_t)change, name, value) {
        if (json_is_object(value) && json_is_object(json_object_get(o, name)))
            lay_over(json_object_get(o, name), value);
        else
            json_object_set_new(o, name, json_deep_copy(value));
    }
}

json_t *security_update(const json_t *spec, const json_t *given)
{
    json_t *ret = json_object();
    const json_t *info = AT(spec, "encryptionInfo"), *auth = AT(spec, "clientAuthentication");
    struct security now;

    security_of(spec, &now);
    if (info)
        json_object_set_new(ret, "encryptionInfo", json_deep_copy(info));
    if (auth)
        json_object_set_new(ret, "clientAuthentication", json_deep_copy(auth));
    /* What was open by default stays so until it is closed. */
    if (AT(given, "clientAuthentication") && now.open)
        json_object_set_new(object_in(object_in(ret, "clientAuthentication"), "unauthenticated"), "enabled",
                            json_true());
    lay_over(ret, given);
    return ret;
}

/* Derives the values of the global condition keys. */
#include <time.h>

#include "api/iam/condition_keys.h"
#include "api/iam/pattern.h"
#include "common/invariant.h"

enum { FIXED_KEYS_MAX = 24, ARN_ACCOUNT = 4 };

struct key_list {
    struct arena *arena;
    struct iam_key *keys;
    struct str *values; /* one for each key */
    size_t n, capacity;
};

static struct iam_key *add_key(struct key_list *l, const char *name, struct str value)
{
    if (!value.p)
        return NULL;
    INVARIANT(l->n < l->capacity);
    l->values[l->n] = value;
    l->keys[l->n] = (struct iam_key){ str_of(name), &l->values[l->n], 1 };
    return &l->keys[l->n++];
}

static void add_tags(struct key_list *l, const char *prefix, const json_t *tags)
{
    const char *key;
    json_t *value;

    json_object_foreach ((json_t *)(uintptr_t)tags, key, value)
        add_key(l, arena_printf(l->arena, "%s/%s", prefix, key),
                str_make(json_string_value(value), json_string_length(value)));
}

static void add_tag_keys(struct key_list *l, const json_t *tags)
{
    struct iam_key *k = json_object_size(tags) ? add_key(l, "aws:TagKeys", str_of("")) : NULL;
    struct str *names;
    const char *key;
    json_t *value;

    if (!k)
        return;
    k->values = names = arena_array(l->arena, json_object_size(tags), sizeof(*names));
    k->n = 0;
    json_object_foreach ((json_t *)(uintptr_t)tags, key, value)
        names[k->n++] = str_of(key);
}

static struct str format_time(struct arena *a, int64_t ms, bool with_fraction)
{
    time_t seconds = ms / 1000;
    struct tm tm = { 0 };
    char text[32] = "";

    gmtime_r(&seconds, &tm);
    (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &tm);
    return str_of(with_fraction ? arena_printf(a, "%s.%03dZ", text, (int)(ms % 1000))
                                : arena_printf(a, "%sZ", text));
}

/* Returns a null string if `arn` names no account. */
static struct str get_account(struct str arn)
{
    struct str parts[IAM_ARN_PARTS];

    if (iam_arn_split(arn, false, parts) < IAM_ARN_PARTS || !parts[ARN_ACCOUNT].n)
        return str_make(NULL, 0);
    return parts[ARN_ACCOUNT];
}

/* With its zone, as in "fe80::1%eth0", an address would be in no network. */
static struct str strip_zone(struct str address)
{
    const char *percent = address.n ? memchr(address.p, '%', address.n) : NULL;

    return percent ? str_make(address.p, (size_t)(percent - address.p)) : address;
}

static void add_principal_keys(struct key_list *l, const struct iam_facts *f)
{
    add_key(l, "aws:PrincipalAccount", get_account(f->principal_arn));
    add_key(l, "aws:PrincipalArn", f->principal_arn);
    add_key(l, "aws:PrincipalIsAWSService", str_of("false"));
    add_key(l, "aws:PrincipalType", str_of(f->user_name.p ? "User" : "AssumedRole"));
    add_key(l, "aws:userid", f->user_id);
    add_key(l, "aws:username", f->user_name);
    if (f->temporary) {
        /* Without milliseconds, revoking older sessions would also deny one that began just afterwards. */
        add_key(l, "aws:TokenIssueTime", format_time(l->arena, f->issued_ms, true));
        add_key(l, "aws:MultiFactorAuthPresent", str_of("false"));
        add_key(l, "aws:SourceIdentity", f->source_identity);
    }
    add_tags(l, "aws:PrincipalTag", f->session_tags);
    add_tags(l, "aws:PrincipalTag", f->principal_tags);
}

static void add_request_keys(struct key_list *l, const struct iam_facts *f)
{
    add_key(l, "aws:CurrentTime", format_time(l->arena, f->now_ms, false));
    add_key(l, "aws:EpochTime", str_of(arena_printf(l->arena, "%lld", (long long)(f->now_ms / 1000))));
    add_key(l, "aws:IsMcpServiceAction", str_of("false"));
    add_key(l, "aws:referer", f->referer);
    add_key(l, "aws:RequestedRegion", f->region);
    add_key(l, "aws:SecureTransport", str_of(f->secure ? "true" : "false"));
    add_key(l, "aws:SourceIp", strip_zone(f->source_ip));
    add_key(l, "aws:UserAgent", f->user_agent);
    add_key(l, "aws:ViaAWSMCPService", str_of("false"));
    add_key(l, "aws:ViaAWSService", str_of("false"));
    add_tags(l, "aws:RequestTag", f->request_tags);
    add_tag_keys(l, f->request_tags);
}

/* An action without a resource, such as ListClusters, addresses the caller's own account. */
static void add_resource_keys(struct key_list *l, const struct iam_facts *f)
{
    struct str account = get_account(f->resource);

    add_key(l, "aws:ResourceAccount", account.p ? account : get_account(f->principal_arn));
    add_tags(l, "aws:ResourceTag", f->resource_tags);
}

void iam_global_keys(const struct iam_facts *f, const struct iam_key *own, unsigned own_n, struct arena *a,
                     struct iam_request *r)
{
    size_t capacity = (size_t)own_n + FIXED_KEYS_MAX + json_object_size(f->session_tags) +
                      json_object_size(f->principal_tags) + json_object_size(f->request_tags) +
                      json_object_size(f->resource_tags);
    struct key_list l = { .arena = a,
                          .keys = arena_array(a, capacity, sizeof(struct iam_key)),
                          .values = arena_array(a, capacity, sizeof(struct str)),
                          .capacity = capacity };

    for (unsigned i = 0; i < own_n; i++)
        l.keys[l.n++] = own[i];
    add_principal_keys(&l, f);
    add_request_keys(&l, f);
    add_resource_keys(&l, f);
    r->keys = l.keys;
    r->keys_n = (unsigned)l.n;
}

#include "controlplane/call/context.h"

#include <time.h>

struct context {
    struct call *c;
    struct iam_key *keys;
    unsigned n;
};

static void put_n(struct context *x, const char *name, const struct str *values, unsigned n)
{
    x->keys[x->n++] = (struct iam_key){ str_of(name), values, n };
}

static void put(struct context *x, const char *name, const char *value)
{
    struct str *one = arena_new(x->c->arena, struct str);

    *one = str_of(value);
    if (value)
        put_n(x, name, one, 1);
}

/* aws:ResourceTag/team for each of {"team": ..}. */
static void put_tags(struct context *x, const char *prefix, const json_t *tags)
{
    const char *key;
    json_t *value;

    json_object_foreach ((json_t *)(uintptr_t)tags, key, value)
        put(x, arena_printf(x->c->arena, "%s/%s", prefix, key), json_string_value(value));
}

static void put_tag_keys(struct context *x, const json_t *tags)
{
    struct str *keys = arena_array(x->c->arena, json_object_size(tags) + 1, sizeof(*keys));
    unsigned n = 0;
    const char *key;
    json_t *value;

    json_object_foreach ((json_t *)(uintptr_t)tags, key, value)
        keys[n++] = str_of(key);
    if (n)
        put_n(x, "aws:TagKeys", keys, n);
}

static const char *now_text(struct call *c)
{
    time_t seconds = c->now_ms / 1000;
    struct tm tm;
    char text[32];

    gmtime_r(&seconds, &tm);
    (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &tm);
    return arena_printf(c->arena, "%s", text);
}

static void put_caller(struct context *x)
{
    struct call *c = x->c;
    const struct caller *who = c->caller;
    const json_t *owner = who->user ? who->user : who->role;

    put(x, "aws:PrincipalAccount", c->config->account_id);
    put(x, "aws:PrincipalArn", who->role ? who->role_arn : who->arn);
    put(x, "aws:PrincipalType", who->role ? "AssumedRole" : "User");
    put(x, "aws:userid", who->id);
    if (!who->role)
        put(x, "aws:username",
            who->user ? json_string_value(json_object_get(who->user, "name")) : who->id);
    put_tags(x, "aws:PrincipalTag", who->session_tags);
    put_tags(x, "aws:PrincipalTag", json_object_get(owner, "tags"));
}

static void put_request(struct context *x)
{
    struct call *c = x->c;

    put(x, "aws:CurrentTime", now_text(c));
    put(x, "aws:EpochTime", arena_printf(c->arena, "%lld", (long long)c->now_ms / 1000));
    put(x, "aws:RequestedRegion", c->config->region);
    put(x, "aws:SecureTransport", c->secure ? "true" : "false");
    put(x, "aws:SourceIp", c->source_ip);
}

void context_read(struct call *c, const struct deed *d, const json_t *given, struct iam_request *r)
{
    const struct caller *who = c->caller;
    const json_t *owner = who->user ? who->user : who->role;
    size_t most = 16 + json_object_size(json_object_get(owner, "tags")) +
                  json_object_size(who->session_tags) + json_object_size(d->tags) +
                  json_object_size(given) + d->more_n;
    struct context x = { c, arena_array(c->arena, most, sizeof(struct iam_key)), 0 };

    put_caller(&x);
    put_request(&x);
    put_tags(&x, "aws:ResourceTag", d->tags);
    put_tags(&x, "aws:RequestTag", given);
    put_tag_keys(&x, given);
    for (unsigned i = 0; i < d->more_n; i++)
        x.keys[x.n++] = d->more[i];
    *r = (struct iam_request){ .action = str_of(d->action),
                               .resource = str_of(d->resource),
                               .principal = str_of(who->arn),
                               .role = str_of(who->role_arn),
                               .keys = x.keys,
                               .keys_n = x.n };
}

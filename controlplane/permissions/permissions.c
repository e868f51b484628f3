#include "controlplane/permissions/permissions.h"

#include <strings.h>

#include "api/iam/policy.h"
#include "common/log.h"
#include "controlplane/call/allow.h"
#include "controlplane/permissions/table.h"
#include "controlplane/store/access.h"

/* These bound the time and memory of allow_each_spelling. No service accepts more tags. */
enum { SPELLED_TAGS_MAX = 200, REPEATS_PER_ROW_MAX = 1000 };

static size_t count_keys(const struct condition_key *keys, const struct resource *r)
{
    size_t n = 0;

    for (; keys && keys->name; keys++)
        n += keys->source.origin == SOURCE_STORED_TAGS ? json_object_size(r->tags) : 1;
    return n;
}

/* Returns NULL for a value that is not a scalar. */
static const char *format_value(struct call *c, const json_t *value)
{
    if (json_is_integer(value))
        return arena_printf(c->arena, "%lld", (long long)json_integer_value(value));
    if (json_is_boolean(value))
        return json_is_true(value) ? "true" : "false";
    return json_is_string(value) ? arena_printf(c->arena, "%s", json_string_value(value)) : NULL;
}

/* Takes over the array `values`. */
static void add_key(struct call *c, struct deed *d, const char *name, json_t *values)
{
    struct str *texts = arena_array(c->arena, json_array_size(values) + 1, sizeof(*texts));
    unsigned n = 0;

    for (size_t i = 0; i < json_array_size(values); i++) {
        const char *text = format_value(c, json_array_get(values, i));

        if (text)
            texts[n++] = str_of(text);
    }
    if (n)
        d->more[d->more_n++] = (struct iam_key){ str_of(name), texts, n };
    json_decref(values);
}

static void add_keys(struct call *c, struct deed *d, const struct condition_key *keys,
                     const struct resource *r)
{
    const char *tag;
    json_t *value;

    for (; keys && keys->name; keys++) {
        if (keys->source.origin != SOURCE_STORED_TAGS) {
            add_key(c, d, keys->name, source_values(c, &keys->source, r->attributes));
            continue;
        }
        json_object_foreach ((json_t *)(uintptr_t)r->tags, tag, value)
            add_key(c, d, arena_printf(c->arena, "%s/%s", keys->name, tag), json_pack("[O]", value));
    }
}

/* The names of condition keys are case-insensitive, but most services keep the tags "env" and "ENV" apart.
 * A policy sees only the first of them, so the check is repeated with each of the others in front. */
static bool allow_each_spelling(struct call *c, struct deed *d, json_t *tags, unsigned *repeats)
{
    json_t *seen = json_object(), *value;
    const char *key;
    bool allowed;

    d->request_tags = tags;
    allowed = allow(c, d);
    json_object_foreach (tags, key, value) {
        OWNED_MEM char *lower = access_name(key);
        json_t *reordered;

        if (!allowed || json_is_null(value))
            continue;
        if (!json_object_get(seen, lower)) {
            json_object_set_new(seen, lower, json_true());
            continue;
        }
        if (json_object_size(tags) > SPELLED_TAGS_MAX || ++*repeats > REPEATS_PER_ROW_MAX) {
            call_refuse(c, 400, c->service->protocol->errors.invalid_request, "",
                        "The request has too many tags.");
            allowed = false;
            continue;
        }
        reordered = json_pack("{s:O}", key, value);
        json_object_update(reordered, tags);
        d->request_tags = reordered;
        allowed = allow(c, d);
        json_decref(reordered);
    }
    json_decref(seen);
    return allowed;
}

/* For a user or role, a request for the tag "TEAM" replaces or removes the stored tag "team". A Deny that
 * protects the stored key must therefore see that key in aws:TagKeys. */
static bool allow_stored_spelling(struct call *c, struct deed *d, json_t *tags, const struct resource *r)
{
    json_t *respelled, *stored, *value;
    const char *stored_key, *key;
    bool allowed;

    if (r->type != RESOURCE_USER && r->type != RESOURCE_ROLE)
        return true;
    respelled = json_copy(tags);
    json_object_foreach ((json_t *)(uintptr_t)r->tags, stored_key, stored) {
        json_object_foreach (tags, key, value) {
            if (strcasecmp(key, stored_key) != 0)
                continue;
            if (!json_object_get(r->tags, key))
                json_object_del(respelled, key);
            json_object_set(respelled, stored_key, value);
        }
    }
    d->request_tags = respelled;
    d->deny_only = true;
    allowed = json_equal(respelled, tags) || allow(c, d);
    json_decref(respelled);
    return allowed;
}

static bool check_resource(struct call *c, const struct permission *row, const char *id, unsigned *repeats)
{
    struct deed d = { .action = permission_action(c, row),
                      .trust = row->resource == RESOURCE_ASSUMED_ROLE,
                      .deny_only = row->strict && !c->config->strict_permissions };
    const struct condition_key *lists[] = { row->keys, permission_service_keys(d.action), NULL };
    struct resource r;
    size_t n = 1;
    json_auto_t *tags = NULL;
    bool allowed;

    resource_find(c, row->resource, id, &r);
    if (row->find)
        row->find(c, id, &r);
    tags = source_tags(c, &row->tags, row->tag_format, r.tags);
    if (r.has_request_tags)
        r.tags = tags;
    d.resource = r.arn;
    d.spoken = r.label;
    d.tags = r.tags;
    d.policy = r.policy;
    d.strict = r.policy_required;
    lists[2] = permission_resource_keys(r.type);
    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        n += count_keys(lists[i], &r);
    d.more = arena_array(c->arena, n, sizeof(*d.more));
    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        add_keys(c, &d, lists[i], &r);
    allowed = !call_refused(c) && allow_each_spelling(c, &d, tags, repeats) &&
              allow_stored_spelling(c, &d, tags, &r);
    json_decref(r.attributes);
    return allowed;
}

static bool check_row(struct call *c, const struct permission *row)
{
    unsigned repeats = 0;
    json_auto_t *ids = NULL;
    size_t i = 0;
    bool allowed;

    if (row->unrestricted || (c->caller->administrator && row->resource != RESOURCE_ASSUMED_ROLE) ||
        (row->when.origin != SOURCE_NONE && !source_is_set(c, &row->when)))
        return true;
    ids = source_values(c, &row->identifier, NULL);
    do /* a request without an identifier is checked once */
        allowed = check_resource(c, row, json_string_value(json_array_get(ids, i)), &repeats);
    while (allowed && ++i < json_array_size(ids));
    return allowed;
}

bool permissions_check(struct call *c, const char *operation)
{
    const struct permission *row = permission_find(c->service, operation);

    if (!row) {
        log_event(LOG_ERROR, "permissions_undefined", "operation=%.80s", operation);
        call_refuse(c, 403, "AccessDeniedException", "",
                    "%.80s is refused because klammd defines no permissions for it.", operation);
        return false;
    }
    for (; row->operation && strcmp(row->operation, operation) == 0; row++)
        if (!check_row(c, row))
            return false;
    return true;
}

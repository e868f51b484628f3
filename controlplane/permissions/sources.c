#include "controlplane/permissions/sources.h"

#include "controlplane/call/allow.h"
#include "controlplane/call/service.h"
#include "controlplane/call/tags.h"
#include "controlplane/permissions/resources.h"

/* Appends the values at `path` below `value`. A value of the wrong type has nothing below it. */
static void collect_members(json_t *value, const char *path, json_t *ret)
{
    size_t n = strcspn(path, ".["), i;
    json_t *item;

    if (!value || json_is_null(value))
        return;
    if (!*path)
        json_array_append(ret, value);
    else if (*path == '.')
        collect_members(value, path + 1, ret);
    else if (*path != '[')
        collect_members(json_object_getn(value, path, n), path + n, ret);
    else
        json_array_foreach(value, i, item) collect_members(item, path + 2, ret);
}

/* Paths and queries need not be UTF-8. Such a value must still reach the check. */
static void append_text(json_t *list, const char *text)
{
    if (text)
        json_array_append_new(list, json_string_nocheck(text));
}

json_t *source_values(struct call *c, const struct source *s, const json_t *attributes)
{
    json_t *ret = json_array();
    struct str value;

    switch (s->origin) {
    case SOURCE_MEMBER:
        for (const char *path = s->name; *path;) {
            size_t n = strcspn(path, "|");

            collect_members(c->body, arena_text(c->arena, str_make(path, n)), ret);
            path += n + (path[n] == '|');
        }
        break;
    case SOURCE_PATH:
        if (c->parameters[s->index].p)
            append_text(ret, arena_text(c->arena, c->parameters[s->index]));
        break;
    case SOURCE_QUERY:
        for (unsigned i = 0; (value = call_query(c, s->name, i)).p; i++)
            append_text(ret, value.p);
        break;
    case SOURCE_CONSTANT:
        append_text(ret, s->name);
        break;
    case SOURCE_DERIVED:
        append_text(ret, s->derive(c));
        break;
    case SOURCE_STORED:
        collect_members((json_t *)(uintptr_t)attributes, s->name, ret);
        break;
    case SOURCE_STORED_TAGS:
    case SOURCE_NONE:
        break;
    }
    return ret;
}

bool source_is_set(struct call *c, const struct source *s)
{
    json_t *values = source_values(c, s, NULL), *first = json_array_get(values, 0);
    bool ret = json_array_size(values) > 1 || (first && (!json_is_object(first) || json_object_size(first)));

    json_decref(values);
    return ret;
}

/* As in the handlers, the last duplicate counts. */
static void add_tag(struct call *c, json_t *tags, const json_t *item, enum tag_format format)
{
    const struct tag_rules *rules = c->service->tags;
    const char *key = json_string_value(json_object_get(item, rules ? rules->key : "Key"));
    json_t *value = json_object_get(item, rules ? rules->value : "Value");

    if (key && json_is_string(value))
        json_object_set(tags, key, value);
    else if (key)
        json_object_set_new(tags, key, format == TAGS_ADDED ? json_string("") : json_null());
}

json_t *source_tags(struct call *c, const struct source *s, enum tag_format format, const json_t *stored)
{
    json_t *values = source_values(c, s, NULL), *tags = json_object(), *item;
    const char *key;
    size_t i;

    json_array_foreach(values, i, item)
    {
        if (format == TAGS_MAP)
            json_object_update(tags, item);
        else if (format != TAGS_KEYS)
            add_tag(c, tags, item, format);
        else if (json_is_string(item))
            json_object_set_new_nocheck(tags, json_string_value(item), json_null());
    }
    if (format == TAGS_CLEARED && !json_object_size(tags))
        json_object_foreach ((json_t *)(uintptr_t)stored, key, item)
            json_object_set_new(tags, key, json_null());
    json_decref(values);
    return tags;
}

const char *derive_account(struct call *c)
{
    return c->config->account_id;
}

const char *derive_region(struct call *c)
{
    return c->config->region;
}

const char *derive_vpc(struct call *c)
{
    const char *id = json_string_value(json_object_get(c->body, "VpcId"));

    return id ? id : c->config->vpc_id;
}

const char *derive_public_access(struct call *c)
{
    const json_t *access = json_object_get(json_object_get(c->body, "connectivityInfo"), "publicAccess");
    const char *type = json_string_value(json_object_get(access, "type"));

    if (!type)
        return NULL;
    return strcmp(type, "DISABLED") == 0 ? "false" : "true";
}

const char *derive_request_alias(struct call *c)
{
    const char *id = allow_member(c, "KeyId");

    return id ? strstr(id, "alias/") : NULL;
}

const char *derive_kms_key_arn(struct call *c)
{
    const char *id = allow_member(c, "KmsKeyId");

    return id && *id ? resource_key_arn(c, id) : NULL;
}

const char *derive_source_identity(struct call *c)
{
    return c->caller->source_identity ? c->caller->source_identity : allow_member(c, "SourceIdentity");
}

const char *derive_has_session_tags(struct call *c)
{
    bool given = json_array_size(json_object_get(c->body, "Tags")) > 0;

    return given || json_array_size(c->caller->transitive_keys) ? "true" : NULL;
}

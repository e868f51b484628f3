#include "controlplane/call/tags.h"

#include <strings.h>

#include "common/json.h"
#include "common/text.h"
#include "controlplane/call/documents.h"
#include "controlplane/spec/validate.h"

#define refuse_tags(c, rules, type, ...) \
    call_refuse(c, 400, choose_type(rules, (rules)->type), (rules)->member, __VA_ARGS__)

static const char *choose_type(const struct tag_rules *rules, const char *specific)
{
    return specific ? specific : rules->invalid;
}

static json_t *copy_tags(const json_t *tags)
{
    return tags ? json_deep_copy(tags) : json_object();
}

/* Returns whether there were any. */
static bool delete_other_spellings(const struct tag_rules *rules, json_t *tags, const char *key)
{
    size_t before = json_object_size(tags);
    const char *name;
    json_t *value;
    void *next;

    json_object_foreach_safe (rules->ignores_case ? tags : NULL, next, name, value)
        if (strcasecmp(name, key) == 0 && strcmp(name, key) != 0)
            json_object_del(tags, name);
    return json_object_size(tags) != before;
}

/* `value` is NULL if it is not a string. */
static void read_tag(struct call *c, const struct tag_rules *rules, const char *key, const char *value,
                     json_t *ret)
{
    bool is_reserved = !rules->allows_reserved && text_has_prefix(key, "aws:");
    struct refusal refusal;

    if (is_reserved && rules->reserved_message)
        refuse_tags(c, rules, invalid, "%s", rules->reserved_message);
    else if (!validate_tag(rules->member, key, value, rules->allows_reserved, &refusal))
        refuse_tags(c, rules, invalid, "%s", refusal.why.text);
    else if (delete_other_spellings(rules, ret, key))
        refuse_tags(c, rules, invalid, "Duplicate tag keys found. Tag keys are case-insensitive.");
    else
        json_object_set_new(ret, key, json_string(value));
}

json_t *tags_merge(struct call *c, const struct tag_rules *rules, const json_t *old, const json_t *given)
{
    json_auto_t *added = json_object();
    json_t *all = copy_tags(old), *item;
    const char *key;
    size_t i;

    if (given && !json_is_null(given) && json_typeof(given) != (rules->key ? JSON_ARRAY : JSON_OBJECT)) {
        refuse_tags(c, rules, malformed, "%s must be a %s.", rules->member, rules->key ? "list" : "map");
        return all;
    }
    json_array_foreach (given, i, item)
        read_tag(c, rules, json_get_text_or_empty(item, rules->key),
                 json_get_text_or_empty(item, rules->value), added);
    json_object_foreach ((json_t *)(uintptr_t)given, key, item)
        read_tag(c, rules, key, json_string_value(item), added);
    json_object_foreach (added, key, item) {
        (void)delete_other_spellings(rules, all, key);
        json_object_set(all, key, item);
    }
    if (json_object_size(all) > rules->max)
        refuse_tags(c, rules, too_many, "%s: the resource would have %zu tags, but at most %u are allowed.",
                    rules->member, json_object_size(all), rules->max);
    return all;
}

json_t *tags_add(struct call *c, const struct tag_rules *rules, const json_t *old)
{
    return tags_merge(c, rules, old, json_object_get(c->body, rules->member));
}

json_t *tags_remove_keys(const struct tag_rules *rules, const json_t *old, const json_t *keys)
{
    json_t *left = copy_tags(old), *key;
    size_t i;

    json_array_foreach (keys, i, key)
        if (json_is_string(key)) {
            json_object_del(left, json_string_value(key));
            (void)delete_other_spellings(rules, left, json_string_value(key));
        }
    return left;
}

json_t *tags_remove_matching(const struct tag_rules *rules, const json_t *old, const json_t *items)
{
    json_t *left = copy_tags(old), *item;
    size_t i;

    json_array_foreach (items, i, item) {
        const char *key = json_get_text_or_empty(item, rules->key);
        const char *value = json_get_text(item, rules->value);

        if (!value || json_has_text(left, key, value))
            json_object_del(left, key);
    }
    return left;
}

json_t *tags_list(const struct tag_rules *rules, const json_t *tags)
{
    json_t *list = json_array(), *value;
    const char *key;

    json_object_foreach ((json_t *)(uintptr_t)tags, key, value)
        json_array_append_new(list, json_pack("{s:s, s:O}", rules->key, key, rules->value, value));
    return list;
}

const json_t *tags_find(struct call *c, const char *arn)
{
    return json_object_get(document_find(c, arn), "tags");
}

void tags_store(struct call *c, const char *arn, json_t *tags)
{
    if (!call_refused(c))
        document_put(c, arn, document_with(document_find(c, arn), json_pack("{s:O}", "tags", tags)));
    json_decref(tags);
}

void tags_tag_document(struct call *c, const struct tag_rules *rules, const char *arn)
{
    if (!call_refused(c))
        tags_store(c, arn, tags_add(c, rules, tags_find(c, arn)));
}

void tags_untag_document(struct call *c, const struct tag_rules *rules, const char *arn)
{
    if (!call_refused(c))
        tags_store(c, arn, tags_remove_keys(rules, tags_find(c, arn), json_object_get(c->body, "TagKeys")));
}

/* The session tags of AssumeRole: those of the request, and the transitive ones of the calling session. Keys
 * are compared without regard to case. */
#include <strings.h>

#include "controlplane/aws/iam/iam.h"
#include "controlplane/aws/iam/sts.h"
#include "controlplane/call/caller.h"

enum { TAGS_MAX = 50 };

#define refuse_value(c, ...) entity_refuse(c, 400, "InvalidParameterValue", __VA_ARGS__)

/* Returns the key as `tags` spells it, or NULL. */
static const char *find_key(json_t *tags, const char *key)
{
    const char *name;
    json_t *value;

    json_object_foreach (tags, name, value)
        if (strcasecmp(name, key) == 0)
            return name;
    return NULL;
}

static void read_request_tags(struct call *c, json_t *tags)
{
    static const struct tag_rules rules = { "Tags", "Key", "Value", TAGS_MAX, .invalid = "ValidationError" };
    const json_t *list = sts_read_list(c, "Tags", TAGS_MAX);
    json_t *given = tags_merge(c, &rules, NULL, list), *value;
    const char *key;

    json_object_foreach (given, key, value)
        if (!find_key(tags, key))
            (void)json_object_set(tags, key, value);
    if (json_object_size(tags) != json_array_size(list))
        refuse_value(c, "Duplicate tag keys found. Tag keys are case insensitive.");
    json_decref(given);
}

static void read_transitive_keys(struct call *c, json_t *tags, json_t *transitive)
{
    const json_t *list = sts_read_list(c, "TransitiveTagKeys", TAGS_MAX);

    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *given = json_string_value(json_array_get(list, i));
        const char *key = given ? find_key(tags, given) : NULL;

        if (!key)
            refuse_value(c, "The transitive tag key '%.128s' must be included in the requested tags.",
                         given ? given : "");
        else if (!members_list_has(transitive, key))
            (void)json_array_append_new(transitive, json_string(key));
    }
}

static void inherit_tags(struct call *c, json_t *tags, json_t *transitive)
{
    for (size_t i = 0; i < json_array_size(c->caller->transitive_keys); i++) {
        json_t *name = json_array_get(c->caller->transitive_keys, i);
        const char *key = json_string_value(name);

        if (find_key(tags, key))
            refuse_value(c, "The tag '%s' conflicts with a transitive tag of the calling session.", key);
        (void)json_object_set(tags, key, json_object_get(c->caller->session_tags, key));
        (void)json_array_append(transitive, name);
    }
    if (json_object_size(tags) > TAGS_MAX)
        entity_invalid(c, "A session can have at most %d tags, including inherited ones.", TAGS_MAX);
}

void sts_read_tags(struct call *c, json_t *tags, json_t *transitive)
{
    read_request_tags(c, tags);
    read_transitive_keys(c, tags, transitive);
    inherit_tags(c, tags, transitive);
}

#include "controlplane/msk/topic_values.h"

/* With 17 digits 0.1 would be 0.10000000000000001. */
#define NUMBERS JSON_REAL_PRECISION(15)

const char *topic_values_arn(struct call *c, const struct cluster *cluster)
{
    return arena_printf(c->arena, "arn:aws:kafka:%s:%s:topic/%s/%s/", c->config->region,
                        c->config->account_id, cluster->name, cluster->uuid);
}

char *topic_values_text(const json_t *value)
{
    bool bare = json_is_number(value) || json_is_boolean(value);

    return bare ? json_dumps(value, JSON_ENCODE_ANY | NUMBERS) : NULL;
}

static const json_t *kept(struct store *s, const char *topic_arn)
{
    return json_object_get(json_object_get(store_resources(s), topic_arn), "bare");
}

void topic_values_keep(struct store *s, const char *topic_arn, const json_t *bare, bool anew)
{
    const json_t *before = kept(s, topic_arn);
    json_t *now = before && !anew ? json_deep_copy(before) : json_object(), *value;
    const char *name;

    json_object_foreach ((json_t *)(uintptr_t)bare, name, value) {
        if (json_is_true(value))
            json_object_set(now, name, value);
        else
            json_object_del(now, name);
    }
    if (json_object_size(now) && !json_equal(now, before))
        store_put_resource(s, topic_arn, json_pack("{s:O}", "bare", now));
    else if (before && !json_object_size(now))
        store_remove_resource(s, topic_arn);
    json_decref(now);
}

void topic_values_forget(struct store *s, const char *arn_prefix)
{
    const char *arn;
    json_t *value;
    void *next;

    json_object_foreach_safe (store_resources(s), next, arn, value) {
        OWNED_MEM char *topic = mem_strdup(arn);

        if (strncmp(topic, arn_prefix, strlen(arn_prefix)) == 0)
            store_remove_resource(s, topic);
    }
}

char *topic_values_print(struct store *s, const char *topic_arn, const json_t *configs)
{
    const json_t *bare = kept(s, topic_arn);
    json_t *told = configs ? json_copy((json_t *)(uintptr_t)configs) : json_object(), *value;
    const char *name;
    char *ret;

    json_object_foreach ((json_t *)(uintptr_t)bare, name, value) {
        const char *text = json_string_value(json_object_get(told, name));
        json_t *written = text ? json_loads(text, JSON_DECODE_ANY, NULL) : NULL;

        if (json_is_number(written) || json_is_boolean(written)) /* others may have set it since */
            json_object_set(told, name, written);
        json_decref(written);
    }
    ret = json_dumps(told, JSON_COMPACT | JSON_SORT_KEYS | NUMBERS);
    json_decref(told);
    return ret;
}

/* The parts of tiering_config.h that read only the metadata. klammd links them through broker/point. */
#include "broker/config/tiering_config.h"

#include "api/kafka/resource.h"

static int64_t find_number(const struct image *i, struct str topic, const char *key)
{
    const char *text = image_config(i, RESOURCE_TOPIC, topic, key);
    int64_t number;

    return text && config_parse_int64(text, &number) && number > 0 ? number : 0;
}

int64_t tiering_find_generation(const struct image *i, struct str topic)
{
    return find_number(i, topic, TIERING_GENERATION);
}

int64_t tiering_find_generation_base(const struct image *i)
{
    return find_number(i, str_of(TIERING_STORE_ID_TOPIC), TIERING_GENERATION_BASE);
}

int64_t tiering_find_restored_point(const struct image *i)
{
    return find_number(i, str_of(TIERING_STORE_ID_TOPIC), TIERING_RESTORED_POINT);
}

int64_t tiering_find_number(const struct image *i, const char *key)
{
    return find_number(i, str_of(TIERING_STORE_ID_TOPIC), key);
}

bool tiering_is_topic_tiered(const struct image *i, struct str topic)
{
    const char *text = image_config(i, RESOURCE_TOPIC, topic, "remote.storage.enable");
    bool flag;

    return text && config_parse_bool(text, &flag) && flag;
}

bool tiering_has_topics(const struct image *i)
{
    const char *topic;

    for (size_t at = 0; (topic = image_config_resource_next(i, RESOURCE_TOPIC, &at));)
        if (tiering_find_generation(i, str_of(topic)))
            return true;
    return false;
}

static bool find_id(const struct image *i, const char *key, struct uuid *ret)
{
    const char *text = image_config(i, RESOURCE_TOPIC, str_of(TIERING_STORE_ID_TOPIC), key);

    return text && uuid_parse(str_of(text), ret);
}

bool tiering_find_store_id(const struct image *i, struct uuid *ret)
{
    return find_id(i, TIERING_STORE_ID, ret);
}

bool tiering_find_owner_id(const struct image *i, struct uuid *ret)
{
    return find_id(i, TIERING_OWNER_ID, ret);
}

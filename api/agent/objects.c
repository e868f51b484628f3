#include "api/agent/objects.h"

#include <stdbool.h>

#include "common/json.h"
#include "common/mem.h"

static bool has_control_character(const char *text)
{
    for (; *text; text++)
        if ((unsigned char)*text < ' ')
            return true;
    return false;
}

err_t wanted_objects_check(const json_t *objects, struct why *reterr)
{
    static const char *const lines[] = { "proxy",    "serverSideEncryption", "kmsKeyId", "storageClass",
                                         "endpoint", "bucket",       "prefix",
                                         "region",   "restorePoint", "restoreBrokers", "restoreTopics" };

    if (objects &&
        (!*json_get_text_or_empty(objects, "endpoint") || !*json_get_text_or_empty(objects, "prefix")))
        return why(reterr, ERR_INVALID, "objectStore: must have an endpoint and a prefix");
    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        const json_t *value = json_object_get(objects, lines[i]);

        if (value && (!json_is_string(value) || has_control_character(json_string_value(value))))
            return why(reterr, ERR_INVALID, "objectStore.%s: must be a single-line string", lines[i]);
    }
    return ERR_OK;
}

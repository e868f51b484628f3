#include "agent/report/link_unlock.h"

#include <string.h>

#include "api/agent/encryption.h"
#include "common/json.h"

json_t *link_unlock_make_request(const json_t *report)
{
    json_auto_t *waiting = json_array();
    const json_t *process;
    size_t i;

    json_array_foreach(json_object_get(report, "processes"), i, process)
    {
        struct seen_encryption seen;

        if (seen_encryption_decode(process, &seen, NULL) ||
            (!seen.needs_key && strcmp(json_get_text_or_empty(process, "state"), "starting") != 0))
            continue;
        json_array_append_new(waiting, json_pack("{s:s, s:s*}", "id", json_get_text_or_empty(process, "id"),
                                                 "keyId", seen.needs_key ? seen.key_id : NULL));
    }
    return json_array_size(waiting) ? json_pack("{s:O}", "processes", waiting) : NULL;
}

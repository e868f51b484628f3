#include "agent/report/revocations.h"

#include <string.h>

#include "common/fs.h"
#include "common/log.h"
#include "common/mem.h"

static char *path_in(const char *identity_dir)
{
    return mem_printf("%s/revocations.json", identity_dir);
}

json_t *revocations_load(const char *identity_dir)
{
    OWNED_MEM char *path = path_in(identity_dir);
    json_t *copy = json_load_file(path, 0, NULL);

    if (json_object_get(copy, "sealed"))
        return copy;
    json_decref(copy);
    return json_object();
}

void revocations_take(const char *identity_dir, const json_t *response, json_t **copy)
{
    const json_t *given = json_object_get(response, "revocations");
    OWNED_MEM char *path = NULL;
    OWNED_MEM char *text = NULL;
    err_t e;

    if (!json_is_object(given))
        return;
    json_decref(*copy);
    *copy = json_deep_copy(given); /* the response goes to another thread */
    path = path_in(identity_dir);
    text = json_dumps(given, JSON_COMPACT);
    e = fs_replace(fs_posix(), path, slice_make(text, strlen(text)), 0600);
    if (e)
        log_event(LOG_WARN, "revocations_not_stored", "path=%s reason=\"%s\"", path, err_text(e));
}

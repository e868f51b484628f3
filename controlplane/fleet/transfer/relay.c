#include "controlplane/fleet/transfer/relay.h"

#include <string.h>

#include "api/agent/transfer.h"

static json_t *member(const json_t *files, size_t i, const char *key)
{
    return json_object_get(json_array_get(files, i), key);
}

json_t *relay_request(const struct relay *r, bool *ret_to_target)
{
    *ret_to_target = r->step != RELAY_LIST && r->step != RELAY_READ;
    if (r->step == RELAY_READ || r->step == RELAY_WRITE)
        return json_pack("{s:s, s:O, s:I, s:O*}", "step", r->step == RELAY_READ ? "read" : "write", "path",
                         member(r->files, r->file, "path"), "offset", (json_int_t)r->offset, "data",
                         r->chunk);
    return json_pack("{s:s}", "step", r->step == RELAY_CLEAR ? "clear" : "list");
}

static err_t take_list(struct relay *r, json_t *files, struct why *reterr)
{
    bool formatted = false;

    for (size_t i = 0; i < json_array_size(files); i++) {
        const char *path = json_string_value(member(files, i, "path"));
        int64_t bytes = json_integer_value(member(files, i, "bytes"));

        if (!path || bytes < 0 || i >= TRANSFER_FILES_MAX)
            return why(reterr, ERR_INVALID, "the list of files is malformed");
        formatted |= strcmp(path, "meta.properties") == 0;
    }
    if (!formatted)
        return why(reterr, ERR_INVALID, "the controller's data directory has no meta.properties");
    r->files = json_incref(files);
    r->step = RELAY_CLEAR;
    return ERR_OK;
}

static void advance(struct relay *r)
{
    int64_t left = json_integer_value(member(r->files, r->file, "bytes")) - r->offset;
    int64_t bytes = left < TRANSFER_CHUNK_BYTES ? left : TRANSFER_CHUNK_BYTES;

    json_decref(r->chunk);
    r->chunk = NULL;
    r->offset = bytes < left ? r->offset + bytes : 0;
    r->file += bytes == left;
    r->step = r->file < json_array_size(r->files) ? RELAY_READ : RELAY_COMPARE;
}

err_t relay_take(struct relay *r, const json_t *answer, struct why *reterr)
{
    const char *message = json_string_value(json_object_get(answer, "message"));

    if (json_object_get(answer, "error"))
        return why(reterr, ERR_IO, "%.300s", message ? message : "the request failed");
    switch (r->step) {
    case RELAY_LIST:
        return take_list(r, json_object_get(answer, "files"), reterr);
    case RELAY_CLEAR:
        r->step = RELAY_READ;
        return ERR_OK;
    case RELAY_READ:
        if (!json_is_string(json_object_get(answer, "data")))
            return why(reterr, ERR_INVALID, "the answer has no data");
        r->chunk = json_incref(json_object_get(answer, "data"));
        r->step = RELAY_WRITE;
        return ERR_OK;
    case RELAY_WRITE:
        advance(r);
        return ERR_OK;
    default:
        if (!json_equal(r->files, json_object_get(answer, "files")))
            return why(reterr, ERR_CORRUPT, "the copied files differ from the originals");
        r->step = RELAY_DONE;
        return ERR_OK;
    }
}

void relay_done(struct relay *r)
{
    json_decref(r->files);
    json_decref(r->chunk);
    *r = (struct relay){ 0 };
}

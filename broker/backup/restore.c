/* Reads a restore point and its metadata. */
#include "broker/backup/restore_internal.h"

#include <openssl/crypto.h>
#include <stdio.h>
#include <time.h>

#include "broker/config/tiering_config.h"
#include "broker/tier/data_key.h"

static err_t open_store(struct restore *r, struct why *reterr)
{
    struct object_store_options options = tiering_read_options(r->config);
    const char *key_file = config_text(r->config, "klamm.remote.key.file");
    err_t e = ERR_OK;

    if (!tiering_is_express(r->config) || !tiering_is_configured(r->config))
        return why(reterr, ERR_INVALID, "--restore requires klamm.express=true, "
                   "remote.log.storage.system.enable=true and klamm.remote.endpoint, also on controllers");
    if (key_file && *key_file) {
        e = data_key_read(key_file, r->key, reterr);
        r->place.data_key = r->key;
    }
    return e ? e : object_store_new(&options, &r->place.store, reterr);
}

/* Loads the newest point. `ret_outdated` is the number of the one in `text` if that is older, or else 0. */
static err_t load_point(struct restore *r, const char *text, int64_t *ret_outdated, struct why *reterr)
{
    const char *slash = strchr(text, '/');
    struct point_name wanted = { 0 }, newest;
    int64_t bytes;
    err_t e;

    if (!uuid_parse(str_make(text, slash ? (size_t)(slash - text) : strlen(text)), &r->place.store_id) ||
        (slash && !point_parse_name(str_of(slash + 1), &wanted)))
        return why(reterr, ERR_INVALID, "--restore %s: the value must have the form STORE_ID[/NAME.point]",
                   text);
    e = point_find_newest(&r->place, &newest, &bytes, reterr);
    if (e)
        return e;
    if (!newest.number || (slash && point_is_newer(&wanted, &newest)))
        return why(reterr, ERR_NOT_FOUND, "the object store has no restore point %s", text);
    *ret_outdated = slash && point_is_newer(&newest, &wanted) ? wanted.number : 0;
    return point_open(&r->place, &newest, bytes, &r->reader, reterr);
}

static err_t explain_outdated(const struct restore *r, int64_t number, struct why *reterr)
{
    if (tiering_find_restored_point(r->reader->image) == number)
        return why(reterr, ERR_EXISTS, "a cluster has already been restored from this point");
    return why(reterr, ERR_CONFLICT, "only the newest restore point can be restored, which is %s",
               point_print_key(&r->place.store_id, &r->reader->name).text);
}

static bool is_planned(const struct restore *r)
{
    for (size_t i = 0; i < r->plan.brokers_n; i++)
        if (r->plan.brokers[i].id == r->config->node_id)
            return true;
    return false;
}

err_t restore_open(const struct config *config, const char *point, const char *brokers, struct restore **ret,
                   struct why *reterr)
{
    struct restore *r = mem_new(struct restore);
    int64_t outdated = 0;
    err_t e;

    r->config = config;
    e = open_store(r, reterr);
    if (!e)
        e = load_point(r, point, &outdated, reterr);
    if (!e && outdated)
        e = explain_outdated(r, outdated, reterr);
    if (!e)
        e = restore_make_plan(r->reader->image, brokers, &r->arena, &r->plan, reterr);
    if (!e && config->broker && !is_planned(r))
        e = why(reterr, ERR_INVALID, "--restore-brokers does not name this broker, %d", config->node_id);
    if (!e)
        e = restore_emit_records(r->reader->image, &r->plan, r->reader->name.number,
                                 r->reader->point.metadata_offset, pack_put_record, &r->records);
    *ret = e ? restore_free(r) : r;
    return e;
}

struct restore *restore_free(struct restore *r)
{
    if (!r)
        return NULL;
    object_store_free(r->place.store);
    OPENSSL_cleanse(r->key, sizeof(r->key));
    point_close(r->reader);
    buf_done(&r->records);
    arena_done(&r->arena);
    mem_free(r);
    return NULL;
}

void restore_print_point(const struct restore *r)
{
    time_t seconds = (time_t)(r->reader->name.time_ms / 1000);
    char text[32] = "an unknown time";
    struct tm parts;

    if (gmtime_r(&seconds, &parts))
        (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &parts);
    printf("Restoring the cluster as of %s from %s.\n", text,
           point_print_key(&r->place.store_id, &r->reader->name).text);
}

int16_t restore_get_metadata_version(const struct restore *r)
{
    return image_feature(r->reader->image, "metadata.version");
}

struct slice restore_get_records(const struct restore *r)
{
    return buf_slice(&r->records);
}

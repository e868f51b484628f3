#include "broker/tier/remote_io.h"

#include <stdio.h>

enum { DELETE_BATCH = 1000, PARTITION_NAME_MAX = 10 };

static bool add_object(void *arg, struct str name, int64_t bytes)
{
    struct remote_segment s;

    if (remote_parse_name(name, bytes, &s))
        catalog_push(arg, &s);
    return true;
}

err_t remote_list(const struct remote_place *at, int64_t after, struct catalog *ret, struct why *reterr)
{
    struct remote_key bound = remote_print_bound(after);
    struct object_listing l = { at->folder.text, after < 0 ? NULL : bound.text, add_object, ret };
    err_t e = object_list(at->store, &l, reterr);

    if (e)
        catalog_done(ret);
    catalog_sort(ret);
    return e;
}

err_t remote_store_marker(const struct remote_place *at, const struct remote_segment *marker,
                          struct why *reterr)
{
    return object_put_bytes(at->store, remote_print_key(&at->folder, marker).text, slice_make("", 0), reterr);
}

err_t remote_delete(const struct remote_place *at, const struct catalog *objects, struct why *reterr)
{
    size_t batch = objects->n < DELETE_BATCH ? objects->n + 1 : DELETE_BATCH, n = 0;
    OWNED_MEM struct remote_key *keys = mem_resize_array(NULL, batch, sizeof(*keys));
    const char *texts[DELETE_BATCH];
    err_t e = ERR_OK;

    for (size_t i = 0; !e && i < objects->n; i++) {
        keys[n] = remote_print_key(&at->folder, &objects->v[i]);
        texts[n] = keys[n].text;
        if (++n < batch && i + 1 < objects->n)
            continue;
        e = object_delete(at->store, texts, n, reterr);
        n = 0;
    }
    return e;
}

/* Collects NUL-terminated names. */
static bool add_partition(void *arg, struct str name, int64_t bytes)
{
    bool is_number = bytes < 0 && name.n && name.n <= PARTITION_NAME_MAX;

    for (size_t i = 0; is_number && i < name.n; i++)
        is_number = name.p[i] >= '0' && name.p[i] <= '9';
    if (is_number) {
        buf_put(arg, name.p, name.n);
        buf_put_u8(arg, 0);
    }
    return true;
}

err_t remote_delete_topic(const struct remote_place *topic, int64_t *deleted_n, struct why *reterr)
{
    OWNED_BUF names = { 0 };
    struct object_listing l = { topic->folder.text, NULL, add_partition, &names };
    size_t folder_n = strlen(topic->folder.text);
    err_t e = object_list(topic->store, &l, reterr);

    for (size_t at = 0; !e && at < names.n; at += strlen((const char *)names.p + at) + 1) {
        struct remote_place partition = *topic;
        struct catalog objects = { 0 };

        (void)snprintf(partition.folder.text + folder_n, sizeof(partition.folder) - folder_n, "%s/",
                       (const char *)names.p + at);
        e = remote_list(&partition, -1, &objects, reterr);
        if (!e)
            e = remote_delete(&partition, &objects, reterr);
        if (!e)
            *deleted_n += (int64_t)objects.n;
        catalog_done(&objects);
    }
    return e;
}

#include "controlplane/objects/folder.h"

#include <string.h>

#include "common/json.h"
#include "common/mem.h"

#define DESCRIPTION "cluster.json"
#define DIGITS "0123456789"

enum { FOLDER_NAME_MAX = 64, DESCRIPTION_BYTES_MAX = 16 << 20, DELETE_BATCH = 1000 };

bool folder_is_name(const char *text)
{
    size_t n = strspn(text, DIGITS "abcdef-");

    return n && n <= FOLDER_NAME_MAX && !text[n];
}

static err_t check_name(const char *folder, struct why *reterr)
{
    return folder_is_name(folder) ? ERR_OK : why(reterr, ERR_INVALID, "'%.64s' is not a folder name", folder);
}

static bool find_description(void *arg, struct str name, int64_t bytes)
{
    if (str_is(name, DESCRIPTION))
        *(int64_t *)arg = bytes;
    return true;
}

static err_t parse_description(const char *key, const char *text, size_t n, json_t **ret, struct why *reterr)
{
    json_t *o = json_loadb(text, n, 0, NULL);
    json_int_t version = json_get_int(o, "version");

    if (version == FOLDER_DESCRIPTION_VERSION && folder_is_name(json_get_text_or_empty(o, "owner"))) {
        *ret = o;
        return ERR_OK;
    }
    json_decref(o);
    if (version > FOLDER_DESCRIPTION_VERSION)
        return why(reterr, ERR_UNSUPPORTED, "%s was written by a newer klammd", key);
    return why(reterr, ERR_CORRUPT, "%s is damaged", key);
}

err_t folder_read_description(struct object_store *s, const char *folder, json_t **ret, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf(FOLDER_ROOT "%s/", folder);
    OWNED_MEM char *key = mem_printf("%s" DESCRIPTION, path);
    OWNED_MEM char *text = NULL;
    int64_t n = -1;
    err_t e = check_name(folder, reterr);

    if (!e)
        e = object_list(s, &(struct object_listing){ path, NULL, find_description, &n }, reterr);
    if (e)
        return e;
    if (n < 0)
        return why(reterr, ERR_NOT_FOUND, "%s does not exist", key);
    if (!n || n > DESCRIPTION_BYTES_MAX)
        return why(reterr, ERR_CORRUPT, "%s is damaged", key);
    text = mem_resize(NULL, (size_t)n);
    e = object_get(s, key, 0, (uint8_t *)text, (size_t)n, reterr);
    return e ? e : parse_description(key, text, (size_t)n, ret, reterr);
}

/* `stored` may be NULL. */
static err_t check_owner(const json_t *stored, const json_t *claim, struct why *reterr)
{
    if (!stored || json_equal(json_object_get(stored, "owner"), json_object_get(claim, "owner")) ||
        json_get_int(stored, "epoch") < json_get_int(claim, "epoch"))
        return ERR_OK;
    return why(reterr, ERR_CONFLICT, "%s", json_get_text_or_empty(stored, "arn"));
}

err_t folder_write_description(struct object_store *s, const char *folder, const json_t *description,
                               struct why *reterr)
{
    OWNED_MEM char *key = mem_printf(FOLDER_ROOT "%s/" DESCRIPTION, folder);
    OWNED_MEM char *text = json_dumps(description, JSON_COMPACT | JSON_SORT_KEYS);
    json_auto_t *stored = NULL;
    err_t e = folder_read_description(s, folder, &stored, reterr);

    if (!e || e == ERR_NOT_FOUND || e == ERR_CORRUPT)
        e = check_owner(stored, description, reterr);
    if (!e && !json_equal(stored, description))
        e = object_put_bytes(s, key, slice_make(text, strlen(text)), reterr);
    return e;
}

/* --- deletion --- */

struct purge {
    struct object_store *store;
    const char *spared; /* the key of the description */
    const char *path;   /* of the folder that is being listed */
    char *keys[DELETE_BATCH];
    size_t keys_n;
    err_t error;
    struct why reason;
};

static void flush_deletions(struct purge *p)
{
    if (!p->error && p->keys_n)
        p->error = object_delete(p->store, (const char *const *)p->keys, p->keys_n, &p->reason);
    while (p->keys_n)
        mem_free(p->keys[--p->keys_n]);
}

/* The store limits the depth of keys, and so of this recursion. */
static bool purge_child(void *arg, struct str name, int64_t bytes)
{
    struct purge *p = arg;
    const char *parent = p->path;
    OWNED_MEM char *key = mem_printf("%s%.*s%s", parent, STR_ARG(name), bytes < 0 ? "/" : "");

    if (bytes < 0) {
        struct why reason;
        err_t e;

        p->path = key;
        e = object_list(p->store, &(struct object_listing){ key, NULL, purge_child, p }, &reason);
        p->path = parent;
        if (e && !p->error)
            p->error = why(&p->reason, e, "%s", reason.text);
    } else if (strcmp(key, p->spared) != 0) {
        p->keys[p->keys_n++] = mem_strdup(key);
        if (p->keys_n == DELETE_BATCH)
            flush_deletions(p);
    }
    return !p->error;
}

err_t folder_purge(struct object_store *s, const char *folder, const json_t *claim, struct why *reterr)
{
    OWNED_MEM char *description = mem_printf(FOLDER_ROOT "%s/" DESCRIPTION, folder);
    struct purge p = { .store = s, .spared = description, .path = FOLDER_ROOT };
    json_auto_t *stored = NULL;
    err_t e = folder_read_description(s, folder, &stored, reterr);

    if (!e || e == ERR_NOT_FOUND)
        e = check_owner(stored, claim, reterr);
    if (e)
        return e;
    (void)purge_child(&p, str_of(folder), -1);
    flush_deletions(&p);
    if (p.error)
        return why(reterr, p.error, "%s", p.reason.text);
    return object_delete(s, (const char *const[]){ description }, 1, reterr);
}

/* --- listings --- */

static bool collect_subfolder(void *arg, struct str name, int64_t bytes)
{
    if (bytes < 0)
        json_array_append_new(arg, json_stringn(name.p, name.n));
    return true;
}

err_t folder_list(struct object_store *s, json_t *to, struct why *reterr)
{
    return object_list(s, &(struct object_listing){ FOLDER_ROOT, NULL, collect_subfolder, to }, reterr);
}

#include "controlplane/fleet/security/shared_ca.h"

#include "common/fs.h"
#include "controlplane/store/replica.h"
#include "controlplane/store/seal.h"

enum { PEM_BYTES_MAX = 64 * 1024 };

static const char *const file_names[] = { "ca.key", "ca.crt" }; /* in the order of ca_files.h */

err_t shared_ca_put(struct store *s, const struct ca *ca, struct why *reterr)
{
    json_auto_t *o = json_pack("{s:b}", "nextSigns", ca_next_signs(ca));
    uint8_t key[SEAL_KEY_BYTES];
    OWNED_MEM char *text = NULL;
    OWNED_MEM char *sealed = NULL;

    for (size_t i = 0; i < ARRAY_LEN(file_names); i++) {
        OWNED_MEM char *path = mem_printf("%s/%s", ca_directory(ca), file_names[i]);
        OWNED_BUF pem = { 0 };
        err_t e = fs_read_all(fs_posix(), path, PEM_BYTES_MAX, &pem);

        if (e)
            return why(reterr, e, "%s: %s", path, fs_error_text(e));
        if (json_object_set_new(o, file_names[i], json_string(buf_text(&pem))) ||
            (i == 0 && !seal_parse_key(buf_text(&pem), key)))
            return why(reterr, ERR_CORRUPT, "%s: expected text in PEM format", path);
    }
    text = json_dumps(o, JSON_COMPACT);
    sealed = seal(key, SHARED_AUTHORITY, slice_make(text, strlen(text)));
    explicit_bzero(text, strlen(text));
    store_put_shared(s, SHARED_AUTHORITY, sealed);
    return ERR_OK;
}

static err_t install_file(const char *data_dir, const char *name, const char *text, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/pki/%s", data_dir, name);
    OWNED_BUF present = { 0 };
    err_t e;

    if (!text)
        return why(reterr, ERR_CORRUPT, "the shared CA lacks %s", name);
    if (!fs_read_all(fs_posix(), path, PEM_BYTES_MAX, &present) && strcmp(buf_text(&present), text) == 0)
        return ERR_OK;
    e = fs_replace(fs_posix(), path, slice_make(text, strlen(text)), strstr(name, ".key") ? 0600 : 0644);
    return e ? why(reterr, e, "%s: %s", path, fs_error_text(e)) : ERR_OK;
}

err_t shared_ca_install(const char *data_dir, const char *record, bool *ret_next_signs, struct why *reterr)
{
    uint8_t key[SEAL_KEY_BYTES];
    OWNED_BUF text = { 0 };
    json_auto_t *o = NULL;
    err_t e = seal_key(data_dir, key, reterr);

    if (e)
        return e;
    if (seal_break(key, SHARED_AUTHORITY, record, &text))
        return why(reterr, ERR_CORRUPT, "%s/pki/ca.key belongs to another installation than klammd.db",
                   data_dir);
    o = json_loads(buf_text(&text), 0, NULL);
    explicit_bzero(text.p, text.n);
    for (size_t i = 0; !e && i < ARRAY_LEN(file_names); i++)
        e = install_file(data_dir, file_names[i], json_string_value(json_object_get(o, file_names[i])),
                         reterr);
    *ret_next_signs = json_is_true(json_object_get(o, "nextSigns"));
    return e;
}

#include "controlplane/fleet/objects/store_files.h"

#include <string.h>

#include "common/fs.h"
#include "common/log.h"

enum { CA_BYTES_MAX = 256 << 10 };

static json_t *format_credentials(const struct credentials *c)
{
    OWNED_BUF text = { 0 };

    credentials_format(c, &text);
    return json_string(buf_text(&text));
}

static json_t *read_credentials(const char *path, struct why *reterr)
{
    OWNED(credentials) c = NULL;

    return credentials_find(path, NULL, &c, reterr) ? NULL : format_credentials(c);
}

/* Anything but the certificates is left out, because such a file sometimes includes a private key. */
static json_t *read_ca(const char *path, struct why *reterr)
{
    static const char begin[] = "-----BEGIN CERTIFICATE-----", end[] = "-----END CERTIFICATE-----";
    OWNED_BUF text = { 0 };
    OWNED_BUF certificates = { 0 };
    err_t e = fs_read_all(fs_posix(), path, CA_BYTES_MAX, &text);
    const char *first, *last = buf_text(&text);

    while (!e && (first = strstr(last, begin)) && (last = strstr(first, end)))
        buf_printf(&certificates, "%.*s%s\n", (int)(last - first), first, end);
    if (certificates.n)
        return json_string(buf_text(&certificates));
    (void)why(reterr, ERR_INVALID, "%s: %s", path, e ? fs_error_text(e) : "no certificate in PEM format");
    return NULL;
}

/* `text` is moved, and is NULL after a failure. Returns whether the contents have changed. */
static bool replace_contents(struct store_file *f, json_t *text)
{
    f->is_failing = !text;
    if (!text || json_equal(text, f->text)) {
        json_decref(text);
        return false;
    }
    json_decref(f->text);
    f->text = text;
    return true;
}

static bool refresh_file(struct store_file *f, const char *path, json_t *(*read)(const char *, struct why *))
{
    struct why reason = { "the file is not valid UTF-8" };
    json_t *text;

    if (!path)
        return false;
    text = read(path, &reason);
    if (!text && !f->is_failing)
        log_event(LOG_ERROR, "object_store_file_unreadable", "path=%s reason=\"%s\"", path, reason.text);
    if (text && f->text && !json_equal(text, f->text))
        log_event(LOG_INFO, "object_store_file_changed", "path=%s", path);
    return replace_contents(f, text);
}

bool store_files_refresh(struct store_files *f, const struct objects_config *config)
{
    bool has_new_credentials = refresh_file(&f->credentials, config->credentials_file, read_credentials);

    return refresh_file(&f->ca, config->ca_file, read_ca) || has_new_credentials;
}

bool store_files_set_credentials(struct store_files *f, const struct credentials *c, const char *reason)
{
    if (!c && !f->credentials.is_failing)
        log_event(LOG_ERROR, "object_store_credentials_unavailable", "reason=\"%s\"", reason);
    if (!replace_contents(&f->credentials, c ? format_credentials(c) : NULL) || !c)
        return false;
    log_event(LOG_INFO, "object_store_credentials_refreshed", "access_key_id=%s", c->access_key);
    return true;
}

void store_files_done(struct store_files *f)
{
    json_decref(f->credentials.text);
    json_decref(f->ca.text);
    *f = (struct store_files){ 0 };
}

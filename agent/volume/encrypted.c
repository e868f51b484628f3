#include "agent/volume/encrypted.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>

#include "agent/volume/ext4.h"
#include "agent/volume/storage.h"
#include "common/log.h"
#include "common/mem.h"

/* A volume for the duration of one call. */
struct site {
    const struct volumes *volumes;
    const struct volume_owner *owner;
    struct volume_marker marker;
    char *dir, *root, *inner, *data; /* <dir>, <dir>/encrypted, <dir>/encrypted/data, <dir>/data */
};

static err_t load_site(const struct volumes *v, const struct volume_owner *o, struct site *ret,
                       struct why *reterr)
{
    char *dir = volume_path(v->data_dir, o->id);

    *ret = (struct site){ .volumes = v,
                          .owner = o,
                          .dir = dir,
                          .root = mem_printf("%s/" VOLUME_ENCRYPTED_ROOT, dir),
                          .inner = mem_printf("%s/" VOLUME_ENCRYPTED_ROOT "/data", dir),
                          .data = mem_printf("%s/data", dir) };
    return marker_read(v->fs, dir, o, &ret->marker, reterr);
}

static err_t finish_site(struct site *s, err_t e)
{
    mem_free(s->dir);
    mem_free(s->root);
    mem_free(s->inner);
    mem_free(s->data);
    return e;
}

static err_t save_marker(const struct site *s, struct why *reterr)
{
    return marker_put(s->volumes->fs, s->dir, s->owner, &s->marker, reterr);
}

static err_t explain_error(err_t e, const char *path, struct why *reterr)
{
    return e ? why(reterr, e, "%s: %s", path, fs_error_text(e)) : ERR_OK;
}

static bool is_directory(const struct site *s)
{
    return s->marker.encryption.driver == VOLUME_DIRECTORY;
}

static char *name_spare(const char *dir, const struct volume_marker *m)
{
    return mem_printf("klamm:%s:%s", m->encryption.fingerprint, dir);
}

/* Without a spare, only a remount after an I/O error needs klammd. */
static err_t install_key(const struct site *s, const uint8_t *key, struct why *reterr)
{
    OWNED_MEM char *spare = name_spare(s->dir, &s->marker);
    struct why reason;
    err_t e = fscrypt_add_key(s->root, key, reterr);

    if (!e && !is_directory(s) && fscrypt_keep_spare(spare, key, &reason))
        log_event(LOG_WARN, "spare_key_not_kept", "dir=%s reason=\"%s\"", s->dir, reason.text);
    return e;
}

/* Nothing has used a directory that an interrupted attempt left behind. */
static err_t create_directory(struct site *s, const uint8_t *key, struct why *reterr)
{
    struct fs *fs = s->volumes->fs;
    char *fingerprint = s->marker.encryption.fingerprint;
    err_t e = explain_error(fs_remove_tree(fs, s->inner), s->inner, reterr);

    fscrypt_compute_fingerprint(key, fingerprint);
    if (!e && !is_directory(s))
        e = ext4_prepare_root(s->root, reterr);
    if (!e)
        e = explain_error(fs_mkdir(fs, s->inner, 0700), s->inner, reterr);
    if (!e)
        e = install_key(s, key, reterr);
    if (!e)
        e = fscrypt_set_policy(s->inner, fingerprint, reterr);
    if (!e)
        e = explain_error(fs_sync_dir(fs, s->inner), s->inner, reterr);
    if (!e)
        e = explain_error(fs_sync_dir(fs, s->root), s->root, reterr);
    return e ? e : save_marker(s, reterr);
}

static err_t refuse_without_key(const struct site *s, struct why *reterr)
{
    if (s->marker.encryption.fingerprint[0])
        return why(reterr, ERR_FORBIDDEN, "the encrypted volume is locked; waiting for its key from klammd");
    return why(reterr, ERR_FORBIDDEN, "waiting for a key from klammd to create the encrypted volume");
}

/* The spare only replaces a key that was lost because the agent had to remount the file system. */
static err_t unlock_directory(const struct site *s, const uint8_t *key, struct why *reterr)
{
    const char *fingerprint = s->marker.encryption.fingerprint;
    const char *path = is_directory(s) && !fs_exists(s->inner) ? s->data : s->inner;
    OWNED_MEM char *spare = name_spare(s->dir, &s->marker);
    char offered[KEY_FINGERPRINT_MAX];
    bool is_unlocked = false;
    err_t e = fscrypt_check_policy(path, fingerprint, reterr);

    if (!e)
        e = fscrypt_has_key(s->root, fingerprint, &is_unlocked, reterr);
    if (e || is_unlocked || (block_is_unclean(s->dir) && fscrypt_add_spare(spare, s->root)))
        return e;
    fscrypt_drop_spare(spare);
    if (!key)
        return refuse_without_key(s, reterr);
    fscrypt_compute_fingerprint(key, offered);
    if (strcmp(offered, fingerprint) != 0)
        return why(reterr, ERR_FORBIDDEN,
                   "the encrypted volume is locked: klammd sent a wrong key for data key %s",
                   s->marker.encryption.key_id);
    return install_key(s, key, reterr);
}

/* Frees data/. Deleting files can take long, so they are only moved aside. */
static err_t retire_plain_storage(struct site *s, struct why *reterr)
{
    struct fs *fs = s->volumes->fs;
    OWNED_MEM char *old = mem_printf("%s/" VOLUME_RETIRED, s->dir);
    OWNED_MEM char *image = mem_printf("%s/" VOLUME_IMAGE, s->dir);
    const char *from = s->marker.driver == VOLUME_DIRECTORY ? s->data : image;
    err_t e = storage_run_plain(s->volumes, s->owner, &s->marker, BLOCK_GONE, 0, reterr);

    if (!e && fs_exists(from) && !fs_exists(old))
        e = explain_error(fs_rename(fs, from, old), from, reterr);
    if (!e)
        e = explain_error(fs_sync_dir(fs, s->dir), s->dir, reterr);
    s->marker.has_plain = false;
    return e ? e : save_marker(s, reterr);
}

static err_t publish_directory(const struct site *s, struct why *reterr)
{
    struct fs *fs = s->volumes->fs;
    struct host *host = s->volumes->host;
    uint64_t at_data = 0, at_root = 0;
    err_t e;

    if (is_directory(s) && !fs_exists(s->inner))
        return ERR_OK;
    if (is_directory(s)) {
        e = fs_rename(fs, s->inner, s->data);
        return explain_error(e ? e : fs_sync_dir(fs, s->dir), s->data, reterr);
    }
    e = explain_error(fs_mkdirs(fs, s->data, 0700), s->data, reterr);
    if (!e)
        e = host->ops->mounted(host, s->data, &at_data, reterr);
    if (!e)
        e = host->ops->mounted(host, s->root, &at_root, reterr);
    if (e || at_data == at_root)
        return e;
    if (at_data)
        return why(reterr, ERR_INVALID, "%s: the file system mounted here is not this volume's", s->data);
    if (mount(s->inner, s->data, NULL, MS_BIND, NULL) < 0)
        return why(reterr, ERR_IO, "%s: cannot mount the encrypted directory: %s", s->data, strerror(errno));
    return ERR_OK;
}

static err_t open_site(struct site *s, int64_t bytes, const uint8_t *key, struct why *reterr)
{
    bool is_new = !s->marker.encryption.fingerprint[0];
    err_t e;

    if (!s->marker.encryption.key_id[0])
        return why(reterr, ERR_INVALID, "%s: the volume is not encrypted", s->dir);
    if (is_new && !key)
        return refuse_without_key(s, reterr);
    e = fs_exists(s->root) ? ERR_OK : explain_error(fs_mkdir(s->volumes->fs, s->root, 0700), s->root, reterr);
    if (!e)
        e = storage_run_encrypted(s->volumes, s->owner, &s->marker, BLOCK_UP, bytes, reterr);
    if (!e)
        e = is_new ? create_directory(s, key, reterr) : unlock_directory(s, key, reterr);
    if (e || !s->marker.is_encrypted)
        return e;
    if (s->marker.has_plain)
        e = retire_plain_storage(s, reterr);
    if (!e)
        e = publish_directory(s, reterr);
    return e ? e : block_require_recovery(s->volumes->fs, s->dir, reterr);
}

err_t encrypted_open(const struct volumes *v, const struct volume_owner *o, int64_t bytes, const uint8_t *key,
                     struct why *reterr)
{
    struct site s;
    err_t e = load_site(v, o, &s, reterr);

    return finish_site(&s, e ? e : open_site(&s, bytes, key, reterr));
}

err_t encrypted_begin(const struct volumes *v, const struct volume_owner *o, enum volume_driver driver,
                      const char *key_id, struct why *reterr)
{
    struct site s;
    err_t e = load_site(v, o, &s, reterr);

    if (e == ERR_NOT_FOUND) {
        s.marker = (struct volume_marker){ .revision = o->revision, .is_encrypted = true };
        e = explain_error(fs_mkdirs(v->fs, s.dir, 0700), s.dir, reterr);
    }
    if (e || s.marker.encryption.key_id[0])
        return finish_site(&s, e);
    s.marker.encryption.driver = driver;
    (void)snprintf(s.marker.encryption.key_id, VOLUME_KEY_ID_MAX, "%s", key_id);
    return finish_site(&s, save_marker(&s, reterr));
}

err_t encrypted_switch(const struct volumes *v, const struct volume_owner *o, struct why *reterr)
{
    struct site s;
    err_t e = load_site(v, o, &s, reterr);

    if (!e && !s.marker.encryption.fingerprint[0])
        e = why(reterr, ERR_INVALID, "%s: the volume is not being converted", s.dir);
    s.marker.is_encrypted = true;
    return finish_site(&s, e ? e : save_marker(&s, reterr));
}

err_t encrypted_close(const struct volumes *v, const struct volume_owner *o, const struct volume_marker *m,
                      enum block_wish wish, struct why *reterr)
{
    OWNED_MEM char *dir = volume_path(v->data_dir, o->id);
    OWNED_MEM char *root = mem_printf("%s/" VOLUME_ENCRYPTED_ROOT, dir);
    OWNED_MEM char *spare = name_spare(dir, m);
    const char *fingerprint = m->encryption.fingerprint;
    struct why reason;
    err_t e;

    if (!m->encryption.key_id[0])
        return ERR_OK;
    fscrypt_drop_spare(spare);
    if (m->encryption.driver == VOLUME_DIRECTORY) {
        e = fingerprint[0] ? fscrypt_remove_key(dir, fingerprint, &reason) : ERR_OK;
        return e && e != ERR_UNSUPPORTED ? why(reterr, e, "%s", reason.text) : ERR_OK;
    }
    /* The unmount drops the key too, unless another mount namespace keeps the file system alive. */
    if (fingerprint[0])
        (void)fscrypt_remove_key(root, fingerprint, NULL);
    return storage_run_encrypted(v, o, m, wish, 0, reterr);
}

/* The marker is written last, because the disk may be full. A partly deleted target fails to open (E1), and
 * is then deleted again. */
static err_t delete_target(struct site *s, struct why *reterr)
{
    static const char *const names[] = { VOLUME_ENCRYPTED_IMAGE, VOLUME_ENCRYPTED_DRAFT,
                                         VOLUME_ENCRYPTED_ROOT };
    err_t e = encrypted_close(s->volumes, s->owner, &s->marker, BLOCK_GONE, reterr);

    for (size_t i = 0; !e && i < ARRAY_LEN(names); i++) {
        OWNED_MEM char *path = mem_printf("%s/%s", s->dir, names[i]);

        e = explain_error(fs_remove_tree(s->volumes->fs, path), path, reterr);
    }
    s->marker.encryption = (struct marker_encryption){ 0 };
    return e ? e : save_marker(s, reterr);
}

err_t encrypted_abandon(const struct volumes *v, const struct volume_owner *o, struct why *reterr)
{
    struct site s;
    err_t e = load_site(v, o, &s, reterr);

    if (!e && !s.marker.is_encrypted && s.marker.encryption.key_id[0])
        e = delete_target(&s, reterr);
    return finish_site(&s, e);
}

#include "agent/volume/volume.h"

#include <glob.h>
#include <string.h>
#include <sys/statvfs.h>

#include "agent/volume/encrypted.h"
#include "agent/volume/storage.h"
#include "common/mem.h"

#define PROBE "volume-probe"

err_t volume_up(const struct volumes *v, const struct volume_owner *o, int64_t bytes,
                struct why *reterr)
{
    struct volume_marker m;
    err_t e = volume_claim(v->fs, v->data_dir, o, bytes ? v->driver : VOLUME_DIRECTORY, &m, reterr);

    if (e)
        return e;
    return m.is_encrypted ? encrypted_open(v, o, bytes, NULL, reterr)
                          : storage_run_plain(v, o, &m, BLOCK_UP, bytes, reterr);
}

/* Needs no key. The target of a conversion is grown when it is opened. */
static err_t grow_storage(const struct volumes *v, const struct volume_owner *o,
                          const struct volume_marker *m, int64_t bytes, struct why *reterr)
{
    err_t e;

    if (!m->is_encrypted)
        return m->made ? storage_run_plain(v, o, m, BLOCK_UP, bytes, reterr) : ERR_OK;
    if (!m->encryption.fingerprint[0])
        return ERR_OK;
    e = storage_run_encrypted(v, o, m, BLOCK_UP, bytes, reterr);
    return e ? e : storage_check_size(v, o, m, bytes, reterr);
}

static err_t close_storage(const struct volumes *v, const struct volume_owner *o,
                           const struct volume_marker *m, enum block_wish wish, struct why *reterr)
{
    err_t e = encrypted_close(v, o, m, wish, reterr);

    return e || !m->has_plain ? e : storage_run_plain(v, o, m, wish, 0, reterr);
}

err_t volume_grow(const struct volumes *v, const struct volume_owner *o, int64_t bytes,
                  struct why *reterr)
{
    OWNED_MEM char *dir = volume_path(v->data_dir, o->id);
    struct volume_marker m;
    err_t e = marker_read(v->fs, dir, o, &m, reterr);

    if (e && e != ERR_NOT_FOUND)
        return e;
    e = e ? ERR_OK : grow_storage(v, o, &m, bytes, reterr);
    return e ? e : volume_limit(v->fs, dir, bytes, reterr);
}

err_t volume_down(const struct volumes *v, const struct volume_owner *o, struct why *reterr)
{
    OWNED_MEM char *dir = volume_path(v->data_dir, o->id);
    struct volume_marker m;
    err_t e = marker_read(v->fs, dir, o, &m, reterr);

    if (e == ERR_NOT_FOUND)
        return ERR_OK;
    return e ? e : close_storage(v, o, &m, BLOCK_DOWN, reterr);
}

err_t volume_gone(const struct volumes *v, const struct volume_owner *o, struct why *reterr)
{
    OWNED_MEM char *dir = volume_path(v->data_dir, o->id);
    struct volume_marker m;
    err_t e;

    if (fs_exists(dir)) {
        e = volume_may_go(v->fs, v->data_dir, o, &m, reterr);
        if (!e)
            e = close_storage(v, o, &m, BLOCK_GONE, reterr);
        if (e)
            return e;
    }
    return volume_remove(v->fs, v->data_dir, o, reterr);
}

static err_t clean_probe(struct block *b, struct why *reterr)
{
    err_t e = fs_exists(b->dir) ? block_run(b, BLOCK_GONE, 0, reterr) : ERR_OK;

    if (!e)
        e = fs_remove_tree(b->fs, b->dir);
    return e;
}

static err_t probe_loop(const struct volumes *v, struct why *reterr)
{
    OWNED_MEM char *dir = mem_printf("%s/" PROBE, v->data_dir);
    OWNED_MEM char *data = mem_printf("%s/data", dir);
    const struct volume_owner owner = { PROBE, PROBE, 0, 0 };
    struct block b = {
        .driver = &block_loop, .fs = v->fs, .host = v->host, .dir = dir, .owner = &owner
    };
    struct why reason = { "" }, late; /* steps that find nothing to do say so, and that is no failure */
    err_t e = clean_probe(&b, &reason), left;

    if (!e)
        e = fs_mkdirs(v->fs, data, 0700);
    if (!e)
        e = block_run(&b, BLOCK_UP, BLOCK_BYTES_MIN, &reason);
    left = clean_probe(&b, &late);
    return e ? why(reterr, e, "%s", reason.text) : left ? why(reterr, left, "%s", late.text) : ERR_OK;
}

/* The probe needs space, and an agent must be able to restart on a full disk. A volume is proof enough. */
static bool is_full_with_loop_volumes(const struct volumes *v)
{
    OWNED_MEM char *pattern = mem_printf("%s/processes/*/*/*.img", v->data_dir);
    struct statvfs disk;
    glob_t found;

    if (statvfs(v->data_dir, &disk) < 0 || disk.f_bavail * disk.f_frsize >= BLOCK_BYTES_MIN ||
        glob(pattern, GLOB_NOSORT, NULL, &found) != 0)
        return false;
    globfree(&found);
    return true;
}

err_t volume_probe(const struct volumes *v, enum volume_driver driver, struct why *reterr)
{
    const char *const argv[] = { "vgs", "--noheadings", "-o", "vg_name", v->group, NULL };
    OWNED_BUF out = { 0 };

    if (driver == VOLUME_DIRECTORY)
        return ERR_OK;
    if (driver == VOLUME_LOOP)
        return is_full_with_loop_volumes(v) ? ERR_OK : probe_loop(v, reterr);
    if (!v->group)
        return why(reterr, ERR_INVALID, "the lvm driver requires --volume-group");
    return v->host->ops->run(v->host, argv, &out, reterr);
}

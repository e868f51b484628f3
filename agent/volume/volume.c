#include "agent/volume/volume.h"

#include <glob.h>
#include <string.h>
#include <sys/statvfs.h>

#include "common/mem.h"

#define PROBE "volume-probe"

static const struct block_driver *block_driver_of(enum volume_driver d)
{
    return d == VOLUME_LOOP ? &block_loop : d == VOLUME_LVM ? &block_lvm : NULL;
}

/* Of a marker that was read; false: a directory has no device. */
static bool block_of(const struct volumes *v, const struct volume_owner *o, const char *dir,
                     const struct volume_marker *m, struct block *ret)
{
    *ret = (struct block){ .driver = block_driver_of(m->driver),
                           .fs = v->fs,
                           .host = v->host,
                           .dir = dir,
                           .group = v->group,
                           .reserve = v->reserve && m->driver == VOLUME_LOOP,
                           .owner = o,
                           .marker = *m };
    return ret->driver;
}

static err_t run(const struct volumes *v, const struct volume_owner *o,
                 const struct volume_marker *m, enum block_wish wish, int64_t bytes,
                 struct why *reterr)
{
    OWNED_MEM char *dir = volume_path(v->data_dir, o->id);
    struct block b;

    if (!block_of(v, o, dir, m, &b))
        return ERR_OK;
    if (m->driver == VOLUME_LVM && !v->group)
        return why(reterr, ERR_INVALID, "%s: this is an LVM volume; start the agent with --volume-group",
                   dir);
    return block_run(&b, wish, bytes, reterr);
}

err_t volume_up(const struct volumes *v, const struct volume_owner *o, int64_t bytes,
                struct why *reterr)
{
    struct volume_marker m;
    err_t e = volume_claim(v->fs, v->data_dir, o, bytes ? v->driver : VOLUME_DIRECTORY, &m, reterr);

    return e ? e : run(v, o, &m, BLOCK_UP, bytes, reterr);
}

err_t volume_grow(const struct volumes *v, const struct volume_owner *o, int64_t bytes,
                  struct why *reterr)
{
    OWNED_MEM char *dir = volume_path(v->data_dir, o->id);
    struct volume_marker m;
    err_t e = marker_read(v->fs, dir, o, &m, reterr);

    if (e && e != ERR_NOT_FOUND)
        return e;
    e = !e && m.made ? run(v, o, &m, BLOCK_UP, bytes, reterr) : ERR_OK;
    return e ? e : volume_limit(v->fs, dir, bytes, reterr);
}

err_t volume_down(const struct volumes *v, const struct volume_owner *o, struct why *reterr)
{
    OWNED_MEM char *dir = volume_path(v->data_dir, o->id);
    struct volume_marker m;
    err_t e = marker_read(v->fs, dir, o, &m, reterr);

    if (e == ERR_NOT_FOUND)
        return ERR_OK;
    return e ? e : run(v, o, &m, BLOCK_DOWN, 0, reterr);
}

err_t volume_gone(const struct volumes *v, const struct volume_owner *o, struct why *reterr)
{
    OWNED_MEM char *dir = volume_path(v->data_dir, o->id);
    struct volume_marker m;
    err_t e;

    if (fs_exists(dir)) {
        e = volume_may_go(v->fs, v->data_dir, o, &m, reterr);
        if (!e)
            e = run(v, o, &m, BLOCK_GONE, 0, reterr);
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
    OWNED_MEM char *pattern = mem_printf("%s/processes/*/*/volume.img", v->data_dir);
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

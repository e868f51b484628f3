#include "agent/volume/block.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "agent/volume/ext4.h"
#include "agent/volume/ext4_check.h"
#include "common/invariant.h"
#include "common/mem.h"

#define UNCLEAN_FILE "volume.unclean"

static enum block_step next_to_make(const struct block_seen *s, const struct block_done *done)
{
    if (s->made)
        return BLOCK_LOST;
    if (s->draft && !done->drafted)
        return BLOCK_DROP_DRAFT;
    if (!s->draft)
        return BLOCK_DRAFT;
    return done->formatted ? BLOCK_PUBLISH : BLOCK_FORMAT;
}

static enum block_step next_up(const struct block_seen *s, int64_t bytes,
                               const struct block_done *done)
{
    if (!s->whole)
        return next_to_make(s, done);
    if (s->draft)
        return BLOCK_DROP_DRAFT;
    if (!s->made)
        return BLOCK_NOTE;
    if (s->bytes < bytes && !s->is_fixed)
        return BLOCK_EXTEND;
    if (!s->attached)
        return BLOCK_ATTACH;
    if (s->device_bytes < s->bytes)
        return BLOCK_REFRESH;
    if (!s->mounted)
        return BLOCK_MOUNT;
    if (s->xfs_bytes + BLOCK_SLACK_BYTES < s->device_bytes && !s->is_fixed)
        return done->grown ? BLOCK_STUCK : BLOCK_GROW;
    return BLOCK_DONE;
}

enum block_step block_next(const struct block_seen *s, enum block_wish wish, int64_t bytes,
                           const struct block_done *done)
{
    if (s->foreign)
        return BLOCK_FOREIGN;
    if (wish == BLOCK_UP && !s->shut_down)
        return next_up(s, bytes, done);
    if (s->mounted)
        return BLOCK_UNMOUNT;
    if (s->attached)
        return BLOCK_DETACH;
    if (wish == BLOCK_GONE && s->draft)
        return BLOCK_DROP_DRAFT;
    return wish == BLOCK_GONE && s->whole ? BLOCK_ERASE : BLOCK_DONE;
}

static char *get_mount_point(const struct block *b)
{
    return mem_printf("%s/%s", b->dir, b->is_encrypted ? VOLUME_ENCRYPTED_ROOT : "data");
}

static err_t look(struct block *b, struct block_seen *ret, struct why *reterr)
{
    OWNED_MEM char *data = get_mount_point(b);
    uint64_t mounted = 0;
    err_t e;

    *ret = (struct block_seen){ .made = b->marker.made, .is_fixed = b->is_fixed };
    b->device = (struct host_device){ .path = "" };
    e = b->driver->look(b, ret, reterr);
    if (!e)
        e = b->host->ops->mounted(b->host, data, &mounted, reterr);
    if (e)
        return e;
    ret->mounted = mounted && ret->attached && mounted == b->device.number;
    ret->foreign = mounted && !ret->mounted;
    if (ret->mounted && b->is_encrypted && block_is_unclean(b->dir))
        ext4_test_journal(data);
    if (ret->mounted)
        e = b->is_encrypted ? ext4_read_size(b->device.path, data, &ret->xfs_bytes, reterr)
                            : b->host->ops->xfs_bytes(b->host, data, &ret->xfs_bytes, reterr);
    ret->shut_down = e == ERR_CLOSED;
    return ret->shut_down ? ERR_OK : e;
}

static err_t format(struct block *b, int64_t bytes, struct why *reterr)
{
    OWNED_MEM char *path = b->driver->draft_path(b);
    /* Nothing is there to be discarded, and a draft may be overwritten. */
    const char *const argv[] = { "mkfs.xfs", "-q", "-f", "-K", path, NULL };
    OWNED_BUF out = { 0 };

    if (b->is_encrypted)
        return ext4_format(b->host, path, bytes, b->driver->in_directory, reterr);
    return b->host->ops->run(b->host, argv, &out, reterr);
}

static err_t note(struct block *b, struct why *reterr)
{
    struct volume_marker m = b->marker;
    err_t e;

    m.made = true;
    e = b->is_encrypted ? ERR_OK : marker_put(b->fs, b->dir, b->owner, &m, reterr);
    if (!e)
        b->marker = m;
    return e;
}

static err_t refuse(const struct block *b, enum block_step step, struct why *reterr)
{
    const char *driver = volume_driver_name(b->driver->id);
    OWNED_MEM char *data = get_mount_point(b);

    if (step == BLOCK_LOST)
        return why(reterr, ERR_INVALID,
                   "%s: the volume's %s device is missing, and the agent will not replace it with an empty "
                   "one",
                   b->dir, driver);
    if (step == BLOCK_FOREIGN)
        return why(reterr, ERR_INVALID,
                   "%s: the file system mounted here is not on this volume's %s device", data, driver);
    return why(reterr, ERR_IO, "%s: the file system did not grow to the size of its device", data);
}

static err_t mount_device(struct block *b, const char *at, struct why *reterr)
{
    bool is_image = b->driver->in_directory;

    if (b->is_encrypted)
        return ext4_mount(b->host, b->device.path, at, is_image, is_image && !b->reserve, reterr);
    return b->host->ops->mount(b->host, b->device.path, at, b->reserve ? NULL : b->driver->options, reterr);
}

/* An encrypted directory is also mounted at data/, which would keep the device in use. */
static err_t unmount_encrypted_directory(struct block *b, struct why *reterr)
{
    OWNED_MEM char *data = mem_printf("%s/data", b->dir);
    uint64_t mounted = 0;
    err_t e = b->host->ops->mounted(b->host, data, &mounted, reterr);

    return e || mounted != b->device.number ? e : b->host->ops->unmount(b->host, data, reterr);
}

static err_t carry_out(struct block *b, enum block_step step, int64_t bytes, struct why *reterr)
{
    OWNED_MEM char *data = get_mount_point(b);
    const struct block_driver *d = b->driver;
    const struct host_ops *ops = b->host->ops;

    switch (step) {
    case BLOCK_LOST:
    case BLOCK_FOREIGN:
    case BLOCK_STUCK:
        return refuse(b, step, reterr);
    case BLOCK_DROP_DRAFT:
        return d->drop_draft(b, reterr);
    case BLOCK_DRAFT:
        return d->draft(b, bytes, reterr);
    case BLOCK_FORMAT:
        return format(b, bytes, reterr);
    case BLOCK_PUBLISH:
        return d->publish(b, reterr);
    case BLOCK_NOTE:
        return note(b, reterr);
    case BLOCK_EXTEND:
        return d->extend(b, bytes, reterr);
    case BLOCK_ATTACH:
        return d->attach(b, reterr);
    case BLOCK_REFRESH:
        return d->refresh(b, reterr);
    case BLOCK_MOUNT:
        return mount_device(b, data, reterr);
    case BLOCK_GROW:
        return b->is_encrypted ? ext4_grow(data, b->device.bytes, reterr)
                               : ops->xfs_grow(b->host, data, b->device.bytes, reterr);
    case BLOCK_UNMOUNT:
        return ops->unmount(b->host, data, reterr);
    case BLOCK_DETACH:
        return d->detach(b, reterr);
    case BLOCK_ERASE:
        return d->erase(b, reterr);
    case BLOCK_DONE:
    case BLOCK_STEPS:
        break;
    }
    return ERR_OK;
}

/* Unmounting a file system that has shut down discards its dirty pages. The file is empty, because the disk
 * may be full. */
static err_t note_unclean(struct block *b, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/" UNCLEAN_FILE, b->dir);
    int fd = -1;
    err_t e = fs_open(b->fs, path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600, &fd);

    (void)fs_close(b->fs, fd);
    return e ? why(reterr, e, "%s: %s", path, err_text(e)) : ERR_OK;
}

bool block_is_unclean(const char *dir)
{
    OWNED_MEM char *unclean = mem_printf("%s/" UNCLEAN_FILE, dir);

    return fs_exists(unclean);
}

/* Without its boot ID (broker/log/dir/boot.h), the broker recovers as after a power failure. */
err_t block_require_recovery(struct fs *fs, const char *dir, struct why *reterr)
{
    OWNED_MEM char *unclean = mem_printf("%s/" UNCLEAN_FILE, dir);
    OWNED_MEM char *data = mem_printf("%s/data", dir);
    OWNED_MEM char *boot_id = mem_printf("%s/.boot_id", data);
    err_t e;

    if (!fs_exists(unclean))
        return ERR_OK;
    e = fs_unlink(fs, boot_id);
    if (!e || e == ERR_NOT_FOUND)
        e = fs_sync_dir(fs, data);
    if (!e)
        e = fs_unlink(fs, unclean);
    return e ? why(reterr, e, "%s: %s", boot_id, err_text(e)) : ERR_OK;
}

static err_t steps(struct block *b, enum block_wish wish, int64_t bytes, bool keeps_data, struct why *reterr)
{
    struct block_done done = { 0 };
    struct block_seen seen;

    for (int i = 0; i < BLOCK_STEPS_MAX; i++) {
        err_t e = look(b, &seen, reterr);
        enum block_step step = e ? BLOCK_DONE : block_next(&seen, wish, bytes, &done);

        INVARIANT(step != BLOCK_FORMAT || !seen.whole);
        INVARIANT(step != BLOCK_ERASE || (!seen.mounted && !seen.attached));
        if (e || step == BLOCK_DONE)
            return e;
        if (step == BLOCK_UNMOUNT && seen.shut_down && keeps_data)
            e = note_unclean(b, reterr);
        if (!e && b->is_encrypted && (step == BLOCK_UNMOUNT || step == BLOCK_DETACH))
            e = unmount_encrypted_directory(b, reterr);
        if (!e)
            e = carry_out(b, step, bytes, reterr);
        if (e)
            return e;
        done.drafted |= step == BLOCK_DRAFT;
        done.formatted |= step == BLOCK_FORMAT;
        done.grown |= step == BLOCK_GROW;
    }
    return why(reterr, ERR_IO, "%s: the volume did not reach the requested state after repeated attempts",
               b->dir);
}

err_t block_run(struct block *b, enum block_wish wish, int64_t bytes, struct why *reterr)
{
    OWNED_MEM char *root = get_mount_point(b);
    bool keeps_data = wish != BLOCK_GONE;
    err_t e;

    b->fd = -1;
    if (wish != BLOCK_UP && ext4_check_end(root, reterr) == ERR_BUSY)
        return ERR_BUSY;
    if (wish == BLOCK_GONE && b->driver->in_directory)
        wish = BLOCK_DOWN;
    if (wish == BLOCK_UP && bytes < BLOCK_BYTES_MIN)
        return why(reterr, ERR_INVALID,
                   "%s: a volume of %lld bytes is too small; the minimum is %d bytes", b->dir,
                   (long long)bytes, BLOCK_BYTES_MIN);
    e = steps(b, wish, bytes, keeps_data, reterr);
    if (!e && wish == BLOCK_UP && !b->is_encrypted)
        e = block_require_recovery(b->fs, b->dir, reterr);
    if (b->fd >= 0)
        close(b->fd); /* an attached device that is not mounted detaches itself */
    return e;
}

#include "agent/volume/storage.h"

#include <sys/statvfs.h>

#include "agent/volume/ext4.h"
#include "common/mem.h"

#define GIB ((int64_t)1 << 30)
#define IMAGE_BYTES_MAX (16383 * GIB) /* a file on ext4 is smaller than 16 TiB */

static err_t run_driver(const struct volumes *v, struct block *b, enum block_wish wish, int64_t bytes,
                        struct why *reterr)
{
    OWNED_MEM char *dir = volume_path(v->data_dir, b->owner->id);
    struct block run = *b;

    if (b->marker.driver == VOLUME_DIRECTORY)
        return ERR_OK;
    if (b->marker.driver == VOLUME_LVM && !v->group)
        return why(reterr, ERR_INVALID, "%s: this is an LVM volume; start the agent with --volume-group",
                   dir);
    run.driver = b->marker.driver == VOLUME_LOOP ? &block_loop : &block_lvm;
    run.fs = v->fs;
    run.host = v->host;
    run.dir = dir;
    run.group = v->group;
    run.reserve = b->reserve && b->marker.driver == VOLUME_LOOP;
    return block_run(&run, wish, bytes, reterr);
}

err_t storage_run_plain(const struct volumes *v, const struct volume_owner *o, const struct volume_marker *m,
                        enum block_wish wish, int64_t bytes, struct why *reterr)
{
    struct block b = { .owner = o, .marker = *m, .reserve = v->reserve };

    return run_driver(v, &b, wish, bytes, reterr);
}

/* In whole GiB; 0 if it is unknown. */
static int64_t measure_disk(const struct volumes *v)
{
    struct statvfs disk;
    int64_t bytes;

    if (statvfs(v->data_dir, &disk) < 0)
        return 0;
    bytes = ((int64_t)(disk.f_blocks * disk.f_frsize) / GIB + 1) * GIB;
    return bytes < IMAGE_BYTES_MAX ? bytes : IMAGE_BYTES_MAX;
}

err_t storage_run_encrypted(const struct volumes *v, const struct volume_owner *o,
                            const struct volume_marker *m, enum block_wish wish, int64_t bytes,
                            struct why *reterr)
{
    struct block b = { .owner = o,
                       .marker = { .driver = m->encryption.driver, .made = m->encryption.fingerprint[0] },
                       .reserve = v->reserve && bytes,
                       .is_encrypted = true,
                       .is_fixed = !ext4_may_grow() };
    int64_t disk = measure_disk(v);

    if (b.marker.driver == VOLUME_LOOP && !b.reserve && (!bytes || b.is_fixed) && bytes < disk)
        bytes = disk;
    return run_driver(v, &b, wish, bytes, reterr);
}

err_t storage_check_size(const struct volumes *v, const struct volume_owner *o, const struct volume_marker *m,
                         int64_t bytes, struct why *reterr)
{
    OWNED_MEM char *dir = volume_path(v->data_dir, o->id);
    OWNED_MEM char *root = mem_printf("%s/" VOLUME_ENCRYPTED_ROOT, dir);
    struct statvfs inside;

    /* The file system's own structures take less than an eighth. */
    if (m->encryption.driver == VOLUME_DIRECTORY || ext4_may_grow() || statvfs(root, &inside) < 0 ||
        (int64_t)(inside.f_blocks * inside.f_frsize) >= bytes - bytes / 8)
        return ERR_OK;
    return why(reterr, ERR_UNSUPPORTED,
               "%s: the encrypted volume cannot grow, because the agent lacks the CAP_SYS_RESOURCE "
               "capability",
               dir);
}

#include "agent/volume/encryption_probe.h"

#include <stdio.h>
#include <sys/statvfs.h>

#include "agent/volume/ext4.h"
#include "common/log.h"
#include "common/mem.h"
#include "common/rng.h"

#define PROBE "encryption-probe"

/* Only writing a file shows that the kernel has the ciphers. */
static err_t try_directory(struct fs *fs, const char *parent, struct why *reterr)
{
    OWNED_MEM char *dir = mem_printf("%s/test", parent);
    OWNED_MEM char *file = mem_printf("%s/file", dir);
    char fingerprint[KEY_FINGERPRINT_MAX];
    uint8_t key[VOLUME_KEY_BYTES];
    err_t e;

    rng_system(key, sizeof(key));
    fscrypt_compute_fingerprint(key, fingerprint);
    e = fscrypt_add_key(parent, key, reterr);
    if (e)
        return e;
    e = fs_mkdir(fs, dir, 0700);
    e = e ? why(reterr, e, "%s: %s", dir, fs_error_text(e)) : fscrypt_set_policy(dir, fingerprint, reterr);
    if (!e && fs_put(file, slice_make("test", 4), 0600))
        e = why(reterr, ERR_IO, "cannot write an encrypted file: %s", fs_error_text(ERR_IO));
    (void)fs_remove_tree(fs, dir);
    (void)fscrypt_remove_key(parent, fingerprint, NULL);
    return e;
}

static err_t clean_up(struct block *b, struct why *reterr)
{
    err_t e = fs_exists(b->dir) ? block_run(b, BLOCK_GONE, 0, reterr) : ERR_OK;

    if (!e && fs_remove_tree(b->fs, b->dir))
        e = why(reterr, ERR_IO, "%s: cannot remove the directory", b->dir);
    return e;
}

/* The other drivers need a loop device too, for controllers. */
static err_t try_drivers(const struct volumes *v, struct block *b, bool *ret_in_directory, struct why *reterr)
{
    OWNED_MEM char *root = mem_printf("%s/" VOLUME_ENCRYPTED_ROOT, b->dir);
    struct why reason = { "" };
    err_t e = fs_mkdirs(v->fs, root, 0700);

    if (e)
        return why(reterr, e, "%s: %s", root, fs_error_text(e));
    e = try_directory(v->fs, root, &reason);
    *ret_in_directory = !e;
    if (v->driver == VOLUME_DIRECTORY)
        return e ? why(reterr, e, "the directory volume driver cannot encrypt here: %s", reason.text) : e;
    if (!ext4_may_grow() && (v->driver == VOLUME_LVM || v->reserve))
        return why(reterr, ERR_UNSUPPORTED,
                   "the agent lacks the CAP_SYS_RESOURCE capability, which encrypted volumes need to grow");
    e = block_run(b, BLOCK_UP, BLOCK_BYTES_MIN, reterr);
    return e ? e : try_directory(v->fs, root, reterr);
}

static bool is_disk_full(const char *dir)
{
    struct statvfs disk;

    return statvfs(dir, &disk) == 0 && disk.f_bavail * disk.f_frsize < BLOCK_BYTES_MIN;
}

void encryption_probe(const struct volumes *v, struct encryption_support *ret)
{
    OWNED_MEM char *dir = mem_printf("%s/" PROBE, v->data_dir);
    const struct volume_owner owner = { PROBE, PROBE, 0, 0 };
    struct block b = {
        .driver = &block_loop, .fs = v->fs, .host = v->host, .dir = dir, .owner = &owner, .is_encrypted = true
    };
    struct why reason = { "" };
    err_t e = clean_up(&b, &reason);

    *ret = (struct encryption_support){ 0 };
    if (!e)
        e = try_drivers(v, &b, &ret->in_directory, &reason);
    /* A full disk also makes the automatic choice of the driver fall back to one that may not encrypt. */
    ret->is_disk_full = e && (e != ERR_UNSUPPORTED || v->is_driver_auto) && is_disk_full(v->data_dir);
    (void)clean_up(&b, NULL); /* the next probe tries again */
    if (ret->is_disk_full)
        (void)why(&reason, e, "its disk is too full");
    ret->node.supported = e ? ENCRYPTED_NO : ENCRYPTED_YES;
    if (e)
        (void)snprintf(ret->node.reason, sizeof(ret->node.reason), "%.255s", reason.text);
}

void encryption_probe_again(struct volumes *v)
{
    if (!v->encryption.is_disk_full || is_disk_full(v->data_dir))
        return;
    if (v->is_driver_auto && v->driver == VOLUME_DIRECTORY && !volume_probe(v, VOLUME_LOOP, NULL))
        v->driver = VOLUME_LOOP;
    encryption_probe(v, &v->encryption);
    log_event(LOG_INFO, "volume_encryption", "supported=%s driver=%s reason=\"%s\"",
              v->encryption.node.supported == ENCRYPTED_YES ? "yes" : "no", volume_driver_name(v->driver),
              v->encryption.node.reason);
}

#include "agent/volume/ext4.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/volume/ext4_check.h"
#include "common/mem.h"

#define HEALTH_FILE "health"
#define EXT4_RESIZE _IOW('f', 16, uint64_t)
#define LARGE_BYTES ((int64_t)1 << 40)

enum {
    BLOCK_BYTES = 4096,
    SUPERBLOCK_AT = 1024,
    BLOCKS_LOW_WORD = 1, /* the halves of the block count, as indexes of 32-bit words in the superblock */
    BLOCKS_HIGH_WORD = 84,
    STATE_WORD = 14,
    STATE_HAS_ERRORS = 2 << 16,
};

static err_t explain_errno(const char *path, const char *action, struct why *reterr)
{
    int error = errno;

    return why(reterr, err_from_errno(error), "%s: cannot %s: %s", path, action, strerror(error));
}

/* meta_bg lifts the limit on online growth. One inode for each 32 KiB leaves a volume of 1 GiB enough for
 * thousands of partitions. The journal does not grow with the volume, so it is never tiny. */
err_t ext4_format(struct host *h, const char *path, int64_t bytes, bool is_image, struct why *reterr)
{
    const char *journal = bytes < LARGE_BYTES ? "size=64" : "size=256";
    const char *extended = is_image ? "nodiscard,lazy_itable_init=1,lazy_journal_init=1"
                                    : "nodiscard,lazy_itable_init=1";
    const char *const argv[] = { "mkfs.ext4", "-q", "-F", "-b", "4096", "-I", "256", "-i", "32768", "-m", "0",
                                 "-J", journal, "-O", "encrypt,64bit,metadata_csum,meta_bg,^resize_inode",
                                 "-E", extended, path, NULL };
    OWNED_BUF out = { 0 };

    return h->ops->run(h, argv, &out, reterr);
}

/* For a mounted file system, the device's page cache holds the current superblock. */
static bool read_superblock(int device, uint32_t words[BLOCKS_HIGH_WORD + 1])
{
    const size_t size = (BLOCKS_HIGH_WORD + 1) * sizeof(words[0]);

    return pread(device, words, size, SUPERBLOCK_AT) == (ssize_t)size;
}

/* The inode tables of an image read as zeros already. But with noinit_itable, growth would zero the new ones
 * at once instead of in the background. */
static err_t mount_once(const char *device, const char *root, bool is_image, bool discard, struct why *reterr)
{
    const char *tables = is_image && !ext4_may_grow() ? ",noinit_itable" : "";
    OWNED_MEM char *options = mem_printf("errors=remount-ro%s%s", tables, discard ? ",discard" : "");

    if (mount(device, root, "ext4", MS_NOATIME | MS_NODEV | MS_NOSUID | MS_NOEXEC, options) < 0)
        return explain_errno(root, "mount as ext4", reterr);
    return ERR_OK;
}

/* The first mount replays the journal, which the kernel does safely even on a full disk. The open descriptor
 * keeps a loop device attached between the mounts. */
err_t ext4_mount(struct host *h, const char *device, const char *root, bool is_image, bool discard,
                 struct why *reterr)
{
    uint32_t words[BLOCKS_HIGH_WORD + 1] = { 0 };
    int fd = open(device, O_RDONLY | O_CLOEXEC);
    err_t e;

    if (fd < 0)
        return explain_errno(device, "open the device", reterr);
    e = ext4_check_end(root, reterr);
    if (e == ERR_NOT_FOUND) {
        e = mount_once(device, root, is_image, discard, reterr);
        if (e || !read_superblock(fd, words) || !(le32toh(words[STATE_WORD]) & STATE_HAS_ERRORS) ||
            h->ops->unmount(h, root, NULL)) {
            close(fd);
            return e;
        }
        ext4_check_start(root, device, fcntl(fd, F_DUPFD_CLOEXEC, 0));
        e = ext4_check_end(root, reterr);
    }
    if (!e)
        e = mount_once(device, root, is_image, discard, reterr);
    close(fd);
    return e;
}

void ext4_test_journal(const char *root)
{
    OWNED_MEM char *path = mem_printf("%s/" HEALTH_FILE, root);

    (void)utimensat(AT_FDCWD, path, NULL, 0);
}

err_t ext4_prepare_root(const char *root, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/" HEALTH_FILE, root);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0)
        return explain_errno(path, "create the file", reterr);
    close(fd);
    return chmod(root, 0700) < 0 ? explain_errno(root, "change the mode", reterr) : ERR_OK;
}

/* Depending on its version, the kernel reacts to an error by shutting the file system down or by making it
 * read-only. Neither makes stat fail. Without O_CREAT, open does not wait for a frozen file system. */
bool ext4_has_shut_down(const char *root)
{
    OWNED_MEM char *path = mem_printf("%s/" HEALTH_FILE, root);
    int fd = open(path, O_WRONLY | O_CLOEXEC);

    if (fd < 0)
        return errno == EIO || errno == EROFS;
    close(fd);
    return false;
}

/* statfs leaves out the file system's overhead. */
err_t ext4_read_size(const char *device, const char *root, int64_t *ret_bytes, struct why *reterr)
{
    uint32_t words[BLOCKS_HIGH_WORD + 1] = { 0 };
    uint64_t blocks;
    err_t e = ERR_OK;
    int fd;

    if (ext4_has_shut_down(root))
        return why(reterr, ERR_CLOSED, "%s: the file system has shut down", root);
    fd = open(device, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return explain_errno(device, "open the device", reterr);
    if (!read_superblock(fd, words))
        e = why(reterr, ERR_IO, "%s: cannot read the superblock", device);
    close(fd);
    blocks = (uint64_t)le32toh(words[BLOCKS_HIGH_WORD]) << 32U | le32toh(words[BLOCKS_LOW_WORD]);
    *ret_bytes = (int64_t)(blocks * BLOCK_BYTES);
    return e;
}

bool ext4_may_grow(void)
{
    struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = { 0 };

    return syscall(SYS_capget, &header, sets) == 0 && (sets[0].effective & CAP_TO_MASK(CAP_SYS_RESOURCE));
}

err_t ext4_grow(const char *root, int64_t bytes, struct why *reterr)
{
    uint64_t blocks = (uint64_t)bytes / BLOCK_BYTES;
    int fd = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    err_t e = ERR_OK;

    if (fd < 0 || ioctl(fd, EXT4_RESIZE, &blocks) < 0)
        e = explain_errno(root, "grow the file system", reterr);
    if (fd >= 0)
        close(fd);
    return e;
}

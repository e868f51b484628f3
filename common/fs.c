#include "common/fs.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/fs_memory.h"
#include "common/mem.h"
#include "common/text.h"

enum { PROC_READ_BYTES = 4096 };

static struct str local_directory;

void fs_set_local(const char *path)
{
    local_directory = path && *path == '/' ? str_of(path) : (struct str){ 0 };
}

/* Returns the length of the part of `path` that names the working directory, or 0. */
static size_t measure_local_prefix(const char *path)
{
    size_t n = local_directory.n;

    return n && strncmp(path, local_directory.p, n) == 0 && (!path[n] || path[n] == '/') ? n : 0;
}

const char *fs_local(const char *path)
{
    size_t n = measure_local_prefix(path);

    if (!n)
        return path;
    n += strspn(path + n, "/");
    return path[n] ? path + n : ".";
}

static err_t posix_open(struct fs *fs, const char *path, int flags, mode_t mode, int *ret_fd)
{
    bool now = fs_memory_holds() && !(flags & (O_CREAT | O_TRUNC));
    int fd = now ? fs_memory_open(path, flags) : open(fs_local(path), flags | O_CLOEXEC, mode);

    (void)fs;
    if (fd < 0)
        return now && errno == EAGAIN ? ERR_BUSY : err_from_errno(errno);
    *ret_fd = fd;
    return ERR_OK;
}

static err_t posix_close(struct fs *fs, int fd)
{
    (void)fs;
    return close(fd) < 0 && errno != EINTR ? err_from_errno(errno) : ERR_OK;
}

static err_t posix_pread(struct fs *fs, int fd, void *p, size_t n, int64_t offset)
{
    uint8_t *b = p;

    (void)fs;
    while (n) {
        ssize_t got = fs_memory_holds() ? fs_memory_pread(fd, b, n, offset) : pread(fd, b, n, offset);

        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0)
            return errno == EAGAIN ? ERR_BUSY : err_from_errno(errno);
        if (got == 0)
            return ERR_OUT_OF_RANGE;
        b += got;
        n -= (size_t)got;
        offset += got;
    }
    return ERR_OK;
}

/* What is left of v[0..count) after `done` bytes, one part at a time: short writes are rare. */
static err_t write_rest(int fd, const struct iovec *v, int count, size_t done, int64_t offset)
{
    for (int i = 0; i < count; i++) {
        const uint8_t *p = v[i].iov_base;
        size_t n = v[i].iov_len;

        if (done >= n) {
            done -= n;
            continue;
        }
        p += done;
        n -= done;
        done = 0;
        while (n) {
            ssize_t put = pwrite(fd, p, n, offset);

            if (put < 0 && errno == EINTR)
                continue;
            if (put < 0)
                return err_from_errno(errno);
            p += put;
            n -= (size_t)put;
            offset += put;
        }
    }
    return ERR_OK;
}

static err_t posix_pwritev(struct fs *fs, int fd, const struct iovec *v, int count, int64_t offset)
{
    size_t total = 0;
    ssize_t put;

    (void)fs;
    for (int i = 0; i < count; i++)
        total += v[i].iov_len;
    do
        put = count <= IOV_MAX ? pwritev(fd, v, count, offset) : 0;
    while (put < 0 && errno == EINTR);
    if (put < 0)
        return err_from_errno(errno);
    if ((size_t)put == total)
        return ERR_OK;
    return write_rest(fd, v, count, (size_t)put, offset + put);
}

static err_t posix_sync(struct fs *fs, int fd, bool data_only)
{
    (void)fs;
    if (!(data_only ? fdatasync(fd) : fsync(fd)))
        return ERR_OK;
    return errno == ENOMEM ? ERR_IO : err_from_errno(errno); /* callers retry after ERR_NOMEM */
}

static err_t posix_truncate(struct fs *fs, int fd, int64_t size)
{
    (void)fs;
    return ftruncate(fd, size) < 0 ? err_from_errno(errno) : ERR_OK;
}

static err_t posix_allocate(struct fs *fs, int fd, int64_t offset, int64_t n)
{
    (void)fs;
    if (!fallocate(fd, FALLOC_FL_KEEP_SIZE, offset, n))
        return ERR_OK;
    return errno == EOPNOTSUPP || errno == ENOSYS ? ERR_UNSUPPORTED : err_from_errno(errno);
}

static err_t posix_rename(struct fs *fs, const char *from, const char *to)
{
    (void)fs;
    return rename(fs_local(from), fs_local(to)) < 0 ? err_from_errno(errno) : ERR_OK;
}

static err_t posix_unlink(struct fs *fs, const char *path)
{
    (void)fs;
    return unlink(fs_local(path)) < 0 ? err_from_errno(errno) : ERR_OK;
}

static err_t posix_mkdir(struct fs *fs, const char *path, mode_t mode)
{
    (void)fs;
    return mkdir(fs_local(path), mode) < 0 ? err_from_errno(errno) : ERR_OK;
}

static err_t posix_rmdir(struct fs *fs, const char *path)
{
    (void)fs;
    return rmdir(fs_local(path)) < 0 ? err_from_errno(errno) : ERR_OK;
}

struct fs *fs_posix(void)
{
    static const struct fs_ops ops = {
        .open = posix_open,
        .close = posix_close,
        .pread = posix_pread,
        .pwritev = posix_pwritev,
        .sync = posix_sync,
        .truncate = posix_truncate,
        .allocate = posix_allocate,
        .rename = posix_rename,
        .unlink = posix_unlink,
        .mkdir = posix_mkdir,
        .rmdir = posix_rmdir,
    };
    static struct fs posix = { &ops };

    return &posix;
}

const char *fs_error_text(err_t e)
{
    if (e != ERR_IO)
        return err_text(e);
    switch (errno) {
    case EACCES:
        return "permission denied";
    case EPERM:
        return "operation not permitted";
    case EROFS:
        return "the file system is read-only";
    case EISDIR:
        return "the path is a directory, not a file";
    case ENOTDIR:
        return "a component of the path is not a directory";
    default:
        return err_text(e);
    }
}

void fs_remove_temporary(struct fs *fs, const char *path)
{
    int cause = errno;

    (void)fs_unlink(fs, path);
    errno = cause;
}

err_t fs_close(struct fs *fs, int fd)
{
    return fd < 0 ? ERR_OK : fs->ops->close(fs, fd);
}

err_t fs_pwrite(struct fs *fs, int fd, const void *p, size_t n, int64_t offset)
{
    struct iovec v = { (void *)(uintptr_t)p, n };

    return fs_pwritev(fs, fd, &v, 1, offset);
}

err_t fs_mkdirs(struct fs *fs, const char *path, mode_t mode)
{
    OWNED_MEM char *copy = mem_strdup(path);
    size_t known = measure_local_prefix(path);
    err_t e;

    for (char *slash = strchr(copy + (known ? known : 1), '/'); slash; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        e = fs_mkdir(fs, copy, mode);
        *slash = '/';
        if (e && e != ERR_EXISTS)
            return e;
    }
    e = fs_mkdir(fs, copy, mode);
    return e == ERR_EXISTS ? ERR_OK : e;
}

err_t fs_sync_dir(struct fs *fs, const char *path)
{
    err_t e, close_error;
    int fd = -1;

    e = fs_open(fs, path, O_RDONLY | O_DIRECTORY, 0, &fd);
    if (e)
        return e;
    e = fs_sync(fs, fd, false);
    close_error = fs_close(fs, fd);
    return e ? e : close_error;
}

err_t fs_put(const char *path, struct slice content, mode_t mode)
{
    OWNED_MEM char *tmp = mem_printf("%s.tmp", path);
    struct fs *fs = fs_posix();
    int fd = -1;
    err_t e = fs_open(fs, tmp, O_WRONLY | O_CREAT | O_TRUNC, mode, &fd), close_error;

    if (e)
        return e;
    if (fchmod(fd, mode) < 0)
        e = err_from_errno(errno);
    if (!e)
        e = fs_pwrite(fs, fd, content.p, content.n, 0);
    close_error = fs_close(fs, fd);
    e = e ? e : close_error;
    if (!e)
        e = fs_rename(fs, tmp, path);
    if (e)
        fs_remove_temporary(fs, tmp);
    return e;
}

err_t fs_overwrite(const char *path, struct slice content)
{
    struct fs *fs = fs_posix();
    int fd = -1;
    err_t e = fs_open(fs, path, O_WRONLY, 0, &fd), close_error;

    if (!e)
        e = fs_pwrite(fs, fd, content.p, content.n, 0);
    if (!e)
        e = fs_truncate(fs, fd, (int64_t)content.n);
    close_error = fs_close(fs, fd);
    return e ? e : close_error;
}

static err_t write_new(struct fs *fs, const char *path, struct slice content, mode_t mode)
{
    err_t e, close_error;
    int fd = -1;

    e = fs_open(fs, path, O_WRONLY | O_CREAT | O_TRUNC, mode, &fd);
    if (e)
        return e;
    e = fs_pwrite(fs, fd, content.p, content.n, 0);
    if (!e)
        e = fs_sync(fs, fd, false);
    close_error = fs_close(fs, fd);
    return e ? e : close_error;
}

static err_t replace_file(struct fs *fs, const char *path, const char *suffix, struct slice content,
                          mode_t mode, bool is_exact)
{
    OWNED_MEM char *tmp = mem_printf("%s%s", path, suffix);
    OWNED_MEM char *dir = mem_strdup(path);
    char *slash = strrchr(dir, '/');
    err_t e;

    e = write_new(fs, tmp, content, mode);
    if (!e && is_exact && chmod(fs_local(tmp), mode) < 0)
        e = err_from_errno(errno);
    if (!e)
        e = fs_rename(fs, tmp, path);
    if (e) { /* a full disk gets its room back */
        fs_remove_temporary(fs, tmp);
        return e;
    }
    if (slash)
        slash[slash == dir] = '\0';
    return fs_sync_dir(fs, slash ? dir : ".");
}

err_t fs_replace(struct fs *fs, const char *path, struct slice content, mode_t mode)
{
    return replace_file(fs, path, ".tmp", content, mode, false);
}

err_t fs_replace_via(struct fs *fs, const char *path, const char *suffix, struct slice content, mode_t mode)
{
    return replace_file(fs, path, suffix, content, mode, false);
}

err_t fs_replace_shared(struct fs *fs, const char *path, struct slice content)
{
    return replace_file(fs, path, ".tmp", content, 0640, true);
}

bool fs_has_content(struct fs *fs, const char *path, struct slice content)
{
    OWNED_BUF old = { 0 };

    return !fs_read_all(fs, path, content.n + 1, &old) && slice_eq(buf_slice(&old), content);
}

err_t fs_update_shared(struct fs *fs, const char *path, struct slice content, struct why *reterr)
{
    err_t e = fs_has_content(fs, path, content) ? ERR_OK : fs_replace_shared(fs, path, content);

    return e ? why(reterr, e, "%s: %s", path, err_text(e)) : ERR_OK;
}

static err_t read_file(struct fs *fs, const char *path, bool is_trusted, size_t limit, struct buf *ret)
{
    struct stat st;
    err_t e;
    int fd = -1;

    e = fs_open(fs, path, is_trusted ? O_RDONLY : O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, 0, &fd);
    if (e)
        return e;
    if (fstat(fd, &st) < 0)
        e = err_from_errno(errno);
    else if (!is_trusted && (!S_ISREG(st.st_mode) || st.st_nlink > 1))
        e = ERR_INVALID;
    else if ((size_t)st.st_size > limit)
        e = ERR_TOO_LARGE;
    else
        e = fs_pread(fs, fd, buf_reserve(ret, (size_t)st.st_size), (size_t)st.st_size, 0);
    if (!e)
        ret->n += (size_t)st.st_size;
    fs_close(fs, fd);
    return e;
}

err_t fs_read_all(struct fs *fs, const char *path, size_t limit, struct buf *ret)
{
    return read_file(fs, path, true, limit, ret);
}

err_t fs_read_untrusted(const char *path, size_t limit, struct buf *ret)
{
    return read_file(fs_posix(), path, false, limit, ret);
}

err_t fs_read_proc(const char *path, size_t limit, struct buf *ret)
{
    int fd = open(fs_local(path), O_RDONLY | O_CLOEXEC);
    err_t e = fd < 0 ? err_from_errno(errno) : ERR_OK;
    size_t all = 0;
    ssize_t n = 1;

    while (!e && n) {
        n = read(fd, buf_reserve(ret, PROC_READ_BYTES), PROC_READ_BYTES);
        if (n < 0)
            e = err_from_errno(errno);
        else if ((all += (size_t)n) > limit)
            e = ERR_TOO_LARGE;
        else
            ret->n += (size_t)n;
    }
    if (fd >= 0)
        close(fd);
    return e;
}

/* Otherwise the directory's owner could replace an entry with a link between the check and the descent. */
static void take_directory(const char *path)
{
    int fd = open(fs_local(path), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

    if (fd < 0)
        return;
    if (fchown(fd, 0, 0) == 0)
        (void)fchmod(fd, 0700);
    close(fd);
}

err_t fs_remove_tree(struct fs *fs, const char *path)
{
    OWNED_MEM char *names = NULL;
    struct stat st;
    err_t e;

    if (lstat(fs_local(path), &st) < 0)
        return errno == ENOENT ? ERR_OK : err_from_errno(errno);
    if (!S_ISDIR(st.st_mode))
        return fs_unlink(fs, path);
    if (st.st_uid && !geteuid())
        take_directory(path);
    e = fs_list(path, &names);
    for (const char *s = names; !e && *s; s += strlen(s) + 1) {
        OWNED_MEM char *below = mem_printf("%s/%s", path, s);

        e = fs_remove_tree(fs, below);
    }
    return e ? e : fs->ops->rmdir(fs, path);
}

err_t fs_list(const char *path, char **ret_names)
{
    DIR *dir = fs_memory_lists(path) ? opendir(fs_local(path)) : NULL;
    struct buf out = { 0 };
    char **names = NULL;
    size_t n = 0;
    struct dirent *d;

    if (!dir)
        return errno == EAGAIN ? ERR_BUSY : err_from_errno(errno);
    while ((d = readdir(dir))) {
        if (!strcmp(d->d_name, ".") || !strcmp(d->d_name, ".."))
            continue;
        names = mem_resize_array(names, n + 1, sizeof(*names));
        names[n++] = mem_strdup(d->d_name);
    }
    closedir(dir);
    if (n)
        qsort(names, n, sizeof(*names), text_compare);
    for (size_t i = 0; i < n; i++) {
        buf_put(&out, names[i], strlen(names[i]) + 1);
        mem_free(names[i]);
    }
    mem_free(names);
    buf_put_u8(&out, 0);
    *ret_names = (char *)out.p;
    return ERR_OK;
}

bool fs_exists(const char *path)
{
    struct stat st;

    return lstat(fs_local(path), &st) == 0;
}

int64_t fs_size(const char *path)
{
    struct stat st;

    return stat(fs_local(path), &st) == 0 ? st.st_size : -1;
}

int64_t fs_size_of(int fd)
{
    struct stat st;

    return fstat(fd, &st) == 0 ? st.st_size : 0;
}

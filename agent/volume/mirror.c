#include "agent/volume/mirror.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "common/fs.h"
#include "common/mem.h"

enum {
    MIB = 1 << 20,
    CHUNK_BYTES = MIB,
    FLUSH_BYTES = 32 * MIB, /* limits the dirty pages, which the disk's free space does not show */
    TARGET_MARGIN_BYTES = 32 * MIB,
    DEPTH_MAX = 16,
    SETTLED_SECONDS = 2, /* a file that changed more recently can change again without a newer time */
    VERSION_MAX = 128,
};

#define OPEN_FLAGS (O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)

struct pass {
    struct mirror *mirror;
    bool is_source_idle;
    int64_t changed, unflushed;
    uint8_t *wanted, *found; /* CHUNK_BYTES each */
    json_t *verified;        /* by path: [the version of the source file, the bytes known to be equal] */
    struct why *reterr;
};

/* The same file or directory in both trees. */
struct pair {
    const char *path; /* relative to the roots; "" or with a leading slash */
    int source, target;
    struct stat status; /* of the source, from before it was read */
};

static err_t explain_errno(const char *root, const char *path, struct why *reterr)
{
    int error = errno;

    return why(reterr, error == ENOSPC ? ERR_NO_SPACE : ERR_IO, "%s%s: %s", root, path, strerror(error));
}

static err_t fail_source(const struct pass *p, const char *path)
{
    return explain_errno(p->mirror->source, path, p->reterr);
}

static err_t fail_target(const struct pass *p, const char *path)
{
    return explain_errno(p->mirror->target, path, p->reterr);
}

static DIR *open_listing(int parent, const char *name)
{
    int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | OPEN_FLAGS);
    DIR *listing = fd < 0 ? NULL : fdopendir(fd);

    if (fd >= 0 && !listing)
        close(fd);
    return listing;
}

/* NULL at the end, where errno is 0 unless the listing failed. */
static const char *read_name(DIR *listing)
{
    for (;;) {
        const struct dirent *entry;

        errno = 0;
        entry = readdir(listing);
        if (!entry || (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0))
            return entry ? entry->d_name : NULL;
    }
}

/* Neither holes nor preallocated blocks are copied. */
static int64_t measure_tree(int parent, const char *name, int depth) /* NOLINT(misc-no-recursion) */
{
    struct stat s;
    int64_t bytes;
    DIR *listing;

    if (depth > DEPTH_MAX || fstatat(parent, name, &s, AT_SYMLINK_NOFOLLOW) < 0)
        return 0;
    bytes = (s.st_size + 4095) / 4096 * 4096;
    bytes = bytes < s.st_blocks * 512 ? bytes : s.st_blocks * 512;
    listing = S_ISDIR(s.st_mode) ? open_listing(parent, name) : NULL;
    if (!listing)
        return bytes;
    for (const char *child = read_name(listing); child; child = read_name(listing))
        bytes += measure_tree(dirfd(listing), child, depth + 1);
    closedir(listing);
    return bytes;
}

static err_t check_free(const char *dir, int64_t needed, const char *what, struct why *reterr)
{
    struct statvfs s;
    int64_t free_bytes;

    if (statvfs(dir, &s) < 0)
        return explain_errno(dir, "", reterr);
    free_bytes = (int64_t)(s.f_bavail * s.f_frsize);
    if (free_bytes >= needed)
        return ERR_OK;
    return why(reterr, ERR_NO_SPACE, "%s has %lld MiB free, but the copy needs %lld MiB", what,
               (long long)(free_bytes / MIB), (long long)(needed / MIB));
}

static err_t check_disk(const struct mirror *m, int64_t bytes, struct why *reterr)
{
    return m->disk ? check_free(m->disk, bytes + m->disk_margin, "the node's disk", reterr) : ERR_OK;
}

err_t mirror_check_space(const struct mirror *m, int64_t *ret_bytes, struct why *reterr)
{
    int64_t missing;
    err_t e;

    *ret_bytes = measure_tree(AT_FDCWD, m->source, 0);
    missing = *ret_bytes - measure_tree(AT_FDCWD, m->target, 0);
    e = check_disk(m, missing, reterr);
    return e ? e : check_free(m->target, missing + TARGET_MARGIN_BYTES, "the new volume", reterr);
}

static err_t write_chunk(struct pass *p, const struct pair *f, size_t n, int64_t at)
{
    if (fs_pwrite(fs_posix(), f->target, p->wanted, n, at))
        return fail_target(p, f->path);
    p->changed += (int64_t)n;
    p->unflushed += (int64_t)n;
    if (p->unflushed < FLUSH_BYTES)
        return ERR_OK;
    p->unflushed = 0;
    if (syncfs(f->target) < 0)
        return fail_target(p, f->path);
    return check_disk(p->mirror, 0, p->reterr);
}

/* Begins at `equal_bytes`, and advances it up to the first difference. */
static err_t copy_contents(struct pass *p, const struct pair *f, int64_t *equal_bytes)
{
    for (int64_t at = *equal_bytes; at < f->status.st_size;) {
        int64_t left = f->status.st_size - at;
        ssize_t n = pread(f->source, p->wanted, (size_t)(left < CHUNK_BYTES ? left : CHUNK_BYTES), at);
        err_t e = ERR_OK;

        if (atomic_load(&p->mirror->is_cancelled))
            return why(p->reterr, ERR_AGAIN, "the copy was cancelled");
        if (n < 0)
            return fail_source(p, f->path);
        if (n == 0) { /* truncated meanwhile */
            p->changed++;
            return ERR_OK;
        }
        if (fs_pread(fs_posix(), f->target, p->found, (size_t)n, at))
            return fail_target(p, f->path);
        if (memcmp(p->wanted, p->found, (size_t)n) != 0)
            e = write_chunk(p, f, (size_t)n, at);
        else if (*equal_bytes == at)
            *equal_bytes += n;
        if (e)
            return e;
        at += n;
        atomic_fetch_add(&p->mirror->done_bytes, n);
    }
    return ERR_OK;
}

/* Retention falls back on modification times. */
static err_t copy_attributes(const struct pass *p, const struct pair *f)
{
    const struct stat *s = &f->status;
    const struct timespec times[] = { s->st_atim, s->st_mtim };

    if (fchown(f->target, s->st_uid, s->st_gid) < 0 || fchmod(f->target, s->st_mode & 0777U) < 0 ||
        futimens(f->target, times) < 0)
        return fail_target(p, f->path);
    return ERR_OK;
}

/* Only the source's change time proves that it is unchanged: a log can be truncated and written again. */
static err_t copy_file(struct pass *p, const struct pair *f)
{
    const struct stat *s = &f->status;
    json_t *known = json_object_get(p->mirror->verified, f->path);
    const char *known_version = json_string_value(json_array_get(known, 0));
    bool is_settled = p->is_source_idle || s->st_ctim.tv_sec + SETTLED_SECONDS <= time(NULL);
    char version[VERSION_MAX];
    int64_t equal_bytes = 0;
    err_t e;

    (void)snprintf(version, sizeof(version), "%llu %lld %lld.%ld", (unsigned long long)s->st_ino,
                   (long long)s->st_size, (long long)s->st_ctim.tv_sec, s->st_ctim.tv_nsec);
    if (fs_size_of(f->target) != s->st_size) {
        p->changed++;
        if (ftruncate(f->target, s->st_size) < 0)
            return fail_target(p, f->path);
    } else if (known_version && strcmp(known_version, version) == 0) {
        equal_bytes = json_integer_value(json_array_get(known, 1));
    }
    (void)posix_fadvise(f->target, 0, 0, POSIX_FADV_DONTNEED); /* compare what is on the disk */
    e = copy_contents(p, f, &equal_bytes);
    (void)posix_fadvise(f->target, 0, 0, POSIX_FADV_DONTNEED);
    if (!e && is_settled)
        json_object_set_new(p->verified, f->path, json_pack("[s, I]", version, (json_int_t)equal_bytes));
    return e ? e : copy_attributes(p, f);
}

/* Removes from the target what the source lacks, or has with another type. */
static err_t prune_directory(struct pass *p, const struct pair *d)
{
    DIR *listing = open_listing(d->target, ".");
    err_t e = ERR_OK;

    if (!listing)
        return fail_target(p, d->path);
    for (const char *name = read_name(listing); name && !e; name = read_name(listing)) {
        OWNED_MEM char *path = mem_printf("%s%s/%s", p->mirror->target, d->path, name);
        struct stat source, target;

        if (fstatat(d->source, name, &source, AT_SYMLINK_NOFOLLOW) == 0 && lstat(path, &target) == 0 &&
            (source.st_mode & S_IFMT) == (target.st_mode & S_IFMT))
            continue;
        p->changed++;
        if (fs_remove_tree(fs_posix(), path))
            e = explain_errno(path, "", p->reterr);
    }
    if (!e && errno)
        e = fail_target(p, d->path);
    closedir(listing);
    return e;
}

static int open_target(struct pass *p, int parent, const char *name, bool is_directory)
{
    int flags = OPEN_FLAGS | (is_directory ? O_RDONLY | O_DIRECTORY : O_RDWR);
    int fd = openat(parent, name, flags);

    if (fd >= 0 || errno != ENOENT)
        return fd;
    p->changed++;
    if (is_directory && mkdirat(parent, name, 0700) < 0)
        return -1;
    return openat(parent, name, is_directory ? flags : flags | O_CREAT, 0600);
}

static err_t copy_directory(struct pass *p, const struct pair *d, int depth);

/* NOLINTNEXTLINE(misc-no-recursion) */
static err_t copy_entry(struct pass *p, const struct pair *parent, const char *name, int depth)
{
    OWNED_MEM char *path = mem_printf("%s/%s", parent->path, name);
    struct pair f = { .path = path, .source = openat(parent->source, name, O_RDONLY | OPEN_FLAGS) };
    err_t e = ERR_OK;

    if (f.source < 0 && errno == ENOENT) { /* deleted or renamed meanwhile */
        p->changed++;
        return ERR_OK;
    }
    if (f.source < 0 && errno != ELOOP)
        return fail_source(p, path);
    if (f.source >= 0 && fstat(f.source, &f.status) < 0)
        e = fail_source(p, path);
    else if (depth > DEPTH_MAX || !(S_ISDIR(f.status.st_mode) || S_ISREG(f.status.st_mode)))
        e = why(p->reterr, ERR_INVALID, "%s%s: only regular files in up to %d directory levels can be copied",
                p->mirror->source, path, DEPTH_MAX);
    f.target = e ? -1 : open_target(p, parent->target, name, S_ISDIR(f.status.st_mode));
    if (!e && f.target < 0)
        e = fail_target(p, path);
    if (!e)
        e = S_ISDIR(f.status.st_mode) ? copy_directory(p, &f, depth + 1) : copy_file(p, &f);
    (void)fs_close(fs_posix(), f.target);
    (void)fs_close(fs_posix(), f.source);
    return e;
}

static err_t copy_directory(struct pass *p, const struct pair *d, int depth) /* NOLINT(misc-no-recursion) */
{
    DIR *listing = open_listing(d->source, ".");
    err_t e;

    if (!listing)
        return errno == ENOENT && !p->is_source_idle ? ERR_OK : fail_source(p, d->path);
    e = prune_directory(p, d);
    while (!e) {
        const char *name = read_name(listing);

        if (!name) {
            e = errno ? fail_source(p, d->path) : copy_attributes(p, d);
            break;
        }
        e = copy_entry(p, d, name, depth);
    }
    closedir(listing);
    return e;
}

err_t mirror_run_pass(struct mirror *m, bool is_source_idle, int64_t *ret_changed, struct why *reterr)
{
    struct pass p = { .mirror = m,
                      .is_source_idle = is_source_idle,
                      .wanted = mem_zero(CHUNK_BYTES),
                      .found = mem_zero(CHUNK_BYTES),
                      .verified = json_object(),
                      .reterr = reterr };
    struct pair root = { .path = "", .source = open(m->source, O_RDONLY | O_DIRECTORY | OPEN_FLAGS) };
    err_t e = root.source < 0 || fstat(root.source, &root.status) < 0 ? fail_source(&p, "") : ERR_OK;

    root.target = open(m->target, O_RDONLY | O_DIRECTORY | OPEN_FLAGS);
    if (!e)
        e = root.target < 0 ? fail_target(&p, "") : copy_directory(&p, &root, 0);
    if (!e && syncfs(root.target) < 0)
        e = fail_target(&p, "");
    (void)fs_close(fs_posix(), root.target);
    (void)fs_close(fs_posix(), root.source);
    mem_free(p.wanted);
    mem_free(p.found);
    json_decref(m->verified);
    m->verified = p.verified;
    *ret_changed = p.changed;
    return e;
}

void mirror_done(struct mirror *m)
{
    json_decref(m->verified);
    m->verified = NULL;
}

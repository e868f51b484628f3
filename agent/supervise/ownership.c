#include "agent/supervise/ownership.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { DEPTH_MAX = 16 };

struct walk {
    const char *root;
    uid_t id;
    struct {
        DIR *stream;
        struct stat st;
    } open[DEPTH_MAX]; /* the directories from `root` down to the current one */
    int depth;
    struct why *reterr;
};

static bool is_owned(const struct stat *st, uid_t id)
{
    return st->st_uid == id && st->st_gid == id;
}

static bool is_dot(const char *name)
{
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
}

static bool belongs_to_volume(const struct stat *st, const struct stat *parent)
{
    return S_ISREG(st->st_mode) || (S_ISDIR(st->st_mode) && st->st_dev == parent->st_dev);
}

bool ownership_looks_complete(const char *root, uid_t id)
{
    DIR *stream = opendir(root);
    struct stat top, st;
    bool is_complete = stream && fstat(dirfd(stream), &top) == 0 && is_owned(&top, id);

    for (const struct dirent *d; is_complete && (d = readdir(stream));)
        is_complete = is_dot(d->d_name) ||
                      (fstatat(dirfd(stream), d->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
                       (is_owned(&st, id) || !belongs_to_volume(&st, &top)));
    if (stream)
        closedir(stream);
    return is_complete;
}

static err_t fail_at(const struct walk *w, const char *name)
{
    return why(w->reterr, err_from_errno(errno), "cannot change the owner of '%.100s' in %s: %s", name,
               w->root, strerror(errno));
}

/* Takes `fd`, which may be the -1 of a failed open. */
static err_t enter_directory(struct walk *w, int fd, const char *name)
{
    DIR *stream = fd < 0 ? NULL : fdopendir(fd);

    if (!stream) {
        err_t e = fail_at(w, name);

        if (fd >= 0)
            close(fd);
        return e;
    }
    w->open[w->depth].stream = stream;
    if (fstat(fd, &w->open[w->depth++].st) < 0)
        return fail_at(w, name);
    return ERR_OK;
}

/* A directory changes owner after its content. The sync of the last one commits the file system's journal,
 * and with it the earlier changes. */
static err_t leave_directory(struct walk *w)
{
    DIR *stream = w->open[--w->depth].stream;
    int fd = dirfd(stream);
    bool is_done = fchown(fd, w->id, w->id) == 0 && (w->depth || fsync(fd) == 0);
    err_t e = is_done ? ERR_OK : fail_at(w, ".");

    closedir(stream);
    return e;
}

/* `fd` is an O_PATH descriptor, so the file cannot be swapped between the check and the change. */
static err_t visit_entry(struct walk *w, int fd, const char *name)
{
    const struct stat *parent = &w->open[w->depth - 1].st;
    struct stat st;

    if (fstat(fd, &st) < 0)
        return fail_at(w, name);
    if (!belongs_to_volume(&st, parent))
        return ERR_OK;
    if (S_ISDIR(st.st_mode) && w->depth == DEPTH_MAX)
        return why(w->reterr, ERR_TOO_LARGE, "%s: directories are nested more than %d deep", w->root,
                   DEPTH_MAX);
    if (S_ISDIR(st.st_mode))
        return enter_directory(w, openat(fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC), name);
    if (is_owned(&st, w->id))
        return ERR_OK;
    if (st.st_nlink > 1 && parent->st_uid && st.st_uid != parent->st_uid)
        return why(w->reterr, ERR_FORBIDDEN,
                   "'%.100s' in %s is a hard link to another user's file; delete it or make it a copy",
                   name, w->root);
    return fchownat(fd, "", w->id, w->id, AT_EMPTY_PATH) < 0 ? fail_at(w, name) : ERR_OK;
}

static err_t visit_next(struct walk *w)
{
    DIR *stream = w->open[w->depth - 1].stream;
    const struct dirent *d;
    err_t e;
    int fd;

    errno = 0;
    d = readdir(stream);
    if (!d)
        return errno ? fail_at(w, ".") : leave_directory(w);
    if (is_dot(d->d_name))
        return ERR_OK;
    fd = openat(dirfd(stream), d->d_name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? ERR_OK : fail_at(w, d->d_name);
    e = visit_entry(w, fd, d->d_name);
    close(fd);
    return e;
}

static err_t walk_tree(struct walk *w)
{
    err_t e = enter_directory(w, open(w->root, O_RDONLY | O_DIRECTORY | O_CLOEXEC), ".");

    while (!e && w->depth)
        e = visit_next(w);
    while (w->depth)
        closedir(w->open[--w->depth].stream);
    return e;
}

err_t ownership_give(const char *root, uid_t id, struct why *reterr)
{
    struct walk w = { .root = root, .id = id, .reterr = reterr };

    /* The group marks the change as unfinished. The user stays, for the check of hard links. */
    if (id && chown(root, (uid_t)-1, 0) < 0)
        return fail_at(&w, ".");
    return walk_tree(&w);
}

#include "common/fs_changed.h"

#include "common/fs.h"

bool fs_is_same_version(const struct stat *a, const struct stat *b)
{
    return a->st_ino == b->st_ino && a->st_dev == b->st_dev && a->st_size == b->st_size &&
           a->st_mtim.tv_sec == b->st_mtim.tv_sec && a->st_mtim.tv_nsec == b->st_mtim.tv_nsec &&
           a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

bool fs_changed(const char *path, struct stat *seen)
{
    struct stat now;

    if (stat(fs_local(path), &now) < 0 || fs_is_same_version(&now, seen))
        return false;
    *seen = now;
    return true;
}

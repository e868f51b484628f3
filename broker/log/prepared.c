#include "broker/log/prepared.h"

#include <fcntl.h>

#include "broker/log/log_internal.h"
#include "common/fs_memory.h"

/* Behind all offsets: what a start does with a half cleaned segment concerns those above it. */
struct path prepared_path(const char *dir)
{
    return path_of(dir, INT64_MAX, FILE_LOG, FILE_CLEANED);
}

void prepared_close(struct log *l)
{
    if (l->prepared_fd < 0)
        return;
    (void)fs_close(l->fs, l->prepared_fd);
    l->prepared_fd = -1;
    l->reserved--;
    file_cache_unreserve(l->cache, 1);
}

err_t prepared_open(struct log *l, int *ret_fd)
{
    struct path p = prepared_path(l->dir);
    err_t e = fs_open(l->fs, p.text, O_RDWR, 0, ret_fd);

    if (e == ERR_NOMEM && file_cache_shed(l->cache, log_active(l)))
        e = fs_open(l->fs, p.text, O_RDWR, 0, ret_fd);
    return e;
}

/* Some file systems cache no names, so the second attempt is not checked. */
bool prepared_check(struct log *l)
{
    struct index *x = &log_active(l)->index;
    struct fs_miss miss;
    int fd = -1;
    err_t e;

    if (l->prepared_again || (l->prepared_fd >= 0 && !x->cold)) {
        x->cold = false;
        return true;
    }
    fs_memory_only(&miss, 0);
    e = index_reopen_cold(x);
    if (!e && l->prepared_fd < 0)
        e = prepared_open(l, &fd);
    fs_memory_end();
    fs_miss_done(&miss);
    (void)fs_close(l->fs, fd);
    if (e != ERR_BUSY)
        return true;
    prepared_close(l);
    l->prepared = LOG_UNPREPARED;
    l->prepared_again = true;
    return false;
}

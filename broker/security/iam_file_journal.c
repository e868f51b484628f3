#include "broker/security/iam_file_journal.h"

#include <errno.h>
#include <fcntl.h>

#include "common/fs.h"
#include "common/mem.h"

struct iam_journal {
    struct iam_entries *entries;
    int fd;         /* kept open, so that no other file can get its inode number; -1: none */
    int64_t offset; /* the end of the last batch that was applied */
};

static struct iam_entries *entries_new(void)
{
    struct iam_entries *e = mem_new(struct iam_entries);

    iam_entries_init(e, false);
    return e;
}

static void release_file(struct iam_journal *j)
{
    iam_entries_clear(j->entries);
    mem_free(j->entries);
    (void)fs_close(fs_posix(), j->fd);
}

struct iam_journal *iam_journal_new(void)
{
    struct iam_journal *j = mem_new(struct iam_journal);

    *j = (struct iam_journal){ .entries = entries_new(), .fd = -1 };
    return j;
}

struct iam_journal *iam_journal_free(struct iam_journal *j)
{
    if (j)
        release_file(j);
    mem_free(j);
    return NULL;
}

static err_t read_tail(struct iam_journal *j)
{
    int64_t size = fs_size_of(j->fd);
    OWNED_BUF text = { 0 };
    size_t n;
    err_t e;

    if (size <= j->offset)
        return size < j->offset ? ERR_CORRUPT : ERR_OK;
    if (size > IAM_JOURNAL_BYTES_MAX)
        return ERR_TOO_LARGE;
    n = (size_t)(size - j->offset);
    e = fs_pread(fs_posix(), j->fd, buf_reserve(&text, n), n, j->offset);
    if (!e)
        j->offset += (int64_t)iam_entries_apply(j->entries, str_make((const char *)text.p, n));
    return e;
}

static err_t read_replacement(struct iam_journal *j, const char *path)
{
    struct iam_journal next = { .entries = entries_new(), .fd = -1 };
    err_t e = fs_open(fs_posix(), path, O_RDONLY | O_CLOEXEC, 0, &next.fd);
    int saved;

    if (!e)
        e = read_tail(&next);
    if (!e && !next.offset)
        e = ERR_CORRUPT;
    saved = errno;
    release_file(e ? &next : j);
    errno = saved;
    if (!e)
        *j = next;
    return e;
}

err_t iam_journal_read(struct iam_journal *j, const char *path, bool *ret_changed, struct why *reterr)
{
    struct stat named, held;
    int64_t sequence = j->entries->sequence;
    bool is_same = j->fd >= 0 && stat(fs_local(path), &named) == 0 && fstat(j->fd, &held) == 0 &&
                   named.st_ino == held.st_ino && named.st_dev == held.st_dev;
    err_t e = is_same ? read_tail(j) : read_replacement(j, path);

    *ret_changed = !e && (!is_same || j->entries->sequence != sequence);
    return e ? why(reterr, e, "%s: %s", path, fs_error_text(e)) : ERR_OK;
}

struct iam_entries *iam_journal_entries(struct iam_journal *j)
{
    return j->entries;
}

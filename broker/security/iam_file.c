#include "broker/security/iam_file.h"

#include <sys/stat.h>

#include "common/fs.h"
#include "common/log.h"

struct iam_file {
    char *path;
    struct iam_book *book;
    uint64_t edition;
    struct stat seen; /* of the file that was read last, good or bad */
    int64_t looked_ms;
};

static bool is_same(const struct stat *a, const struct stat *b)
{
    return a->st_ino == b->st_ino && a->st_dev == b->st_dev && a->st_size == b->st_size &&
           a->st_mtim.tv_sec == b->st_mtim.tv_sec && a->st_mtim.tv_nsec == b->st_mtim.tv_nsec &&
           a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

/* What changes while it is read has another look than `seen`, and is read again. */
static err_t read_book(struct iam_file *f, struct why *reterr)
{
    struct iam_book *next = NULL;
    struct why reason = { "" };
    OWNED_BUF text = { 0 };
    err_t e = fs_read_all(fs_posix(), f->path, IAM_BOOK_BYTES_MAX, &text);

    if (e)
        return why(reterr, e, "klamm.iam.file: %s: %s", f->path, fs_error_text(e));
    e = iam_book_parse(str_make((const char *)text.p, text.n), &next, &reason);
    if (e)
        return why(reterr, e, "klamm.iam.file: %s: %s", f->path, reason.text);
    iam_book_free(f->book);
    f->book = next;
    f->edition++;
    return ERR_OK;
}

err_t iam_file_new(const char *path, struct iam_file **ret, struct why *reterr)
{
    OWNED(iam_file) f = mem_new(struct iam_file);
    err_t e;

    f->path = mem_strdup(path);
    if (stat(path, &f->seen) < 0)
        f->seen = (struct stat){ 0 };
    e = read_book(f, reterr);
    if (e)
        return e;
    *ret = f;
    f = NULL;
    return ERR_OK;
}

struct iam_file *iam_file_free(struct iam_file *f)
{
    if (!f)
        return NULL;
    iam_book_free(f->book);
    mem_free(f->path);
    mem_free(f);
    return NULL;
}

/* A file that is away for a moment says nothing. */
static void look(struct iam_file *f)
{
    struct why reason = { "" };
    struct stat now;

    if (stat(f->path, &now) < 0 || is_same(&now, &f->seen))
        return;
    f->seen = now;
    if (read_book(f, &reason))
        log_event(LOG_ERROR, "iam_file_refused", "reason=\"%s\" kept=\"the previously loaded identities\"",
                  reason.text);
    else
        log_event(LOG_INFO, "iam_file_read", "path=%s", f->path);
}

const struct iam_book *iam_file_book(struct iam_file *f, int64_t now_ms, uint64_t *ret_edition)
{
    if (now_ms - f->looked_ms >= IAM_LOOK_MS) {
        f->looked_ms = now_ms;
        look(f);
    }
    *ret_edition = f->edition;
    return f->book;
}

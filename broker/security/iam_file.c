#include "broker/security/iam_file.h"

#include <sys/stat.h>

#include "broker/security/iam_file_journal.h"
#include "common/fs.h"
#include "common/fs_changed.h"
#include "common/log.h"

struct iam_file {
    char *path;
    struct iam_book *book;
    uint64_t edition;
    struct stat seen; /* of the file that was read last, good or bad */
    int64_t looked_ms;
    struct iam_journal *journal;     /* NULL: the book has none */
    err_t book_error, journal_error; /* of the last attempt to read each */
};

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
    if (!iam_book_journal(next).p) {
        f->journal = iam_journal_free(f->journal);
        f->journal_error = ERR_OK;
        return ERR_OK;
    }
    if (!f->journal)
        f->journal = iam_journal_new();
    iam_book_use_entries(next, iam_journal_entries(f->journal));
    return ERR_OK;
}

static void follow_journal(struct iam_file *f)
{
    const char *slash = strrchr(f->path, '/');
    OWNED_MEM char *path = NULL;
    struct why reason = { "" };
    bool changed;
    err_t e;

    if (!f->journal)
        return;
    path = mem_printf("%.*s%.*s", slash ? (int)(slash + 1 - f->path) : 0, f->path,
                      STR_ARG(iam_book_journal(f->book)));
    e = iam_journal_read(f->journal, path, &changed, &reason);
    if (e && e != f->journal_error)
        log_event(LOG_ERROR, "iam_file_refused", "reason=\"%s\" kept=\"the previously loaded identities\"",
                  reason.text);
    f->journal_error = e;
    if (!changed)
        return;
    iam_book_use_entries(f->book, iam_journal_entries(f->journal));
    f->edition++;
}

err_t iam_file_new(const char *path, struct iam_file **ret, struct why *reterr)
{
    OWNED(iam_file) f = mem_new(struct iam_file);
    err_t e;

    f->path = mem_strdup(path);
    if (stat(fs_local(path), &f->seen) < 0)
        f->seen = (struct stat){ 0 };
    e = read_book(f, reterr);
    if (e)
        return e;
    follow_journal(f);
    *ret = f;
    f = NULL;
    return ERR_OK;
}

struct iam_file *iam_file_free(struct iam_file *f)
{
    if (!f)
        return NULL;
    iam_book_free(f->book);
    iam_journal_free(f->journal);
    mem_free(f->path);
    mem_free(f);
    return NULL;
}

static err_t follow_book(struct iam_file *f)
{
    struct why reason = { "" };
    struct stat now;

    if (stat(fs_local(f->path), &now) < 0)
        return ERR_NOT_FOUND;
    /* A failure that is not caused by the content, such as a lack of descriptors, is retried. */
    if (fs_is_same_version(&now, &f->seen) && f->book_error != ERR_IO && f->book_error != ERR_NOMEM)
        return f->book_error;
    f->book_error = read_book(f, &reason);
    if (!f->book_error)
        log_event(LOG_INFO, "iam_file_read", "path=%s", f->path);
    else if (!fs_is_same_version(&now, &f->seen))
        log_event(LOG_ERROR, "iam_file_refused", "reason=\"%s\" kept=\"the previously loaded identities\"",
                  reason.text);
    f->seen = now;
    return f->book_error;
}

err_t iam_file_refresh(struct iam_file *f)
{
    err_t e = follow_book(f);

    follow_journal(f);
    return e ? e : f->journal_error;
}

const struct iam_book *iam_file_book(struct iam_file *f, int64_t now_ms, uint64_t *ret_edition)
{
    if (now_ms - f->looked_ms >= IAM_LOOK_MS) {
        f->looked_ms = now_ms;
        (void)iam_file_refresh(f);
    }
    *ret_edition = f->edition;
    return f->book;
}

#include "agent/report/link_identities.h"

#include <fcntl.h>

#include "api/agent/messages.h"
#include "api/iam/entries.h"
#include "common/log.h"
#include "common/mem.h"

enum { GARBAGE_BYTES_MIN = 1 << 20 };

struct link_identities {
    struct fs *fs;
    char *dir, *path;
    char *cursor; /* klammd's position in its changes; NULL: unknown */
    struct iam_entries entries;
    int64_t written; /* the sequence up to which the journal is complete; -1: it must be replaced */
    size_t file_bytes;
};

struct link_identities *link_identities_new(struct fs *fs, const char *data_dir)
{
    struct link_identities *i = mem_new(struct link_identities);
    OWNED_BUF text = { 0 };

    i->fs = fs;
    i->path = mem_printf("%s/" AGENT_IAM_JOURNAL, data_dir);
    i->dir = mem_strndup(i->path, (size_t)(strrchr(i->path, '/') - i->path));
    i->written = -1;
    iam_entries_init(&i->entries, true);
    if (fs_read_all(fs, i->path, IAM_JOURNAL_BYTES_MAX, &text))
        return i;
    i->file_bytes = iam_entries_apply(&i->entries, str_make((const char *)text.p, text.n));
    if (text.n && i->file_bytes == text.n) /* otherwise an append was interrupted */
        i->written = i->entries.sequence;
    return i;
}

struct link_identities *link_identities_free(struct link_identities *i)
{
    if (!i)
        return NULL;
    iam_entries_clear(&i->entries);
    mem_free(i->cursor);
    mem_free(i->path);
    mem_free(i->dir);
    mem_free(i);
    return NULL;
}

json_t *link_identities_request(const struct link_identities *i)
{
    char digest[IAM_ENTRIES_DIGEST_BYTES];

    iam_entries_digest(&i->entries, digest);
    return json_pack("{s:s, s:s*}", "digest", digest, "cursor", i->cursor);
}

static void forget_all(struct link_identities *i)
{
    iam_entries_clear(&i->entries);
    mem_free(i->cursor);
    i->cursor = NULL;
    i->written = -1;
}

static err_t append_batch(struct link_identities *i, struct slice text)
{
    int fd = -1;
    err_t e = fs_open(i->fs, i->path, O_WRONLY | O_CLOEXEC, 0, &fd);

    if (!e)
        e = fs_pwrite(i->fs, fd, text.p, text.n, (int64_t)i->file_bytes);
    if (!e)
        e = fs_sync(i->fs, fd, true);
    (void)fs_close(i->fs, fd);
    i->file_bytes += text.n;
    return e;
}

static err_t replace_journal(struct link_identities *i)
{
    OWNED_BUF text = { 0 };
    err_t e = fs_mkdirs(i->fs, i->dir, 0700);

    (void)iam_entries_prune(&i->entries);
    (void)iam_entries_write(&i->entries, 0, SIZE_MAX, &text);
    i->file_bytes = text.n;
    return e ? e : fs_replace(i->fs, i->path, buf_slice(&text), 0600);
}

/* Returns whether the journal is gone. */
static bool delete_journal(struct link_identities *i)
{
    err_t e = fs_unlink(i->fs, i->path);

    if (!e)
        (void)fs_sync_dir(i->fs, i->dir);
    i->written = -1;
    return !e || !fs_exists(i->path);
}

/* Returns false if an outdated journal remains, which a broker would take for the current one. */
static bool write_journal(struct link_identities *i)
{
    OWNED_BUF text = { 0 };
    bool is_appended = false;
    err_t e;

    if (i->written >= 0 && fs_size(i->path) != (int64_t)i->file_bytes)
        i->written = -1;
    if (i->written == i->entries.sequence)
        return true;
    if (i->written >= 0 && i->file_bytes < 2 * i->entries.bytes + GARBAGE_BYTES_MIN) {
        (void)iam_entries_write(&i->entries, i->written, SIZE_MAX, &text);
        is_appended = append_batch(i, buf_slice(&text)) == ERR_OK;
    }
    e = is_appended ? ERR_OK : replace_journal(i);
    i->written = i->entries.sequence;
    if (!e)
        return true;
    log_event(LOG_ERROR, "identities_not_written", "path=%s reason=\"%s\"", i->path, fs_error_text(e));
    return delete_journal(i);
}

err_t link_identities_take(struct link_identities *i, const json_t *update, struct why *reterr)
{
    const json_t *changes = json_object_get(update, "changes");
    const char *cursor = json_string_value(json_object_get(update, "cursor"));
    const char *expected = json_string_value(json_object_get(update, "digest"));
    char digest[IAM_ENTRIES_DIGEST_BYTES];

    if (json_is_true(json_object_get(update, "reset")))
        forget_all(i);
    (void)iam_entries_apply(&i->entries, str_make(json_string_value(changes), json_string_length(changes)));
    mem_free(i->cursor);
    i->cursor = cursor ? mem_strdup(cursor) : NULL;
    if (cursor && !expected)
        return ERR_AGAIN;
    iam_entries_digest(&i->entries, digest);
    if (!expected || strcmp(digest, expected) != 0) {
        forget_all(i);
        return why(reterr, ERR_CORRUPT, "the node's IAM identities differ from klammd's; starting over");
    }
    if (!write_journal(i))
        return why(reterr, ERR_IO, "%s is outdated, and can be neither replaced nor deleted", i->path);
    return ERR_OK;
}

void link_identities_drop(struct link_identities *i)
{
    forget_all(i);
    (void)delete_journal(i);
}

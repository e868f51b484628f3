#include "agent/supervise/access.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/supervise/engine.h"
#include "agent/supervise/handed.h"
#include "api/iam/entries.h"
#include "common/fs.h"

/* API calls wait for a confirmation, so it is checked often at first. */
enum { CHECK_MS = 10, URGENT_MS = 10000, LATE_CHECK_MS = 500, JOURNAL_CHECK_MS = 1000, NUMBER_BYTES = 24 };

/* Returns 0 if the file has no revision. */
static int64_t read_revision(const struct access *a, const char *name)
{
    OWNED_MEM char *path = mem_printf("%s/%s", a->dir, name);
    OWNED_BUF text = { 0 };
    long long revision;
    char *end;

    if (fs_read_all(fs_posix(), path, NUMBER_BYTES, &text))
        return 0;
    revision = strtoll(buf_text(&text), &end, 10);
    return *end == '\n' ? revision : 0;
}

static int64_t read_applied(const struct access *a)
{
    int64_t revision = read_revision(a, "applied");

    return revision <= a->written ? revision : 0;
}

static void watch_if_pending(struct access *a)
{
    bool is_urgent = loop_now_ms(a->loop) - a->written_ms < URGENT_MS;

    if (a->is_running && !a->is_legacy && a->applied < a->written)
        loop_timer_in(a->loop, &a->timer, is_urgent ? CHECK_MS : LATE_CHECK_MS);
    else
        loop_timer_clear(a->loop, &a->timer);
}

static void on_timer(struct loop_timer *t)
{
    struct access *a = container_of(t, struct access, timer);
    int64_t applied = read_applied(a);

    if (applied > a->applied) {
        a->applied = applied;
        a->changed(a->ctx);
    }
    watch_if_pending(a);
}

void access_begin(struct access *a, struct loop *loop, const char *dir, const char *data_dir,
                  void (*changed)(void *ctx), void *ctx)
{
    *a = (struct access){ .loop = loop, .dir = dir, .data_dir = data_dir, .changed = changed, .ctx = ctx };
    a->timer.fire = on_timer;
    a->is_running = true; /* until the agent has looked */
    a->is_legacy = engine_is_unmanaged(a->dir);
}

void access_end(struct access *a)
{
    loop_timer_clear(a->loop, &a->timer);
    loop_timer_clear(a->loop, &a->journal_timer);
}

static bool is_same_file(const char *one, const char *other)
{
    struct stat a, b;

    return lstat(one, &a) == 0 && lstat(other, &b) == 0 && a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

/* For a process whose directory is on another mount than the journal. A current copy has the journal's size
 * and modification time. Returns 0 or an errno value. */
static int copy_journal(const char *journal, const char *path)
{
    OWNED_BUF text = { 0 };
    struct stat from, to;
    err_t e;

    if (stat(journal, &from) < 0)
        return errno;
    if (lstat(path, &to) == 0 && S_ISREG(to.st_mode) && to.st_size == from.st_size &&
        to.st_mtim.tv_sec == from.st_mtim.tv_sec && to.st_mtim.tv_nsec == from.st_mtim.tv_nsec)
        return 0;
    e = fs_read_all(fs_posix(), journal, IAM_JOURNAL_BYTES_MAX, &text);
    if (!e)
        e = fs_put(path, buf_slice(&text), 0644);
    if (e)
        return e == ERR_NO_SPACE ? ENOSPC : EIO;
    return utimensat(AT_FDCWD, path, (const struct timespec[]){ from.st_atim, from.st_mtim }, 0) ? errno : 0;
}

/* A hard link, because the process cannot enter the journal's directory. The directories restrict who can
 * read it, so the file's own mode does not. Without a journal, no outdated link may remain. */
static err_t link_journal(const struct access *a, struct why *reterr)
{
    OWNED_MEM char *files = mem_printf("%s/files", a->dir);
    OWNED_MEM char *path = mem_printf("%s/" WANTED_IAM_JOURNAL, files);
    OWNED_MEM char *tmp = mem_printf("%s.tmp", path);
    OWNED_MEM char *target = mem_printf("%s/" AGENT_IAM_JOURNAL, a->data_dir);
    int cause;

    if (is_same_file(path, target))
        return ERR_OK;
    (void)mkdir(files, 0700);
    (void)unlink(tmp);
    if (link(target, tmp) == 0 && chmod(tmp, 0644) == 0 && rename(tmp, path) == 0)
        return ERR_OK;
    cause = errno == EXDEV ? copy_journal(target, path) : errno;
    if (!cause)
        return ERR_OK;
    (void)unlink(tmp);
    if ((unlink(path) == 0 || errno == ENOENT) && cause == ENOENT)
        return ERR_OK;
    return why(reterr, err_from_errno(cause), "%s: %s", path, strerror(cause));
}

static void unlink_journal(const struct access *a)
{
    OWNED_MEM char *path = mem_printf("%s/files/" WANTED_IAM_JOURNAL, a->dir);

    (void)unlink(path);
}

/* The journal is also replaced when no revision changes, for example when it is compacted. */
static void on_journal_timer(struct loop_timer *t)
{
    struct access *a = container_of(t, struct access, journal_timer);

    (void)link_journal(a, NULL); /* the broker logs a missing journal, and access_write reports why */
    loop_timer_in(a->loop, t, JOURNAL_CHECK_MS);
}

static err_t follow_journal(struct access *a, const struct wanted_process *w, struct why *reterr)
{
    if (!w->shares_identities) {
        loop_timer_clear(a->loop, &a->journal_timer);
        return ERR_OK;
    }
    a->journal_timer.fire = on_journal_timer;
    loop_timer_in(a->loop, &a->journal_timer, JOURNAL_CHECK_MS);
    return link_journal(a, reterr);
}

/* The agent before this one may have written newer files than it could save in wanted.json. */
static bool would_go_back(struct access *a, const struct wanted_process *w)
{
    int64_t on_disk = a->written ? 0 : read_revision(a, "files/revision");

    if (on_disk > w->files_revision) {
        a->outdated = w->files_revision;
        a->written = on_disk;
    }
    if (a->outdated != w->files_revision)
        a->outdated = 0;
    return a->outdated;
}

err_t access_write(struct access *a, const struct wanted_process *w, struct why *reterr)
{
    json_t *revision;
    err_t e;

    if (!json_object_size(w->files))
        return ERR_OK;
    e = follow_journal(a, w, reterr);
    if (e || would_go_back(a, w))
        return e;
    e = handed_write(a->dir, w->files, reterr);
    if (e)
        return e;
    if (!w->shares_identities)
        unlink_journal(a);
    revision = json_pack("{s:o}", "revision", json_sprintf("%lld\n", (long long)w->files_revision));
    e = handed_write(a->dir, revision, reterr);
    json_decref(revision);
    if (e)
        return e;
    a->written = w->files_revision;
    a->written_ms = loop_now_ms(a->loop);
    if (a->applied > a->written)
        a->applied = 0;
    watch_if_pending(a);
    return ERR_OK;
}

/* The same revision comes in another form after an upgrade of the process. An older klammd that was put back
 * has older revisions, and does not maintain the journal. */
bool access_is_update(const struct wanted_process *held, const struct wanted_process *offered)
{
    if (offered->files_revision == held->files_revision)
        return offered->files && !json_equal(offered->files, held->files);
    return offered->files_revision > held->files_revision ||
           (offered->files && held->shares_identities && !offered->shares_identities);
}

void access_launched(struct access *a)
{
    a->is_running = true;
    a->is_legacy = false;
    a->applied = a->written;
    watch_if_pending(a);
}

void access_adopted(struct access *a)
{
    a->is_running = true;
    a->applied = a->is_legacy ? 0 : read_applied(a);
    watch_if_pending(a);
}

void access_stopped(struct access *a)
{
    OWNED_MEM char *path = mem_printf("%s/applied", a->dir);

    if (truncate(path, 0) < 0) /* an isolated process that is just starting cannot create the file */
        (void)unlink(path);
    a->is_running = a->is_legacy = false;
    watch_if_pending(a);
}

int64_t access_applied(const struct access *a)
{
    return a->is_running ? a->applied : a->written;
}

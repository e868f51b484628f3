#include "agent/tasks/folder.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/supervise/cgroup.h"
#include "agent/supervise/handed.h"
#include "agent/supervise/spawn.h"
#include "agent/supervise/wanted_file.h"
#include "common/fs.h"
#include "common/log.h"
#include "common/mem.h"

err_t folder_store(const char *dir, const struct task_kind *kind, const json_t *wanted, int64_t launches,
                   struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/%s.json", dir, kind->name);
    json_t *record = json_pack("{s:O, s:I}", "wanted", wanted, "launches", (json_int_t)launches);
    OWNED_MEM char *text = json_dumps(record, JSON_INDENT(1));
    err_t e = fs_mkdirs(fs_posix(), dir, 0700);

    if (!e)
        e = fs_replace(fs_posix(), path, slice_make(text, strlen(text)), 0600);
    if (e)
        (void)why(reterr, e, "%s: %s", path, fs_error_text(e));
    json_decref(record);
    return e;
}

json_t *folder_load(const char *dir, const struct task_kind *kind, int64_t *ret_launches)
{
    OWNED_MEM char *path = mem_printf("%s/%s.json", dir, kind->name);
    OWNED_BUF text = { 0 };
    err_t e = fs_read_all(fs_posix(), path, WANTED_BYTES_MAX, &text);
    json_t *record = e ? NULL : json_loadb((const char *)text.p, text.n, 0, NULL);
    json_t *wanted = json_object_get(record, "wanted");
    struct wanted_task w;

    *ret_launches = json_integer_value(json_object_get(record, "launches"));
    wanted = wanted_task_decode(wanted, &w, NULL) ? NULL : json_incref(wanted);
    if (!wanted && e != ERR_NOT_FOUND)
        log_event(LOG_ERROR, "wanted_unreadable", "path=%s reason=\"%s\"", path,
                  err_text(e ? e : ERR_CORRUPT));
    json_decref(record);
    return wanted;
}

void folder_forget(const char *dir, const struct task_kind *kind)
{
    OWNED_MEM char *path = mem_printf("%s/%s.json", dir, kind->name);

    if (unlink(path) == 0)
        (void)fs_sync_dir(fs_posix(), dir);
}

err_t folder_write_files(const char *dir, const struct wanted_task *w, struct why *reterr)
{
    OWNED_MEM char *spec = json_dumps(w->spec, JSON_COMPACT), *data = mem_printf("%s/" FOLDER_DATA, dir);
    /* The routes come first, because a new spec may need them. */
    json_t *files = json_pack("{s:s, s:s}", strchr(FOLDER_ROUTES, '/') + 1, w->routes ? w->routes : "",
                              strchr(FOLDER_SPEC, '/') + 1, spec);
    err_t e = fs_mkdirs(fs_posix(), data, 0700);

    e = e ? why(reterr, e, "%s: %s", data, fs_error_text(e)) : handed_write(dir, files, reterr);
    json_decref(files);
    return e;
}

/* An earlier agent may have died between its fork and the child's pid file. Such a child holds the lock. */
static err_t kill_leftover(const char *dir, struct why *reterr)
{
    int64_t launch;
    pid_t pid;
    int fd;

    if (spawn_find(dir, &pid, &fd, &launch)) {
        (void)syscall(SYS_pidfd_send_signal, fd, SIGKILL, NULL, 0);
        close(fd);
    }
    fd = spawn_lock(dir);
    if (fd >= 0)
        close(fd);
    else if (errno == EWOULDBLOCK)
        return why(reterr, ERR_BUSY, "%s: a process is still running in this directory", dir);
    return ERR_OK;
}

err_t folder_remove(const char *dir, struct why *reterr)
{
    OWNED_MEM char *parent = mem_strndup(dir, (size_t)(strrchr(dir, '/') - dir));
    err_t e = kill_leftover(dir, reterr);

    if (!e)
        e = cgroup_remove(dir, reterr);
    if (e)
        return e;
    e = fs_remove_tree(fs_posix(), dir);
    if (e)
        return why(reterr, e, "%s: %s", dir, fs_error_text(e));
    (void)rmdir(parent);
    return ERR_OK;
}

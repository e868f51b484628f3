#include "agent/volume/conversion.h"

#include <pthread.h>

#include "agent/volume/mirror.h"
#include "common/invariant.h"
#include "common/mem.h"

enum {
    AHEAD_PASSES_MIN = 2, /* one copies, one verifies */
    AHEAD_PASSES_MAX = 5,
    AHEAD_REST_BYTES = 64 << 20, /* a pass that wrote less is the last one */
    FINISH_PASSES_MAX = 3,
    DISK_MARGIN_BYTES = 1 << 30, /* keeps the copy from stopping the writes of brokers (space.h) */
};

struct conversion {
    char *dir, *source, *target;
    struct mirror mirror;
    _Atomic int64_t source_bytes;
    enum conversion_step step;
    pthread_t thread;
    bool has_thread;
    atomic_bool is_finished; /* the next two belong to the thread until then */
    err_t result;
    struct why reason;
};

struct conversion *conversion_new(const char *dir, enum volume_driver driver)
{
    struct conversion *c = mem_new(struct conversion);

    c->dir = mem_strdup(dir);
    c->mirror.source = c->source = mem_printf("%s/data", dir);
    c->mirror.target = c->target = mem_printf("%s/" VOLUME_ENCRYPTED_ROOT "/data", dir);
    c->mirror.disk = driver == VOLUME_LVM ? NULL : c->dir;
    c->mirror.disk_margin = DISK_MARGIN_BYTES;
    return c;
}

static void join_thread(struct conversion *c)
{
    if (c->has_thread)
        pthread_join(c->thread, NULL);
    c->has_thread = false;
}

struct conversion *conversion_free(struct conversion *c)
{
    if (!c)
        return NULL;
    atomic_store(&c->mirror.is_cancelled, true);
    join_thread(c);
    mirror_done(&c->mirror);
    mem_free(c->dir);
    mem_free(c->source);
    mem_free(c->target);
    mem_free(c);
    return NULL;
}

static err_t copy_ahead(struct conversion *c)
{
    int64_t bytes = 0, changed = 0;
    err_t e = mirror_check_space(&c->mirror, &bytes, &c->reason);

    atomic_store(&c->source_bytes, bytes);
    for (int i = 0; !e && i < AHEAD_PASSES_MAX && (i < AHEAD_PASSES_MIN || changed > AHEAD_REST_BYTES); i++)
        e = mirror_run_pass(&c->mirror, false, &changed, &c->reason);
    return e;
}

static err_t finish_copy(struct conversion *c)
{
    for (int i = 0; i < FINISH_PASSES_MAX; i++) {
        int64_t changed = 0;
        err_t e = mirror_run_pass(&c->mirror, true, &changed, &c->reason);

        if (e || !changed)
            return e;
    }
    return why(&c->reason, ERR_CORRUPT, "the copy still differs from the original after %d passes",
               FINISH_PASSES_MAX);
}

static err_t delete_old_data(struct conversion *c)
{
    OWNED_MEM char *path = mem_printf("%s/" VOLUME_RETIRED, c->dir);
    err_t e = fs_remove_tree(fs_posix(), path);

    if (!e)
        e = fs_sync_dir(fs_posix(), c->dir);
    return e ? why(&c->reason, e, "%s: %s", path, fs_error_text(e)) : ERR_OK;
}

static void *run_step(void *arg)
{
    struct conversion *c = arg;

    if (c->step == CONVERSION_DELETE_OLD)
        c->result = delete_old_data(c);
    else
        c->result = c->step == CONVERSION_COPY_AHEAD ? copy_ahead(c) : finish_copy(c);
    atomic_store(&c->is_finished, true);
    return NULL;
}

void conversion_start(struct conversion *c, enum conversion_step step)
{
    INVARIANT(!c->has_thread);
    c->step = step;
    atomic_store(&c->is_finished, false);
    c->has_thread = pthread_create(&c->thread, NULL, run_step, c) == 0;
    if (c->has_thread)
        return;
    c->result = why(&c->reason, ERR_NOMEM, "cannot start a thread");
    atomic_store(&c->is_finished, true);
}

err_t conversion_poll(struct conversion *c, struct why *reterr)
{
    if (!atomic_load(&c->is_finished))
        return ERR_AGAIN;
    join_thread(c);
    return c->result ? why(reterr, c->result, "%s", c->reason.text) : ERR_OK;
}

/* Each byte is read twice: once to copy it and once to verify it. */
void conversion_get_progress(const struct conversion *c, int64_t *ret_done, int64_t *ret_total)
{
    int64_t total = atomic_load(&c->source_bytes);

    *ret_done = atomic_load(&c->mirror.done_bytes) / 2;
    *ret_total = total > *ret_done ? total : *ret_done;
}

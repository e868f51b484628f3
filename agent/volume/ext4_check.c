#include "agent/volume/ext4_check.h"

#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "common/command.h"
#include "common/log.h"
#include "common/mem.h"

enum { WAIT_MS = 1000, WAIT_STEP_MS = 10, OUTPUT_BYTES_MAX = 64 << 20 };

struct check {
    struct check *next;
    char *root, *device;
    int fd;
    pthread_t thread;
    bool has_thread;
    atomic_bool is_finished; /* `result` belongs to the thread until then */
    struct why result;
};

static struct check *checks;

static struct check **find_check(const char *root)
{
    struct check **at = &checks;

    while (*at && strcmp((*at)->root, root) != 0)
        at = &(*at)->next;
    return at;
}

/* e2fsck also exits with an error after a repair, so the next mount decides whether the volume is usable. */
static void *run_check(void *arg)
{
    struct check *c = arg;
    const char *const argv[] = { "e2fsck", "-p", c->device, NULL };
    OWNED_BUF out = { 0 };

    (void)command_run(argv, INT_MAX, OUTPUT_BYTES_MAX, &out, &c->result);
    atomic_store(&c->is_finished, true);
    return NULL;
}

void ext4_check_start(const char *root, const char *device, int fd)
{
    struct check *c = mem_new(struct check);
    sigset_t all, before;

    c->root = mem_strdup(root);
    c->device = mem_strdup(device);
    c->fd = fd;
    c->next = checks;
    checks = c;
    log_event(LOG_WARN, "volume_check_started", "dir=%s", root);
    sigfillset(&all); /* the loop receives signals through a signalfd */
    pthread_sigmask(SIG_SETMASK, &all, &before);
    c->has_thread = pthread_create(&c->thread, NULL, run_check, c) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!c->has_thread)
        (void)run_check(c);
    for (int waited = 0; waited < WAIT_MS && !atomic_load(&c->is_finished); waited += WAIT_STEP_MS)
        (void)poll(NULL, 0, WAIT_STEP_MS);
}

bool ext4_check_is_running(const char *root)
{
    const struct check *c = *find_check(root);

    return c && !atomic_load(&c->is_finished);
}

err_t ext4_check_end(const char *root, struct why *reterr)
{
    struct check **at = find_check(root), *c = *at;

    if (!c)
        return ERR_NOT_FOUND;
    if (!atomic_load(&c->is_finished))
        return why(reterr, ERR_BUSY, "%s: e2fsck is checking the volume's file system", root);
    if (c->has_thread)
        pthread_join(c->thread, NULL);
    log_event(LOG_WARN, "volume_checked", "dir=%s result=\"%s\"", root, c->result.text);
    *at = c->next;
    close(c->fd);
    mem_free(c->root);
    mem_free(c->device);
    mem_free(c);
    return ERR_OK;
}

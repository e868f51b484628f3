#include "broker/node_access.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "api/config/config_keys.h"
#include "broker/controller/controller_shell.h"
#include "broker/security/authorizer.h"
#include "broker/runtime/networks.h"
#include "broker/runtime/node_tls.h"
#include "broker/runtime/shut_listeners.h"
#include "common/fs.h"
#include "common/fs_changed.h"
#include "common/log.h"

enum {
    POLL_MS = 50, /* an API call that revokes access waits this long */
    PROGRESS_MS = 5,
    RETRY_MS = 250,
    REVISION_BYTES_MAX = 32,
};

enum stage { STAGE_IDLE, STAGE_LOADING, STAGE_CLOSING };

struct node_access {
    struct broker *b;
    struct controller *controller;
    char *revision_path, *applied_path;
    struct stat seen; /* of the revision file that was last read successfully */
    struct loop_timer timer;
    enum stage stage;
    int64_t revision;
    uint64_t round;   /* for listener_confirm; grows with each revision */
    bool failure_logged;
};

static void read_revision(struct node_access *a)
{
    struct stat seen = a->seen;
    OWNED_BUF text = { 0 };
    int64_t revision;

    if (!fs_changed(a->revision_path, &seen) ||
        fs_read_all(fs_posix(), a->revision_path, REVISION_BYTES_MAX, &text))
        return;
    a->seen = seen;
    if (text.n && text.p[text.n - 1] == '\n')
        text.n--;
    if (!config_parse_int64(buf_text(&text), &revision)) {
        log_event(LOG_ERROR, "access_revision_refused", "path=%s reason=\"the file must contain a number\"",
                  a->revision_path);
        return;
    }
    a->revision = revision;
    a->round++;
    a->stage = STAGE_LOADING;
    a->failure_logged = false;
}

/* A failure of one file does not hold back the others. The SASL listeners reload theirs in the next stage,
 * and by their own timers. */
static bool load_files(struct broker *b)
{
    bool loaded = shut_listeners_refresh(b->shut) == ERR_OK;

    loaded &= networks_refresh(b->networks) == ERR_OK;
    loaded &= node_tls_renew(b);
    loaded &= authorizer_refresh(b->authorizer) == ERR_OK;
    return loaded;
}

static err_t confirm_listeners(const struct node_access *a)
{
    err_t result = a->controller ? controller_confirm(a->controller, a->round) : ERR_OK;

    for (unsigned i = 0; i < a->b->listeners_n; i++) {
        struct listener *l = a->b->listeners[i];
        err_t e = listener_is_shut(l) ? ERR_OK : listener_confirm(l, a->round);

        if (e && (!result || result == ERR_AGAIN))
            result = e;
    }
    return result;
}

static err_t write_applied(const struct node_access *a)
{
    char text[REVISION_BYTES_MAX];
    int n = snprintf(text, sizeof(text), "%" PRId64 "\n", a->revision);
    err_t e = fs_put(a->applied_path, slice_make(text, (size_t)n), 0600);

    return e && errno == EACCES ? fs_overwrite(a->applied_path, slice_make(text, (size_t)n)) : e;
}

/* Returns the time until the next step. A failure starts over, with the newest revision. */
static int64_t fail_round(struct node_access *a, const char *reason)
{
    if (!a->failure_logged)
        log_event(LOG_WARN, "access_not_confirmed", "revision=%" PRId64 " reason=\"%s\"", a->revision,
                  reason);
    a->failure_logged = true;
    a->stage = STAGE_LOADING;
    return RETRY_MS;
}

static int64_t advance(struct node_access *a)
{
    static const char not_loaded[] = "an access file could not be loaded; see the preceding errors";
    err_t e;

    if (a->stage != STAGE_CLOSING) /* else frequent changes could prevent every confirmation */
        read_revision(a);
    if (a->stage == STAGE_IDLE)
        return POLL_MS;
    if (a->stage == STAGE_LOADING && !load_files(a->b))
        return fail_round(a, not_loaded);
    a->stage = STAGE_CLOSING;
    e = confirm_listeners(a);
    if (e)
        return e == ERR_AGAIN ? PROGRESS_MS : fail_round(a, not_loaded);
    e = write_applied(a);
    if (e)
        return fail_round(a, fs_error_text(e));
    a->stage = STAGE_IDLE;
    return PROGRESS_MS;
}

static void on_timer(struct loop_timer *t)
{
    struct node_access *a = container_of(t, struct node_access, timer);

    loop_timer_in(a->b->loop, t, advance(a));
}

struct node_access *node_access_new(struct broker *b, struct controller *controller)
{
    const char *directory = config_text(b->config, "klamm.managed.directory");
    struct node_access *a;

    if (!directory)
        return NULL;
    a = mem_new(struct node_access);
    *a = (struct node_access){ .b = b,
                               .controller = controller,
                               .revision_path = mem_printf("%s/files/revision", directory),
                               .applied_path = mem_printf("%s/applied", directory),
                               .timer = { .fire = on_timer } };
    loop_timer_in(b->loop, &a->timer, 0);
    return a;
}

struct node_access *node_access_free(struct node_access *a)
{
    if (!a)
        return NULL;
    loop_timer_clear(a->b->loop, &a->timer);
    mem_free(a->revision_path);
    mem_free(a->applied_path);
    mem_free(a);
    return NULL;
}

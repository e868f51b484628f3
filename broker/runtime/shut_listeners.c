#include "broker/runtime/shut_listeners.h"

#include "broker/config/config.h"
#include "broker/net/listener.h"
#include "common/fs.h"
#include "common/fs_changed.h"
#include "common/log.h"

struct shut_listeners {
    struct broker *b;
    const char *path;
    struct stat seen;
    struct loop_timer look;
    struct buf names; /* as the file has them */
    err_t error;      /* of the last attempt to read it */
};

static bool names(const struct buf *text, const char *name)
{
    struct str left = str_make((const char *)text->p, text->n);

    while (left.n) {
        const char *end = memchr(left.p, '\n', left.n);
        size_t n = end ? (size_t)(end - left.p) : left.n;

        if (str_is(str_make(left.p, n), name))
            return true;
        left = str_make(left.p + n + (end != NULL), left.n - n - (end != NULL));
    }
    return false;
}

static void read_names(struct shut_listeners *s)
{
    OWNED_BUF text = { 0 };
    err_t e = fs_read_all(fs_posix(), s->path, SHUT_LISTENERS_BYTES_MAX, &text);

    if (e && !s->error)
        log_event(LOG_ERROR, "shut_listeners_unreadable", "path=%s reason=\"%s\"", s->path,
                  fs_error_text(e));
    s->error = e;
    if (e)
        return;
    buf_done(&s->names);
    s->names = text;
    text = (struct buf){ 0 };
    for (unsigned i = 0; i < s->b->listeners_n; i++)
        if (names(&s->names, s->b->listener_names[i]))
            log_event(LOG_INFO, "listener_shut", "listener=%s", s->b->listener_names[i]);
}

err_t shut_listeners_refresh(struct shut_listeners *s)
{
    struct broker *b;

    if (!s || (!fs_changed(s->path, &s->seen) && !s->error))
        return ERR_OK;
    b = s->b;
    read_names(s);
    for (unsigned i = 0; i < b->listeners_n; i++)
        if (names(&s->names, b->listener_names[i]) &&
            strcmp(b->listener_names[i], b->config->inter_broker_listener) != 0)
            listener_shut(b->listeners[i]);
    return s->error;
}

static void look(struct loop_timer *t)
{
    struct shut_listeners *s = container_of(t, struct shut_listeners, look);

    (void)shut_listeners_refresh(s);
    loop_timer_in(s->b->loop, t, SHUT_LISTENERS_LOOK_MS);
}

struct shut_listeners *shut_listeners_new(struct broker *b)
{
    const char *path = config_text(b->config, "klamm.shut.listeners.file");
    struct shut_listeners *s;

    if (!path)
        return NULL;
    s = mem_new(struct shut_listeners);
    *s = (struct shut_listeners){ .b = b, .path = path, .look = { .fire = look } };
    look(&s->look); /* before the listeners accept their first client */
    return s;
}

struct shut_listeners *shut_listeners_free(struct shut_listeners *s)
{
    if (!s)
        return NULL;
    loop_timer_clear(s->b->loop, &s->look);
    buf_done(&s->names);
    mem_free(s);
    return NULL;
}

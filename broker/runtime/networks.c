#include "broker/runtime/networks.h"

#include "broker/config/config.h"
#include "broker/net/listener.h"
#include "common/cidr.h"
#include "common/fs.h"
#include "common/fs_changed.h"
#include "common/log.h"

struct networks {
    struct broker *b;
    const char *path, *listeners;
    struct stat seen;
    struct loop_timer look;
    err_t error; /* of the last attempt to read the file */
};

/* The next piece of `left` up to `end`, which is taken off. */
static struct str next(struct str *left, char end)
{
    const char *at = left->n ? memchr(left->p, end, left->n) : NULL;
    struct str ret = str_make(left->p, at ? (size_t)(at - left->p) : left->n);

    *left = at ? str_make(at + 1, left->n - ret.n - 1) : str_make(left->p + left->n, 0);
    return ret;
}

static bool is_ruled(const struct networks *n, const char *listener)
{
    struct str left = str_of(n->listeners);

    while (left.n)
        if (str_is(next(&left, ','), listener))
            return true;
    return false;
}

/* Those of one listener; `ret` has room for as many as there are lines. */
static unsigned networks_of(struct str text, const char *listener, struct cidr *ret)
{
    unsigned n = 0;

    while (text.n) {
        struct str line = next(&text, '\n');

        if (str_is(next(&line, ' '), listener) && cidr_parse(line, &ret[n]))
            n++;
    }
    return n;
}

static void apply(struct networks *n, struct str text)
{
    size_t lines = 1;
    struct cidr *found;

    for (size_t i = 0; i < text.n; i++)
        lines += text.p[i] == '\n';
    found = mem_zero(lines * sizeof(*found));
    for (unsigned i = 0; i < n->b->listeners_n; i++)
        if (is_ruled(n, n->b->listener_names[i]))
            listener_let_in(n->b->listeners[i], found,
                            networks_of(text, n->b->listener_names[i], found));
    mem_free(found);
}

static void read_file(struct networks *n)
{
    OWNED_BUF text = { 0 };
    err_t e = fs_read_all(fs_posix(), n->path, NETWORKS_BYTES_MAX, &text);

    if (e && !n->error)
        log_event(LOG_ERROR, "networks_unreadable", "path=%s reason=\"%s\"", n->path, fs_error_text(e));
    if (!e)
        apply(n, str_make((const char *)text.p, text.n));
    n->error = e;
}

err_t networks_refresh(struct networks *n)
{
    if (!n || (!fs_changed(n->path, &n->seen) && !n->error))
        return ERR_OK;
    read_file(n);
    return n->error;
}

static void look(struct loop_timer *t)
{
    struct networks *n = container_of(t, struct networks, look);

    (void)networks_refresh(n);
    loop_timer_in(n->b->loop, t, NETWORKS_LOOK_MS);
}

struct networks *networks_new(struct broker *b)
{
    const char *path = config_text(b->config, "klamm.networks.file"),
               *listeners = config_text(b->config, "klamm.networks.listeners");
    struct networks *n;

    if (!listeners || !*listeners)
        return NULL;
    n = mem_new(struct networks);
    *n = (struct networks){
        .b = b, .path = path ? path : "", .listeners = listeners, .look = { .fire = look }
    };
    apply(n, str_of("")); /* nobody, until the file says who */
    look(&n->look);
    return n;
}

struct networks *networks_free(struct networks *n)
{
    if (!n)
        return NULL;
    loop_timer_clear(n->b->loop, &n->look);
    mem_free(n);
    return NULL;
}

#include "api/kafka/routes.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/buf.h"
#include "common/fs.h"
#include "common/fs_changed.h"
#include "common/list.h"
#include "common/log.h"
#include "common/map.h"
#include "common/mem.h"

/* Its text with a NUL for each blank and line's end, and where in it each key's value begins. */
struct file {
    struct list node;
    char *path;
    struct stat seen;
    struct buf text;
    struct map by_key;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct list files = { &files, &files };

static struct file *find_file(const char *path)
{
    list_each_item (f, &files, struct file, node)
        if (strcmp(f->path, path) == 0)
            return f;
    return NULL;
}

void routes_add(const char *path)
{
    struct file *f;

    pthread_mutex_lock(&lock);
    if (!find_file(path)) {
        f = mem_new(struct file);
        f->path = mem_strdup(path);
        list_push(&files, &f->node);
    }
    pthread_mutex_unlock(&lock);
}

static void clear(struct file *f)
{
    map_done(&f->by_key);
    f->by_key = (struct map){ 0 };
    buf_clear(&f->text);
}

void routes_remove(const char *path)
{
    struct file *f;

    pthread_mutex_lock(&lock);
    f = find_file(path);
    if (f) {
        list_remove(&f->node);
        clear(f);
        buf_done(&f->text);
        mem_free(f->path);
        mem_free(f);
    }
    pthread_mutex_unlock(&lock);
}

/* Lines that are not "KEY VALUE" are none. */
static void index_lines(struct file *f)
{
    char *rest = NULL;

    buf_put_u8(&f->text, 0);
    for (char *line = strtok_r((char *)f->text.p, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        char *blank = strchr(line, ' ');

        if (!blank)
            continue;
        *blank = '\0';
        (void)map_set(&f->by_key, line, (size_t)(blank - line), blank + 1);
    }
}

/* A file that cannot be read for once leaves what was read before. */
static void look(struct file *f)
{
    struct buf text = { 0 };
    err_t e;

    if (!fs_changed(f->path, &f->seen))
        return;
    e = fs_read_all(fs_posix(), f->path, ROUTES_BYTES_MAX, &text);
    if (e) {
        log_event(LOG_ERROR, "routes_not_read", "path=%s reason=\"%s\"", f->path, fs_error_text(e));
        f->seen = (struct stat){ 0 };
        buf_done(&text);
        return;
    }
    clear(f);
    buf_done(&f->text);
    f->text = text;
    index_lines(f);
}

static bool parse(const char *value, struct route *ret)
{
    const char *colon = strrchr(value, ':');
    bool brackets = *value == '[';
    size_t n = colon ? (size_t)(colon - value) : 0;
    long port = colon ? strtol(colon + 1, NULL, 10) : 0;

    if (n < 3 || n >= sizeof(ret->host) || port < 1 || port > UINT16_MAX)
        return false;
    (void)snprintf(ret->host, sizeof(ret->host), "%.*s", (int)(n - (brackets ? 2 : 0)), value + brackets);
    ret->port = (uint16_t)port;
    return true;
}

bool routes_find(const char *host, uint16_t port, struct route *ret)
{
    char key[300];
    int n = snprintf(key, sizeof(key), "%s:%u", host, port);
    bool found = false;

    if (n >= (int)sizeof(key))
        return false;
    pthread_mutex_lock(&lock);
    list_each (node, &files) {
        struct file *f = list_item(node, struct file, node);
        const char *value;

        look(f);
        value = map_get(&f->by_key, key, (size_t)n);
        if (value && parse(value, ret)) {
            found = true;
            break;
        }
    }
    pthread_mutex_unlock(&lock);
    return found;
}

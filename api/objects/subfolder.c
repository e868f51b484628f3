#include "api/objects/subfolder.h"

#include "api/objects/backend.h"
#include "common/mem.h"

struct subfolder {
    struct object_store store;
    struct object_store *parent;
    char *folder;
};

static err_t refuse_change(struct why *reterr)
{
    return why(reterr, ERR_FORBIDDEN, "the folder is open only for reading");
}

static err_t refuse_put(struct object_store *s, const char *key, const struct object_source *from,
                        struct why *reterr)
{
    (void)s;
    (void)key;
    (void)from;
    return refuse_change(reterr);
}

static err_t refuse_copy(struct object_store *s, const char *from_key, const char *to_key, int64_t bytes,
                         struct why *reterr)
{
    (void)s;
    (void)from_key;
    (void)to_key;
    (void)bytes;
    return refuse_change(reterr);
}

static err_t refuse_removal(struct object_store *s, const char *const *keys, size_t n, struct why *reterr)
{
    (void)s;
    (void)keys;
    (void)n;
    return refuse_change(reterr);
}

static err_t get_object(struct object_store *s, const char *key, int64_t position, uint8_t *p, size_t n,
                        struct why *reterr)
{
    const struct subfolder *f = (struct subfolder *)s;
    OWNED_MEM char *path = mem_printf("%s%s", f->folder, key);
    err_t e = object_check_interrupt(f->parent, reterr);

    return e ? e : f->parent->backend->get(f->parent, path, position, p, n, reterr);
}

static err_t list_objects(struct object_store *s, const struct object_listing *l, struct why *reterr)
{
    const struct subfolder *f = (struct subfolder *)s;
    OWNED_MEM char *path = mem_printf("%s%s", f->folder, l->folder);
    struct object_listing inner = { path, l->after, l->visit, l->arg };
    err_t e = object_check_interrupt(f->parent, reterr);

    return e ? e : f->parent->backend->list(f->parent, &inner, reterr);
}

static void free_subfolder(struct object_store *s)
{
    mem_free(((struct subfolder *)s)->folder);
    mem_free(s);
}

struct object_store *object_open_subfolder(struct object_store *parent, const char *folder)
{
    static const struct object_backend backend = {
        .put = refuse_put, .put_new = refuse_put, .copy = refuse_copy, .remove = refuse_removal,
        .get = get_object, .list = list_objects, .destroy = free_subfolder,
    };
    struct subfolder *f = mem_new(struct subfolder);

    f->store.backend = &backend;
    f->parent = parent;
    f->folder = mem_strdup(folder);
    return &f->store;
}

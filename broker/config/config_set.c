#include "broker/config/config_set.h"

#include "common/buf.h"
#include "common/invariant.h"
#include "common/map.h"

enum { UNINDEXED_MAX = 16 };

struct config_set config_set_of(const struct image *i, struct arena *a, int8_t type,
                                struct str name, int32_t more)
{
    struct config_set s = { .capacity = more, .a = a };
    const char *key, *value;
    size_t at = 0;

    while (image_config_next(i, type, name, &at, &key, &value))
        s.capacity++;
    s.v = arena_array(a, (size_t)s.capacity + 1, sizeof(*s.v));
    for (at = 0; image_config_next(i, type, name, &at, &key, &value);)
        config_set_put(&s, str_of(key), str_of(value));
    return s;
}

/* The slots hold positions in `v` plus one. A removal leaves stale slots, which lookups pass over. */
static size_t first_slot(const struct config_set *s, struct str key)
{
    return map_hash(0, key.p, key.n) % s->slots_n;
}

static void index_pair(struct config_set *s, int32_t n)
{
    size_t at = first_slot(s, s->v[n].key);

    while (s->slots[at])
        at = (at + 1) % s->slots_n;
    s->slots[at] = n + 1;
    s->slots_used++;
}

/* Called when position `n` has got another key. */
static void update_index(struct config_set *s, int32_t n)
{
    if (s->slots && s->slots_used < s->slots_n / 2) {
        index_pair(s, n);
    } else if (s->slots || s->n > UNINDEXED_MAX) {
        s->slots_n = 4 * (size_t)s->n + 1;
        s->slots = arena_array(s->a, s->slots_n, sizeof(*s->slots));
        s->slots_used = 0;
        for (int32_t i = 0; i < s->n; i++)
            index_pair(s, i);
    }
}

/* s->n if the key is absent. */
static int32_t find_key(const struct config_set *s, struct str key)
{
    int32_t n = 0;

    if (!s->slots) {
        while (n < s->n && !str_eq(s->v[n].key, key))
            n++;
        return n;
    }
    for (size_t at = first_slot(s, key); s->slots[at]; at = (at + 1) % s->slots_n) {
        n = s->slots[at] - 1;
        if (n < s->n && str_eq(s->v[n].key, key))
            return n;
    }
    return s->n;
}

void config_set_put(struct config_set *s, struct str key, struct str value)
{
    int32_t n;

    key = str_of(arena_text(s->a, key)); /* up to a NUL, as it is stored */
    n = find_key(s, key);
    if (!value.p) {
        if (n < s->n)
            s->v[n] = s->v[--s->n];
        if (n < s->n)
            update_index(s, n);
        return;
    }
    INVARIANT(n < s->capacity);
    s->v[n] = (struct config_pair_of){ key, str_of(arena_text(s->a, value)) };
    if (n == s->n)
        update_index(s, s->n++);
}

const char *config_set_get(const struct config_set *s, const char *key)
{
    int32_t n = find_key(s, str_of(key));

    return n < s->n ? s->v[n].value.p : NULL;
}

/* The next item of `*list`; false when it is used up. */
static bool next(struct str *list, struct str *ret)
{
    const char *comma;

    if (!list->n)
        return false;
    comma = memchr(list->p, ',', list->n);
    *ret = str_make(list->p, comma ? (size_t)(comma - list->p) : list->n);
    *list = comma ? str_make(comma + 1, list->n - ret->n - 1) : str_make(list->p, 0);
    return true;
}

/* False if it was there already. */
static bool add_item(struct map *items, struct str item)
{
    return !map_set(items, item.p, item.n, items);
}

static void put_item(struct buf *b, struct str item)
{
    if (b->n)
        buf_put_u8(b, ',');
    buf_put(b, item.p, item.n);
}

static const char *text_of(struct arena *a, const struct buf *b)
{
    return arena_text(a, str_make(b->p ? (const char *)b->p : "", b->n));
}

const char *config_list_append(struct arena *a, const char *list, struct str items)
{
    struct str old = str_of(list), item;
    struct map listed = { 0 };
    OWNED_BUF b = { 0 };

    while (next(&old, &item)) {
        if (!item.n)
            continue;
        (void)add_item(&listed, item);
        put_item(&b, item);
    }
    while (next(&items, &item))
        if (!item.n || add_item(&listed, item))
            put_item(&b, item);
    map_done(&listed);
    return text_of(a, &b);
}

const char *config_list_subtract(struct arena *a, const char *list, struct str items)
{
    struct str old = str_of(list), item;
    struct map unwanted = { 0 };
    OWNED_BUF b = { 0 };

    while (next(&items, &item))
        (void)add_item(&unwanted, item);
    while (next(&old, &item))
        if (item.n && !map_get_str(&unwanted, item))
            put_item(&b, item);
    map_done(&unwanted);
    return text_of(a, &b);
}

void config_mark_twice(struct config_named *v, int32_t n)
{
    struct map seen = { 0 };

    for (int32_t i = 0; i < n; i++) {
        struct config_named *first;
        OWNED_BUF b = { 0 };

        buf_put_u8(&b, (uint8_t)v[i].type);
        buf_put(&b, v[i].name.p, v[i].name.n);
        first = map_get(&seen, b.p, b.n);
        v[i].twice = first;
        if (first)
            first->twice = true;
        else
            map_set(&seen, b.p, b.n, &v[i]);
    }
    map_done(&seen);
}

struct str config_key_twice(const struct str *keys, int32_t n)
{
    struct map seen = { 0 };
    struct str found = { 0 };

    for (int32_t i = 0; i < n && !found.p; i++)
        if (map_set(&seen, keys[i].p ? keys[i].p : "", keys[i].n, &seen))
            found = keys[i];
    map_done(&seen);
    return found;
}

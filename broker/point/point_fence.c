#include "broker/point/point_fence.h"

#include "common/mem.h"

enum { FENCE_BYTES_MAX = 1024 };

static char *print_fence(const struct point_owner *o)
{
    return mem_printf("%s %lld %s\n", uuid_print(&o->id).text, (long long)o->source_number, o->cluster_id);
}

static err_t read_fence(const struct point_place *at, const struct point_listing *l,
                        char ret[FENCE_BYTES_MAX + 1], struct why *reterr)
{
    size_t n = l->fence_bytes < FENCE_BYTES_MAX ? (size_t)l->fence_bytes : FENCE_BYTES_MAX;
    struct remote_key key = point_print_fence_key(&at->store_id, l->fence_era);

    ret[n] = '\0';
    return n ? object_get(at->store, key.text, 0, (uint8_t *)ret, n, reterr) : ERR_OK;
}

/* The fence is read every time, because a store without conditional writes lets a rival replace it. */
err_t point_check_fence(const struct point_place *at, const struct point_owner *o, struct point_listing *ret,
                        struct why *reterr)
{
    OWNED_MEM char *own = print_fence(o);
    char found[FENCE_BYTES_MAX + 1];
    err_t e = point_scan(at, ret, reterr);

    if (e || !ret->fence_era || ret->fence_era < o->era)
        return e;
    if (ret->fence_era > o->era)
        return why(reterr, ERR_CONFLICT, POINT_SUPERSEDED);
    e = read_fence(at, ret, found, reterr);
    if (e || strcmp(found, own) == 0)
        return e;
    return why(reterr, ERR_CONFLICT,
               "another cluster has been restored from the same objects, according to %s; stop this one",
               point_print_fence_key(&at->store_id, o->era).text);
}

err_t point_claim_folder(const struct point_place *at, const struct point_owner *o, struct point_listing *ret,
                         struct why *reterr)
{
    OWNED_MEM char *own = print_fence(o);
    err_t e = point_check_fence(at, o, ret, reterr);

    if (e || ret->fence_era == o->era)
        return e;
    e = object_put_new_bytes(at->store, point_print_fence_key(&at->store_id, o->era).text,
                             slice_make(own, strlen(own)), reterr);
    return e && e != ERR_EXISTS ? e : point_check_fence(at, o, ret, reterr);
}

err_t point_is_claimed_for(const struct point_place *at, const struct point_listing *l,
                           const struct point_owner *o, bool *ret, struct why *reterr)
{
    OWNED_MEM char *own = print_fence(o);
    char found[FENCE_BYTES_MAX + 1];
    err_t e = read_fence(at, l, found, reterr);
    const char *after_id = e ? NULL : strchr(found, ' ');

    *ret = after_id && strcmp(after_id, strchr(own, ' ')) == 0;
    return e;
}

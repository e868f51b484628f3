/* point_io - writes, reads, lists and deletes restore points and packs.
 *
 * Every function blocks, and runs on any thread. Errors are as in broker/tier/remote_io.h. */
#ifndef KLAMM_BROKER_POINT_POINT_IO_H
#define KLAMM_BROKER_POINT_POINT_IO_H

#include "api/objects/object_store.h"
#include "broker/point/point_format.h"

/* The pointers are borrowed. */
struct point_place {
    struct object_store *store;
    const uint8_t *data_key; /* NULL: objects are not encrypted */
    struct uuid store_id;
};

/* Both encrypt `contents` in place, so a failed call cannot be repeated. */
err_t point_store_pack(const struct point_place *at, const struct pack_ref *ref, struct buf *contents,
                       struct why *reterr);
err_t point_store(const struct point_place *at, const struct point_name *name, struct buf *contents,
                  struct why *reterr);

int64_t pack_get_object_bytes(const struct pack_ref *ref);

/* The contents lie in `memory`, which is cleared first. */
err_t point_load_pack(const struct point_place *at, const struct pack_ref *ref, struct buf *memory,
                      struct slice *ret, struct why *reterr);
/* `object_bytes` is from a listing. */
err_t point_load(const struct point_place *at, const struct point_name *name, int64_t object_bytes,
                 struct buf *memory, struct slice *ret, struct why *reterr);

struct point_entry {
    struct point_name name;
    int64_t bytes; /* of the object, for point_open */
    bool is_kept;  /* it belongs to the history; only the newest point can lack this */
    int64_t keep_bytes;
};

/* As point_store and point_load. */
err_t point_store_keep(const struct point_place *at, const struct point_name *name, struct buf *contents,
                       struct why *reterr);
err_t point_load_keep(const struct point_place *at, const struct point_entry *x, struct buf *memory,
                      struct slice *ret, struct why *reterr);
err_t point_find_keep(const struct point_place *at, const struct point_name *name, bool *ret_exists,
                      struct why *reterr);
/* Takes the point out of the history. */
err_t point_delete_keep(const struct point_place *at, const struct point_name *name, struct why *reterr);

/* One listing of the points' folder. The zero struct is empty. */
struct point_listing {
    /* The points that can be restored, newest first: the newest one, and those of the history. */
    struct point_entry *v;
    size_t n;
    uint64_t kept_digest;           /* identifies the set of kept points; 0 if there are none */
    int64_t fence_era, fence_bytes; /* of the highest fence (point_fence.h); 0 if there is none */
};

/* Replaces `ret`, which is empty after an error. */
err_t point_scan(const struct point_place *at, struct point_listing *ret, struct why *reterr);
void point_listing_done(struct point_listing *l);
/* Only the points of such a listing. The caller frees `ret` with mem_free. */
err_t point_list(const struct point_place *at, struct point_entry **ret, size_t *ret_n, struct why *reterr);

struct point_cleanup {
    int64_t point_number, pack_number; /* objects with lower numbers are deleted */
    int64_t first_pack_number;         /* packs with lower numbers are not even listed */
    bool (*spares_point)(const void *ctx, const struct point_name *name);
    bool (*spares_pack)(const void *ctx, const struct pack_ref *ref);
    const void *ctx;
};

/* Deletes points, their keep markers, and packs. */
err_t point_delete_older(const struct point_place *at, const struct point_cleanup *c, struct why *reterr);

#endif

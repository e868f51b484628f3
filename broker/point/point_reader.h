/* point_reader - opens a restore point, and finds the packs and segment objects that hold each partition.
 *
 * Everything that restores, checks or copies a point uses this module, so that all reach the same verdict.
 *
 * Every function blocks, and only reads from the store. Errors are as in broker/tier/remote_io.h. An object
 * that is missing or damaged is an error only if it is the point or its metadata. */
#ifndef KLAMM_BROKER_POINT_POINT_READER_H
#define KLAMM_BROKER_POINT_POINT_READER_H

#include "broker/metadata/image.h"
#include "broker/point/point_io.h"
#include "broker/tier/remote_io.h"
#include "common/map.h"

/* The packs of one broker. */
struct point_source {
    struct pack_ref *packs; /* oldest first; only the last one if that cannot be read */
    uint32_t packs_n;
    struct why damage; /* of the first pack that was found missing or damaged; empty if none was */
};

struct point_partition {
    const struct topic_state *topic;
    int32_t index;
    bool is_tiered;              /* otherwise its objects are a copy (broker/tier/copy_core.h) */
    struct point_source *source; /* NULL if its position is unknown */
    struct pack_position position;
};

struct point_reader {
    struct point_place place;
    struct point_name name;
    bool is_kept; /* it belongs to the history, so later deletions and rewrites do not apply to it */
    struct point point;
    struct image *image;
    struct point_partition *partitions; /* in the image's order */
    size_t partitions_n;
    struct point_source *sources; /* point.packs_n of them, after point_load_positions */
    struct point_source no_packs; /* of the partitions that were still being restored, and so are empty */
    struct map first_partitions;  /* by topic ID */
    struct arena arena;
};

/* Loads the point and its metadata. `object_bytes` is the point's size in a listing. */
err_t point_open(const struct point_place *at, const struct point_name *name, int64_t object_bytes,
                 struct point_reader **ret, struct why *reterr);
/* point_open, and then point_load_positions. `ret` is NULL after an error. */
err_t point_open_entry(const struct point_place *at, const struct point_entry *x, struct point_reader **ret,
                       struct why *reterr);
/* A reader without a point, for partitions that have only segment objects. `records` are as in a metadata
 * pack. Its name is zero, and no partition has a position. */
err_t point_open_metadata(const struct point_place *at, struct slice records, struct point_reader **ret,
                          struct why *reterr);
/* Accepts NULL, and returns NULL. */
struct point_reader *point_close(struct point_reader *r);

/* Reads each broker's last pack. */
err_t point_load_positions(struct point_reader *r, struct why *reterr);
/* NULL if the point's metadata lacks the partition. */
struct point_partition *point_find_partition(const struct point_reader *r, const struct uuid *topic_id,
                                             int32_t index);
/* Where the segment objects of `p` are. */
struct remote_place point_find_place(const struct point_reader *r, const struct point_partition *p);
/* Sets the position of a partition that has none from a listing: it ends with its last object. */
err_t point_guess_position(const struct point_reader *r, struct point_partition *p, struct why *reterr);
/* Says why the records of `p` from `offset` on cannot be read from packs, and returns ERR_CORRUPT. */
err_t point_explain_gap(const struct point_reader *r, const struct point_partition *p, int64_t offset,
                        struct why *reterr);

/* May change the batches. An error ends the visit. */
typedef err_t (*point_extent_fn)(void *ctx, struct point_partition *p, const struct pack_extent *x,
                                 uint8_t *batches, struct why *reterr);

/* Visits the extents of the source's partitions, oldest first. Extents can overlap each other, and the
 * offsets outside floor and end. Skips a pack that is missing or damaged. */
err_t point_visit_extents(struct point_reader *r, struct point_source *source, point_extent_fn visit,
                          void *ctx, struct why *reterr);

/* The records from `from` to `to`, and the object that holds them. */
struct point_piece {
    int64_t from, to;
    bool is_missing;
    struct remote_segment object;
};

/* The segment objects of one partition. The zero struct is empty. */
struct point_objects {
    struct remote_place place;
    int64_t start;              /* the position's, or higher if a start marker shows a later deletion */
    struct point_piece *pieces; /* cover the offsets from `start` to the floor, in order */
    size_t pieces_n;
    struct remote_state state; /* tiered: at the end of the last piece that is not missing */
    struct why damage;         /* explains a missing piece; empty if there is none */
};

/* Lists the folder of `p`, which has a position. Of the objects it reads only the state of the last one. */
err_t point_select_objects(const struct point_reader *r, const struct point_partition *p,
                           struct point_objects *ret, struct why *reterr);
void point_objects_done(struct point_objects *o);

static inline bool point_is_restoring(const struct point_partition *p)
{
    return p->topic->partitions[p->index].leader_recovery == LEADER_RESTORING;
}

#endif

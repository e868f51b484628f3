/* backup_internal - shared by the shells in this folder. */
#ifndef KLAMM_BROKER_BACKUP_BACKUP_INTERNAL_H
#define KLAMM_BROKER_BACKUP_BACKUP_INTERNAL_H

#include "broker/backup/backup.h"
#include "broker/backup/cut.h"
#include "broker/backup/schedule.h"
#include "broker/point/point_io.h"
#include "broker/tiering/tiering_internal.h"

enum {
    /* A pack is written again after this many points even if nothing has changed, because it keeps all later
     * packs from being deleted. */
    PACK_REFRESH_POINTS = 90,
};

struct backup {
    struct broker *b;
    struct jobs *pool;
    bool is_stopping;
    struct member *member;
    struct director *director;
    struct pack_scrub *pack_scrub;
    struct point_scrub *point_scrub;
    /* The last point that this broker has stored, and its pack of metadata. */
    int64_t metadata_point_number;
    struct pack_ref metadata;
    bool is_metadata_suspect; /* the next round must not reuse a metadata pack */
};

/* False until the controller has chosen the store ID. */
bool backup_find_place(const struct backup *k, struct point_place *ret);
/* `j` has `run` and `done`. */
void backup_submit_job(struct backup *k, struct job *j);

/* --- messages.c --- */

void backup_encode_request(const struct cut_request *q, struct arena *a,
                           struct kf_write_txn_markers_request *ret);
/* The status is CUT_UNREACHABLE if `m` is NULL or not a reply. */
struct cut_reply backup_decode_reply(const struct kf_write_txn_markers_response *m);

/* --- member.c --- */

struct member *member_new(struct backup *k);
/* After the pool. */
void member_free(struct member *m);
struct cut_reply member_handle(struct member *m, const struct cut_request *q);
struct packer *member_get_packer(const struct member *m);

/* --- packer.c: stores one member's records for a round --- */

struct packer;

struct packer *packer_new(struct backup *k);
/* After the pool. */
void packer_free(struct packer *p);
/* Stores the records up to the `n` positions, whose partitions are pinned. The positions are updated if log
 * starts rise, and must stay valid while it is busy. Unpins the partitions at the end. */
void packer_begin(struct packer *p, int64_t number, struct pack_position *positions, size_t n);
/* CUT_PENDING while it is busy. After CUT_OK, sets the reply's pack and oldest number. */
enum cut_status packer_get_result(const struct packer *p, struct cut_reply *ret);
/* Appends the pack_ref of each stored pack that the newest point needs from this broker. */
void packer_collect_chain(const struct packer *p, struct buf *ret);
/* The next round refers to no earlier pack, and so stores all their records again. */
void packer_discard_chain(struct packer *p);

/* The partition of a position, or NULL unless this broker still leads it in that epoch. */
struct tier_partition *backup_find_partition(const struct broker *b, const struct pack_position *x);
void backup_unpin(const struct broker *b, const struct pack_position *positions, size_t n);

/* --- director.c --- */

struct director *director_new(struct backup *k);
/* After the pool. */
void director_free(struct director *d);
struct schedule director_read_schedule(const struct broker *b);

/* --- pack_scrub.c and point_scrub.c: the scrub (broker/tiering/tiering_scrub.h) of packs and points --- */

struct pack_scrub *pack_scrub_new(struct backup *k);
struct point_scrub *point_scrub_new(struct backup *k);
/* Both after the pool. */
void pack_scrub_free(struct pack_scrub *s);
void point_scrub_free(struct point_scrub *s);

#endif

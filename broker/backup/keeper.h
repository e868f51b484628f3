/* keeper - the director's work in the store, other than storing a point: the fence, the history, the
 * comparison of consecutive points, and the cleanup.
 *
 * Every function blocks. They run on any thread, one at a time. */
#ifndef KLAMM_BROKER_BACKUP_KEEPER_H
#define KLAMM_BROKER_BACKUP_KEEPER_H

#include "broker/backup/schedule.h"
#include "broker/point/point_fence.h"

/* The zero struct knows nothing. The caller sets the first group before each round. */
struct keeper {
    struct point_place place;
    struct point_owner owner;
    struct schedule schedule;
    int64_t metadata_offset; /* as in struct point */
    int64_t point_base;      /* TIERING_POINT_BASE */
    bool is_restored_partly;
    bool may_keep; /* all brokers spare the objects of kept points */

    struct point_listing listing;
    struct point_history history;
    struct point_name keepable;  /* the last point that it has stored while `may_keep` was set */
    struct point_name own;       /* the last point that it has stored */
    int64_t cleaned_pack_number; /* the packs below it are deleted or kept */
};

/* The partitions whose end is lower in a point than in its predecessor. */
struct regression {
    size_t partitions_n;
    struct why first; /* the first of them, with both offsets */
    bool is_kept;     /* the predecessor */
};

void keeper_done(struct keeper *k);
/* The newest point of the last listing. Its number is 0 if there is none. */
struct point_name keeper_get_newest(const struct keeper *k);

/* Before each round: lists the points, and keeps the newest if that is due. ERR_CONFLICT if the folder
 * belongs to another cluster. */
err_t keeper_inspect(struct keeper *k, struct why *reterr);
/* Whether keeper_claim must precede the round's first write. */
bool keeper_must_claim(const struct keeper *k);
err_t keeper_claim(struct keeper *k, struct why *reterr);
/* Before `next` is stored: compares it with the newest point, and keeps that if `next` lacks records.
 * A deleted topic counts only while the history is on. */
err_t keeper_compare(struct keeper *k, const struct point *next, struct regression *ret, struct why *reterr);
void keeper_note_stored(struct keeper *k, const struct point_name *name);
/* Deletes the expired points, and the points and packs below these numbers that are not kept. Does nothing if
 * another director has stored a newer point. */
err_t keeper_clean(struct keeper *k, int64_t point_number, int64_t pack_number, struct why *reterr);

#endif

/* tiering_scrub - finds the objects that are missing or damaged, has them replaced, and reports the rest.
 *
 *   a check, every klamm.remote.scrub.check.interval.ms
 *       lists the folder of the partition that was listed longest ago. If an object has vanished, the broker
 *       lists all partitions that it leads.
 *   a read of every object, once in klamm.remote.scrub.interval.ms
 *       by the partition's leader, at the time that broker/tier/losses.h assigns to the object
 *   a verification (SIGUSR1)
 *       lists and reads everything now
 *
 * A leader stores a *suspect marker* for each loss, and deletes it when the loss has ended. Every broker
 * lists the markers in each check. Followers thus learn which records to upload again, and the next leader
 * what to report. A marker only causes a check of its range; it is never taken as a finding.
 *
 * Owned by the reactor. */
#ifndef KLAMM_BROKER_TIERING_TIERING_SCRUB_H
#define KLAMM_BROKER_TIERING_TIERING_SCRUB_H

#include "broker/tier/losses.h"
#include "common/err.h"
#include "common/list.h"

struct metrics;
struct tier_partition;
struct tiering;

enum tier_verify_state { TIER_NOT_VERIFYING, TIER_VERIFY_LISTING, TIER_VERIFY_READING };

/* tier_partition.scrub. The catalogs of ranges have only offsets. */
struct tier_scrub_state {
    struct losses losses;
    struct catalog unread; /* taken from the end, after they have been read */
    struct list queued;    /* while there are any */
    int64_t due_ms;        /* the objects that were due before this wall-clock time have been queued */
    enum tier_verify_state verify;
    struct catalog marked;    /* ranges: the markers in the last listing */
    struct catalog listed;    /* the same, while a new listing is distributed */
    struct catalog unchecked; /* ranges of new markers, which are checked after the next listing */
    struct catalog unmarked;  /* ranges that a follower is to mark */
    int64_t reviewed_start;
    int64_t reupload_end; /* a leader uploads the records below it again without waiting for more */
    int64_t awaited_end;  /* the local records below it are to be compared with their objects */
    int64_t recheck_ms, recheck_pause_ms;
    bool is_listed;      /* since the last review */
    bool has_seen_gap;   /* in the previous listing */
    bool has_new_damage; /* since the last review */
    bool has_reported;   /* a loss, and not yet its end */
    bool owes_rewrite;   /* of a copy, once it is complete again */
};

/* What broker/backup finds in packs or in restore points. */
struct tier_backup_scrub {
    int64_t lost_n;
    struct why reason; /* of the first loss */
    bool is_verifying; /* set by a verification; cleared when this part has ended */
    bool is_due;       /* objects have vanished, so this part is to be checked soon */
};

enum { TIER_SCRUB_PACKS, TIER_SCRUB_POINTS, TIER_SCRUB_BACKUPS };

/* --- tiering_scrub.c --- */

struct tier_scrub *tier_scrub_new(struct tiering *all);
/* After the partitions have been forgotten. */
void tier_scrub_free(struct tier_scrub *s);
void tier_scrub_configure(struct tier_scrub *s);
/* Queues a read of `object`. Urgent reads precede those of other partitions. */
void tier_queue_read(struct tier_partition *t, const struct remote_segment *object, bool is_urgent);
/* Queues all needed objects for a verification. */
void tier_queue_verification(struct tier_partition *t);
void tier_abandon_verification(struct tier_partition *t);
/* How long the next read of the scrub has to wait for its rate. */
int64_t tier_find_scrub_pause_ms(struct tiering *all);
/* For reads by broker/backup: `read_bytes` were read, and `unread_bytes` could not be. */
void tier_charge_scrub(struct tiering *all, int64_t read_bytes, int64_t unread_bytes);
void tier_put_scrub_metrics(const struct tiering *all, struct metrics *m);

/* --- tiering_check.c --- */

struct tier_check *tier_check_new(struct tiering *all);
/* After the pools. */
void tier_check_free(struct tier_check *c);
/* Brings the next check forward. */
void tier_check_soon(struct tier_check *c);
/* An object has vanished, so others may have too. */
void tier_suspect_store(struct tiering *all);

/* --- tiering_losses.c --- */

/* The partition has a log. */
struct loss_view tier_make_loss_view(const struct tier_partition *t);
/* Before `listed`, a whole listing, replaces the catalog. */
void tier_compare_listing(struct tier_partition *t, const struct catalog *listed);
/* Before each decision: updates and reports the losses, and begins their repair. */
void tier_review_losses(struct tier_partition *t);
/* The result of reading `object`, for the scrub or for a client. An outage is ignored. */
void tier_note_read(struct tier_partition *t, const struct remote_segment *object, err_t e,
                    const struct why *reason);
/* No object holds `offset`, which a client has asked for. */
void tier_note_unreadable(struct tier_partition *t, int64_t offset);
/* Checks known losses again, at growing intervals. */
void tier_recheck_losses(struct tier_partition *t);
/* Replaces the known markers with t->scrub.listed. */
void tier_note_markers(struct tier_partition *t);
/* Appends the ranges of the markers that this replica is to store and to delete. */
void tier_plan_markers(struct tier_partition *t, struct catalog *ret_new, struct catalog *ret_old);
/* After t->led_epoch has changed. */
void tier_reset_losses(struct tier_partition *t);
void tier_scrub_state_done(struct tier_scrub_state *s);

#endif

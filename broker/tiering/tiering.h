/* tiering - the shell of tiered storage (KIP-405): performs what broker/tier/tier_core.h decides.
 *
 * Requests to the object store run on four pools of threads, for uploads, reads, the other tasks of leaders,
 * and the tasks of followers. A slow store thus never delays the reactor, and reads never wait for uploads.
 * broker/tier/README.md describes the design.
 *
 * Owned by the reactor. broker.tiering is NULL if no store is configured; the functions then do nothing. */
#ifndef KLAMM_BROKER_TIERING_TIERING_H
#define KLAMM_BROKER_TIERING_TIERING_H

#include "broker/replica/replicas.h"

struct broker;
struct metrics;
struct scrub_progress;

/* Sets b->tiering if a store is configured. Sends no request. `ask_uploaded` asks the leader how far a
 * followed partition is uploaded, and passes any answer to tiering_note_uploaded. */
err_t tiering_start(struct broker *b, void (*ask_uploaded)(struct partition *p), struct why *reterr);
/* Abandons the requests that are running. Before the logs are closed. */
void tiering_stop(struct broker *b);
/* Applies the broker's dynamic properties. */
void tiering_configure(struct broker *b);

/* The partition's role or configuration may have changed. */
void tiering_update(struct broker *b, struct partition *p);
/* The replica is about to be deleted. Its objects stay. */
void tiering_forget(struct partition *p);
/* After log_retain, which may have kept segments that are not confirmed yet. */
void tiering_note_retention(struct partition *p);
/* A topic may have been deleted, or may have disabled tiering. */
void tiering_note_removal(struct broker *b);

/* The offset after the last uploaded record of a tiered partition that this broker leads. False while that is
 * unknown. */
bool tiering_find_uploaded(struct partition *p, int64_t *ret);
/* The offset at which a follower may restart its log, and so rely on the objects for all earlier records. A
 * call starts the check of those objects. False until it has ended; the follower is to ask again. */
bool tiering_find_restart(struct partition *p, int64_t *ret);
/* The leader has reported that offset to a follower. */
void tiering_note_uploaded(struct partition *p, int64_t end);
/* Whether the replica keeps records because an object disagrees with them and is not replaced yet. */
bool tiering_differs_from_store(const struct partition *p);
/* Whether a follower with an empty log is to skip all that is uploaded. */
bool tiering_skips_uploaded(const struct broker *b);
/* Whether a follower that fetches at `offset`, with `last_epoch` below it, must restart its log after the
 * uploaded records. Followers never read remote records. */
bool tiering_must_bootstrap(const struct broker *b, struct partition *p, int64_t offset, int32_t last_epoch);
/* Whether the end of `epoch` is unknown until lost leader epochs have been read from the store. */
bool tiering_awaits_epoch(const struct partition *p, int32_t epoch);

/* Lowers the last stable offset of a backed-up partition to the offset below which it may be compacted. */
int64_t tiering_limit_compaction(const struct partition *p, int64_t stable);

/* Begins to list and read all objects that this broker is responsible for (tiering_scrub.h). */
void tiering_verify(struct broker *b);
/* Adds the progress of the running or last such verification. */
void tiering_add_verification(const struct broker *b, struct scrub_progress *total);
/* The missing ranges and damaged objects of a partition that this broker leads. Describes the first one. */
int64_t tiering_count_lost_objects(const struct partition *p, struct why *ret_first);
/* The same for this broker's packs, and for the restore points of the history. */
int64_t tiering_count_lost_backups(const struct broker *b, struct why *ret_first);

/* One step of the page. */
void tiering_metrics(const struct broker *b, struct metrics *m);
/* The gauges of BrokerTopicMetrics, in steps of their own. */
void tiering_topic_metrics(const struct broker *b, bool by_topic, struct metrics *m);

#endif

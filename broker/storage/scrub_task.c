#include "broker/storage/scrub_task.h"

#include "broker/log/trust.h"
#include "broker/server/broker.h"
#include "broker/storage/cleaned.h"
#include "broker/storage/cleaning.h"
#include "broker/server/directories_failure.h"
#include "broker/server/housekeeping.h"
#include "broker/server/producers.h"
#include "broker/server/replica_events.h"
#include "common/log.h"

enum { PEER_ATTEMPTS = 3 };

struct partition *scrub_find_partition(const struct broker *b, const struct partition_key *key)
{
    struct partition *p = topic_partition(replicas_topic_by_id(&b->replicas, &key->topic_id), key->index);

    return p && p->log && !p->unreadable && !log_broken(p->log) ? p : NULL;
}

static struct partition *find_owner(const struct scrub_task *t, const struct broker *b)
{
    struct partition *p = scrub_find_partition(b, &t->key);

    return p && log_has_segment(p->log, t->segment, &t->job.segment) ? p : NULL;
}

bool scrub_task_is_obsolete(const struct scrub_task *t, const struct broker *b)
{
    return !find_owner(t, b);
}

/* Eligible replicas come first. */
static void add_peers(struct scrub_job *job, const struct broker *b, const struct partition *p)
{
    const struct partition_state *s = image_partition(b->image, str_of(p->topic->name), p->index);

    job->replicas_n = s ? (unsigned)s->replicas_n : 1;
    job->is_replicated = job->replicas_n > 1;
    for (int round = 0; s && round < 2; round++)
        for (int32_t i = 0; i < s->replicas_n; i++) {
            int32_t id = s->replicas[i];
            bool is_eligible = ids_has(s->isr, s->isr_n, id) || ids_has(s->elr, s->elr_n, id);
            const struct broker_registration *broker = image_broker(b->image, id);
            const struct endpoint *to = broker_endpoint(broker, b->config->inter_broker_listener);

            if (id != b->config->node_id && to && !broker->fenced && is_eligible == !round)
                scrub_peers_add(job->peers, to->host, to->port, is_eligible);
        }
}

/* Only Apache Kafka's compaction removes a segment's last batch, and it never runs in a managed cluster. */
static bool keeps_last_batch(struct broker *b, struct partition *p, const struct segment *s)
{
    return config_is_managed(b->config) || log_is_lost_head(p->log, s) ||
           s->next >= cleaned_of(b->cleaned, p)->first_dirty;
}

err_t scrub_task_begin(struct scrub_task *t, struct broker *b, struct partition *p, struct segment *s,
                       struct scrub_links *links)
{
    err_t producers = producers_ready(p); /* completes the transaction indexes after a crash */
    struct segment_facts facts;

    if (producers == ERR_BUSY || log_describe_segment(p->log, s, &facts))
        return ERR_BUSY;
    t->key = (struct partition_key){ p->topic->id, p->index };
    t->segment = segment_ref(s);
    t->job = (struct scrub_job){
        .dir = mem_strdup(log_path(p->log)), .segment = facts, .epochs = log_copy_epochs(p->log),
        .peers = scrub_peers_new(links, p->topic->name, &p->topic->id, p->index),
        .high_watermark = partition_high_watermark(p), .leader_epoch = p->leader_epoch,
        .log_start = log_local_start_offset(p->log),
        .index_interval = p->topic->config.index_interval_bytes,
        .compacted = p->topic->config.compact, .checks_aborted = !producers,
        .compares_all = s->trust.compares_all, .is_lost_head = log_is_lost_head(p->log, s),
        .keeps_last_batch = keeps_last_batch(b, p, s),
    };
    add_peers(&t->job, b, p);
    return ERR_OK;
}

void scrub_task_end(struct scrub_task *t)
{
    if (!t->segment)
        return;
    segment_unref(t->segment);
    mem_free(t->job.dir);
    epochs_done(&t->job.epochs);
    epochs_done(&t->job.findings.epochs);
    buf_done(&t->job.output.aborted);
    scrub_peers_free(t->job.peers);
    *t = (struct scrub_task){ 0 };
}

static void set_health(struct partition *p, struct segment *s, const struct scrub_findings *found,
                       enum segment_health health)
{
    bool is_good = health == SEGMENT_GOOD;

    s->trust = (struct segment_trust){
        .health = health, .bytes = is_good ? 0 : s->size, .end = is_good ? 0 : s->next,
        .open_since = found->open_since, .has_open_transaction = found->open_since >= 0,
        .lacks_tail = !is_good && found->lacks_tail, .differs = found->differs,
        .has_gaps = is_good && found->has_gaps, .lacks_snapshot = found->lacks_snapshot,
        .attempts = is_good ? 0 : s->trust.attempts, .reported = !is_good && s->trust.reported,
    };
    partition_touched(p); /* fetches may be waiting */
}

static void correct_epochs(const struct scrub_task *t, struct broker *b, struct partition *p)
{
    err_t e = log_correct_epochs(p->log, t->job.segment.base, t->job.segment.next, &t->job.findings.epochs);

    directories_suspect(b, p, e);
}

/* Leaves the segment as it is. Valid batches of another log must not be served at all. */
static enum scrub_outcome keep_damaged(struct scrub_task *t, struct broker *b, struct partition *p, err_t e)
{
    const struct scrub_findings *found = &t->job.findings;

    set_health(p, t->segment, found, found->foreign ? SEGMENT_SUSPECT : SEGMENT_DAMAGED);
    if (!t->segment->trust.reported)
        replica_status_event(b, p, REPLICA_DAMAGED, "%s; not repaired: %s",
                             found->reason.text[0] ? found->reason.text : "a segment cannot be read",
                             e == ERR_UNREACHABLE || e == ERR_CONFLICT
                                 ? "no other replica can supply the records" : err_text(e));
    t->segment->trust.reported = true;
    return t->job.is_replicated || !found->bad_records ? SCRUB_NEEDS_RETRY : SCRUB_DONE;
}

static enum scrub_outcome give_up_head(struct scrub_task *t, struct broker *b, struct partition *p)
{
    const struct segment_facts *lost = &t->job.segment;

    replica_status_event(b, p, REPLICA_DAMAGED,
                         "the segments with the offsets %lld to %lld are missing, and no other replica has "
                         "them; the log now starts after them",
                         (long long)lost->base, (long long)lost->next - 1);
    set_health(p, t->segment, &t->job.findings, SEGMENT_GOOD);
    directories_suspect(b, p, log_raise_start(p->log, lost->next));
    house_checkpoint(b->house);
    return SCRUB_DONE;
}

/* A reader has seen an error that the scrub has not, unless it was a gap that is now known to be harmless. */
static bool is_still_suspect(const struct scrub_task *t)
{
    const struct segment_trust *trust = &t->segment->trust;
    bool is_explained = t->job.findings.has_gaps && !t->job.compacted && !trust->has_gaps;

    return trust->health == SEGMENT_SUSPECT && !is_explained;
}

enum scrub_outcome scrub_task_checked(struct scrub_task *t, struct broker *b, err_t e)
{
    struct scrub_findings *found = &t->job.findings;
    struct partition *p = find_owner(t, b);
    struct segment *s = t->segment;

    if (!p || e == ERR_CLOSED || e == ERR_NOMEM)
        return SCRUB_DONE;
    if (e) {
        found->bad_records = true;
        (void)why(&found->reason, e, "segment %lld cannot be read: %s", (long long)s->base, err_text(e));
        if (e == ERR_NOT_FOUND && directories_replace(b, p, DAMAGE_FOREIGN, 0))
            return SCRUB_DONE;
        return keep_damaged(t, b, p, e);
    }
    /* A higher log start would reset the position of consumers, which compaction must not do. */
    if (!found->bad_records && t->job.is_lost_head && !found->is_gap_compacted)
        return give_up_head(t, b, p);
    /* Rebuilding the indexes would erase the only local sign that the batches are another log's. */
    if (found->contradicted && !found->compared_bytes && !found->bad_records && t->job.is_replicated &&
        s->trust.attempts++ < PEER_ATTEMPTS) {
        set_health(p, s, found, SEGMENT_SUSPECT);
        return SCRUB_NEEDS_RETRY;
    }
    if (found->bad_records || found->foreign || found->bad_indexes || is_still_suspect(t)) {
        set_health(p, s, found, s->trust.health == SEGMENT_DAMAGED && !found->foreign ? SEGMENT_DAMAGED
                                                                                      : SEGMENT_SUSPECT);
        return SCRUB_NEEDS_REWRITE;
    }
    if (found->differs && !s->trust.differs)
        replica_status_event(b, p, REPLICA_DIFFERS, "%s", found->reason.text);
    found->differs |= s->trust.differs && !t->job.compares_all; /* a sample does not refute it */
    set_health(p, s, found, SEGMENT_GOOD);
    s->trust.is_vouched = t->job.compares_all && found->compared_bytes && !found->uncompared_bytes &&
                          !found->has_unmatched && !found->differs;
    if (!found->bad_epochs || found->differs)
        return SCRUB_DONE;
    correct_epochs(t, b, p);
    replica_status_event(b, p, REPLICA_REPAIRED, "%s", found->reason.text);
    return SCRUB_REPAIRED;
}

err_t scrub_task_seal(struct scrub_task *t, struct broker *b)
{
    struct partition *p = find_owner(t, b);
    err_t e;

    if (!p)
        return ERR_CLOSED;
    if (t->job.findings.bad_records && !scrub_peers_count(t->job.peers))
        return ERR_UNREACHABLE;
    if (cleaning_is_busy_with(b, p))
        return ERR_BUSY;
    partition_finish_write(p);
    e = log_seal_for_rewrite(p->log, t->segment, age_now_ms(&b->age));
    if (!e)
        e = log_describe_segment(p->log, t->segment, &t->job.segment);
    t->job.high_watermark = partition_high_watermark(p);
    t->job.leader_epoch = p->leader_epoch;
    return e;
}

static enum scrub_outcome swap_in(struct scrub_task *t, struct broker *b, struct partition *p)
{
    const struct scrub_findings *found = &t->job.findings;
    struct segment *fresh = log_swap_rewritten(p->log, t->segment, t->job.output.size,
                                               &t->job.output.aborted);

    if (!fresh) {
        directories_suspect(b, p, ERR_IO);
        return SCRUB_DONE;
    }
    set_health(p, fresh, found, SEGMENT_GOOD);
    if (found->bad_epochs)
        correct_epochs(t, b, p);
    if (t->job.output.fetched_bytes)
        producers_note_repair(p, fresh->next);
    if (p->topic->config.compact)
        cleaned_of(b->cleaned, p)->damaged = false;
    house_sweep(b->house);
    replica_status_event(b, p, REPLICA_REPAIRED, "%s; %lld bytes fetched from other replicas",
                         found->reason.text[0] ? found->reason.text : "a segment did not match its indexes",
                         (long long)t->job.output.fetched_bytes);
    return SCRUB_REPAIRED;
}

enum scrub_outcome scrub_task_rewritten(struct scrub_task *t, struct broker *b, err_t e)
{
    struct partition *p = find_owner(t, b);

    if (!p && !e)
        scrub_discard(&t->job);
    if (!p || e == ERR_CLOSED)
        return SCRUB_DONE;
    if (e == ERR_NOMEM)
        return SCRUB_NEEDS_RETRY;
    if (!e)
        return swap_in(t, b, p);
    if (e == ERR_CONFLICT && directories_replace(b, p, DAMAGE_FOREIGN, 0))
        return SCRUB_DONE;
    /* Truncation needs no free space. */
    if (e == ERR_NO_SPACE && t->job.findings.bad_records && !t->job.findings.foreign &&
        directories_replace(b, p, DAMAGE_RECORDS, t->segment->base))
        return SCRUB_DONE;
    return keep_damaged(t, b, p, e);
}

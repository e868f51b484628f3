#include "broker/storage/directories.h"

#include "api/kafka/msg/assign_replicas_to_dirs.h"
#include "broker/log/trust.h"
#include "broker/metadata/record.h"
#include "broker/server/broker.h"
#include "broker/storage/cleaned.h"
#include "broker/storage/cleaning.h"
#include "broker/server/controller_link.h"
#include "broker/server/directories_internal.h"
#include "broker/server/flushing.h"
#include "broker/server/producers.h"
#include "broker/storage/repairing.h"
#include "broker/server/replica_events.h"
#include "broker/storage/scrubbing.h"
#include "common/invariant.h"
#include "common/log.h"

enum {
    CALL_MS_MAX = 10000,
    RETRY_MS = 500,
    REPLICAS_MAX = 2250, /* of one request, as Kafka's controllers take */
};

typedef struct kf_assign_replicas_to_dirs_request_directory_data directory_out;
typedef struct kf_assign_replicas_to_dirs_request_topic_data topic_out;
typedef struct kf_assign_replicas_to_dirs_response_directory_data directory_in;


static struct broker_dir *dir_by_id(struct broker *b, const struct uuid *id)
{
    for (unsigned i = 0; id && i < b->dirs_n; i++)
        if (uuid_eq(&b->dirs[i].meta.directory_id, id))
            return &b->dirs[i];
    return NULL;
}

/* --- where a replica lies --- */

static bool is_better(const struct broker_dir *d, const struct broker_dir *than)
{
    if (!than || d->cordoned != than->cordoned)
        return !than || than->cordoned;
    return d->replicas < than->replicas;
}

/* A cordoned one only when all are. */
static struct broker_dir *fewest(struct broker *b)
{
    struct broker_dir *best = NULL;

    for (unsigned i = 0; i < b->dirs_n; i++)
        if (!b->dirs[i].offline && is_better(&b->dirs[i], best))
            best = &b->dirs[i];
    return best;
}

static err_t open_in(struct broker *b, struct broker_dir *d, struct partition *p, bool create,
                     struct why *reterr)
{
    err_t e;

    if (d->offline)
        return create ? why(reterr, ERR_IO, "log directory %s is offline", log_dir_path(d->dir))
                      : ERR_NOT_FOUND;
    p->dir = d->dir;
    e = log_dir_open_partition(d->dir, str_of(p->topic->name), p->index, &p->topic->id,
                               &p->topic->config, create, &p->log, reterr);
    if (!e)
        d->replicas++;
    if (e == ERR_IO)
        directories_fail(b, d);
    return e;
}

/* As the controllers have it: not told yet, or lost. */
static bool nowhere(const struct uuid *assigned)
{
    static const struct uuid reserved_below = { { [15] = 100 } };

    return !assigned || memcmp(assigned, &reserved_below, sizeof(*assigned)) < 0;
}

/* A replica that was there before this process may lie in a directory that has been offline since: where
 * metadata names none, or one whose id cannot be read. */
static const struct broker_dir *may_lie_in(const struct broker *b, const struct partition_state *s,
                                           const struct uuid *assigned)
{
    for (unsigned i = 0; i < b->dirs_n && !b->published && s->partition_epoch > 0; i++)
        if (b->dirs[i].offline &&
            (nowhere(assigned) || uuid_is_zero(&b->dirs[i].meta.directory_id)))
            return &b->dirs[i];
    return NULL;
}

/* An empty log in place of a directory that vanished could lead, and the followers would truncate to it. */
static err_t check_not_missing(struct broker *b, struct partition *p, const struct partition_state *s,
                               struct why *reterr)
{
    struct log_dir_remains remains;

    for (unsigned i = 0; i < b->dirs_n && !b->published && s->partition_epoch > 0; i++) {
        if (!log_dir_describe(b->dirs[i].dir, str_of(p->topic->name), p->index, &remains) ||
            !remains.missing)
            continue;
        if (s->replicas_n == 1)
            replica_status_event(b, p, REPLICA_DAMAGED,
                                 "the partition's directory is missing and no other replica exists, so the "
                                 "partition restarts empty; its log previously ended at offset %lld",
                                 (long long)remains.extent.end);
        p->was_emptied = true;
        if (repairing_is_allowed(b, p, s, DAMAGE_MISSING))
            continue;
        p->dir = b->dirs[i].dir;
        return why(reterr, ERR_CORRUPT,
                   "partition directory %s/%s-%d is missing; according to the checkpoint, its log ended at "
                   "offset %lld",
                   log_dir_path(p->dir), p->topic->name, p->index, (long long)remains.extent.end);
    }
    return ERR_OK;
}

/* At the start, the metadata can place a replica in a log directory that is gone or has lost its files. */
static void check_volume(struct broker *b, struct partition *p, const struct partition_state *s,
                         const struct uuid *assigned)
{
    const struct broker_dir *d = dir_by_id(b, assigned);

    if (b->published || !s->partition_epoch || nowhere(assigned) || (d && !log_dir_was_blank(d->dir)))
        return;
    p->was_emptied = true;
    if (!b->has_empty_volume)
        replica_status_event(b, NULL, REPLICA_VOLUME_EMPTY,
                             "a volume that held its replicas is empty or has been replaced; they are copied "
                             "again from other replicas or from the object store, where those have them");
    b->has_empty_volume = true;
}

static err_t create(struct broker *b, struct partition *p, const struct partition_state *s,
                    const struct uuid *assigned, struct broker_dir *wish, struct why *reterr)
{
    struct broker_dir *d = wish && !wish->offline ? wish : dir_by_id(b, assigned);
    const struct broker_dir *perhaps = may_lie_in(b, s, assigned);

    if (!d && perhaps) {
        p->lost = true;
        return why(
            reterr, ERR_IO,
            "the replica cannot be opened because it may be stored in log directory %s, which is offline",
            log_dir_path(perhaps->dir));
    }
    check_volume(b, p, s, assigned);
    d = d ? d : fewest(b);
    return d ? open_in(b, d, p, true, reterr) : why(reterr, ERR_IO, "no log directory is online");
}

void directories_tell_damaged(struct broker *b, struct partition *p, const char *reason)
{
    p->damaged = true;
    replica_status_event(
        b, p, REPLICA_DAMAGED,
        "%s; this replica stays offline until a replica with complete data becomes the leader", reason);
}

/* The replica lies in `d` too: a move between directories was cut between its last two renames, when
 * both held the same (moving.h). The one that has less goes, but not far. */
static void settle_double(struct broker *b, struct partition *p, struct broker_dir *d)
{
    struct broker_dir *kept = directories_find(b, p->dir);
    struct log *log = p->log;
    struct why reason = { "" };
    err_t e = open_in(b, d, p, false, &reason);

    if (!e && log_end_offset(p->log) > log_end_offset(log)) {
        struct broker_dir *other = kept;
        struct log *less = log;

        log = p->log, kept = d;
        (void)log_dir_close_partition(other->dir, less, false);
        d = other;
    } else if (!e) {
        (void)log_dir_close_partition(d->dir, p->log, false);
    }
    p->log = log;
    p->dir = kept->dir;
    if (!e)
        d->replicas--;
    e = log_dir_set_aside(d->dir, str_of(p->topic->name), p->index, true);
    log_event(LOG_WARN, "replica_found_twice", "topic=%s partition=%d kept=%s aside=%s end=%lld error=%s",
              p->topic->name, p->index, log_dir_path(kept->dir), log_dir_path(d->dir),
              (long long)log_end_offset(log), err_name(e));
}

static err_t open_anywhere(struct broker *b, struct partition *p, const struct partition_state *s,
                           int32_t place, struct broker_dir *wish, struct why *reterr)
{
    const struct uuid *assigned = s->directories ? &s->directories[place] : NULL;
    err_t e = ERR_NOT_FOUND;
    unsigned i;

    for (i = 0; i < b->dirs_n && e == ERR_NOT_FOUND; i++)
        e = open_in(b, &b->dirs[i], p, false, reterr);
    if (e == ERR_NOT_FOUND) {
        e = check_not_missing(b, p, s, reterr);
        return e ? e : create(b, p, s, assigned, wish, reterr);
    }
    for (; !e && i < b->dirs_n; i++)
        if (!b->dirs[i].offline && log_dir_has(b->dirs[i].dir, str_of(p->topic->name), p->index, false))
            settle_double(b, p, &b->dirs[i]);
    return e;
}

static void opened(struct broker *b, struct partition *p)
{
    const struct log_recovered *r = log_recovered(p->log);

    if (p->unopened)
        log_event(LOG_INFO, "partition_online", "topic=%s partition=%d", p->topic->name, p->index);
    p->unopened = false;
    log_set_owner(p->log, p);
    p->reader = b->producers_reader;
    p->flushed = log_recovery_point(p->log);
    scrubbing_adopt(b, p);
    producers_opened(p);
    flushing_bind(b, p);
    cleaned_ends(b, p);
    if (r->cut_bytes)
        log_event(LOG_WARN, "log_cut",
                  "topic=%s partition=%d end=%lld bytes=%lld reason=\"recovery\"", p->topic->name,
                  p->index, (long long)r->cut_offset, (long long)r->cut_bytes);
}

/* Classifies the error of opening. A deleted topic's directory is no damage: it is set aside at once. */
static void note_damage(struct broker *b, struct partition *p, const struct partition_state *s, err_t e,
                        const char *reason)
{
    struct log_dir_remains remains = { .extent = { -1, -1 } };

    (void)log_dir_describe(p->dir, str_of(p->topic->name), p->index, &remains);
    p->damage = e == ERR_CONFLICT ? DAMAGE_FOREIGN
                : e == ERR_STALE  ? DAMAGE_UNFLUSHED
                : remains.missing ? DAMAGE_MISSING
                                  : DAMAGE_RECORDS;
    p->extent = remains.extent;
    p->damaged_from = INT64_MAX;
    if (p->damage == DAMAGE_FOREIGN && repairing_is_leftover(b, p) &&
        repairing_is_allowed(b, p, s, p->damage))
        repairing_begin(b, p);
    else
        directories_tell_damaged(b, p, reason);
}

void directories_open(struct broker *b, struct partition *p, const struct partition_state *s,
                      int32_t place, struct broker_dir *wish)
{
    struct why reason = { "" };
    err_t e = ERR_CORRUPT;

    if (p->lost || p->repairing)
        return;
    if (!p->damaged)
        e = open_anywhere(b, p, s, place, wish, &reason);
    if ((e == ERR_CORRUPT || e == ERR_STALE || e == ERR_CONFLICT) && !p->damaged)
        note_damage(b, p, s, e, reason.text);
    if (p->damaged && repairing_needs_store(b, p, s)) {
        p->damage = p->damage == DAMAGE_MISSING ? DAMAGE_MISSING : DAMAGE_FOREIGN; /* it keeps its files */
        p->was_emptied = true;
        repairing_begin(b, p);
    } else if (p->damaged && repairing_is_allowed(b, p, s, p->damage)) {
        repairing_begin(b, p);
    }
    replica_status_changed(b);
    if (!e) {
        opened(b, p);
        return;
    }
    p->log = NULL;
    if (!p->damaged && !p->unopened && !p->repairing)
        log_event(LOG_ERROR, "partition_offline", "topic=%s partition=%d error=%s reason=\"%s\"",
                  p->topic->name, p->index, err_name(e), reason.text);
    p->unopened = err_is_shortage(e) || e == ERR_BUSY; /* a copy that is given up may be in its way */
    p->unopened |= p->damaged && p->leaderless_ms;
}

/* --- what the controller does not know --- */

static bool is_lost(const struct partition *p)
{
    return p->damaged || p->lost;
}

/* NULL: nothing is to be said of it. */
static const struct uuid *true_place(struct broker *b, const struct partition *p)
{
    const struct broker_dir *d = p->log ? directories_find(b, p->dir) : NULL;

    return is_lost(p) ? &directory_lost : d ? &d->meta.directory_id : NULL;
}

static topic_out *topic_in_request(directory_out *to, const struct topic *t, size_t most,
                                   struct arena *a)
{
    topic_out *last = to->topics_n ? &to->topics[to->topics_n - 1] : NULL;

    if (last && uuid_eq(&last->topic_id, &t->id))
        return last;
    last = &to->topics[to->topics_n++];
    *last = (topic_out){ .topic_id = t->id };
    last->partitions = arena_array(a, most, sizeof(*last->partitions));
    return last;
}

/* Neighbours of one topic share its entry. Those that are named go over to `sent`. */
static unsigned put_directory(struct directories *d, const struct uuid *id, unsigned most,
                              directory_out *to)
{
    unsigned n = 0;

    to->id = *id;
    to->topics = arena_array(&d->arena, most, sizeof(*to->topics));
    list_each(node, &d->unsent) {
        struct partition *p = list_item(node, struct partition, misplaced);
        const struct uuid *at = true_place(d->b, p);
        topic_out *t;

        if (n == most || !at || !uuid_eq(at, id))
            continue;
        t = topic_in_request(to, p->topic, (size_t)p->topic->partitions_n, &d->arena);
        t->partitions[t->partitions_n++].partition_index = p->index;
        list_remove(&p->misplaced);
        list_push(&d->sent, &p->misplaced);
        n++;
    }
    return n;
}

static struct kf_assign_replicas_to_dirs_request *request_of_all(struct directories *d)
{
    struct kf_assign_replicas_to_dirs_request *q =
        MESSAGE_NEW(&d->arena, kf_assign_replicas_to_dirs_request);
    unsigned left = REPLICAS_MAX;

    q->broker_id = d->b->config->node_id;
    q->broker_epoch = d->b->life.epoch;
    q->directories = arena_array(&d->arena, d->b->dirs_n + 1, sizeof(*q->directories));
    for (unsigned i = 0; i <= d->b->dirs_n && left; i++) {
        directory_out *to = &q->directories[q->directories_n];
        const struct uuid *id =
            i < d->b->dirs_n ? &d->b->dirs[i].meta.directory_id : &directory_lost;
        unsigned n = put_directory(d, id, left, to);

        q->directories_n += n > 0;
        left -= n;
    }
    return q;
}

static void log_refusals(const directory_in *d)
{
    for (int32_t t = 0; t < d->topics_n; t++)
        for (int32_t i = 0; i < d->topics[t].partitions_n; i++)
            if (d->topics[t].partitions[i].error_code)
                log_event(LOG_WARN, "directory_not_assigned", "topic_id=%s partition=%d error=%s",
                          uuid_print(&d->topics[t].topic_id).text,
                          d->topics[t].partitions[i].partition_index,
                          kf_error_name(d->topics[t].partitions[i].error_code));
}

static void all_to(struct list *from, struct list *to)
{
    list_each(node, from) {
        list_remove(node);
        if (to)
            list_push(to, node);
    }
}

/* What was refused is said again when the metadata next speaks of it. */
static void assigned_done(void *ctx, err_t e, const void *answer)
{
    const struct kf_assign_replicas_to_dirs_response *m = answer;
    struct directories *d = ctx;
    int16_t error = e ? KF_ERR_NONE : m->error_code;
    bool again = e || error;

    d->call = NULL;
    if (again)
        log_event(LOG_WARN, "directories_not_assigned", "error=%s",
                  e ? err_name(e) : kf_error_name(error));
    for (int32_t i = 0; !again && i < m->directories_n; i++)
        log_refusals(&m->directories[i]);
    again = again && e != ERR_UNSUPPORTED && error != KF_ERR_UNSUPPORTED_VERSION;
    all_to(&d->sent, again ? &d->unsent : NULL);
    arena_clear(&d->arena);
    if (list_empty(&d->unsent))
        return;
    if (again)
        loop_timer_in(d->b->loop, &d->retry, RETRY_MS);
    else
        loop_defer(d->b->loop, &d->send);
}

static void send_now(struct directories *d)
{
    if (d->call || list_empty(&d->unsent))
        return;
    d->call = link_send(d->b->link, &(struct link_call){
        .api_key = KF_API_ASSIGN_REPLICAS_TO_DIRS, .message = request_of_all(d),
        .timeout_ms = CALL_MS_MAX, .done = assigned_done, .ctx = d,
    });
}

static void send_at_end_of_turn(struct loop_task *t)
{
    send_now(container_of(t, struct directories, send));
}

static void retry_due(struct loop_timer *t)
{
    send_now(container_of(t, struct directories, retry));
}

void directories_place_wrong(struct broker *b, struct partition *p)
{
    if (!list_empty(&p->misplaced) && p->told_lost == is_lost(p))
        return;
    list_remove(&p->misplaced); /* what is under way says something else */
    p->told_lost = is_lost(p);
    list_push(&b->directories->unsent, &p->misplaced);
    if (!b->directories->call && !b->directories->retry.slot)
        loop_defer(b->loop, &b->directories->send);
}

void directories_note(struct broker *b, struct partition *p, const struct partition_state *s,
                      int32_t place)
{
    const struct uuid *d = true_place(b, p);

    if (!d || !s->directories || uuid_eq(&s->directories[place], d) || !directories_known(b))
        list_remove(&p->misplaced);
    else
        directories_place_wrong(b, p);
}

void directories_forget(struct partition *p)
{
    list_remove(&p->misplaced);
}

struct uuid *directories_offline(const struct broker *b, struct arena *a, int32_t *ret_n)
{
    struct uuid *ids = arena_array(a, b->dirs_n, sizeof(*ids));

    *ret_n = 0;
    for (unsigned i = 0; i < b->dirs_n; i++)
        if (b->dirs[i].offline && !uuid_is_zero(&b->dirs[i].meta.directory_id))
            ids[(*ret_n)++] = b->dirs[i].meta.directory_id;
    return ids;
}

static void failed_at_end_of_turn(struct loop_task *t)
{
    struct directories *d = container_of(t, struct directories, failed);

    d->take_offline(d->b);
}

struct directories *directories_new(struct broker *b, void (*take_offline)(struct broker *b))
{
    struct directories *d = mem_new(struct directories);

    d->b = b;
    d->send.run = send_at_end_of_turn;
    d->failed.run = failed_at_end_of_turn;
    d->take_offline = take_offline;
    d->retry.fire = retry_due;
    list_init(&d->unsent);
    list_init(&d->sent);
    return d;
}

struct directories *directories_free(struct directories *d)
{
    if (!d)
        return NULL;
    all_to(&d->unsent, NULL);
    all_to(&d->sent, NULL);
    if (d->call)
        link_cancel(d->b->link, d->call);
    loop_timer_clear(d->b->loop, &d->retry);
    loop_undefer(d->b->loop, &d->send);
    loop_undefer(d->b->loop, &d->failed);
    arena_done(&d->arena);
    mem_free(d);
    return NULL;
}

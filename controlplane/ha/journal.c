#include "controlplane/ha/journal.h"

#include "common/clock.h"
#include "common/hex.h"
#include "common/log.h"
#include "common/map.h"
#include "common/rng.h"
#include "controlplane/ha/fitness.h"
#include "controlplane/ha/lineage.h"
#include "controlplane/ha/records.h"
#include "controlplane/store/migrate.h"

static void print_digest(const uint8_t key[SEAL_KEY_BYTES], struct str text, char ret[CONTROL_DIGEST_BYTES])
{
    uint8_t digest[SEAL_KEY_BYTES];

    seal_derive(key, text, digest);
    hex_encode(digest, CONTROL_DIGEST_BYTES / 2, ret);
}

void journal_init(struct journal *j, struct etcd *e, const uint8_t sealing_key[SEAL_KEY_BYTES])
{
    j->etcd = e;
    seal_derive(sealing_key, str_of("etcd records"), j->key);
    seal_derive(sealing_key, str_of("etcd names"), j->naming_key);
    print_digest(sealing_key, str_of("etcd installation"), j->installation);
}

void journal_digest(const struct journal *j, struct str text, char ret[CONTROL_DIGEST_BYTES])
{
    print_digest(j->naming_key, text, ret);
}

int64_t journal_make_id(void)
{
    uint64_t bits;

    rng_system(&bits, sizeof(bits));
    return (int64_t)(bits >> 12) + 1;
}

static char *name_key(int64_t dataset, const char *rest)
{
    return mem_printf("data/%016llx/%s", (unsigned long long)dataset, rest);
}

static char *name_commit(int64_t dataset, int64_t sequence)
{
    return mem_printf("data/%016llx/log/%016llx", (unsigned long long)dataset, (unsigned long long)sequence);
}

static err_t write_row(const struct journal *j, struct record_writer *w, int64_t dataset, int64_t stamp,
                       struct slice encoded, struct why *reterr)
{
    struct cursor c = cursor_over(encoded);
    char digest[CONTROL_DIGEST_BYTES];
    OWNED_MEM char *name = NULL;
    struct change change;

    if (!change_next(&c, &change))
        return why(reterr, ERR_MALFORMED, "a changed row is truncated");
    journal_digest(j, str_make((const char *)change.identity.p, change.identity.n), digest);
    name = mem_printf("data/%016llx/rows/%s", (unsigned long long)dataset, digest);
    if (!change.row.n)
        return record_delete(w, name, reterr);
    return record_put(w, name, stamp, encoded, stamp > 0, NULL, reterr);
}

static void put_checkpoint(struct etcd_txn *t, int64_t dataset, int64_t sequence, int64_t log_bytes)
{
    OWNED_MEM char *key = name_key(dataset, "checkpoint");

    etcd_put_json(t, key,
                  json_pack("{s:I, s:I}", "sequence", (json_int_t)sequence, "logBytes",
                            (json_int_t)log_bytes),
                  0);
}

static err_t read_checkpoint(struct journal *j, int64_t dataset, int64_t revision,
                             struct journal_checkpoint *ret, struct why *reterr)
{
    OWNED_MEM char *key = name_key(dataset, "checkpoint");
    OWNED_ETCD_RESULT found = { 0 };
    json_auto_t *o = NULL;
    err_t e = etcd_read(j->etcd, &(struct etcd_range){ .prefix = key, .revision = revision },
                        clock_mono_ms() + RECORD_TIMEOUT_MS, &found, reterr);

    if (e)
        return e;
    o = found.n ? json_loadb(buf_text(&found.entries[0].value), found.entries[0].value.n, 0, NULL) : NULL;
    if (!json_is_object(o))
        return why(reterr, ERR_CORRUPT, "the key %s in etcd is missing or damaged", key);
    *ret = (struct journal_checkpoint){ etcd_get_number(o, "sequence"), etcd_get_number(o, "logBytes"),
                                        found.entries[0].modified };
    return ERR_OK;
}

/* --- import --- */

struct import {
    const struct journal *journal;
    struct record_writer *writer;
    int64_t dataset;
};

static err_t import_row(void *ctx, struct slice change, struct why *reterr)
{
    const struct import *i = ctx;

    return write_row(i->journal, i->writer, i->dataset, 0, change, reterr);
}

static void delete_other_datasets(struct etcd_txn *t, int64_t dataset)
{
    OWNED_MEM char *first = name_key(dataset, "");
    OWNED_MEM char *after = name_key(dataset, "~");

    etcd_delete(t, "data/", first);
    etcd_delete(t, after, "data0");
}

static err_t write_dataset(struct journal *j, const struct control *c, struct replica *from,
                           const struct control_head *head, const struct replica_point *known,
                           struct why *reterr)
{
    OWNED_RECORD_WRITER w = {
        j->etcd, j->key, { CONTROL_LEADER, 0 }, { CONTROL_HEAD, c->head.modified }, { 0 }
    };
    OWNED_MEM char *stored_removals = replica_read_shared(from, SHARED_REMOVED);
    struct import i = { j, &w, head->position.dataset };
    struct control_names removed = c->removed;
    struct control after;
    err_t e = record_make_room(&w, 2, 0, reterr);

    if (!e) /* an interrupted import may have left rows behind */
        delete_other_datasets(&w.txn, c->head.position.dataset);
    if (!e)
        e = record_flush(&w, reterr);
    if (!e)
        e = tables_read_all(replica_get_tables(from), import_row, &i, reterr);
    if (!e)
        e = record_flush(&w, reterr);
    if (!e)
        e = record_make_room(&w, 7, 0, reterr);
    if (e)
        return e;
    put_checkpoint(&w.txn, i.dataset, head->position.sequence, head->log_bytes);
    control_put_head(&w.txn, head);
    control_put_terms(&w.txn, c, head, replica_get_point(from).term_id, known);
    control_add_names(&removed, stored_removals ? stored_removals : "");
    control_put_removed(&w.txn, &removed);
    delete_other_datasets(&w.txn, i.dataset);
    etcd_delete_prefix(&w.txn, CONTROL_MEMBERS);
    e = record_flush(&w, reterr);
    /* A repeated request fails its condition if the first one was applied. */
    if (e == ERR_NOT_LEADER && !control_read(j->etcd, clock_mono_ms() + RECORD_TIMEOUT_MS, &after, NULL) &&
        after.head.position.dataset == i.dataset)
        e = ERR_OK;
    return e;
}

/* A generation from the future would outrank every later restore. */
static int64_t read_cautious_clock_ms(const struct journal *j)
{
    int64_t own_ms = clock_wall_ms(), etcd_ms = etcd_get_date_ms(j->etcd);

    return etcd_ms && own_ms - etcd_ms > FITNESS_CLOCK_MS ? etcd_ms : own_ms;
}

/* No copy can prove that it is the newest, so only a single klammd's database keeps its generation. */
err_t journal_import(struct journal *j, const struct control *c, struct replica *r, struct why *reterr)
{
    struct replica_point own = replica_get_point(r), highest = lineage_find_highest(c);
    struct replica_point known = lineage_find_newest(c, &own);
    struct control_head head = { .position = { journal_make_id(), 0, journal_make_id() },
                                 .term = (own.term > highest.term ? own.term : highest.term) + 1,
                                 .cluster = c->cluster,
                                 .schema = store_schema_version() };
    bool may_go_back = replica_get_position(r).dataset || (c->head.fence && !c->head.is_retired);
    err_t e = replica_begin(r, reterr);

    if (e)
        return e;
    e = replica_begin_term(r, head.term, journal_make_id(), reterr);
    if (!e)
        e = replica_delete_shared(r, SHARED_ROLLBACK, reterr); /* the operator has now decided */
    if (!e && may_go_back)
        e = replica_begin_generation(r, read_cautious_clock_ms(j), highest.generation, reterr);
    head.generation = replica_get_point(r).generation;
    memcpy(head.installation, j->installation, sizeof(head.installation));
    if (!e)
        e = write_dataset(j, c, r, &head, &known, reterr);
    if (!e)
        return replica_commit(r, &head.position, reterr);
    replica_roll_back(r);
    return e;
}

/* --- commit --- */

/* The content of a log record: the IDs of the previous commit and of this one (8 bytes each), then changes.
 */
err_t journal_commit(struct journal *j, struct control_head *head, struct slice changes, struct why *reterr)
{
    OWNED_RECORD_WRITER w = {
        j->etcd, j->key, { CONTROL_LEADER, head->fence }, { CONTROL_HEAD, head->modified }, { 0 }
    };
    OWNED_MEM char *name = name_commit(head->position.dataset, head->position.sequence + 1);
    OWNED_MEM char *first_key = mem_printf("%s.0000", name);
    OWNED_ETCD_RESULT result = { 0 };
    struct control_head next = *head;
    OWNED_BUF plain = { 0 };
    OWNED_BUF first = { 0 };
    err_t e;

    next.position.sequence++;
    next.position.commit = journal_make_id();
    next.log_bytes += (int64_t)changes.n;
    buf_put_be64(&plain, (uint64_t)head->position.commit);
    buf_put_be64(&plain, (uint64_t)next.position.commit);
    buf_put(&plain, changes.p, changes.n);
    e = record_put(&w, name, next.position.sequence, buf_slice(&plain), false, &first, reterr);
    if (e)
        return e;
    control_put_head(&w.txn, &next);
    etcd_read_on_failure(&w.txn, first_key);
    e = etcd_commit(j->etcd, &w.txn, clock_mono_ms() + RECORD_TIMEOUT_MS, &result, reterr);
    if (e)
        return e;
    /* An earlier attempt may have been applied. Only this commit can have written the same sealed bytes. */
    if (!result.succeeded && !(result.n && slice_eq(buf_slice(&result.entries[0].value), buf_slice(&first))))
        return why(reterr, ERR_NOT_LEADER, "this klammd is no longer the leader");
    next.modified = result.succeeded ? result.revision : result.entries[0].modified;
    *head = next;
    return ERR_OK;
}

/* --- reading the log --- */

struct log_reader {
    struct replica_position at; /* commit 0: not known */
    int64_t last;
    err_t (*take)(void *ctx, struct slice changes, struct why *reterr);
    void *ctx;
};

static err_t refuse_divergence(struct why *reterr)
{
    return why(reterr, ERR_CONFLICT,
               "its database has commits that etcd lacks, as after a restore of etcd; run `klammd etcd "
               "convert --replace` on the klammd whose data you want to keep");
}

static err_t read_commit(void *ctx, const struct record *r, struct why *reterr)
{
    struct log_reader *l = ctx;
    OWNED_MEM char *expected = name_commit(l->at.dataset, l->at.sequence + 1);
    struct cursor c = cursor_over(r->plain);
    int64_t previous = (int64_t)cursor_be64(&c), id = (int64_t)cursor_be64(&c);
    err_t e;

    if (strcmp(r->name, expected) != 0)
        return ERR_CLOSED;
    if (!r->is_intact || cursor_bad(&c))
        return why(reterr, ERR_CORRUPT, "the record %s in etcd is damaged", r->name);
    if (l->at.commit && l->at.commit != previous)
        return refuse_divergence(reterr);
    e = l->take(l->ctx, slice_make(c.p, cursor_left(&c)), reterr);
    if (e)
        return e;
    l->at.sequence++;
    l->at.commit = id;
    return l->at.sequence == l->last ? ERR_CLOSED : ERR_OK;
}

/* ERR_OUT_OF_RANGE: the log no longer has the next commit. */
static err_t read_log(struct journal *j, struct log_reader *l, int64_t revision, struct why *reterr)
{
    OWNED_MEM char *prefix = name_key(l->at.dataset, "log/");
    OWNED_MEM char *from = name_commit(l->at.dataset, l->at.sequence + 1);
    const struct etcd_range range = { .prefix = prefix, .from = from, .revision = revision };
    err_t e =
        l->at.sequence < l->last ? records_walk(j->etcd, j->key, &range, read_commit, l, reterr) : ERR_OK;

    if (!e && l->at.sequence < l->last)
        return why(reterr, ERR_OUT_OF_RANGE, "commit %lld is missing from etcd",
                   (long long)l->at.sequence + 1);
    return e;
}

/* --- catching up --- */

static err_t apply_changes(void *ctx, struct slice changes, struct why *reterr)
{
    return tables_apply(ctx, changes, reterr);
}

struct row_reader {
    struct tables *tables;
    int64_t checkpoint;
};

static err_t load_row(void *ctx, const struct record *r, struct why *reterr)
{
    const struct row_reader *l = ctx;

    if (r->is_intact)
        return tables_apply(l->tables, r->plain, reterr);
    /* An unfinished checkpoint was writing the row, so the log has it. */
    if (r->stamp > l->checkpoint)
        return ERR_OK;
    return why(reterr, ERR_CORRUPT, "the record %s in etcd is damaged", r->name);
}

static err_t load_rows(struct journal *j, const struct control *c, struct tables *to, struct log_reader *log,
                       struct why *reterr)
{
    int64_t dataset = c->head.position.dataset;
    OWNED_MEM char *prefix = name_key(dataset, "rows/");
    struct journal_checkpoint checkpoint = { 0 };
    err_t e = read_checkpoint(j, dataset, c->revision, &checkpoint, reterr);

    if (!e)
        e = tables_clear(to, reterr);
    if (!e)
        e = records_walk(j->etcd, j->key, &(struct etcd_range){ .prefix = prefix, .revision = c->revision },
                         load_row, &(struct row_reader){ to, checkpoint.sequence }, reterr);
    if (e)
        return e;
    log->at = (struct replica_position){ dataset, checkpoint.sequence, 0 };
    log_event(LOG_INFO, "replica_loaded", "checkpoint=%lld head=%lld", (long long)checkpoint.sequence,
              (long long)log->last);
    return read_log(j, log, c->revision, reterr);
}

static err_t apply_commits(struct journal *j, const struct control *c, struct replica *r, bool loads_rows,
                           struct why *reterr)
{
    struct log_reader log = { replica_get_position(r), c->head.position.sequence, apply_changes,
                              replica_get_tables(r) };
    err_t e = replica_begin(r, reterr);

    if (e)
        return e;
    e = loads_rows ? load_rows(j, c, replica_get_tables(r), &log, reterr)
                   : read_log(j, &log, c->revision, reterr);
    if (!e)
        return replica_commit(r, &c->head.position, reterr);
    replica_roll_back(r);
    return e;
}

err_t journal_catch_up(struct journal *j, const struct control *c, struct replica *r, const char *copy_path,
                       struct why *reterr)
{
    struct replica_position at = replica_get_position(r);
    bool is_same_dataset = at.dataset == c->head.position.dataset;
    enum lineage_verdict verdict;
    struct replica_point point;
    err_t e;

    if (is_same_dataset && at.sequence >= c->head.position.sequence)
        return at.commit == c->head.position.commit ? ERR_OK : refuse_divergence(reterr);
    point = replica_get_point(r);
    verdict = lineage_judge_copy(c, at.dataset, &point);
    if (verdict == LINEAGE_LOST)
        return refuse_divergence(reterr);
    e = is_same_dataset ? apply_commits(j, c, r, false, reterr) : ERR_OUT_OF_RANGE;
    if (e != ERR_OUT_OF_RANGE)
        return e;
    e = verdict == LINEAGE_INCLUDED ? ERR_OK : replica_save_copy(r, copy_path, reterr);
    if (!e && verdict != LINEAGE_INCLUDED)
        log_event(LOG_WARN, "database_replaced", "copy=%s", copy_path);
    return e ? e : apply_commits(j, c, r, true, reterr);
}

/* --- checkpoints --- */

/* Keeps the newest change of each row, as a struct slice that the map owns. */
static err_t collect_changes(void *ctx, struct slice changes, struct why *reterr)
{
    struct cursor c = cursor_over(changes);
    struct change change;

    while (change_next(&c, &change)) {
        struct slice *newest = map_get(ctx, change.identity.p, change.identity.n);

        if (newest) {
            slice_drop(newest);
        } else {
            newest = mem_new(struct slice);
            map_set(ctx, change.identity.p, change.identity.n, newest);
        }
        *newest = slice_keep(change.encoded);
    }
    return cursor_bad(&c) ? why(reterr, ERR_MALFORMED, "a list of changes is truncated") : ERR_OK;
}

/* Gives the checkpoint's key a new revision, and reads it into `known`. A delayed request of a failed attempt
 * then fails its condition, instead of replacing this attempt's rows with older ones. */
static err_t fence_earlier_attempts(struct journal *j, const struct control_head *head,
                                    struct journal_checkpoint *known, struct why *reterr)
{
    OWNED_MEM char *key = name_key(head->position.dataset, "checkpoint");
    OWNED_ETCD_TXN t = etcd_txn_begin(j->etcd);
    OWNED_ETCD_RESULT result = { 0 };
    int64_t before = known->modified;
    err_t e;

    etcd_require_created(&t, CONTROL_LEADER, head->fence);
    etcd_require_modified(&t, key, before);
    put_checkpoint(&t, head->position.dataset, known->sequence, known->log_bytes);
    e = etcd_commit(j->etcd, &t, clock_mono_ms() + RECORD_TIMEOUT_MS, &result, reterr);
    /* A repeated request fails its condition if the first one was applied, so only the revision counts. */
    if (!e)
        e = read_checkpoint(j, head->position.dataset, 0, known, reterr);
    if (!e && known->modified == before)
        e = why(reterr, ERR_NOT_LEADER, "this klammd is no longer the leader");
    return e;
}

/* The conditions keep a delayed request from overwriting the rows of a later checkpoint. The commits since
 * the previous checkpoint stay in the log, for standbys that lag. */
static err_t write_checkpoint(struct journal *j, const struct control_head *head,
                              const struct journal_checkpoint *previous, struct why *reterr)
{
    int64_t dataset = head->position.dataset, sequence = head->position.sequence;
    OWNED_MEM char *key = name_key(dataset, "checkpoint");
    OWNED_MEM char *oldest = name_commit(dataset, 0);
    OWNED_MEM char *kept = name_commit(dataset, previous->sequence + 1);
    OWNED_RECORD_WRITER w = {
        j->etcd, j->key, { CONTROL_LEADER, head->fence }, { key, previous->modified }, { 0 }
    };
    struct map rows = { 0 };
    struct log_reader log = { { dataset, previous->sequence, 0 }, sequence, collect_changes, &rows };
    err_t e = read_log(j, &log, 0, reterr);
    struct slice identity;
    void *newest;

    for (size_t at = 0; map_next(&rows, &at, &identity, &newest);) {
        if (!e)
            e = write_row(j, &w, dataset, sequence, *(struct slice *)newest, reterr);
        slice_drop(newest);
        mem_free(newest);
    }
    map_done(&rows);
    if (!e)
        e = record_make_room(&w, 2, 0, reterr);
    if (e)
        return e;
    put_checkpoint(&w.txn, dataset, sequence, head->log_bytes);
    etcd_delete(&w.txn, oldest, kept);
    return record_flush(&w, reterr);
}

err_t journal_checkpoint(struct journal *j, const struct control_head *head, bool is_forced,
                         struct journal_checkpoint *known, struct why *reterr)
{
    err_t e = known->modified ? ERR_OK : read_checkpoint(j, head->position.dataset, 0, known, reterr);
    int64_t commits = head->position.sequence - known->sequence;

    if (e || commits <= 0)
        return e;
    if (!is_forced && commits < JOURNAL_CHECKPOINT_COMMITS &&
        head->log_bytes - known->log_bytes < JOURNAL_CHECKPOINT_BYTES)
        return ERR_OK;
    e = fence_earlier_attempts(j, head, known, reterr);
    if (!e && known->sequence < head->position.sequence)
        e = write_checkpoint(j, head, known, reterr);
    known->modified = 0;
    return e;
}

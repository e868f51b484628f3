#include "broker/backup/cut.h"

#include <xxhash.h>

#include "common/invariant.h"

uint64_t cut_hash_leader(const struct uuid *topic_id, int32_t partition, int32_t leader_epoch)
{
    return XXH64(topic_id->b, sizeof(topic_id->b), (uint64_t)partition << 32 | (uint32_t)leader_epoch);
}

const char *cut_describe_status(enum cut_status status)
{
    static const char *const texts[CUT_STATUSES] = {
        [CUT_OK] = "no error",
        [CUT_PENDING] = "the records are being stored",
        [CUT_UNREACHABLE] = "the broker does not respond in time, or refuses the request",
        [CUT_OUTDATED] = "another broker has stored a newer restore point",
        [CUT_INTERRUPTED] = "the broker was too slow, or has restarted",
        [CUT_NOT_READY] = "a partition is offline, or its leader does not know its offsets yet",
        [CUT_LEADERS_CHANGED] = "a partition has no leader, or its leader is changing",
        [CUT_UPLOADS_BEHIND] = "the uploads of a partition are too far behind",
        [CUT_STORE_FAILED] = "an object cannot be stored",
    };

    return texts[status];
}

/* --- a member --- */

void cut_leave_round(struct cut_member *m)
{
    m->round = 0;
}

static enum cut_status check_step(const struct cut_member *m, const struct cut_request *q,
                                  uint64_t role_changes_n)
{
    if (q->step == CUT_STORE && m->done == CUT_STORE)
        return CUT_OK;
    if (q->step != CUT_ABANDON && q->step != m->done + 1)
        return CUT_INTERRUPTED;
    return q->step <= CUT_STORE && role_changes_n != m->role_changes_n ? CUT_LEADERS_CHANGED : CUT_OK;
}

enum cut_status cut_admit_step(struct cut_member *m, const struct cut_request *q, uint64_t role_changes_n)
{
    enum cut_status status;

    if (q->newest_number > m->newest_number) {
        m->newest_number = q->newest_number;
        m->newest_ms = q->newest_ms;
    }
    if (q->step == CUT_PREPARE && q->newest_number == m->newest_number) {
        m->round = q->round;
        m->done = CUT_PREPARE;
        m->role_changes_n = role_changes_n;
        return CUT_OK;
    }
    if (!q->round || q->round != m->round)
        return q->step == CUT_PREPARE ? CUT_OUTDATED : CUT_INTERRUPTED;
    status = q->newest_number < m->newest_number ? CUT_OUTDATED : check_step(m, q, role_changes_n);
    m->done = q->step;
    if (status || q->step >= CUT_COMMIT)
        cut_leave_round(m);
    return status;
}

/* --- the director --- */

void cut_learn_point(struct cut_director *d, int64_t number, int64_t time_ms)
{
    if (number <= d->request.newest_number)
        return;
    d->request.newest_number = number;
    d->request.newest_ms = time_ms;
}

static void begin_step(struct cut_director *d, enum cut_step step)
{
    d->request.step = step;
    d->waiting_n = step < CUT_COMMIT ? d->members_n : 0;
}

void cut_begin_round(struct cut_director *d, uint64_t round, unsigned members_n, uint64_t digest,
                     int64_t metadata_number)
{
    INVARIANT(round && members_n && !d->waiting_n);
    d->request.round = round;
    d->members_n = members_n;
    d->status = CUT_OK;
    d->failed_broker = -1;
    d->digest = digest;
    d->oldest_number = metadata_number;
    begin_step(d, CUT_PREPARE);
}

static void note_status(struct cut_director *d, int32_t broker, enum cut_status status)
{
    if (status == CUT_OK || d->status > CUT_PENDING)
        return;
    d->status = status;
    d->failed_broker = broker;
}

enum cut_act cut_note_reply(struct cut_director *d, int32_t broker, const struct cut_reply *r)
{
    enum cut_step step = d->request.step;

    INVARIANT(d->waiting_n);
    note_status(d, broker, r->newest_number > d->request.newest_number ? CUT_OUTDATED : r->status);
    cut_learn_point(d, r->newest_number, r->newest_ms);
    if (step == CUT_PREPARE)
        d->digest -= r->digest;
    if (step == CUT_STORE && r->status == CUT_OK && d->oldest_number > r->oldest_number)
        d->oldest_number = r->oldest_number;
    if (--d->waiting_n)
        return CUT_WAIT;
    if (d->digest)
        note_status(d, -1, CUT_LEADERS_CHANGED);
    if (d->status == CUT_PENDING && step == CUT_STORE) {
        d->status = CUT_OK;
        begin_step(d, CUT_STORE);
        return CUT_POLL;
    }
    if (!d->status && step == CUT_STORE)
        return CUT_STORE_POINT;
    begin_step(d, d->status ? CUT_ABANDON : (enum cut_step)(step + 1));
    return CUT_SEND;
}

/* Two directors can store points with the same number, and either may have the later cut. Once one of them
 * has also stored the next number, the members refuse the other, and all later points follow its cuts. */
void cut_note_point(struct cut_director *d, bool is_stored, int64_t time_ms)
{
    if (!is_stored) {
        note_status(d, -1, CUT_STORE_FAILED);
        begin_step(d, CUT_ABANDON);
        return;
    }
    if (d->stored_number == d->request.newest_number) {
        d->kept_point_number = d->stored_number;
        d->kept_pack_number = d->stored_oldest_number;
    }
    cut_learn_point(d, d->request.newest_number + 1, time_ms);
    d->stored_number = d->request.newest_number;
    d->stored_oldest_number = d->oldest_number;
    begin_step(d, CUT_COMMIT);
}

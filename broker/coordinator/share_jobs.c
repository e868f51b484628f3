#include "broker/coordinator/share_jobs.h"

#include "api/kafka/msg/list_offsets.h"
#include "broker/server/broker.h"
#include "broker/server/leadership.h"
#include "broker/coordinator/groups_internal.h"
#include "broker/coordinator/txn_internal.h"
#include "common/log.h"

enum { ENDS_MS_MAX = 5000, LATEST = -1, CONSUMER = -1, STARTS_PER_TURN = 256 };

static void job_free(struct share_job *j)
{
    list_remove(&j->node);
    list_remove(&j->waiting);
    for (int32_t i = 0; i < j->started; i++) {
        share_persist_cancel(&j->v[i].persist);
        share_batches_done(&j->v[i].persist.ask.batches);
        txn_peers_cancel(&j->v[i].end_call);
        arena_done(&j->v[i].arena);
    }
    mem_free((void *)(uintptr_t)j->group.p);
    mem_free(j->parts);
    mem_free(j->v);
    mem_free(j);
}

void share_job_cancel(struct share_job *j)
{
    job_free(j);
}

void share_jobs_cancel_all(struct share_jobs *jobs)
{
    while (!list_empty(&jobs->all))
        job_free(list_item(jobs->all.next, struct share_job, node));
    loop_timer_clear(jobs->loop, &jobs->start);
}

static void part_done(struct share_job_part *p)
{
    struct share_job *j = p->job;

    if (--j->open)
        return;
    j->done(j);
    job_free(j);
}

/* ---- where logs end ---- */

static void told_end(struct txn_peer_call *c, err_t e, const void *answer)
{
    struct share_job_part *p = container_of(c, struct share_job_part, end_call);
    const struct kf_list_offsets_response *m = answer;

    if (!e && m->topics_n == 1 && m->topics[0].partitions_n == 1 &&
        !m->topics[0].partitions[0].error_code)
        p->end = m->topics[0].partitions[0].offset;
    part_done(p);
}

static const void *end_request(struct share_job_part *p, const char *topic)
{
    struct kf_list_offsets_request *q = MESSAGE_NEW(&p->arena, kf_list_offsets_request);

    q->replica_id = CONSUMER;
    q->topics_n = 1;
    q->topics = MESSAGE_NEW(&p->arena, kf_list_offsets_request_list_offsets_topic);
    q->topics[0].name = str_of(topic);
    q->topics[0].partitions_n = 1;
    q->topics[0].partitions = MESSAGE_NEW(&p->arena, kf_list_offsets_request_list_offsets_partition);
    q->topics[0].partitions[0].partition_index = p->part.partition;
    q->topics[0].partitions[0].timestamp = LATEST;
    return q;
}

/* False: it is known already, or cannot be. */
static bool ask_end(struct share_job_part *p)
{
    struct broker *b = p->job->b;
    const struct topic_state *t = image_topic_by_id(b->image, &p->part.topic);
    const struct partition *here =
        topic_partition(replicas_topic_by_id(&b->replicas, &p->part.topic), p->part.partition);
    int32_t leader = t && p->part.partition < t->partitions_n
                         ? t->partitions[p->part.partition].leader : -1;

    if (here && !partition_error(b, here) && leadership_knows_end(b, here))
        p->end = partition_high_watermark(here);
    if (p->end >= 0 || leader < 0 || leader == b->config->node_id)
        return false;
    p->end_call = (struct txn_peer_call){
        .api_key = KF_API_LIST_OFFSETS,
        .message = end_request(p, arena_text(&p->arena, str_of(t->name))),
        .timeout_ms = ENDS_MS_MAX,
        .done = told_end,
    };
    list_init(&p->end_call.node);
    txn_peers_send(b->transactions->peers, leader, &p->end_call);
    return true;
}

static void persisted(struct share_persist *s)
{
    struct share_job_part *p = container_of(s, struct share_job_part, persist);

    if (p->job->ends && !s->ask.error && ask_end(p))
        return;
    if (s->ask.message) /* borrowed for now alone */
        s->ask.message = arena_text(&p->arena, str_of(s->ask.message));
    part_done(p);
}

static void start_next_part(struct share_job *j)
{
    const struct group_share_part *part = &j->parts[j->started];
    struct share_job_part *p = &j->v[j->started++];

    p->job = j;
    p->part = *part;
    p->end = -1;
    p->persist.ask.kind = j->kind;
    p->persist.ask.key = (struct share_key){ j->group, part->topic, part->partition };
    p->persist.ask.write = (struct share_write){ .state_epoch = j->state_epoch,
                                                 .leader_epoch = -1,
                                                 .start = part->start,
                                                 .complete_n = -1 };
    p->persist.done = persisted;
    share_persist_begin(j->b, &p->persist);
}

/* Jobs take turns, so that a large one does not delay the others. */
static void start_parts(struct loop_timer *t)
{
    struct share_jobs *jobs = container_of(t, struct share_jobs, start);

    for (int i = 0; i < STARTS_PER_TURN && !list_empty(&jobs->waiting); i++) {
        struct share_job *j = list_item(jobs->waiting.next, struct share_job, waiting);

        start_next_part(j);
        list_remove(&j->waiting);
        if (j->started < j->n)
            list_push(&jobs->waiting, &j->waiting);
    }
    if (!list_empty(&jobs->waiting))
        loop_timer_in(jobs->loop, t, 0);
}

void share_jobs_init(struct share_jobs *jobs, struct loop *loop)
{
    *jobs = (struct share_jobs){ .loop = loop, .start.fire = start_parts };
    list_init(&jobs->all);
    list_init(&jobs->waiting);
}

struct share_job *share_job_begin(struct broker *b, enum share_question kind, struct str group,
                                  int32_t state_epoch, const struct group_share_part *parts,
                                  int32_t n, void (*done)(struct share_job *j), void *ctx)
{
    struct share_jobs *jobs = &b->coordinator->share_jobs;
    struct share_job *j = mem_new(struct share_job);

    j->b = b;
    j->kind = kind;
    j->group = str_make(mem_strndup(group.p, group.n), group.n);
    j->done = done;
    j->ctx = ctx;
    j->n = j->open = n;
    j->v = mem_zero((size_t)n * sizeof(*j->v));
    j->parts = memcpy(mem_resize_array(NULL, (size_t)n, sizeof(*parts)), parts, (size_t)n * sizeof(*parts));
    j->state_epoch = state_epoch;
    j->ends = kind == SHARE_ASK_SUMMARY;
    list_push(&jobs->all, &j->node);
    list_push(&jobs->waiting, &j->waiting);
    if (!jobs->start.slot)
        loop_timer_in(b->loop, &jobs->start, 0);
    return j;
}

#include "broker/group/streams/streams_group.h"

#include <stdio.h>

#include "api/kafka/errors.h"
#include "api/kafka/msg/consumer_group_heartbeat.h"
#include "api/kafka/msg/delete_groups.h"
#include "api/kafka/msg/join_group.h"
#include "api/kafka/msg/offset_delete.h"
#include "api/kafka/msg/streams_group_describe.h"
#include "api/kafka/msg/streams_group_heartbeat.h"
#include "common/rng.h"
#include "tests/lib/group_world.h"
#include "tests/lib/test.h"

typedef struct kf_streams_group_heartbeat_request request;
typedef struct kf_streams_group_heartbeat_response response;
typedef struct kf_streams_group_heartbeat_request_task_ids task_ids;
typedef struct kf_streams_group_describe_response_described_group described;

enum { SESSION_MS = 45000, REBALANCE_MS = 30000, MEMBERS = 6, SEEDS = 40, STEPS = 400 };

/* One subtopology that reads t and keeps state in c. */
static struct kf_streams_group_heartbeat_request_topology *topology(struct group_world *w)
{
    struct kf_streams_group_heartbeat_request_topology *t =
        arena_new(&w->arena, struct kf_streams_group_heartbeat_request_topology);

    t->subtopologies_n = 1;
    t->subtopologies = arena_new(&w->arena, struct kf_streams_group_heartbeat_request_subtopology);
    t->subtopologies->subtopology_id = str_of("0");
    t->subtopologies->source_topics = arena_new(&w->arena, struct str);
    t->subtopologies->source_topics[0] = str_of("t");
    t->subtopologies->source_topics_n = 1;
    t->subtopologies->state_changelog_topics =
        arena_new(&w->arena, struct kf_streams_group_heartbeat_request_topic_info);
    t->subtopologies->state_changelog_topics[0].name = str_of("c");
    t->subtopologies->state_changelog_topics_n = 1;
    return t;
}

static request *message(struct group_world *w, const char *member, int32_t epoch)
{
    request *q = arena_new(&w->arena, request);

    kf_init(&kf_streams_group_heartbeat_request_schema, q);
    q->group_id = str_of("g");
    q->member_id = str_of(member);
    q->member_epoch = epoch;
    q->endpoint_information_epoch = -1;
    if (epoch)
        return q;
    q->topology = topology(w);
    q->rebalance_timeout_ms = REBALANCE_MS;
    q->process_id = str_of(arena_printf(&w->arena, "process-%s", member));
    q->active_tasks_n = q->standby_tasks_n = q->warmup_tasks_n = 0;
    return q;
}

static const response *ask(struct group_world *w, request *q)
{
    const struct group_asked *a = group_world_ask(w, GROUP_STREAMS_HEARTBEAT, 0, "g", "c", q);

    assert_true(a->done);
    return a->call.response;
}

static const response *beat(struct group_world *w, const char *member, int32_t epoch)
{
    return ask(w, message(w, member, epoch));
}

/* It says that it has the first `n` partitions from `from`. */
static request *owning(struct group_world *w, request *q, int32_t from, int32_t n)
{
    q->active_tasks = arena_new(&w->arena, task_ids);
    q->active_tasks_n = n > 0;
    q->standby_tasks_n = q->warmup_tasks_n = 0;
    q->active_tasks->subtopology_id = str_of("0");
    q->active_tasks->partitions = arena_array(&w->arena, (size_t)n, sizeof(int32_t));
    for (int32_t i = 0; i < n; i++)
        q->active_tasks->partitions[q->active_tasks->partitions_n++] = from + i;
    return q;
}

/* Active tasks that the answer gives; -1: it says nothing. */
static int32_t given(const response *r)
{
    return r->active_tasks_n <= 0 ? r->active_tasks_n : r->active_tasks->partitions_n;
}

static void open(struct group_world *w, int32_t partitions)
{
    group_world_open(w);
    group_world_topic(w, "t", partitions);
    group_world_topic(w, "c", partitions);
}

static void assert_loads_alike(const struct group_world *w)
{
    OWNED_BUF live = { 0 };
    OWNED_BUF loaded = { 0 };

    group_world_dump(w, &live);
    group_world_dump_log(w, &loaded);
    assert_string_equal(buf_text(&live), buf_text(&loaded));
}

static void end(struct group_world *w)
{
    assert_loads_alike(w);
    group_world_close(w);
}

static const described *describe(struct group_world *w)
{
    return group_world_ask(w, GROUP_STREAMS_DESCRIBE, 0, "g", "c", NULL)->call.response;
}

static void a_task_moves_when_its_owner_has_given_it_up(void **state)
{
    struct group_world w;
    const response *r;

    (void)state;
    open(&w, 4);
    r = beat(&w, "a", 0);
    assert_int_equal(r->member_epoch, 2);
    assert_int_equal(given(r), 4);
    r = beat(&w, "b", 0);
    assert_int_equal(r->member_epoch, 3);
    assert_int_equal(given(r), 0);
    assert_string_equal(describe(&w)->group_state.p, "Reconciling");
    r = beat(&w, "a", 2);
    assert_int_equal(r->member_epoch, 2);
    assert_int_equal(given(r), 2);
    assert_int_equal(given(beat(&w, "b", 3)), -1);
    assert_int_equal(ask(&w, owning(&w, message(&w, "a", 2), 0, 4))->member_epoch, 2);
    assert_int_equal(ask(&w, owning(&w, message(&w, "a", 2), 0, 2))->member_epoch, 3);
    assert_int_equal(given(beat(&w, "b", 3)), 2);
    assert_string_equal(describe(&w)->group_state.p, "Stable");
    end(&w);
}

static void the_first_members_wait_for_others(void **state)
{
    struct group_world w;
    const response *r;

    (void)state;
    open(&w, 4);
    group_world_property(&w, "streams.initial.rebalance.delay.ms", "3000");
    r = beat(&w, "a", 0);
    assert_int_equal(r->member_epoch, 1);
    assert_int_equal(given(r), 0);
    assert_int_equal(r->status->status_code, STREAMS_ASSIGNMENT_DELAYED);
    group_world_pass(&w, 1000);
    assert_int_equal(given(beat(&w, "b", 0)), 0);
    group_world_pass(&w, 1999);
    assert_int_equal(beat(&w, "a", 1)->status_n, 1);
    group_world_pass(&w, 1);
    assert_int_equal(given(beat(&w, "a", 1)), 2);
    assert_int_equal(given(beat(&w, "b", 1)), 2);
    end(&w);
}

static void who_keeps_what_it_must_give_up_is_out(void **state)
{
    struct group_world w;

    (void)state;
    open(&w, 4);
    beat(&w, "a", 0);
    beat(&w, "b", 0);
    assert_int_equal(given(beat(&w, "a", 2)), 2);
    group_world_pass(&w, REBALANCE_MS - 1);
    assert_int_equal(beat(&w, "a", 2)->error_code, 0);
    assert_int_equal(beat(&w, "b", 3)->error_code, 0);
    group_world_pass(&w, 1);
    assert_int_equal(beat(&w, "a", 2)->error_code, KF_ERR_UNKNOWN_MEMBER_ID);
    assert_int_equal(given(beat(&w, "b", 3)), 4);
    end(&w);
}

static void a_silent_member_is_out_and_its_standby_takes_over(void **state)
{
    struct group_world w;
    const response *r;

    (void)state;
    open(&w, 2);
    group_world_property(&w, "streams.num.standby.replicas", "1");
    beat(&w, "a", 0);
    r = beat(&w, "b", 0);
    assert_int_equal(r->member_epoch, 3);
    beat(&w, "a", 2);
    ask(&w, owning(&w, message(&w, "a", 2), 0, 1));
    r = beat(&w, "b", 3);
    assert_int_equal(given(r), 1);
    assert_int_equal(r->standby_tasks_n, 1);
    group_world_pass(&w, SESSION_MS - 1);
    assert_int_equal(beat(&w, "b", 3)->error_code, 0);
    group_world_pass(&w, 1);
    assert_int_equal(describe(&w)->members_n, 1);
    (void)beat(&w, "b", 3); /* the standby is given up, then it is active */
    r = ask(&w, owning(&w, message(&w, "b", 3), 1, 1));
    for (int i = 0; i < 3 && given(r) != 2; i++)
        r = beat(&w, "b", r->member_epoch);
    assert_int_equal(given(r), 2);
    end(&w);
}

static void topics_that_are_missing_are_told_and_wanted(void **state)
{
    const struct group_asked *a;
    struct group_world w;
    const response *r;

    (void)state;
    group_world_open(&w);
    r = beat(&w, "a", 0);
    assert_int_equal(r->status->status_code, STREAMS_MISSING_SOURCE_TOPICS);
    assert_int_equal(r->heartbeat_interval_ms, 5000);
    assert_string_equal(describe(&w)->group_state.p, "NotReady");
    group_world_topic(&w, "t", 3);
    a = group_world_ask(&w, GROUP_STREAMS_HEARTBEAT, 0, "g", "c",
                        message(&w, "a", r->member_epoch));
    r = a->call.response;
    assert_int_equal(r->status->status_code, STREAMS_MISSING_INTERNAL_TOPICS);
    assert_int_equal(a->call.wanted_topics->topics_n, 1);
    assert_int_equal(a->call.wanted_topics->topics->num_partitions, 3);
    group_world_topic(&w, "c", 3);
    r = beat(&w, "a", r->member_epoch);
    assert_int_equal(r->status_n, 0);
    assert_int_equal(given(r), 3);
    end(&w);
}

static void stale_and_strange_members_are_refused(void **state)
{
    struct group_world w;
    request *q;

    (void)state;
    open(&w, 2);
    assert_int_equal(beat(&w, "a", 5)->error_code, KF_ERR_GROUP_ID_NOT_FOUND);
    assert_int_equal(beat(&w, "", 0)->error_code, KF_ERR_INVALID_REQUEST);
    assert_int_equal(beat(&w, "a", -2)->error_code, KF_ERR_INVALID_REQUEST);
    beat(&w, "a", 0);
    assert_int_equal(beat(&w, "x", 2)->error_code, KF_ERR_UNKNOWN_MEMBER_ID);
    assert_int_equal(beat(&w, "a", 9)->error_code, KF_ERR_FENCED_MEMBER_EPOCH);
    assert_int_equal(beat(&w, "a", 1)->error_code, KF_ERR_FENCED_MEMBER_EPOCH);
    assert_int_equal(ask(&w, owning(&w, message(&w, "a", 2), 7, 1))->error_code,
                     KF_ERR_INVALID_REQUEST);
    q = message(&w, "b", 0);
    q->topology->epoch = 1;
    assert_int_equal(ask(&w, q)->error_code, KF_ERR_INVALID_REQUEST);
    w.config.streams_size_max = 1;
    assert_int_equal(beat(&w, "b", 0)->error_code, KF_ERR_GROUP_MAX_SIZE_REACHED);
    end(&w);
}

/* The answer that gave it its tasks got lost: it still says its epoch before. */
static void a_lost_answer_is_told_again(void **state)
{
    struct group_world w;
    const response *r;

    (void)state;
    open(&w, 2);
    group_world_property(&w, "streams.initial.rebalance.delay.ms", "1000");
    assert_int_equal(beat(&w, "a", 0)->member_epoch, 1);
    group_world_pass(&w, 1000);
    assert_int_equal(given(beat(&w, "a", 1)), 2);
    r = ask(&w, owning(&w, message(&w, "a", 1), 0, 0));
    assert_int_equal(r->member_epoch, 2);
    assert_int_equal(given(r), 2);
    end(&w);
}

/* `a` does not hear what to give up, nor `b` that it gets it, in the epoch that it has. */
static void a_lost_answer_is_told_again_within_an_epoch(void **state)
{
    struct group_world w;

    (void)state;
    open(&w, 4);
    beat(&w, "a", 0);
    beat(&w, "b", 0);
    assert_int_equal(given(beat(&w, "a", 2)), 2);
    assert_int_equal(given(ask(&w, owning(&w, message(&w, "a", 2), 0, 4))), 2);
    assert_int_equal(given(ask(&w, owning(&w, message(&w, "a", 2), 0, 2))), -1);
    assert_int_equal(given(beat(&w, "b", 3)), 2);
    assert_int_equal(given(ask(&w, owning(&w, message(&w, "b", 3), 0, 0))), 2);
    assert_int_equal(given(ask(&w, owning(&w, message(&w, "b", 3), 2, 2))), -1);
    assert_int_equal(given(beat(&w, "b", 3)), -1);
    end(&w);
}

static void one_member_ends_the_whole_application(void **state)
{
    struct group_world w;
    request *q;

    (void)state;
    open(&w, 2);
    beat(&w, "a", 0);
    beat(&w, "b", 0);
    q = message(&w, "a", 2);
    q->shutdown_application = true;
    assert_int_equal(ask(&w, q)->status->status_code, STREAMS_SHUTDOWN_APPLICATION);
    assert_int_equal(beat(&w, "b", 3)->status->status_code, STREAMS_SHUTDOWN_APPLICATION);
    assert_int_equal(beat(&w, "a", -1)->member_epoch, -1);
    beat(&w, "b", -1);
    assert_int_equal(beat(&w, "c", 0)->status_n, 0); /* a new life */
    end(&w);
}

static int16_t join_classic(struct group_world *w)
{
    struct kf_join_group_request *q = arena_new(&w->arena, struct kf_join_group_request);

    kf_init(&kf_join_group_request_schema, q);
    q->group_id = str_of("g");
    q->protocol_type = str_of("consumer");
    q->session_timeout_ms = 10000;
    q->protocols = arena_new(&w->arena, struct kf_join_group_request_join_group_request_protocol);
    q->protocols->name = str_of("range");
    q->protocols_n = 1;
    return ((const struct kf_join_group_response *)group_world_ask(w, GROUP_JOIN, 4, "g", "c", q)
                ->call.response)
        ->error_code;
}

static void an_empty_group_changes_its_kind_and_back(void **state)
{
    struct group_world w;

    (void)state;
    open(&w, 2);
    assert_int_equal(group_world_offset(&w, 8, "", -1, 0), 0); /* a classic group without members */
    assert_int_equal(beat(&w, "a", 0)->error_code, 0);
    assert_int_equal(join_classic(&w), KF_ERR_INCONSISTENT_GROUP_PROTOCOL);
    beat(&w, "a", -1);
    assert_int_equal(join_classic(&w), KF_ERR_MEMBER_ID_REQUIRED);
    assert_int_equal(describe(&w)->error_code, KF_ERR_GROUP_ID_NOT_FOUND);
    assert_int_equal(beat(&w, "a", 0)->error_code, 0);
    end(&w);
}

static int16_t delete_group(struct group_world *w)
{
    return ((const struct kf_delete_groups_response_deletable_group_result *)group_world_ask(
                w, GROUP_DELETE, 2, "g", "c", NULL)
                ->call.response)
        ->error_code;
}

static void offsets_are_committed_by_who_has_the_task(void **state)
{
    struct group_world w;

    (void)state;
    open(&w, 4);
    beat(&w, "a", 0);
    assert_int_equal(group_world_offset(&w, 9, "a", 2, 0), 0);
    assert_int_equal(group_world_offset(&w, 8, "a", 2, 0), KF_ERR_UNSUPPORTED_VERSION);
    assert_int_equal(group_world_offset(&w, 9, "a", 3, 0), KF_ERR_STALE_MEMBER_EPOCH);
    assert_int_equal(group_world_offset(&w, 9, "x", 2, 0), KF_ERR_UNKNOWN_MEMBER_ID);
    beat(&w, "b", 0);
    beat(&w, "a", 2);
    ask(&w, owning(&w, message(&w, "a", 2), 0, 2));
    assert_int_equal(group_world_offset(&w, 9, "a", 2, 0), 0); /* it had it in that epoch */
    assert_int_equal(group_world_offset(&w, 9, "a", 2, 3), KF_ERR_STALE_MEMBER_EPOCH);
    assert_int_equal(delete_group(&w), KF_ERR_NON_EMPTY_GROUP);
    beat(&w, "a", -1);
    beat(&w, "b", -1);
    assert_int_equal(group_world_offset(&w, 9, "", -1, 0), 0);
    assert_int_equal(delete_group(&w), 0);
    assert_int_equal(describe(&w)->error_code, KF_ERR_GROUP_ID_NOT_FOUND);
    end(&w);
}

static void a_refused_write_changes_nothing(void **state)
{
    struct group_world w;

    (void)state;
    open(&w, 2);
    w.append_error = KF_ERR_NOT_ENOUGH_REPLICAS;
    assert_int_equal(beat(&w, "a", 0)->error_code, KF_ERR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(describe(&w)->error_code, KF_ERR_GROUP_ID_NOT_FOUND);
    assert_int_equal(given(beat(&w, "a", 0)), 2);
    w.append_error = KF_ERR_NOT_ENOUGH_REPLICAS;
    group_world_pass(&w, SESSION_MS); /* it is out all the same, soon */
    group_world_pass(&w, 1000);
    assert_int_equal(describe(&w)->members_n, 0);
    end(&w);
}

/* ---- random lives ---- */

struct life {
    char id[16];
    int32_t epoch; /* 0: not in */
    bool missed;   /* an answer was lost: it says all it has, as Kafka's client does */
    struct tasks has;
};

static void take(struct group_world *w, struct life *m, const response *r)
{
    if (r->error_code) {
        *m = (struct life){ .id = { m->id[0], m->id[1] } };
        return;
    }
    m->epoch = r->member_epoch;
    m->missed = false;
    if (r->active_tasks_n >= 0)
        m->has = tasks_read(&w->arena, r->active_tasks, r->active_tasks_n);
}

static const response *hear(struct group_world *w, const struct life *m, bool tells)
{
    request *q = message(w, m->id, m->epoch);

    if ((tells || m->missed) && m->epoch) {
        q->active_tasks = tasks_write(&w->arena, &m->has, &q->active_tasks_n);
        q->standby_tasks_n = q->warmup_tasks_n = 0;
    }
    return ask(w, q);
}

static void say(struct group_world *w, struct life *m, bool tells)
{
    take(w, m, hear(w, m, tells));
}

/* Not one that was put out and does not know it yet. */
static bool is_in(const struct kf_streams_group_describe_response_member *v, int32_t n,
                  const struct life *m)
{
    for (int32_t i = 0; i < n; i++)
        if (m->epoch && str_is(v[i].member_id, m->id))
            return true;
    return false;
}

/* What a member was told to have nobody else has, at any time. */
static void assert_apart(struct group_world *w, const struct life *m)
{
    const described *d = describe(w);

    for (int i = 0; i < MEMBERS; i++)
        for (int k = i + 1; k < MEMBERS; k++)
            assert_false(is_in(d->members, d->members_n, &m[i]) &&
                         is_in(d->members, d->members_n, &m[k]) &&
                         tasks_meet(&m[i].has, &m[k].has));
}

static void random_step(struct group_world *w, struct life *m, struct rng *r)
{
    struct life *one = &m[rng_below(r, MEMBERS)];

    switch (rng_below(r, 12)) {
    case 0:
        if (one->epoch)
            beat(w, one->id, -1);
        one->epoch = 0;
        break;
    case 1:
        w->append_error = KF_ERR_NOT_ENOUGH_REPLICAS;
        say(w, one, true);
        w->append_error = 0;
        break;
    case 2:
        group_world_reload(w);
        break;
    case 3:
        group_world_pass(w, (int64_t)rng_below(r, 4000));
        break;
    case 4:
        hear(w, one, rng_below(r, 2));
        one->missed = true;
        break;
    default:
        say(w, one, rng_below(r, 2));
    }
}

static void settle(struct group_world *w, struct life *m)
{
    int32_t all = 0;

    for (int round = 0; round < 12; round++)
        for (int i = 0; i < MEMBERS; i++) {
            group_world_pass(w, 200);
            say(w, &m[i], true);
        }
    for (int i = 0; i < MEMBERS; i++)
        all += m[i].has.n;
    assert_int_equal(all, 7);
    assert_apart(w, m);
    assert_string_equal(describe(w)->group_state.p, "Stable");
}

static void a_task_has_one_owner_whatever_happens(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct life m[MEMBERS] = { 0 };
        struct group_world w;
        struct rng r;

        rng_seed(&r, seed);
        open(&w, 7);
        for (int i = 0; i < MEMBERS; i++)
            (void)snprintf(m[i].id, sizeof(m[i].id), "m%d", i);
        for (int i = 0; i < STEPS; i++) {
            random_step(&w, m, &r);
            assert_apart(&w, m);
            if (i % 20 == 0)
                assert_loads_alike(&w);
        }
        settle(&w, m);
        end(&w);
    }
}

TEST_MAIN(TEST(a_task_moves_when_its_owner_has_given_it_up),
          TEST(the_first_members_wait_for_others), TEST(who_keeps_what_it_must_give_up_is_out),
          TEST(a_silent_member_is_out_and_its_standby_takes_over),
          TEST(topics_that_are_missing_are_told_and_wanted),
          TEST(stale_and_strange_members_are_refused), TEST(a_lost_answer_is_told_again),
          TEST(a_lost_answer_is_told_again_within_an_epoch),
          TEST(one_member_ends_the_whole_application),
          TEST(an_empty_group_changes_its_kind_and_back),
          TEST(offsets_are_committed_by_who_has_the_task), TEST(a_refused_write_changes_nothing),
          TEST(a_task_has_one_owner_whatever_happens))

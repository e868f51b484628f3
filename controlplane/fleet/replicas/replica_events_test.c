#include "controlplane/fleet/replicas/replica_events.h"

#include "common/clock.h"
#include "controlplane/store/event.h"
#include "tests/lib/stores.h"

struct fixture {
    struct store *s;
    struct process *p;
};

static struct fixture set_up(void)
{
    OWNED_MEM char *dir = test_dir();
    struct store *s = stores_open(dir);
    struct process *p =
        store_process_new(store_cluster_new(s, "arn", "c", json_object(), json_object()), PROCESS_BROKER, 1);

    store_set_text(&p->host, "a");
    store_set_text(&p->zone, "z");
    return (struct fixture){ s, p };
}

static void forget_as_after_restart(struct fixture *f)
{
    f->p->last_event.number = 0;
    f->p->last_event.incarnation[0] = '\0';
    f->p->writes_known = f->p->writes_stopped = false;
}

static void report_event(struct fixture *f, const char *incarnation, int number, const char *kind,
                         int64_t later_ms)
{
    bool has_partition = strcmp(kind, "volume_empty") != 0;
    json_t *events = json_pack("[{ss si ss ss si ss}]", "incarnation", incarnation, "number", number, "kind",
                               kind, "topic", has_partition ? "t" : "", "partition", has_partition ? 0 : -1,
                               "message", "m");

    store_begin(f->s);
    replica_events_record(f->s, f->p, events, clock_wall_ms() + later_ms);
    stores_commit(f->s);
    assert_false(replica_events_are_new(f->p, events));
    json_decref(events);
}

static void count_event(void *ctx, const struct event *e)
{
    (void)e;
    ++*(int *)ctx;
}

static int count_events(struct fixture *f, const char *prefix)
{
    int count = 0;

    store_events_of_type(f->s, "arn", prefix, count_event, &count);
    return count;
}

static void an_event_is_recorded_once_across_restarts(void **state)
{
    struct fixture f = set_up();

    (void)state;
    report_event(&f, "first", 1, "replica_repaired", 0);
    report_event(&f, "first", 1, "replica_repaired", 0);
    forget_as_after_restart(&f);
    report_event(&f, "first", 1, "replica_repaired", 0);
    assert_int_equal(count_events(&f, "REPLICA_"), 1);
    report_event(&f, "second", 1, "replica_repaired", 0);
    report_event(&f, "second", 2, "of_a_newer_broker", 0);
    assert_int_equal(count_events(&f, "REPLICA_"), 2);
    store_free(f.s);
}

static void the_same_damage_is_recorded_again_only_after_a_repair(void **state)
{
    struct fixture f = set_up();

    (void)state;
    report_event(&f, "first", 1, "replica_damaged", 0);
    report_event(&f, "second", 1, "replica_damaged", 0);
    assert_int_equal(count_events(&f, "REPLICA_DAMAGED"), 1);
    report_event(&f, "second", 2, "replica_repaired", 0);
    report_event(&f, "second", 3, "replica_damaged", 0);
    assert_int_equal(count_events(&f, "REPLICA_DAMAGED"), 2);
    store_free(f.s);
}

static void a_flood_of_events_is_cut_off_for_an_hour(void **state)
{
    struct fixture f = set_up();

    (void)state;
    for (int number = 1; number <= 2 * REPLICA_EVENTS_PER_HOUR; number++)
        report_event(&f, "first", number, "replica_repaired", 0);
    assert_int_equal(count_events(&f, "REPLICA_REPAIRED"), REPLICA_EVENTS_PER_HOUR);
    assert_int_equal(count_events(&f, "REPLICA_EVENTS_OMITTED"), 1);
    report_event(&f, "first", 1000, "replica_repaired", 3600000);
    assert_int_equal(count_events(&f, "REPLICA_REPAIRED"), REPLICA_EVENTS_PER_HOUR + 1);
    store_free(f.s);
}

static void a_flood_of_repairs_hides_neither_a_recovery_nor_an_empty_volume(void **state)
{
    struct fixture f = set_up();

    (void)state;
    for (int number = 1; number <= REPLICA_EVENTS_PER_HOUR; number++)
        report_event(&f, "first", number, "replica_repaired", 0);
    report_event(&f, "first", 100, "partition_recovered", 0);
    report_event(&f, "first", 101, "volume_empty", 0);
    forget_as_after_restart(&f);
    report_event(&f, "first", 101, "volume_empty", 0);
    assert_int_equal(count_events(&f, "PARTITION_RECOVERED"), 1);
    assert_int_equal(count_events(&f, "VOLUME_EMPTY"), 1);
    report_event(&f, "second", 1, "volume_empty", 0);
    assert_int_equal(count_events(&f, "VOLUME_EMPTY"), 2);
    store_free(f.s);
}

static void stopped_writes_are_recorded_once_across_restarts(void **state)
{
    static const bool reports[] = { false, true, true, false, false };
    struct fixture f = set_up();

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(reports); i++) {
        forget_as_after_restart(&f);
        store_begin(f.s);
        replica_events_note_writes(f.s, f.p, reports[i]);
        stores_commit(f.s);
    }
    assert_int_equal(count_events(&f, "STORAGE_WRITES_STOPPED"), 1);
    assert_int_equal(count_events(&f, "STORAGE_WRITES_RESUMED"), 1);
    store_free(f.s);
}

TEST_MAIN(TEST(an_event_is_recorded_once_across_restarts),
          TEST(the_same_damage_is_recorded_again_only_after_a_repair),
          TEST(a_flood_of_events_is_cut_off_for_an_hour),
          TEST(a_flood_of_repairs_hides_neither_a_recovery_nor_an_empty_volume),
          TEST(stopped_writes_are_recorded_once_across_restarts))

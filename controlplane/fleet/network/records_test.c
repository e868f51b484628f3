#include "controlplane/fleet/network/records.h"

#include "common/fs.h"
#include "controlplane/fleet/network/listeners.h"
#include "tests/lib/stores.h"

struct world {
    char *dir;
    struct store *store;
    struct config config;
    struct records records;
};

static void open_world(struct world *w)
{
    static char domain[] = "kafka.example.org";

    *w = (struct world){ .dir = test_dir() };
    w->store = stores_open(w->dir);
    w->config.domain = domain;
    w->config.names_dir = mem_printf("%s/names", w->dir);
}

static void close_world(struct world *w)
{
    records_done(&w->records);
    store_free(w->store);
    mem_free(w->config.names_dir);
    mem_free(w->dir);
}

static struct process *add(struct world *w, struct cluster *c, enum process_kind kind, int32_t id,
                           const char *address)
{
    struct process *p = store_process_new(c, kind, id);

    store_set_text(&p->address, address);
    (void)store_next_revision(w->store);
    return p;
}

static struct cluster *orders(struct world *w)
{
    struct cluster *c = store_cluster_new(w->store, "arn", "Orders", json_object(), json_object());

    store_set_text(&c->uuid, "3c4513cf-7b59-41cd-ad80-8e9781745c39-1");
    return c;
}

static char *written(const struct world *w, const char *name)
{
    OWNED_MEM char *path = mem_printf("%s/%s", w->config.names_dir, name);
    OWNED_BUF text = { 0 };

    assert_ok(fs_read_all(fs_posix(), path, 1 << 20, &text));
    return mem_strdup(buf_text(&text));
}

static void check(const struct world *w, const char *name, const char *text)
{
    OWNED_MEM char *got = written(w, name);

    assert_string_equal(got, text);
}

static void brokers_have_names_for_resolvers(void **state)
{
    struct world w;
    struct cluster *c;
    struct stat st;

    (void)state;
    open_world(&w);
    c = orders(&w);
    add(&w, c, PROCESS_CONTROLLER, 10001, "10.1.1.10");
    add(&w, c, PROCESS_BROKER, 1, "10.1.1.11");
    add(&w, c, PROCESS_BROKER, 2, "10.1.2.10");
    records_look(&w.records, w.store, &w.config, 1000);
    check(&w, "hosts",
          "10.1.1.11 b-1.Orders.3c4513.kafka.example.org\n"
          "10.1.2.10 b-2.Orders.3c4513.kafka.example.org\n");
    check(&w, "zone",
          "$ORIGIN kafka.example.org.\n$TTL 10\n"
          "@ IN SOA localhost. hostmaster.kafka.example.org. 1000 3600 600 86400 10\n@ IN NS localhost.\n"
          "b-1.Orders.3c4513.kafka.example.org. IN A 10.1.1.11\n"
          "b-2.Orders.3c4513.kafka.example.org. IN A 10.1.2.10\n");
    assert_int_equal(stat(w.config.names_dir, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0755);
    close_world(&w);
}

static void the_serial_grows_with_each_change_and_no_other(void **state)
{
    struct world w;
    struct process *p;

    (void)state;
    open_world(&w);
    p = add(&w, orders(&w), PROCESS_BROKER, 1, "10.1.1.11");
    records_look(&w.records, w.store, &w.config, 1000);
    (void)store_next_revision(w.store);
    records_look(&w.records, w.store, &w.config, 1001); /* nothing of a name has changed */
    assert_int_equal(w.records.serial, 1000);
    store_set_text(&p->address, "10.1.1.12");
    (void)store_next_revision(w.store);
    records_look(&w.records, w.store, &w.config, 900); /* a clock that was set back */
    assert_int_equal(w.records.serial, 1001);
    check(&w, "hosts", "10.1.1.12 b-1.Orders.3c4513.kafka.example.org\n");
    close_world(&w);
}

static void what_could_not_be_written_is_written_later(void **state)
{
    struct world w;
    OWNED_MEM char *good = NULL;

    (void)state;
    open_world(&w);
    good = w.config.names_dir;
    add(&w, orders(&w), PROCESS_BROKER, 1, "10.1.1.11");
    w.config.names_dir = mem_printf("%s/klammd.db/names", w.dir);
    records_look(&w.records, w.store, &w.config, 1000);
    assert_true(w.records.failed);
    mem_free(w.config.names_dir);
    w.config.names_dir = mem_strdup(good);
    records_look(&w.records, w.store, &w.config, 1001);
    assert_false(w.records.failed);
    check(&w, "hosts", "10.1.1.11 b-1.Orders.3c4513.kafka.example.org\n");
    close_world(&w);
}

TEST_MAIN(TEST(brokers_have_names_for_resolvers), TEST(the_serial_grows_with_each_change_and_no_other),
          TEST(what_could_not_be_written_is_written_later))

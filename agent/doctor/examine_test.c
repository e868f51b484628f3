#include "agent/doctor/examine.h"

#include <linux/capability.h>
#include <netinet/in.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/supervise/wanted_file.h"
#include "common/mem.h"
#include "common/net.h"
#include "tests/lib/test.h"

static void keep_broker_at(const char *data_dir, int32_t id, const char *address, const char *host)
{
    struct wanted_process w = { .id = mem_printf("u/broker-%d", id),
                                .cluster_id = mem_strdup("AAAAAAAAAAAAAAAAAAAAAA"),
                                .cluster_name = mem_strdup("c"),
                                .kind = mem_strdup("broker"),
                                .zone = mem_strdup("a"),
                                .address = mem_strdup(address),
                                .host = host ? mem_strdup(host) : NULL,
                                .voters = mem_strdup("1001@127.99.0.1:1"),
                                .node_id = id,
                                .port = 1,
                                .revision = 1 };
    OWNED_MEM char *dir = mem_printf("%s/processes/%s", data_dir, w.id);

    assert_ok(wanted_file_keep(dir, &w, NULL));
    wanted_done(&w);
}

static void keep_broker(const char *data_dir, int32_t id)
{
    keep_broker_at(data_dir, id, "127.99.0.1", NULL);
}

static unsigned count(const json_t *found, const char *words)
{
    unsigned n = 0;

    for (size_t i = 0; i < json_array_size(found); i++)
        n += strstr(json_string_value(json_object_get(json_array_get(found, i), "problem")),
                    words) != NULL;
    return n;
}

static void brokers_without_limits_are_told_of_when_there_are_several(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct examined of = { "n", dir, "none: no cgroups", getpid(), "", NULL };
    json_t *found;

    (void)state;
    keep_broker(dir, 1);
    found = examine_node(&of);
    assert_int_equal(count(found, "without CPU and memory limits"), 0);
    assert_int_equal(count(found, "the process is not running"), 1);
    json_decref(found);
    keep_broker(dir, 2);
    found = examine_node(&of);
    assert_int_equal(
        count(found, "the node's 2 brokers run without CPU and memory limits (none: no cgroups)"), 1);
    json_decref(found);
    of.limits = "cgroup version 2";
    found = examine_node(&of);
    assert_int_equal(count(found, "without CPU and memory limits"), 0);
    assert_int_equal(count(found, "the process is not running"), 2);
    json_decref(found);
}

/* The child stops itself once it has dropped its capabilities. */
static pid_t fork_without_capabilities(void)
{
    struct __user_cap_header_struct header = { _LINUX_CAPABILITY_VERSION_3, 0 };
    struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = { 0 };
    pid_t pid = fork();
    int status;

    if (!pid)
        _exit(syscall(SYS_capset, &header, none) || raise(SIGSTOP));
    assert_int_equal(waitpid(pid, &status, WUNTRACED), pid);
    assert_true(WIFSTOPPED(status));
    return pid;
}

static void only_addresses_that_the_agent_adds_need_capabilities(void **state)
{
    OWNED_MEM char *dir = test_dir();
    struct examined of = { "n", dir, "", fork_without_capabilities(), "", NULL };
    json_t *on_host, *with_address;

    (void)state;
    keep_broker_at(dir, 1, "0.0.0.0", "127.99.0.1");
    on_host = examine_node(&of);
    keep_broker_at(dir, 2, "0.0.0.0", NULL);
    with_address = examine_node(&of);
    kill(of.agent, SIGKILL);
    waitpid(of.agent, NULL, 0);
    assert_int_equal(count(on_host, "CAP_NET_ADMIN"), 0);
    assert_int_equal(count(with_address, "CAP_NET_ADMIN"), 1);
    json_decref(on_host);
    json_decref(with_address);
}

/* What another klammd says may be anything. */
static void what_klammd_says_may_be_odd(void **state)
{
    static const char *const odd[] = {
        "{}",
        "{\"dial\": 7, \"names\": {}, \"subnets\": [7, \"x\", null], \"ask\": [1]}",
        "{\"dial\": [1, {}, {\"what\": \"w\", \"node\": \"n\", \"address\": \"nowhere\", \"port\": "
        "99999999}], \"names\": [null]}",
    };
    OWNED_MEM char *dir = test_dir();

    (void)state;
    for (unsigned i = 0; i < ARRAY_LEN(odd); i++) {
        json_t *exam = json_loads(odd[i], 0, NULL);
        struct examined of = { "n", dir, "", getpid(), "", exam };
        json_t *found;

        assert_non_null(exam);
        found = examine_node(&of);
        assert_int_equal(count(found, "cannot reach"), 0);
        json_decref(found);
        json_decref(exam);
    }
}

/* A listener whose queue is full answers nobody, as a firewall does. */
static int listen_and_fill(int fds[3], uint16_t *ret_port)
{
    struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(0x7f630001) };
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(bind(fd, (struct sockaddr *)&at, sizeof(at)), 0);
    assert_int_equal(listen(fd, 0), 0);
    *ret_port = net_port(fd);
    at.sin_port = htons(*ret_port);
    for (int i = 0; i < 3; i++) {
        fds[i] = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        (void)connect(fds[i], (struct sockaddr *)&at, sizeof(at));
    }
    return fd;
}

static void who_is_silent_is_told_from_who_refuses(void **state)
{
    OWNED_MEM char *dir = test_dir();
    int fds[3];
    uint16_t port;
    int fd = listen_and_fill(fds, &port);
    json_t *exam = json_pack("{s:[{s:s, s:s, s:s, s:i}, {s:s, s:s, s:s, s:i}]}", "dial", "what",
                             "broker 1", "node", "m", "address", "127.99.0.1", "port", port, "what",
                             "broker 2", "node", "m", "address", "127.99.0.2", "port", port);
    struct examined of = { "n", dir, "", getpid(), "", exam };
    json_t *found = examine_node(&of);

    (void)state;
    assert_int_equal(count(found, "cannot reach broker 1 at 127.99.0.1"), 1);
    assert_int_equal(count(found, "Connection timed out"), 1);
    assert_int_equal(count(found, "broker 2 is not listening at 127.99.0.2"), 1);
    json_decref(found);
    json_decref(exam);
    for (int i = 0; i < 3; i++)
        close(fds[i]);
    close(fd);
}

TEST_MAIN(TEST(brokers_without_limits_are_told_of_when_there_are_several),
          TEST(only_addresses_that_the_agent_adds_need_capabilities),
          TEST(what_klammd_says_may_be_odd), TEST(who_is_silent_is_told_from_who_refuses))

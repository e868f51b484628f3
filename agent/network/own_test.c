#include "agent/network/own.h"

#include <arpa/inet.h>
#include <string.h>
#include <unistd.h>

#include "tests/lib/test.h"

static void check(const char *url, const char *wanted)
{
    char text[64];

    assert_int_equal(own_address(url, text, sizeof(text)), wanted != NULL);
    if (wanted)
        assert_string_equal(text, wanted);
}

static void the_way_to_klammd_says_who_this_is(void **state)
{
    (void)state;
    check("https://127.0.0.1:8444", "127.0.0.1");
    check("https://127.0.0.1:8444,https://10.0.0.1:1", "127.0.0.1");
    check("127.0.0.1", "127.0.0.1");
    check("https://:8444/", NULL);
    check("https://:8444,https://127.0.0.1:8444", "127.0.0.1");
}

static int bind_to(const char *address, struct sockaddr_in *ret)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    socklen_t n = sizeof(*ret);

    *ret = (struct sockaddr_in){ .sin_family = AF_INET, .sin_addr = { inet_addr(address) } };
    assert_int_equal(bind(fd, (struct sockaddr *)ret, n), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)ret, &n), 0);
    return fd;
}

static bool is_held(const char *address)
{
    return strcmp(address, "127.0.0.2") != 0;
}

static void only_connections_from_the_lost_address_are_ended(void **state)
{
    struct sockaddr_in server, unused;
    int listener = bind_to("127.0.0.2", &server), lost = bind_to("127.0.0.2", &unused);
    int other = bind_to("127.0.0.3", &unused);
    char byte;

    (void)state;
    assert_int_equal(listen(listener, 2), 0);
    assert_int_equal(connect(lost, (struct sockaddr *)&server, sizeof(server)), 0);
    assert_int_equal(connect(other, (struct sockaddr *)&server, sizeof(server)), 0);
    own_end_connections(is_held);
    assert_int_equal(recv(lost, &byte, 1, MSG_DONTWAIT), 0);
    assert_int_equal(send(other, "x", 1, MSG_NOSIGNAL), 1);
    close(lost);
    close(other);
    close(listener);
}

TEST_MAIN(TEST(the_way_to_klammd_says_who_this_is), TEST(only_connections_from_the_lost_address_are_ended))

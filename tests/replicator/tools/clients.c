#include "tests/replicator/tools/clients.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

void die(const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
    fputc('\n', stderr);
    _exit(2);
}

int64_t parse_count(const char *text)
{
    char *end;
    int64_t count;

    errno = 0;
    count = strtoll(text, &end, 10);
    if (errno || end == text || (*end && *end != '\n') || count < 0)
        die("not a count: %s", text);
    return count;
}

int64_t read_wall_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void set_option(rd_kafka_conf_t *config, const char *name, const char *value)
{
    char error[256];

    if (rd_kafka_conf_set(config, name, value, error, sizeof(error)) != RD_KAFKA_CONF_OK)
        die("%s", error);
}

rd_kafka_conf_t *make_config(const char *brokers)
{
    rd_kafka_conf_t *config = rd_kafka_conf_new();

    set_option(config, "bootstrap.servers", brokers);
    set_option(config, "log_level", "2");
    set_option(config, "reconnect.backoff.ms", "50");
    set_option(config, "reconnect.backoff.max.ms", "500");
    set_option(config, "topic.metadata.refresh.interval.ms", "500");
    set_option(config, "metadata.max.age.ms", "60000");
    set_option(config, "socket.nagle.disable", "true");
    return config;
}

rd_kafka_t *make_client(rd_kafka_type_t type, rd_kafka_conf_t *config)
{
    char error[256];
    rd_kafka_t *client = rd_kafka_new(type, config, error, sizeof(error));

    if (!client)
        die("%s", error);
    return client;
}

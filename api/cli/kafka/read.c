/* klamm topic read: a look at a topic's records */
#include <stdio.h>
#include <time.h>

#include "api/cli/kafka/records.h"

static const struct cli_option options[] = {
    { "partition", "N", "read only this partition" },
    { "from", "POSITION",
      "start at earliest, or at a time such as 2026-12-24T18:00:00Z (default: show the latest records)" },
    { "offset", "N", "start at this offset; requires --partition" },
    { "max", "N", "maximum number of records, 1 to 50 (default: 10)" },
    { "format", "NAME", "display records as text, json or hex" },
    { "max-bytes", "N", "truncate each key, value and header to N bytes, 1 to 16384 (default: 1024)" },
    { "filter", "TEXT", "only records whose key, value or headers contain TEXT" },
    { "key", "TEXT", "only records whose key contains TEXT" },
    { "value", "TEXT", "only records whose value contains TEXT" },
    { "header", "TEXT", "only records with a header NAME=VALUE that contains TEXT" },
    { "follow", NULL, "keep printing new records as they arrive" },
    { NULL, NULL, NULL },
};

/* Options by the names of the route's parameters. */
static void add_parameters(struct cli *c, char **target)
{
    const char *from = args_get(c->args, "from"), *max = args_get(c->args, "max");

    rest_extend_query(target, "partition", args_get(c->args, "partition"));
    rest_extend_query(target, "offset", args_get(c->args, "offset"));
    rest_extend_query(target, "maxResults", max ? max : "10");
    rest_extend_query(target, "format", args_get(c->args, "format"));
    rest_extend_query(target, "maxBytes", args_get(c->args, "max-bytes"));
    rest_extend_query(target, from && strpbrk(from, "0123456789") ? "timestamp" : "position", from);
}

/* Text as it is, all else as JSON; what was cut off is said. */
static void print_bytes(const json_t *o, const char *name)
{
    OWNED_MEM char *size = mem_printf("%sBytes", name);
    const json_t *value = json_object_get(o, name), *bytes = json_object_get(o, size);

    if (json_is_string(value))
        printf("%s", json_string_value(value));
    else
        json_dumpf(value, stdout, JSON_ENCODE_ANY | JSON_COMPACT);
    if (bytes)
        printf("... (%lld bytes)", (long long)json_integer_value(bytes));
}

static void print_record(const json_t *r)
{
    time_t seconds = json_integer_value(json_object_get(r, "timestamp")) / 1000;
    const json_t *h;
    char when[32];
    struct tm tm;
    size_t i;

    gmtime_r(&seconds, &tm);
    (void)strftime(when, sizeof(when), "%Y-%m-%dT%H:%M:%SZ", &tm);
    printf("%s-%s  %s  ", cli_text(r, "partition"), cli_text(r, "offset"), when);
    print_bytes(r, "key");
    printf("  ");
    print_bytes(r, "value");
    json_array_foreach(json_object_get(r, "headers"), i, h)
    {
        printf("  %s=", cli_text(h, "key"));
        print_bytes(h, "value");
    }
    putchar('\n');
}

static void print_records(const json_t *answer)
{
    const json_t *records = json_object_get(answer, "records");

    for (size_t i = 0; i < json_array_size(records); i++)
        print_record(json_array_get(records, i));
}

static int read_records(struct cli *c)
{
    OWNED_MEM char *target = mem_strdup(CLI_TOPIC_PATH "/records");

    if (cli_wants_search(c))
        return cli_search_records(c);
    add_parameters(c, &target);
    return cli_show(c, "GET", target, NULL, print_records);
}

const struct cli_command cli_read_commands[] = {
    { "topic read", "CLUSTER TOPIC", "print records from a topic",
      "Prints one record per line: PARTITION-OFFSET, timestamp, key, value and headers. Requires "
      "`read_records: true` in klammd.yaml, or an IAM policy that allows klamm:ReadRecords. With a filter or "
      "--follow, the command reads until it has printed --max records, which can be any number. A filter "
      "searches from the newest record backward unless you specify a start.",
      2, 2, options, false, read_records },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};

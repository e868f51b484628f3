/* klamm group list, describe, reset, delete: who reads, and how far behind */
#include <stdio.h>
#include <stdlib.h>

#include "api/cli/cli.h"
#include "api/cli/print.h"
#include "common/word.h"

#define GROUPS "/klamm/v1/clusters/{cluster}/groups"
#define GROUP GROUPS "/{2}"

static const struct cli_option list_options[] = {
    { "prefix", "TEXT", "only groups whose name starts with TEXT" },
    { "state", "NAME", "only groups in this state, such as Stable or Empty" },
    { "type", "NAME", "only groups of this type: classic, consumer, share or streams" },
    { "order", "ORDER",
      "sort by name (default) or by lag; sorting by lag lists only the 100 groups with the highest lag" },
    { "topic", "NAME",
      "with --order lag: list only groups that consume this topic, and count only their lag on this topic" },
    { NULL, NULL, NULL },
};

static const struct cli_option reset_options[] = {
    { "to", "POSITION", "reset to earliest, latest, or a time such as 2026-12-24T18:00:00Z" },
    { "offset", "N", "reset to this offset, or to the nearest one that exists" },
    { "topic", "NAME", "reset only this topic (default: all topics with committed offsets)" },
    { "partition", "N", "reset only this partition of --topic; can be repeated" },
    { NULL, NULL, NULL },
};

/* "3 h 20 min" tells more than milliseconds. */
static void add_times(json_t *all)
{
    json_t *one;
    size_t i;

    json_array_foreach(all, i, one)
    {
        const json_t *lag = json_object_get(one, "lagMs");
        long long s = json_integer_value(lag) / 1000;
        OWNED_MEM char *text = s < 120      ? mem_printf("%lld s", s)
                               : s < 7200   ? mem_printf("%lld min", s / 60)
                               : s < 172800 ? mem_printf("%lld h", s / 3600)
                                            : mem_printf("%lld d", s / 86400);

        json_object_set_new(one, "behind", json_string(json_is_integer(lag) ? text : "-"));
    }
}

/* One page: klammd looks at all groups for each. */
static int list_by_lag(struct cli *c, const char *target)
{
    static const struct table_column columns[] = {
        { "GROUP", "groupId" }, { "STATE", "state" },   { "TYPE", "type" }, { "MEMBERS", "memberCount" },
        { "LAG", "lag" },       { "TIME LAG", "behind" }, { NULL, NULL },
    };
    json_auto_t *answer = NULL;
    int code = cli_call(c, "GET", target, NULL, &answer);

    if (!code && c->json) {
        cli_print_json(json_object_get(answer, "groups"));
    } else if (!code) {
        add_times(json_object_get(answer, "groups"));
        print_table(columns, json_object_get(answer, "groups"));
    }
    return code;
}

static int list(struct cli *c)
{
    static const struct table_column columns[] = {
        { "GROUP", "groupId" },         { "STATE", "state" }, { "TYPE", "type" },
        { "PROTOCOL", "protocolType" }, { NULL, NULL },
    };
    const char *order = args_get(c->args, "order");
    OWNED_MEM char *target = mem_strdup(GROUPS);

    for (const struct cli_option *o = list_options; o->name; o++)
        rest_extend_query(&target, strcmp(o->name, "topic") == 0 ? "topicName" : o->name,
                          args_get(c->args, o->name));
    if (order && word_is(str_of(order), "lag"))
        return list_by_lag(c, target);
    return cli_list(c, target, "groups", columns);
}

/* --- describe --- */

static void print_group(json_t *group, json_t *partitions)
{
    static const struct table_column fields[] = {
        { "state", "state" },
        { "type", "type" },
        { "protocol", "protocol" },
        { "coordinator", "coordinator" },
        { "members", "memberCount" },
        { "lag", "lag" },
        { NULL, NULL },
    };
    static const struct table_column parts[] = {
        { "TOPIC", "topicName" },
        { "PARTITION", "partition" },
        { "OFFSET", "committedOffset" },
        { "END", "endOffset" },
        { "LAG", "lag" },
        { "TIME LAG", "behind" },
        { "MEMBER", "memberId" },
        { NULL, NULL },
    };
    static const struct table_column members[] = {
        { "MEMBER", "memberId" },           { "CLIENT", "clientId" }, { "HOST", "host" },
        { "PARTITIONS", "partitionCount" }, { NULL, NULL },
    };

    print_fields(fields, group);
    add_times(partitions);
    if (json_array_size(json_object_get(group, "members")))
        print_table(members, json_object_get(group, "members"));
    if (json_array_size(partitions))
        print_table(parts, partitions);
}

static int describe(struct cli *c)
{
    json_auto_t *group = NULL, *partitions = NULL;
    int code = cli_call(c, "GET", GROUP, NULL, &group);

    if (!code)
        code = cli_call_pages(c, GROUP, "partitions", &partitions);
    if (!code && c->json) {
        json_object_set(group, "partitions", partitions);
        json_object_del(group, "nextToken");
        cli_print_json(group);
    } else if (!code) {
        print_group(group, partitions);
    }
    return code;
}

/* --- changes --- */

static void print_reset( const json_t *answer)
{
    static const struct table_column columns[] = {
        { "TOPIC", "topicName" },
        { "PARTITION", "partition" },
        { "OFFSET", "committedOffset" },
        { "NEW OFFSET", "newOffset" },
        { NULL, NULL },
    };
    const json_t *partitions = json_object_get(answer, "partitions");
    long long more = json_integer_value(json_object_get(answer, "count")) -
                     (long long)json_array_size(partitions);

    print_table(columns, partitions);
    if (more > 0)
        printf("and %lld more\n", more);
}

static int take_partitions(struct cli *c, json_t *body)
{
    json_auto_t *list = json_array();
    const char *text;

    for (unsigned i = 0; (text = args_nth(c->args, "partition", i)); i++) {
        char *end;
        long n = strtol(text, &end, 10);

        if (end == text || *end || n < 0)
            return cli_fail(CLI_USAGE, "--partition: '%s' must be a number", text);
        json_array_append_new(list, json_integer(n));
    }
    if (json_array_size(list))
        json_object_set(body, "partitions", list);
    return CLI_OK;
}

static int take_place(struct cli *c, json_t *body)
{
    const char *to = args_get(c->args, "to");
    int64_t offset = -1;

    if (cli_read_number(c->args, "offset", 0, INT64_MAX, &offset))
        return CLI_USAGE;
    if (!to == (offset < 0))
        return cli_fail(CLI_USAGE, "specify exactly one of --to (earliest, latest or a time) and --offset");
    if (!to)
        json_object_set_new(body, "offset", json_integer(offset));
    else
        json_object_set_new(body, strpbrk(to, "0123456789") ? "timestamp" : "position",
                            json_string(to));
    return CLI_OK;
}

static int reset(struct cli *c)
{
    const char *topic = args_get(c->args, "topic");
    json_auto_t *body = json_object();
    int code = take_place(c, body);

    if (topic)
        json_object_set_new(body, "topicName", json_string(topic));
    if (!code)
        code = take_partitions(c, body);
    c->tell = print_reset;
    return code ? code : cli_show(c, "PUT", GROUP "/offsets", body, print_reset);
}

static int delete_group(struct cli *c)
{
    return cli_show_line(c, "DELETE", GROUP, NULL, "group %s was deleted\n", c->args->positional[1]);
}

const struct cli_command cli_group_commands[] = {
    { "group list", "CLUSTER", "list a cluster's consumer, share and streams groups",
      NULL, 1, 1, list_options, false, list },
    { "group describe", "CLUSTER GROUP", "show a group's members, offsets and lag",
      "LAG is the number of records that the group has not consumed. TIME LAG is the age of the oldest of "
      "those records.", 2, 2, NULL, false,
      describe },
    { "group reset", "CLUSTER GROUP", "reset the offsets of an inactive group",
      "Stop the group's consumers first. Use --dry-run to preview the new offsets.",
      2, 2, reset_options, false, reset },
    { "group delete", "CLUSTER GROUP", "delete an empty group and its offsets", NULL, 2,
      2, NULL, false, delete_group },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, false, NULL },
};

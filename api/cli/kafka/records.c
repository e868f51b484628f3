/* klamm topic produce, klamm topic inspect */
#include "api/cli/kafka/records.h"

#include <stdio.h>

#include "api/cli/print.h"
#include "common/base64.h"

enum { FILE_BYTES_MAX = 256 << 10 };

static const struct cli_option produce_options[] = {
    { "key", "TEXT", "the record's key (default: null)" },
    { "value", "TEXT", "the record's value" },
    { "value-file", "FILE", "read the value from FILE, or from standard input if FILE is -" },
    { "tombstone", NULL, "produce a null value, which deletes the key from a compacted topic" },
    { "header", "NAME=VALUE", "add a header; can be repeated" },
    { "partition", "N", "the partition (default: by the hash of the key, or any)" },
    { NULL, NULL, NULL },
};

static json_t *encode_bytes(const void *p, size_t n)
{
    OWNED_BUF text = { 0 };

    base64_put(&text, slice_make(p, n));
    return json_pack("{s:s}", "base64", buf_text(&text));
}

static int read_value_file(const char *path, json_t *body)
{
    FILE *f = strcmp(path, "-") == 0 ? stdin : fopen(path, "rbe");
    OWNED_BUF bytes = { 0 };
    uint8_t *p = buf_reserve(&bytes, FILE_BYTES_MAX + 1);
    size_t n = f ? fread(p, 1, FILE_BYTES_MAX + 1, f) : 0;
    int code = !f || ferror(f) ? cli_fail(CLI_USAGE, "--value-file: %s: %m", path) : CLI_OK;

    if (f && f != stdin)
        (void)fclose(f);
    if (!code && n > FILE_BYTES_MAX)
        code = cli_fail(CLI_USAGE, "--value-file: %s is larger than %d bytes", path, FILE_BYTES_MAX);
    if (!code)
        json_object_set_new(body, "value", encode_bytes(p, n));
    return code;
}

static int build_record(const struct args *args, json_t *body)
{
    const char *key = args_get(args, "key"), *value = args_get(args, "value"),
               *file = args_get(args, "value-file");
    json_t *headers = json_array();
    int64_t partition = -1;

    json_object_set_new(body, "headers", headers);
    if ((value != NULL) + (file != NULL) + (args_get(args, "tombstone") != NULL) != 1)
        return cli_fail(CLI_USAGE, "specify exactly one of --value, --value-file and --tombstone");
    if (cli_read_number(args, "partition", 0, INT32_MAX, &partition))
        return CLI_USAGE;
    if (partition >= 0)
        json_object_set_new(body, "partition", json_integer(partition));
    if (key)
        json_object_set_new(body, "key", encode_bytes(key, strlen(key)));
    for (unsigned i = 0; args_nth(args, "header", i); i++) {
        const char *header = args_nth(args, "header", i), *equals = strchr(header, '=');
        json_t *name = equals && equals > header ? json_stringn(header, (size_t)(equals - header)) : NULL;

        if (!name)
            return cli_fail(CLI_USAGE, "--header: '%s' must be NAME=VALUE", header);
        json_array_append_new(headers, json_pack("{s:o, s:o}", "key", name, "value",
                                                 encode_bytes(equals + 1, strlen(equals + 1))));
    }
    if (file)
        return read_value_file(file, body);
    json_object_set_new(body, "value", value ? encode_bytes(value, strlen(value)) : json_null());
    return CLI_OK;
}

static void print_position(const json_t *answer)
{
    printf("the record was written to partition %s at offset %s\n", cli_text(answer, "partition"),
           cli_text(answer, "offset"));
}

static int produce_record(struct cli *c)
{
    json_auto_t *body = json_object();
    int code = build_record(c->args, body);

    return code ? code : cli_show(c, "POST", CLI_TOPIC_PATH "/records", body, print_position);
}

static void name_unknown_sizes(json_t *figures)
{
    static const char *const sizes[] = { "totalSizeBytes", "sizeBytes", "replicatedSizeBytes",
                                         "remoteSizeBytes" };

    for (size_t i = 0; i < ARRAY_LEN(sizes); i++)
        if (!json_is_integer(json_object_get(figures, sizes[i])))
            json_object_set_new(figures, sizes[i], json_string("unknown"));
}

static void print_topic(json_t *topic)
{
    static const struct table_column totals[] = {
        { "topic", "topicName" },
        { "total bytes", "totalSizeBytes" },
        { "local bytes", "sizeBytes" },
        { "local bytes with replicas", "replicatedSizeBytes" },
        { "remote bytes", "remoteSizeBytes" },
        { "offsets", "offsetCount" },
        { NULL, NULL },
    };
    static const struct table_column partitions[] = {
        { "PARTITION", "partition" },          { "START OFFSET", "startOffset" },
        { "END OFFSET", "endOffset" },         { "LOCAL BYTES", "sizeBytes" },
        { "REMOTE BYTES", "remoteSizeBytes" }, { "TOTAL BYTES", "totalSizeBytes" },
        { NULL, NULL },
    };
    static const struct table_column configs[] = {
        { "PROPERTY", "name" }, { "VALUE", "value" }, { "SOURCE", "source" }, { NULL, NULL },
    };
    json_t *partition;
    size_t i;

    name_unknown_sizes(topic);
    json_array_foreach (json_object_get(topic, "partitions"), i, partition)
        name_unknown_sizes(partition);
    print_fields(totals, topic);
    if (json_integer_value(json_object_get(topic, "remoteSizeBytes")))
        printf("a record can be both local and remote; the total counts it once\n");
    putchar('\n');
    print_table(partitions, json_object_get(topic, "partitions"));
    putchar('\n');
    print_table(configs, json_object_get(topic, "configs"));
}

static int inspect_topic(struct cli *c)
{
    json_auto_t *topic = NULL;
    int code = cli_call(c, "GET", CLI_TOPIC_PATH, NULL, &topic);
    json_int_t next = json_integer_value(json_object_get(topic, "nextPartition"));

    while (!code && next > 0) {
        OWNED_MEM char *target = mem_printf(CLI_TOPIC_PATH "?firstPartition=%lld", (long long)next);
        json_auto_t *page = NULL;

        code = cli_call(c, "GET", target, NULL, &page);
        json_array_extend(json_object_get(topic, "partitions"), json_object_get(page, "partitions"));
        next = json_integer_value(json_object_get(page, "nextPartition"));
    }
    json_object_del(topic, "nextPartition");
    if (!code && c->json)
        cli_print_json(topic);
    else if (!code)
        print_topic(topic);
    return code;
}

const struct cli_command cli_record_commands[] = {
    { "topic inspect", "CLUSTER TOPIC", "show a topic's size, offsets and effective configuration", NULL, 2,
      2, NULL, CLI_CALLS, inspect_topic },
    { "topic produce", "CLUSTER TOPIC", "write one test record to a topic",
      "Requires `produce_records: true` in klammd.yaml. IAM users and roles also need klamm:ProduceRecord, "
      "kafka-cluster:Connect, kafka-cluster:DescribeTopic and kafka-cluster:WriteData.",
      2, 2, produce_options, CLI_CALLS, produce_record },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, CLI_CALLS, NULL },
};

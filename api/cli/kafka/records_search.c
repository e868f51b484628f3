/* klamm topic read with a filter or --follow */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "api/cli/kafka/records.h"
#include "common/base64.h"

#define PATH CLI_TOPIC_PATH "/records/search"

enum { RECORDS = 10, PAGE_RECORDS = 500, VALUE_BYTES = 1024, VALUE_BYTES_MAX = 128 << 10 };

/* Options and the members of the API's filter. */
static const char *const filters[][2] = {
    { "filter", "any" }, { "key", "key" }, { "value", "value" }, { "header", "header" }
};

struct reader {
    struct cli *cli;
    json_t *common;   /* the members of every request */
    json_t *problems; /* of the previous response, so that each is reported once */
    bool hex;
};

bool cli_wants_search(const struct cli *c)
{
    for (size_t i = 0; i < ARRAY_LEN(filters); i++)
        if (args_get(c->args, filters[i][0]))
            return true;
    return args_get(c->args, "follow") != NULL;
}

/* Binary data is always printed in hexadecimal, so that it cannot control the terminal. */
static void print_bytes(const struct reader *r, const json_t *o)
{
    const char *text = json_string_value(json_object_get(o, "text"));
    const char *base64 = json_string_value(json_object_get(o, "base64"));
    OWNED_BUF bytes = { 0 };

    if (!text && !base64)
        printf("null");
    else if (text && !r->hex)
        printf("%s", text);
    else if (text)
        buf_put_text(&bytes, text);
    else if (base64_read(str_of(base64), &bytes) && !r->hex)
        printf("0x");
    for (size_t i = 0; i < bytes.n; i++)
        printf("%02x", bytes.p[i]);
    if (json_is_true(json_object_get(o, "truncated")))
        printf("... (%s bytes)", cli_text(o, "bytes"));
}

static void print_record(const struct reader *r, const json_t *record)
{
    time_t seconds = json_integer_value(json_object_get(record, "timestamp")) / 1000;
    const json_t *headers = json_object_get(record, "headers");
    char when[64] = "-";
    struct tm tm;

    if (r->cli->json) {
        cli_print_line(record);
        return;
    }
    if (gmtime_r(&seconds, &tm))
        (void)strftime(when, sizeof(when), "%Y-%m-%dT%H:%M:%SZ", &tm);
    printf("%s-%s  %s  ", cli_text(record, "partition"), cli_text(record, "offset"), when);
    print_bytes(r, json_object_get(record, "key"));
    printf("  ");
    print_bytes(r, json_object_get(record, "value"));
    for (size_t i = 0; i < json_array_size(headers); i++) {
        printf("  %s=", cli_text(json_array_get(headers, i), "key.text"));
        print_bytes(r, json_object_get(json_array_get(headers, i), "value"));
    }
    putchar('\n');
}

/* Prints the records and warnings of a response. Returns the body of the request that continues it. */
static json_t *print_page(struct reader *r, const json_t *page)
{
    const json_t *records = json_object_get(page, "records");
    json_t *problems = json_object_get(page, "problems");

    for (size_t i = 0; i < json_array_size(records); i++)
        print_record(r, json_array_get(records, i));
    (void)fflush(stdout);
    if (json_integer_value(json_object_get(page, "skippedOffsets")))
        cli_fail(CLI_OK, "%s offsets were deleted before they were read", cli_text(page, "skippedOffsets"));
    for (size_t i = 0; i < json_array_size(problems) && !json_equal(problems, r->problems); i++) {
        const json_t *p = json_array_get(problems, i);

        cli_fail(CLI_OK, "cannot read partition %s at offset %s: %s", cli_text(p, "partition"),
                 cli_text(p, "offset"), cli_text(p, "error"));
    }
    json_decref(r->problems);
    r->problems = json_incref(problems);
    return json_pack("{s:s}", "nextToken", cli_text(page, "nextToken"));
}

/* With `retry`, waits while klammd or a broker is unavailable. A token can be used again. */
static int request_page(struct reader *r, json_t *body, int64_t max, bool retry, json_t **ret)
{
    json_object_update(body, r->common);
    json_object_set_new(body, "maxResults", json_integer(max < PAGE_RECORDS ? max : PAGE_RECORDS));
    for (bool warned = false; retry; warned = true) {
        struct rest_refusal refusal;
        err_t e = cli_send(r->cli, "POST", PATH, body, ret, &refusal);

        if (!e || !cli_is_away(e))
            return e ? cli_fail(cli_exit_of(e), "%s", refusal.why.text) : CLI_OK;
        if (!warned)
            cli_fail(CLI_OK, "%s; retrying", refusal.why.text);
        sleep(1);
    }
    return cli_call(r->cli, "POST", PATH, body, ret);
}

/* Takes over `body`. */
static int read_pages(struct reader *r, json_t *body, int64_t left, bool follow)
{
    int code = CLI_OK;

    for (bool first = true, more = true; more && !code; first = false) {
        json_t *page = NULL;
        bool complete, stalled;

        code = request_page(r, body, left, follow && !first, &page);
        if (code)
            break;
        json_decref(body);
        body = print_page(r, page);
        left -= (int64_t)json_array_size(json_object_get(page, "records"));
        complete = json_is_true(json_object_get(page, "complete"));
        stalled = !complete && !json_integer_value(json_object_get(page, "searchedOffsets"));
        json_decref(page);
        more = left > 0 && (follow || !complete) && !ferror(stdout);
        if (more && stalled && !follow)
            code = cli_fail(CLI_REFUSED, "the search is incomplete, because a partition cannot be read");
        else if (more && (complete || stalled))
            sleep(1);
    }
    json_decref(body);
    return code;
}

static int build_start(const struct args *args, json_t *body)
{
    const char *from = args_get(args, "from");
    int64_t partition = -1, offset = -1;

    if (cli_read_number(args, "partition", 0, INT32_MAX, &partition) ||
        cli_read_number(args, "offset", 0, INT64_MAX, &offset))
        return CLI_USAGE;
    if (partition >= 0)
        json_object_set_new(body, "partition", json_integer(partition));
    if (offset >= 0)
        json_object_set_new(body, "offset", json_integer(offset));
    if (from && *from && !from[strspn(from, "0123456789")])
        json_object_set_new(body, "timestamp", json_integer(strtoll(from, NULL, 10)));
    else if (from && json_object_set_new(body, strpbrk(from, "0123456789") ? "timestamp" : "position",
                                         json_string(from)))
        return cli_fail(CLI_USAGE, "--from: must be valid UTF-8");
    if (args_get(args, "follow"))
        json_object_set_new(body, "direction", json_string("forward"));
    return CLI_OK;
}

static int take_options(struct reader *r, int64_t *max)
{
    const struct args *args = r->cli->args;
    const char *format = args_get(args, "format");
    json_t *filter = json_object();
    int64_t max_bytes = VALUE_BYTES;

    json_object_set_new(r->common, "filter", filter);
    if (cli_read_number(args, "max", 1, INT64_MAX, max) ||
        cli_read_number(args, "max-bytes", 1, VALUE_BYTES_MAX, &max_bytes))
        return CLI_USAGE;
    json_object_set_new(r->common, "maxBytes", json_integer(max_bytes));
    r->hex = format && strcmp(format, "hex") == 0;
    if (format && !r->hex && strcmp(format, "text") != 0)
        return cli_fail(CLI_USAGE, "--format: must be text or hex with a filter or --follow");
    for (size_t i = 0; i < ARRAY_LEN(filters); i++) {
        const char *text = args_get(args, filters[i][0]);

        if (text && json_object_set_new(filter, filters[i][1], json_string(text)))
            return cli_fail(CLI_USAGE, "--%s: must be valid UTF-8", filters[i][0]);
    }
    return CLI_OK;
}

int cli_search_records(struct cli *c)
{
    struct reader r = { .cli = c, .common = json_object() };
    bool follow = args_get(c->args, "follow") != NULL;
    int64_t max = follow ? INT64_MAX : RECORDS;
    json_auto_t *body = json_object();
    int code = take_options(&r, &max);

    if (!code)
        code = build_start(c->args, body);
    if (!code)
        code = read_pages(&r, json_incref(body), max, follow);
    json_decref(r.common);
    json_decref(r.problems);
    return code;
}

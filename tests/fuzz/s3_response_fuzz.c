/* Any bytes as the response of an S3 server to each kind of request: header lines, an empty line, and the
 * body. A failure must have a printable message, and a successful read must have filled its range. */
#include <stdlib.h>

#include "api/objects/s3_response.h"
#include "common/mem.h"

enum { RANGE_POSITION = 2, RANGE_BYTES = 4 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void feed_response(struct s3_response *r, struct slice input)
{
    size_t at = 0, half;

    while (at < input.n) {
        const uint8_t *end = memchr(input.p + at, '\n', input.n - at);
        size_t n = end ? (size_t)(end - input.p) + 1 - at : input.n - at;

        if (!s3_response_add_header(r, str_make((const char *)input.p + at, n)))
            return;
        at += n;
        if (n <= strlen("\r\n"))
            break;
    }
    half = (input.n - at) / 2;
    if (s3_response_add_body(r, slice_make(input.p + at, half)))
        s3_response_add_body(r, slice_make(input.p + at + half, input.n - at - half));
}

static void check_response(enum s3_action action, struct slice input)
{
    OWNED_MEM uint8_t *destination = mem_zero(RANGE_BYTES);
    struct s3_response r = { .action = action };
    OWNED_S3_DOCUMENT d = { 0 };
    struct why reason = { "" };
    struct s3_verdict verdict;

    if (action == S3_GET)
        r.range = (struct s3_range){ RANGE_POSITION, destination, RANGE_BYTES };
    feed_response(&r, input);
    verdict = s3_judge_response(&r, &d, &reason);
    if (verdict.error ? !*reason.text : verdict.is_transient)
        abort();
    for (const char *c = reason.text; *c; c++)
        if ((unsigned char)*c < ' ')
            abort();
    if (!verdict.error && action == S3_GET &&
        memcmp(destination, input.p + input.n - RANGE_BYTES, RANGE_BYTES) != 0)
        abort();
    if (verdict.error == ERR_NOT_FOUND && action != S3_GET)
        abort();
    for (size_t i = 0; i < d.entries_n; i++)
        if (!d.entries[i].key || d.entries[i].bytes < -1)
            abort();
    s3_response_done(&r);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static const enum s3_action actions[] = { S3_PUT, S3_GET, S3_LIST, S3_DELETE_MANY, S3_DELETE_ONE };

    for (size_t i = 0; i < ARRAY_LEN(actions); i++)
        check_response(actions[i], slice_make(data, n));
    return 0;
}

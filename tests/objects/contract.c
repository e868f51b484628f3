/* Runs the object store client against a real server, for contract_test.py.
 *
 *   contract checks|probe OPTION=VALUE...
 *
 * `checks` runs the shared cmocka tests. `probe` makes the calls that calls=doctor,put,get,list,delete
 * selects, in that order, and prints each result's name and message. The other options are endpoint, bucket,
 * region, credentials_file, ca_file, encryption, storage_class and timeout_ms. */
#include <stdio.h>
#include <stdlib.h>

#include "api/objects/probe.h"
#include "tests/lib/object_checks.h"

static const char *find_option(char **arguments, const char *name)
{
    for (size_t n = strlen(name); *arguments; arguments++)
        if (strncmp(*arguments, name, n) == 0 && (*arguments)[n] == '=')
            return *arguments + n + 1;
    return "";
}

static bool ignore_child(void *arg, struct str name, int64_t bytes)
{
    (void)arg;
    (void)name;
    (void)bytes;
    return true;
}

static void print_result(err_t e, const struct why *reason)
{
    printf("%s %s\n", err_name(e), e ? reason->text : "");
}

static int probe_store(const struct object_store_options *options, const char *calls)
{
    enum { BYTES = 4 << 20 }; /* more than a server reads before it refuses a request */
    OWNED_MEM uint8_t *bytes = mem_zero(BYTES);
    struct object_listing listing = { .folder = "probe/", .visit = ignore_child };
    const char *key = "probe/object";
    struct object_store *s = NULL;
    struct why reason;

    if (object_store_new(options, &s, &reason)) {
        fprintf(stderr, "%s\n", reason.text);
        return 1;
    }
    if (strstr(calls, "doctor"))
        print_result(object_probe(s, &reason), &reason);
    if (strstr(calls, "put"))
        print_result(object_put_bytes(s, key, slice_make(bytes, BYTES), &reason), &reason);
    if (strstr(calls, "get"))
        print_result(object_get(s, key, 0, bytes, 1, &reason), &reason);
    if (strstr(calls, "list"))
        print_result(object_list(s, &listing, &reason), &reason);
    if (strstr(calls, "delete"))
        print_result(object_delete(s, &key, 1, &reason), &reason);
    object_store_free(s);
    return 0;
}

int main(int argc, char **argv)
{
    struct object_store_options options = {
        .endpoint = find_option(argv, "endpoint"),
        .bucket = find_option(argv, "bucket"),
        .region = find_option(argv, "region"),
        .credentials_file = find_option(argv, "credentials_file"),
        .ca_file = find_option(argv, "ca_file"),
        .encryption = find_option(argv, "encryption"),
        .storage_class = find_option(argv, "storage_class"),
        .timeout_ms = strtoll(find_option(argv, "timeout_ms"), NULL, 10),
    };

    if (argc > 1 && strcmp(argv[1], "checks") == 0)
        return object_checks_run(&options) != 0;
    if (argc > 1 && strcmp(argv[1], "probe") == 0)
        return probe_store(&options, find_option(argv, "calls"));
    fprintf(stderr, "usage: contract checks|probe OPTION=VALUE...\n");
    return 2;
}

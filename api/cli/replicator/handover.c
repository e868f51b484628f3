#include "api/cli/replicator/handover.h"

#include <poll.h>

#include "api/cli/replicator/lookup.h"
#include "api/replicator/handover.h"
#include "common/clock.h"
#include "common/json.h"

enum { TIMEOUT_MS = 120000 };

int cli_add_list(const struct cli *c, const char *option, json_t *request)
{
    const char *value;

    for (unsigned i = 0; (value = args_nth(c->args, option, i)); i++) {
        if (!i)
            json_object_set_new(request, option, json_array());
        if (*value && json_array_append_new(json_object_get(request, option), json_string(value)))
            return cli_fail(CLI_USAGE, "--%s is not valid UTF-8", option);
    }
    return CLI_OK;
}

/* Keys come from a cluster too, and lookup_make_printable leaves them alone. */
static void print_pair(FILE *to, const char *before, const char *key, const char *between, const char *value)
{
    OWNED_MEM char *line = mem_printf("%s%s%s%s", before, key, between, value);
    OWNED_MEM char *printable = cli_copy_printable(line);

    fprintf(to, "%s\n", printable);
}

void blocks_print(FILE *to, const json_t *status, const char *replicator)
{
    json_t *blocks = json_object_get(status, "blocks"), *block;
    const char *topic;

    if (json_object_size(blocks))
        fprintf(to, "\nWrite blocks at the source, which `klamm replicator unblock %s` lifts:\n", replicator);
    json_object_foreach (blocks, topic, block)
        print_pair(to, "  ", topic, ": ", json_get_text_or(block, "error", cli_text(block, "state")));
}

/* The caller owns `*ret`, also after a failure. */
static int await_status(struct cli *c, const json_t *description, int64_t deadline_ms,
                        bool (*is_done)(const json_t *status), json_t **ret)
{
    OWNED_MEM char *path = lookup_route(description, "status");

    for (;; (void)poll(NULL, 0, REPLICATOR_POLL_MS)) {
        struct rest_refusal refusal;
        json_t *status = NULL;
        err_t e = cli_send(c, "GET", path, NULL, &status, &refusal);

        if (e && !lookup_can_retry(e))
            return cli_fail(cli_exit_of(e), "%s", refusal.why.text);
        if (!e) {
            json_decref(*ret);
            *ret = status;
        }
        if (!e && is_done(status))
            return CLI_OK;
        if (clock_mono_ms() >= deadline_ms)
            return cli_fail(CLI_TIMEOUT,
                            "timed out; the request stays in effect, see `klamm replicator status %s`",
                            cli_text(description, "replicatorName"));
    }
}

static bool is_unblocking(const json_t *status, bool has_error)
{
    const char *topic;
    json_t *block;

    json_object_foreach (json_object_get(status, "blocks"), topic, block)
        if (json_has_text(block, "state", "UNBLOCKING") && has_error == !!json_object_get(block, "error"))
            return true;
    return false;
}

static bool has_lifting_ended(const json_t *status)
{
    return !is_unblocking(status, false);
}

int blocks_await_lifting(struct cli *c, const json_t *description, int64_t deadline_ms)
{
    json_auto_t *status = NULL;
    int code = await_status(c, description, deadline_ms, has_lifting_ended, &status);

    blocks_print(stderr, status, cli_text(description, "replicatorName"));
    if (!code && is_unblocking(status, true))
        return cli_fail(CLI_REFUSED, "some topics are still blocked; the replicator keeps trying");
    return code;
}

struct exchange {
    json_t *description, *answer;
    int64_t deadline_ms;
};

/* `request` is moved. */
static int send_request(struct cli *c, const char *route, json_t *request, struct exchange *ret)
{
    OWNED_MEM char *path = NULL;
    int code = cli_add_list(c, "topics", request);

    ret->deadline_ms = clock_mono_ms() + TIMEOUT_MS;
    if (!code && args_get(c->args, "timeout"))
        code = lookup_deadline(c, &ret->deadline_ms);
    if (!code)
        code = lookup_description(c, &ret->description);
    if (!code) {
        path = lookup_route(ret->description, route);
        code = cli_call(c, "POST", path, request, &ret->answer);
    }
    json_decref(request);
    return code;
}

static void print_saved_settings(const json_t *answer)
{
    static const char *const names[] = { BLOCK_LIMIT_NAME, BLOCK_CODEC_NAME };
    const char *topic;
    json_t *saved;

    json_object_foreach (json_object_get(answer, "saved"), topic, saved) {
        print_pair(stdout, "Topic ", topic, ":", "");
        for (size_t i = 0; i < ARRAY_LEN(names); i++)
            print_pair(stdout, "  ", names[i], ": ", json_get_text_or(saved, names[i], "no override"));
    }
}

int cli_replicator_unblock(struct cli *c)
{
    bool forgets = args_get(c->args, "forget");
    struct exchange x = { 0 };
    int code;

    c->tell = print_saved_settings;
    code = send_request(c, "unblock", json_pack("{s:b}", "forget", forgets), &x);
    if (!code && !forgets)
        code = blocks_await_lifting(c, x.description, x.deadline_ms);
    if (!code && c->json) {
        cli_print_json(x.answer);
    } else if (!code && !json_object_size(json_object_get(x.answer, "saved"))) {
        puts("The replicator blocks no topic.");
    } else if (!code) {
        puts(forgets ? "Writes stay blocked. To allow them, restore these settings at the source yourself:"
                     : "Writes are allowed again. Before the block, the source had these settings:");
        print_saved_settings(x.answer);
    }
    json_decref(x.description);
    json_decref(x.answer);
    return code;
}

static void print_results(const json_t *finish)
{
    const char *topic, *name;
    json_t *result, *value;

    json_object_foreach (json_object_get(finish, "results"), topic, result) {
        json_t *changed = json_object_get(result, "changed"), *left = json_object_get(result, "left");

        print_pair(stdout, "Topic ", topic, json_object_size(changed) ? ":" : ": ",
                   json_get_text_or(result, "error", json_object_size(changed) ? "" : "nothing to change"));
        json_object_foreach (changed, name, value)
            print_pair(stdout, "  set ", name, "=", json_get_text_or_empty(changed, name));
        json_object_foreach (left, name, value)
            print_pair(stdout, "  not copied: ", name, "=", json_get_text_or_empty(left, name));
    }
}

static bool has_results(const json_t *status)
{
    return cli_at(status, "finish.results");
}

static int report_results(const struct cli *c, const json_t *finish, json_int_t id)
{
    const char *topic;
    json_t *result;

    if (json_get_int(finish, "id") != id)
        return cli_fail(CLI_REFUSED, "another request has replaced this one");
    (c->json ? cli_print_json : print_results)(finish);
    json_object_foreach (json_object_get(finish, "results"), topic, result)
        if (json_object_get(result, "error"))
            return cli_fail(CLI_REFUSED, "some topics were not finished");
    return CLI_OK;
}

int cli_replicator_finish(struct cli *c)
{
    json_auto_t *status = NULL;
    struct exchange x = { 0 };
    int code;

    c->tell = print_results;
    code = send_request(c, "finish", json_object(), &x);
    if (!code)
        code = await_status(c, x.description, x.deadline_ms, has_results, &status);
    if (!code)
        code = report_results(c, json_object_get(status, "finish"), json_get_int(x.answer, "id"));
    json_decref(x.description);
    json_decref(x.answer);
    return code;
}

/* klamm ca status, bundle, rotate, retire: klammd's own CA. */
#include <stdio.h>
#include <time.h>

#include "api/cli/cli.h"
#include "api/cli/print.h"
#include "common/clock.h"

enum { POLL_MS = 200, WAIT_S = 30, WAIT_S_MAX = 86400 };

static const struct cli_option rotate_options[] = {
    { "timeout", "SECONDS", "how long to wait for the state OVERLAP; 0 does not wait (default: 30)" },
    { NULL, NULL, NULL },
};

static const struct cli_option retire_options[] = {
    { "at", "TIME", "retire the CA at this UTC time, such as 2035-01-31T12:00:00Z; 'never' cancels that" },
    { "force", NULL, "do not wait for agents and brokers; nodes that are not ready must join again" },
    { NULL, NULL, NULL },
};

static bool has_state(const json_t *status, const char *state)
{
    return strcmp(cli_text(status, "state"), state) == 0;
}

static void print_status(struct cli *c, const json_t *status)
{
    static const struct table_column fields[] = {
        { "rotation", "state" },
        { "started", "startTime" },
        { "retire at", "retireTime" },
        { "current CA", "current.subject" },
        { "  expires", "current.notAfter" },
        { "  SHA-256", "current.fingerprint" },
        { "new CA", "next.subject" },
        { "  expires", "next.notAfter" },
        { "  SHA-256", "next.fingerprint" },
        { NULL, NULL },
    };
    json_t *wait;
    size_t i;

    if (c->json) {
        cli_print_json(status);
        return;
    }
    print_fields(fields, status);
    json_array_foreach (json_object_get(status, "waitingFor"), i, wait)
        printf("waiting for %s: %s\n", cli_text(wait, "subject"), cli_text(wait, "reason"));
    if (has_state(status, "OVERLAP"))
        puts("Clients can trust either CA. Give every client the output of `klamm ca bundle`,\n"
             "back up klammd, and then retire the old CA with `klamm ca retire`.");
}

/* Prints the status as soon as it has `state`, or after `wait_s`. With 0, any state is a success. */
static int await_state(struct cli *c, const char *state, int64_t wait_s)
{
    static const struct timespec pause = { 0, POLL_MS * 1000000L };
    int64_t deadline_ms = clock_mono_ms() + wait_s * 1000;
    json_t *status = NULL;
    int code;

    while (!(code = cli_call(c, "GET", "/klamm/v1/ca", NULL, &status)) && !has_state(status, state) &&
           clock_mono_ms() < deadline_ms) {
        json_decref(status);
        status = NULL;
        (void)nanosleep(&pause, NULL);
    }
    if (!code)
        print_status(c, status);
    if (!code && wait_s && !has_state(status, state))
        code = cli_fail(CLI_TIMEOUT, "the rotation continues in the background; see `klamm ca status`");
    json_decref(status);
    return code;
}

static int show_status(struct cli *c)
{
    return await_state(c, "", 0);
}

static void print_certificates(const json_t *status)
{
    (void)fputs(cli_text(status, "bundle"), stdout);
}

static int print_bundle(struct cli *c)
{
    return cli_show(c, "GET", "/klamm/v1/ca", NULL, print_certificates);
}

static int start_rotation(struct cli *c)
{
    int64_t wait_s = WAIT_S;
    int code = cli_read_number(c->args, "timeout", 0, WAIT_S_MAX, &wait_s);

    if (!code)
        code = cli_call(c, "POST", "/klamm/v1/ca/rotation", NULL, NULL);
    return code ? code : await_state(c, "OVERLAP", wait_s);
}

static int retire_old_ca(struct cli *c)
{
    const char *at = args_get(c->args, "at");
    json_auto_t *body =
        json_pack("{s:b, s:s*}", "force", args_get(c->args, "force") != NULL, "retireTime", at);
    int code = body ? cli_call(c, "POST", "/klamm/v1/ca/retirement", body, NULL)
                    : cli_fail(CLI_USAGE, "--at: the value is not a time");

    return code ? code : await_state(c, "NONE", at ? 0 : WAIT_S);
}

const struct cli_command cli_ca_rotation_commands[] = {
    { "ca status", "", "show klammd's own CA and the progress of a rotation", NULL, 0, 0, NULL, CLI_CALLS,
      show_status },
    { "ca bundle", "", "print the CA certificates that clients must trust",
      "Prints klammd's CA certificate in PEM format. During a rotation, prints the old and the new one.",
      0, 0, NULL, CLI_CALLS, print_bundle },
    { "ca rotate", "", "start replacing klammd's own CA",
      "Creates a new CA and moves klammd, the agents and the brokers to it, without a restart. Clients that "
      "trust the old CA keep working until you run `klamm ca retire`. If a rotation is in progress, the "
      "command only waits for it.",
      0, 0, rotate_options, CLI_CALLS, start_rotation },
    { "ca retire", "", "finish a rotation by retiring the old CA",
      "Clients that trust only the old CA can no longer connect afterwards, including this command. First "
      "give them the output of `klamm ca bundle`. A retirement cannot be undone.",
      0, 0, retire_options, CLI_CALLS, retire_old_ca },
    { NULL, NULL, NULL, NULL, 0, 0, NULL, CLI_CALLS, NULL },
};

#include "agent/join/command.h"

#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <curl/curl.h>

#include "agent/join/settings.h"
#include "agent/report/facts.h"
#include "agent/report/http.h"
#include "agent/report/identity.h"
#include "agent/report/pki.h"
#include "api/agent/join_token.h"
#include "common/clock.h"
#include "common/fs.h"
#include "common/json.h"
#include "common/service.h"

/* What the service of the packages has (scripts/systemd/klamm-agent.service). */
#define SERVICE "klamm-agent.service"
#define SERVICE_DIR "/var/lib/klamm-agent"
#define SERVICE_CA_DIR "/etc/klamm"

enum { ANSWER_S = 10, CLOCKS_APART_MINUTES = 5, HOST_BYTES = 256, PEM_BYTES_MAX = 1 << 16 };
enum { STATUS_UNAVAILABLE = 503 };

struct joining {
    const char *name, *zone, *data_dir;
    bool no_start;
    struct join_token token;
    char *identity_dir, *authority_path; /* the authority's certificate until klammd has said yes */
    struct http_client *http;
    char *server;           /* https://HOST:PORT that has answered */
    int64_t clock_ahead_ms; /* of this machine's, against klammd's */
};

static int usage(FILE *to)
{
    fputs("usage: klamm-agent join TOKEN --zone ZONE [--name NAME] [--data-dir DIR] [--no-start]\n\n"
          "Register this machine as a node and start the agent service.\n\n"
          "  TOKEN           a join token from `klamm node token`\n"
          "  --zone ZONE     availability zone of the node\n"
          "  --name NAME     node name (default: the previous name, or the host name)\n"
          "  --no-start      do not start the service\n"
          "  --data-dir DIR  data directory (default: " SERVICE_DIR ")\n",
          to);
    return to == stdout ? 0 : 2;
}

/* --- klammd is found --- */

static void note_clock(struct joining *j, const json_t *answer)
{
    int64_t theirs_ms = json_integer_value(json_object_get(answer, "time_ms"));

    j->clock_ahead_ms = theirs_ms ? clock_wall_ms() - theirs_ms : 0;
}

/* The authority that the token names, or nothing is believed. */
static err_t check_authority(struct joining *j, const char *url, const json_t *answer,
                             struct why *reterr)
{
    const char *said = json_string_value(json_object_get(answer, "certificate"));
    char fingerprint[65];
    /* This one and no other that stands beside it: who has the way to klammd may have added his own. */
    OWNED_MEM char *pem = said ? pki_fingerprint(said, fingerprint) : NULL;
    err_t e;

    if (!pem)
        return why(reterr, ERR_MALFORMED, "%s: the server at this address is not klammd", url);
    if (strcmp(fingerprint, j->token.authority) != 0)
        return why(reterr, ERR_UNAUTHENTICATED,
                   "%s: the server's certificate authority does not match the token; either the token is "
                   "from a different klammd or the connection is being intercepted",
                   url);
    e = fs_replace(fs_posix(), j->authority_path, slice_make(pem, strlen(pem)), 0600);
    return e ? why(reterr, e, "%s: %s", j->authority_path, err_text(e)) : ERR_OK;
}

static err_t try_server(struct joining *j, const char *server, struct why *reterr)
{
    char *url = mem_printf("https://%s", server);
    OWNED_MEM char *path = mem_printf("%s/agent/v1/authority", url);
    struct http_call call = { .url = path, .unverified = true, .timeout_s = ANSWER_S };
    json_t *nothing = json_object(), *answer;
    long status;
    err_t e = http_post(j->http, &call, nothing, &status, &answer, reterr);

    json_decref(nothing);
    http_hang_up(j->http); /* from here on it must show a certificate of that authority */
    if (!e && status == STATUS_UNAVAILABLE && json_get_text(answer, "message"))
        e = why(reterr, ERR_AGAIN, "%s: %s", url, json_get_text(answer, "message"));
    if (!e)
        e = check_authority(j, url, answer, reterr);
    if (!e)
        note_clock(j, answer);
    json_decref(answer);
    if (e)
        mem_free(url);
    else
        j->server = url;
    return e;
}

/* The first of the token's addresses that answers as it should. */
static err_t find_klammd(struct joining *j, struct why *reterr)
{
    OWNED_BUF reasons = { 0 };
    struct why reason;
    err_t e = ERR_UNREACHABLE;

    for (unsigned i = 0; e && i < j->token.servers_n; i++) {
        e = try_server(j, j->token.servers[i], &reason);
        if (e)
            buf_printf(&reasons, "%s%s", i ? "; " : "", reason.text);
    }
    return e ? why(reterr, e, "%s", buf_text(&reasons)) : ERR_OK;
}

/* --- klammd is asked --- */

static json_t *describe(const struct joining *j, const char *csr)
{
    struct node_facts measured = { 0 },
                      facts = facts_of_node(j->data_dir, &measured, INT64_MAX, INT64_MAX);
    json_t *o = json_pack("{s:s, s:s, s:s, s:s, s:b}", "token", j->token.secret, "csr", csr, "name",
                          j->name, "zone", j->zone, "known_zone", 1);

    facts_encode(&facts, o); /* the agent measures again, inside of its limits */
    return o;
}

static err_t refused(const json_t *answer, struct why *reterr)
{
    const char *message = json_string_value(json_object_get(answer, "message"));

    return why(reterr, ERR_INVALID, "klammd rejected the request: %s", message ? message : "no reason given");
}

/* False: both clocks say about the same. */
static bool clocks_differ(const struct joining *j, struct buf *ret)
{
    bool ahead = j->clock_ahead_ms > 0;
    int64_t minutes = (ahead ? j->clock_ahead_ms : -j->clock_ahead_ms) / 60000;

    if (minutes < CLOCKS_APART_MINUTES)
        return false;
    buf_printf(ret, "this machine's clock is %lld minutes %s klammd's clock; synchronize the clocks",
               (long long)minutes, ahead ? "ahead of" : "behind");
    return true;
}

/* Certificates are new here: one that is out of its time is so by a clock. */
static err_t blame_clock(const struct joining *j, err_t e, struct why *reterr)
{
    OWNED_BUF clocks = { 0 };
    struct why reason = *reterr;

    return clocks_differ(j, &clocks) ? why(reterr, e, "%.250s; %s", reason.text, buf_text(&clocks))
                                     : e;
}

/* What the klammds of another authority have told (agent/report/servers.h) counts no more. */
static void forget_others(const struct joining *j)
{
    OWNED_MEM char *authority = mem_printf("%s/ca.crt", j->identity_dir);
    OWNED_MEM char *told = mem_printf("%s/klammd.json", j->identity_dir);
    OWNED_BUF pem = { 0 };
    char fingerprint[65] = "";

    if (!fs_read_all(fs_posix(), authority, PEM_BYTES_MAX, &pem))
        mem_free(pki_fingerprint(buf_text(&pem), fingerprint));
    if (strcmp(fingerprint, j->token.authority) != 0)
        (void)fs_unlink(fs_posix(), told);
}

static err_t keep(struct joining *j, const char *certificate, struct why *reterr)
{
    struct pki_validity v;
    err_t e;

    forget_others(j);
    pki_forget_rotation(j->identity_dir);
    e = pki_trust(j->identity_dir, j->authority_path, reterr);

    if (!e)
        e = pki_keep(j->identity_dir, certificate, reterr);
    if (!e)
        e = pki_validity(j->identity_dir, &v, reterr);
    if (!e && v.not_after_s <= clock_wall_ms() / 1000)
        e = blame_clock(j, why(reterr, ERR_STALE, "the certificate that klammd issued has already expired"),
                        reterr);
    if (!e)
        e = identity_claim(j->data_dir, j->name, reterr);
    return e ? e : settings_keep(j->data_dir, j->name, j->zone, j->server, reterr);
}

static err_t ask(struct joining *j, struct why *reterr)
{
    OWNED_MEM char *url = mem_printf("%s/agent/v1/join", j->server);
    OWNED_MEM char *csr = NULL;
    struct http_call call = { .url = url, .ca_file = j->authority_path, .timeout_s = ANSWER_S };
    const char *certificate;
    json_t *body, *answer = NULL;
    long status;
    err_t e = pki_request(j->identity_dir, j->name, &csr, reterr);

    if (e)
        return e;
    body = describe(j, csr);
    e = http_post(j->http, &call, body, &status, &answer, reterr);
    certificate = json_string_value(json_object_get(answer, "certificate"));
    if (e)
        e = blame_clock(j, e, reterr);
    else
        e = status == 200 && certificate ? keep(j, certificate, reterr) : refused(answer, reterr);
    json_decref(body);
    json_decref(answer);
    return e;
}

/* --- the node --- */

static err_t make_dirs(struct joining *j, struct why *reterr)
{
    j->identity_dir = mem_printf("%s/identity", j->data_dir);
    j->authority_path = mem_printf("%s/ca.new", j->identity_dir);
    if (!fs_mkdirs(fs_posix(), j->identity_dir, 0700) && access(j->identity_dir, W_OK) == 0) {
        j->data_dir = realpath(j->data_dir, NULL);
        return j->data_dir ? ERR_OK : ERR_IO;
    }
    return why(reterr, ERR_IO, "%s: %s%s", j->identity_dir, strerror(errno),
               geteuid() ? "; run `klamm-agent join` as root" : "");
}

static err_t join(struct joining *j, struct why *reterr)
{
    err_t e = make_dirs(j, reterr);

    if (!e)
        e = identity_check(j->data_dir, j->name, reterr);
    if (e && e != ERR_NOT_FOUND)
        return e;
    j->http = http_new();
    e = find_klammd(j, reterr);
    if (!e)
        e = ask(j, reterr);
    http_free(j->http);
    (void)fs_unlink(fs_posix(), j->authority_path);
    return e;
}

/* The service's own --ca-file: tools on this machine may trust it, too. */
static err_t tell_authority(const struct joining *j, struct why *reterr)
{
    OWNED_MEM char *from = mem_printf("%s/ca.crt", j->identity_dir);
    OWNED_BUF pem = { 0 };
    err_t e = fs_read_all(fs_posix(), from, PEM_BYTES_MAX, &pem);

    if (!e)
        e = fs_mkdirs(fs_posix(), SERVICE_CA_DIR, 0755);
    if (!e)
        e = fs_replace(fs_posix(), SERVICE_CA_DIR "/ca.crt", buf_slice(&pem), 0644);
    return e ? why(reterr, e, SERVICE_CA_DIR "/ca.crt: %s", err_text(e)) : ERR_OK;
}

/* The agent itself: by systemd, or whoever calls is told how. */
static int start(const struct joining *j)
{
    bool service = strcmp(j->data_dir, SERVICE_DIR) == 0;
    struct why reason;
    err_t e = service ? tell_authority(j, &reason) : ERR_OK;

    if (!e)
        e = service && !j->no_start ? service_start(SERVICE, &reason) : ERR_NOT_FOUND;
    if (!e)
        printf(SERVICE " is running (logs: journalctl -u klamm-agent)\n");
    else if (e == ERR_NOT_FOUND)
        printf("to start the agent, run: klamm-agent --data-dir %s\n", j->data_dir);
    else
        fprintf(stderr, "klamm-agent: %s\n", reason.text);
    return e && e != ERR_NOT_FOUND ? 1 : 0;
}

static bool parse_option(struct joining *j, int letter)
{
    switch (letter) {
    case 'z':
        j->zone = optarg;
        return true;
    case 'n':
        j->name = optarg;
        return true;
    case 'd':
        j->data_dir = optarg;
        return true;
    case 's':
        j->no_start = true;
        return true;
    default:
        return false;
    }
}

static bool parse(int argc, char **argv, struct joining *j)
{
    static const struct option options[] = {
        { "zone", required_argument, NULL, 'z' },
        { "name", required_argument, NULL, 'n' },
        { "data-dir", required_argument, NULL, 'd' },
        { "no-start", no_argument, NULL, 's' },
        { 0 },
    };
    int letter;

    while ((letter = getopt_long(argc, argv, "", options, NULL)) != -1)
        if (!parse_option(j, letter))
            return false;
    return optind == argc - 1;
}

/* The one that it has, else the host's; the caller frees. */
static char *choose_name(const struct joining *j)
{
    char host[HOST_BYTES] = "";
    char *own = identity_name(j->data_dir);

    (void)gethostname(host, sizeof(host) - 1);
    return own ? own : mem_strdup(host);
}

int join_command(int argc, char **argv)
{
    struct joining j = { .zone = "", .data_dir = SERVICE_DIR };
    OWNED_BUF clocks = { 0 };
    struct why reason = { "" };
    err_t e;

    if (argc == 2 && strcmp(argv[1], "--help") == 0)
        return usage(stdout);
    if (!parse(argc, argv, &j))
        return usage(stderr);
    if (!j.name)
        j.name = choose_name(&j);
    curl_global_init(CURL_GLOBAL_DEFAULT);
    e = join_token_parse(str_of(argv[optind]), &j.token, &reason);
    if (!e)
        e = join(&j, &reason);
    if (e) {
        fprintf(stderr, "klamm-agent: %s\n", reason.text[0] ? reason.text : err_text(e));
        return 1;
    }
    printf("node %s has joined klammd at %s, in zone %s\n", j.name, j.server, j.zone);
    if (clocks_differ(&j, &clocks))
        fprintf(stderr, "klamm-agent: %s\n", buf_text(&clocks));
    return start(&j);
}

#include "agent/doctor/command.h"

#include <fcntl.h>
#include <getopt.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <curl/curl.h>

#include "agent/doctor/examine.h"
#include "agent/join/settings.h"
#include "agent/report/identity.h"
#include "api/doctor/finding.h"
#include "api/doctor/program.h"
#include "common/fs.h"

#define SERVICE_DIR "/var/lib/klamm-agent"

enum { REMOVED_BYTES_MAX = 4096, CMDLINE_BYTES_MAX = 1 << 20 };

/* Who holds the data directory (agent/main.c); 0: nobody. */
static pid_t find_agent(const char *data_dir)
{
    struct flock whole = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
    OWNED_MEM char *path = mem_printf("%s/.lock", data_dir);
    int fd = open(path, O_RDWR | O_CLOEXEC);
    bool held = fd >= 0 && !fcntl(fd, F_GETLK, &whole) && whole.l_type != F_UNLCK;

    if (fd >= 0)
        close(fd);
    return held ? whole.l_pid : 0;
}

/* What the agent was started with: "--server URL" or "--server=URL"; the caller frees. NULL: not
 * so. */
static char *server_of(pid_t agent)
{
    static const char option[] = "--server";
    OWNED_MEM char *path = mem_printf("/proc/%d/cmdline", agent);
    OWNED_BUF line = { 0 };
    const char *at, *end;

    if (!agent || fs_read_proc(path, CMDLINE_BYTES_MAX, &line))
        return NULL;
    at = buf_text(&line);
    end = at + line.n;
    for (; at < end; at += strlen(at) + 1) {
        const char *value = at + sizeof(option) - 1;

        if (strncmp(at, option, sizeof(option) - 1) == 0 &&
            (*value == '=' || (!*value && value + 1 < end)))
            return mem_strdup(value + 1);
    }
    return NULL;
}

static void look_at_agent(const struct examined *of, json_t *findings)
{
    OWNED_MEM char *words = program_last_words("klamm-agent.service");
    OWNED_MEM char *subject = mem_printf("node %s", of->name);
    OWNED_MEM char *path = mem_printf("%s/removed", of->data_dir);
    OWNED_BUF removed = { 0 };

    if (!fs_read_all(fs_posix(), path, REMOVED_BYTES_MAX, &removed))
        finding_add(findings, FINDING_ERROR, "agent", subject,
                    "klammd has removed this node: %.*s\n"
                    "To use the machine again, create a token with `klamm node token`, and join with a "
                    "different name and an empty data directory.",
                    (int)strcspn(buf_text(&removed), "\n"), buf_text(&removed));
    else if (!of->agent)
        finding_add(findings, FINDING_ERROR, "agent", subject,
                    "the node's agent is not running, so brokers that fail will not be restarted%s\n"
                    "Run `systemctl start klamm-agent`. For details, see `journalctl -u klamm-agent`.",
                    words);
}

static void print(const char *name, json_t *findings)
{
    json_t *o = json_pack("{s:s?, s:o}", "node", name, "findings", findings);

    json_dumpf(o, stdout, JSON_COMPACT);
    putchar('\n');
    (void)fflush(stdout);
    json_decref(o);
}

static void examine(struct examined *of)
{
    OWNED_MEM char *given = NULL;
    const char *program = "";
    struct join_options saved = { 0 };
    json_t *findings = json_array(), *found;
    struct why reason;

    if (settings_recall(of->data_dir, &saved, &program, &reason))
        finding_add(findings, FINDING_ERROR, "agent", of->data_dir,
                    "%s\nThe agent cannot start until this is fixed.", reason.text);
    of->agent = find_agent(of->data_dir);
    given = server_of(of->agent);
    if (!*of->server && (given || saved.server))
        of->server = given ? given : saved.server;
    look_at_agent(of, findings);
    found = examine_node(of);
    findings_take(findings, found);
    json_decref(found);
    print(of->name, findings);
}

static int print_usage(FILE *to)
{
    fputs("usage: klamm-agent doctor [--data-dir DIR] [--server URL]\n\n"
          "Check this node and print the findings as JSON. For a readable report, run\n"
          "`klamm doctor --host`.\n\n"
          "  --data-dir DIR  the agent's data directory; default: " SERVICE_DIR "\n"
          "  --server URL    URL of klammd, for the connection check\n",
          to);
    return to == stdout ? 0 : 2;
}

int doctor_command(int argc, char **argv)
{
    static const struct option options[] = {
        { "data-dir", required_argument, NULL, 'd' },
        { "server", required_argument, NULL, 's' },
        { "help", no_argument, NULL, 'h' },
        { 0 },
    };
    struct examined of = { .data_dir = SERVICE_DIR, .limits = "", .server = "" };
    int letter;

    while ((letter = getopt_long(argc, argv, "", options, NULL)) != -1) {
        if (letter == 'd')
            of.data_dir = optarg;
        else if (letter == 's')
            of.server = optarg;
        else
            return print_usage(letter == 'h' ? stdout : stderr);
    }
    if (optind != argc)
        return print_usage(stderr);
    curl_global_init(CURL_GLOBAL_DEFAULT);
    of.name = identity_name(of.data_dir);
    if (of.name)
        examine(&of);
    else
        print(NULL, json_array());
    (void)fflush(NULL);
    _exit(0); /* threads that hang are not waited for */
}

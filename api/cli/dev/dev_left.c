/* Brokers and controllers outlive their agents, so one that nobody looks after any more is still
 * there: an agent was killed, or did not get to stop what it ran. */
#include <arpa/inet.h>
#include <dirent.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/agent/task_kinds.h"
#include "api/cli/dev/dev.h"
#include "common/clock.h"
#include "common/fs.h"

enum { LEFT_MAX = 256, LEFT_STOP_MS = 30000, LEFT_TURN_MS = 5, PROC_BYTES_MAX = 1 << 20 };
enum { BROKER_PORT = 9092, CONTROLLER_PORT = 9093, TABLE_BYTES_MAX = 16 << 20, LISTENS = 0x0A };

struct left {
    struct dev_process of[LEFT_MAX];
    unsigned n;
};

/* A process's command line, blanks between its words; empty: it is none of ours to read, or gone. */
static void command_of(pid_t pid, struct buf *ret)
{
    OWNED_MEM char *path = mem_printf("/proc/%d/cmdline", (int)pid);

    buf_clear(ret);
    (void)fs_read_proc(path, PROC_BYTES_MAX, ret);
    while (ret->n && !ret->p[ret->n - 1])
        ret->n--;
    for (size_t i = 0; i < ret->n; i++)
        if (!ret->p[i])
            ret->p[i] = ' ';
}

/* What stands behind "PROGRAM ... DIR/agents/" in a command line; NULL: it is none such. */
static const char *below_agents(const struct dev *d, const char *command, const char *program)
{
    OWNED_MEM char *agents = dev_path(d, "agents/");
    const char *at = strstr(command, agents), *name = strstr(command, program);

    return at && name && name < at ? at + strlen(agents) : NULL;
}

static bool next_process(DIR *all, pid_t *ret, struct buf *command)
{
    const struct dirent *entry;

    while ((entry = readdir(all))) {
        *ret = (pid_t)strtol(entry->d_name, NULL, 10);
        if (*ret < 2 || *ret == getpid())
            continue;
        command_of(*ret, command);
        return true;
    }
    return false;
}

/* Whether the agent lives whose directory a broker's path begins with. */
static bool has_agent(const struct dev *d, const char *broker)
{
    size_t n = strcspn(broker, "/");
    DIR *all = opendir("/proc");
    OWNED_BUF command = { 0 };
    bool found = false;
    pid_t pid;

    while (all && !found && next_process(all, &pid, &command)) {
        const char *agent = below_agents(d, buf_text(&command), "/klamm-agent ");

        found = agent && strncmp(agent, broker, n) == 0 && (agent[n] == ' ' || !agent[n]);
    }
    if (all)
        closedir(all);
    return found;
}

/* An isolated task has only relative paths in its command line. */
static const char *find_process_path(const struct dev *d, const char *program, pid_t pid, struct buf *command)
{
    OWNED_MEM char *link = mem_printf("/proc/%d/cwd", (int)pid), *word = mem_printf("/%s ", program);
    const char *arguments = strstr(buf_text(command), word);
    char directory[PATH_MAX] = "";

    if (arguments && strstr(arguments, " ./") && readlink(link, directory, sizeof(directory) - 1) > 0)
        buf_printf(command, " %s/", directory);
    return below_agents(d, buf_text(command), word);
}

static void find_left(const struct dev *d, const char *program, const char *kind, struct left *ret)
{
    DIR *all = opendir("/proc");
    OWNED_BUF command = { 0 };
    pid_t pid;

    ret->n = 0;
    while (all && ret->n < LEFT_MAX && next_process(all, &pid, &command)) {
        const char *broker = find_process_path(d, program, pid, &command);
        unsigned long long started = broker && strstr(broker, kind) ? dev_start_time(pid) : 0;

        if (started && !has_agent(d, broker))
            ret->of[ret->n++] = (struct dev_process){ pid, started };
    }
    if (all)
        closedir(all);
}

static unsigned signal_left(const struct left *l, int number)
{
    unsigned n = 0;

    for (unsigned i = 0; i < l->n; i++)
        if (dev_start_time(l->of[i].pid) == l->of[i].started) {
            n++;
            if (number)
                kill(l->of[i].pid, number);
        }
    return n;
}

static void end_left(const struct dev *d, const char *program, const char *kind, const char *name)
{
    struct left l;
    int64_t deadline = clock_mono_ms() + LEFT_STOP_MS;

    find_left(d, program, kind, &l);
    if (!l.n)
        return;
    cli_fail(0, "found %u %s running without an agent (first: process %d); stopping %s", l.n, name,
             (int)l.of[0].pid, l.n == 1 ? "it" : "them");
    signal_left(&l, SIGTERM);
    while (signal_left(&l, clock_mono_ms() > deadline ? SIGKILL : 0))
        poll(NULL, 0, LEFT_TURN_MS);
}

void dev_left_end(const struct dev *d)
{
    task_kinds_each(kind) {
        OWNED_MEM char *folder = mem_printf("/%s", kind->name), *name = mem_printf("%s(s)", kind->name);

        end_left(d, kind->program, folder, name);
    }
    end_left(d, "klamm-broker", "/broker-", "broker(s)"); /* they hand over to a controller that still runs */
    end_left(d, "klamm-broker", "/controller-", "controller(s)");
}

/* --- who has an address --- */

struct listener_row {
    uint32_t address; /* host's order; 0: all */
    int port;
    unsigned long inode;
};

/* "0B01107F" of tcp; of tcp6 all addresses, and those of IPv4 that Java has there. False: another. */
static bool parse_address(const char *text, uint32_t *ret)
{
    static const char mapped[] = "0000000000000000FFFF0000";
    size_t n = strlen(text);

    if (n != 8 && text[strspn(text, "0")] && strncmp(text, mapped, sizeof(mapped) - 1) != 0)
        return false;
    *ret = ntohl((uint32_t)strtoul(text + (n < 8 ? 0 : n - 8), NULL, 16));
    return true;
}

/* A row of /proc/net/tcp or tcp6: "N: ADDRESS:PORT PEER STATE ... INODE". */
static bool parse_row(const char *row, struct listener_row *ret)
{
    char address[33];
    unsigned port, state;

    if (sscanf(row, " %*d: %32[0-9A-F]:%4X %*[0-9A-F:] %2X %*s %*s %*s %*s %*s %lu", address, &port,
               &state, &ret->inode) != 4 ||
        state != LISTENS)
        return false;
    ret->port = (int)port;
    return parse_address(address, &ret->address);
}

static bool holds(pid_t pid, unsigned long inode)
{
    OWNED_MEM char *dir = mem_printf("/proc/%d/fd", (int)pid);
    OWNED_MEM char *wanted = mem_printf("socket:[%lu]", inode);
    DIR *all = opendir(dir);
    const struct dirent *entry;
    bool found = false;

    while (all && !found && (entry = readdir(all))) {
        char to[64];
        ssize_t n = readlinkat(dirfd(all), entry->d_name, to, sizeof(to) - 1);

        to[n > 0 ? n : 0] = '\0';
        found = strcmp(to, wanted) == 0;
    }
    if (all)
        closedir(all);
    return found;
}

/* "process 12 (klamm-broker ...)" */
static char *name_holder(unsigned long inode)
{
    DIR *all = opendir("/proc");
    OWNED_BUF command = { 0 };
    char *ret = NULL;
    pid_t pid;

    while (all && !ret && next_process(all, &pid, &command))
        if (holds(pid, inode))
            ret = mem_printf("process %d (%.300s)", (int)pid, buf_text(&command));
    if (all)
        closedir(all);
    return ret ? ret : mem_strdup("a process of another user");
}

/* The first that listens at `port` of an address of `network` under `mask`, or of all addresses. */
static bool find_listener(uint32_t network, uint32_t mask, int port, struct listener_row *ret)
{
    static const char *const tables[] = { "/proc/net/tcp", "/proc/net/tcp6" };
    OWNED_BUF text = { 0 };

    for (unsigned i = 0; i < ARRAY_LEN(tables); i++) {
        buf_clear(&text);
        (void)fs_read_proc(tables[i], TABLE_BYTES_MAX, &text);
        for (const char *row = buf_text(&text); *row; row += *row == '\n') {
            if (parse_row(row, ret) && ret->port == port &&
                (!ret->address || (ret->address & mask) == network))
                return true;
            row += strcspn(row, "\n");
        }
    }
    return false;
}

char *dev_holder(const char *host, int port)
{
    struct listener_row row;
    struct in_addr a = { 0 };

    inet_pton(AF_INET, host, &a);
    return find_listener(ntohl(a.s_addr), UINT32_MAX, port, &row)
               ? name_holder(row.inode)
               : mem_strdup("no listener was found, so an outgoing connection may be using the port");
}

static int check_subnet(const char *first, int port)
{
    struct listener_row row;
    struct in_addr a = { 0 };
    char text[INET_ADDRSTRLEN];
    OWNED_MEM char *holder = NULL;

    inet_pton(AF_INET, first, &a);
    if (!find_listener(ntohl(a.s_addr), UINT32_MAX << 8, port, &row))
        return CLI_OK;
    a.s_addr = htonl(row.address);
    holder = name_holder(row.inode);
    return cli_fail(CLI_REFUSED,
                    "%s:%d is in the brokers' address range but is in use by %s: stop that process, or use a "
                    "different --network and --data-dir",
                    inet_ntop(AF_INET, &a, text, sizeof(text)), port, holder);
}

int dev_left_check(const struct dev *d)
{
    int code = CLI_OK;

    for (unsigned i = 0; i < d->zones_n && !code; i++) {
        OWNED_MEM char *first = mem_printf("%s.%u.0", d->network, i + 1);

        code = check_subnet(first, BROKER_PORT);
        if (!code)
            code = check_subnet(first, CONTROLLER_PORT);
    }
    return code;
}

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "api/cli/installation/doctor.h"
#include "api/doctor/finding.h"
#include "common/clock.h"

enum { PROGRAMS = 2, SAID_BYTES_MAX = 16 << 20 };

/* A program that looks at its own part: one line of JSON. */
struct looker {
    const char *program, *option, *value; /* value: NULL: the program's default */
    const char *looked;                   /* the member that says at what */
    const char *member;                   /* the same in `lookedAt` */
    pid_t pid;
    int fd; /* -1: it has said all */
    struct buf said;
};

/* Beside this program, else in $PATH. */
static char *find_program(const char *name)
{
    char own[PATH_MAX] = "";
    OWNED_MEM char *beside = NULL;

    if (readlink("/proc/self/exe", own, sizeof(own) - 1) > 0 && strrchr(own, '/'))
        beside = mem_printf("%.*s/%s", (int)(strrchr(own, '/') - own), own, name);
    return mem_strdup(beside && access(beside, X_OK) == 0 ? beside : name);
}

/* False: it is not installed. */
static bool begin(struct looker *l)
{
    OWNED_MEM char *path = find_program(l->program);
    char word[] = "doctor";
    char *const argv[] = { path, word, (char *)(uintptr_t)(l->value ? l->option : NULL),
                           (char *)(uintptr_t)l->value, NULL };
    posix_spawn_file_actions_t files;
    int ends[2], error;

    l->fd = -1;
    if (pipe2(ends, O_CLOEXEC))
        return false;
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_adddup2(&files, ends[1], STDOUT_FILENO);
    posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
    error = posix_spawnp(&l->pid, path, &files, NULL, argv, environ);
    posix_spawn_file_actions_destroy(&files);
    close(ends[1]);
    if (error)
        close(ends[0]);
    else
        l->fd = ends[0];
    return !error;
}

/* One whose disk hangs does not even die: nobody waits for it. */
static void end(struct looker *l)
{
    close(l->fd);
    l->fd = -1;
    (void)waitpid(l->pid, NULL, WNOHANG);
}

static void take(struct looker *l)
{
    uint8_t *to = buf_reserve(&l->said, 4096);
    ssize_t n = read(l->fd, to, 4096);

    if (n > 0)
        l->said.n += (size_t)n;
    if ((n < 0 && errno != EINTR) || !n || l->said.n > SAID_BYTES_MAX ||
        l->said.p[l->said.n - 1] == '\n')
        end(l);
}

static void listen_to_all(struct looker *all)
{
    int64_t deadline_ms = clock_mono_ms() + DOCTOR_HOST_MS, left_ms;

    while ((all[0].fd >= 0 || all[1].fd >= 0) && (left_ms = deadline_ms - clock_mono_ms()) > 0) {
        struct pollfd p[PROGRAMS] = { { all[0].fd, POLLIN, 0 }, { all[1].fd, POLLIN, 0 } };

        if (poll(p, PROGRAMS, (int)left_ms) <= 0)
            continue;
        for (unsigned i = 0; i < PROGRAMS; i++)
            if (p[i].revents)
                take(&all[i]);
    }
    for (unsigned i = 0; i < PROGRAMS; i++)
        if (all[i].fd >= 0) {
            kill(all[i].pid, SIGKILL);
            end(&all[i]);
        }
}

static void judge(struct looker *l, json_t *findings, json_t *looked)
{
    json_auto_t *o = json_loadb((const char *)l->said.p, l->said.n, 0, NULL);
    json_t *at = json_object_get(o, l->looked);

    if (o) {
        findings_take(findings, json_object_get(o, "findings"));
        json_object_set(looked, l->member, at);
        if (l->value && json_is_null(at))
            finding_add(findings, FINDING_UNKNOWN, "host", l->value,
                        "this path does not exist or does not belong to a %s\n"
                        "Check the value of `%s`. An agent's data directory contains a file named node-name.",
                        l->member, l->option);
    } else {
        OWNED_MEM char *subject = mem_printf("%s on this machine", l->program);

        finding_add(findings, FINDING_UNKNOWN, "host", subject,
                    "the program's self-check returned no result within %d seconds\n"
                    "Check `dmesg` for an unresponsive disk, and check that the program is not older than "
                    "this klamm command.",
                    DOCTOR_HOST_MS / 1000);
    }
}

void doctor_host(const struct args *args, json_t *findings, json_t **ret_looked)
{
    struct looker all[PROGRAMS] = {
        { .program = "klammd",
          .option = "--config",
          .value = args_get(args, "config"),
          .looked = "config",
          .member = "klammd" },
        { .program = "klamm-agent",
          .option = "--data-dir",
          .value = args_get(args, "data-dir"),
          .looked = "node",
          .member = "node" },
    };
    bool installed[PROGRAMS];

    *ret_looked = json_object();
    for (unsigned i = 0; i < PROGRAMS; i++)
        installed[i] = begin(&all[i]);
    listen_to_all(all);
    for (unsigned i = 0; i < PROGRAMS; i++) {
        if (installed[i])
            judge(&all[i], findings, *ret_looked);
        buf_done(&all[i].said);
    }
}

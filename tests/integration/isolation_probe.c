/* LD_PRELOAD: makes a broker try the operations in files/probe.txt before it starts, with its real user and
 * confinement. Each line is "OPERATION ARGUMENT"; the log gets "probe OPERATION ARGUMENT RESULT". */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int try_open(const char *path, int flags)
{
    int fd = open(path, flags | O_CLOEXEC, 0600);

    return fd < 0 ? fd : close(fd);
}

static int try_fork(void)
{
    pid_t pid = fork();

    if (!pid)
        _exit(0);
    return pid < 0 ? -1 : 0;
}

static int try_operation(const char *operation, const char *argument)
{
    if (strcmp(operation, "read") == 0)
        return try_open(argument, O_RDONLY);
    if (strcmp(operation, "write") == 0)
        return try_open(argument, O_WRONLY | O_CREAT);
    if (strcmp(operation, "remove") == 0)
        return unlink(argument);
    if (strcmp(operation, "symlink") == 0)
        return symlink("meta.properties", argument);
    if (strcmp(operation, "signal") == 0)
        return kill((pid_t)strtol(argument, NULL, 10), 0);
    if (strcmp(operation, "fork") == 0)
        return try_fork();
    if (strcmp(operation, "keyring") == 0) /* KEYCTL_GET_KEYRING_ID */
        return syscall(SYS_keyctl, 0, strtol(argument, NULL, 10), 0) < 0 ? -1 : 0;
    if (strcmp(operation, "close") == 0)
        return close((int)strtol(argument, NULL, 10));
    abort();
}

__attribute__((constructor)) static void run_probe(void)
{
    FILE *list = fopen("files/probe.txt", "re");
    char operation[16], argument[4096];

    if (!list)
        return;
    while (fscanf(list, "%15s %4095s", operation, argument) == 2) {
        const char *result = try_operation(operation, argument) ? strerrorname_np(errno) : "OK";

        (void)fprintf(stderr, "probe %s %s %s\n", operation, argument, result);
    }
    (void)fclose(list);
    (void)fputs("probes finished\n", stderr);
}

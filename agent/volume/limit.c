#include "agent/volume/limit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/mem.h"

enum { TEXT_BYTES = 64, PREFIX_BYTES = sizeof(LIMIT_STOPPED_PREFIX) - 1 };

static int open_limit(const char *dir, int flags)
{
    OWNED_MEM char *path = mem_printf("%s/volume.limit", dir);

    return open(path, flags | O_CLOEXEC);
}

static bool has_prefix(const char *text)
{
    return strncmp(text, LIMIT_STOPPED_PREFIX, PREFIX_BYTES) == 0;
}

struct limit limit_read(const char *dir)
{
    char text[TEXT_BYTES] = "";
    int fd = open_limit(dir, O_RDONLY);
    bool is_stopped = fd >= 0 && pread(fd, text, sizeof(text) - 1, 0) > 0 && has_prefix(text);

    if (fd >= 0)
        close(fd);
    return (struct limit){ strtoll(text + (is_stopped ? PREFIX_BYTES : 0), NULL, 10), is_stopped };
}

bool limit_is_stopped(const char *dir)
{
    return limit_read(dir).is_stopped;
}

static err_t rewrite_limit(int fd, bool stop)
{
    char old[TEXT_BYTES] = "", text[TEXT_BYTES + PREFIX_BYTES];
    int length;

    if (pread(fd, old, sizeof(old) - 1, 0) <= 0)
        return ERR_IO;
    if (has_prefix(old) == stop)
        return ERR_OK;
    old[strcspn(old, "\n")] = '\0';
    length = snprintf(text, sizeof(text), "%s%s\n", stop ? LIMIT_STOPPED_PREFIX : "",
                      stop ? old : old + PREFIX_BYTES);
    if (pwrite(fd, text, (size_t)length, 0) != length || ftruncate(fd, length) < 0)
        return errno == ENOSPC ? ERR_NO_SPACE : ERR_IO;
    return ERR_OK;
}

err_t limit_set_stopped(const char *dir, bool stop)
{
    int fd = open_limit(dir, O_RDWR);
    err_t e;

    if (fd < 0)
        return errno == ENOENT ? ERR_NOT_FOUND : ERR_IO;
    e = rewrite_limit(fd, stop);
    close(fd);
    return e;
}

/* A preloaded library that delays each plain HTTP GET request of a blocking client. Unlike a proxy, it adds
 * no cost to the response. The size of the file $KLAMM_DELAY_FILE is the delay in milliseconds. */
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's names are reserved */
ssize_t send(int fd, const void *bytes, size_t size, int flags)
{
    static const char method[] = "GET /";

    if (size >= strlen(method) && memcmp(bytes, method, strlen(method)) == 0) {
        const char *path = getenv("KLAMM_DELAY_FILE");
        struct stat file;

        if (path && stat(path, &file) == 0 && file.st_size)
            (void)usleep((useconds_t)file.st_size * 1000);
    }
    return sendto(fd, bytes, size, flags, NULL, 0);
}

/* LD_PRELOAD for the agents of a swarm, which pass it on even to isolated processes.
 *
 * A managed broker takes only some properties, and inherits little of its environment. This library
 * therefore starts it again with the lines of SETTINGS: NAME=value is a variable, and name=value a
 * property. It also delays each read that misses the page cache by the milliseconds in SLOW_READS.
 * Isolated processes can read files in /usr/local/lib. */
#include <ctype.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#define SETTINGS "/usr/local/lib/swarm/settings"
#define SLOW_READS "/usr/local/lib/swarm/slow-reads"

enum { SETTINGS_BYTES = 4096, WORDS_MAX = 128 };

/* A missing file is empty. */
static void read_text(const char *path, char *text, size_t size)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? 0 : read(fd, text, size - 1);

    text[n < 0 ? 0 : n] = '\0';
    if (fd >= 0)
        close(fd);
}

__attribute__((constructor)) static void restart_with_settings(int argc, char **argv)
{
    static char text[SETTINGS_BYTES], option[] = "--override";
    char *words[WORDS_MAX] = { 0 }, *rest = text, *line;
    size_t n = 2;

    if (argc != 2 || !strstr(argv[0], "klamm-broker") || !strstr(argv[1], "server.properties"))
        return;
    memcpy((void *)words, (void *)argv, n * sizeof(*words));
    read_text(SETTINGS, text, sizeof(text));
    while ((line = strsep(&rest, "\n")) && *line) {
        if (n + 2 >= WORDS_MAX)
            abort();
        if (isupper((unsigned char)*line)) {
            putenv(line);
        } else {
            words[n++] = option;
            words[n++] = line;
        }
    }
    if (n > 2 && execv(words[0], words))
        abort();
}

ssize_t pread(int fd, void *p, size_t n, off_t offset)
{
    ssize_t (*read_at)(int, void *, size_t, off_t) = dlsym(RTLD_NEXT, "pread");
    int before = errno;
    char text[32];

    read_text(SLOW_READS, text, sizeof(text));
    if (text[0] && preadv2(fd, &(struct iovec){ p, n }, 1, offset, RWF_NOWAIT) < 0 && errno == EAGAIN)
        (void)poll(NULL, 0, (int)strtol(text, NULL, 10));
    errno = before;
    return read_at(fd, p, n, offset);
}

#include "api/doctor/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "api/doctor/finding.h"
#include "common/clock.h"
#include "common/mem.h"

enum { SLOW_MS = 1000, PROBE_BYTES = 4096, GIB = 1 << 30 };

/* Little is left of it, and little is little: a tenth of a large disk is much. */
void disk_look_at_room(const struct disk *d, json_t *findings)
{
    struct statvfs s;
    double free_gib;
    int percent;

    if (statvfs(d->directory, &s) || !s.f_blocks)
        return;
    free_gib = (double)s.f_bavail * (double)s.f_frsize / GIB;
    percent = (int)(100 - 100.0 * (double)s.f_bavail / (double)s.f_blocks);
    if (percent >= 90 && free_gib < 20)
        finding_add(findings, percent >= 97 || free_gib < 1 ? FINDING_ERROR : FINDING_WARNING,
                    "disk", d->subject,
                    "the disk that holds %s is %d%% full (%.1f GiB free); when it is full, %s\n"
                    "Free some space. To see what uses it, run `du -xh --max-depth=2 %s | sort -h`.",
                    d->directory, percent, free_gib, d->hurts, d->directory);
}

/* As long as a record takes that must not be lost; -1: errno says why not. */
static int64_t write_ms(const char *directory)
{
    static const char bytes[PROBE_BYTES];
    OWNED_MEM char *path = mem_printf("%s/.doctor", directory);
    int64_t begun_ms = clock_mono_ms();
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600), error;
    bool good = fd >= 0 && write(fd, bytes, sizeof(bytes)) == sizeof(bytes) && !fdatasync(fd);

    error = errno;
    if (fd >= 0) {
        (void)unlink(path);
        close(fd);
    }
    errno = error;
    return good ? clock_mono_ms() - begun_ms : -1;
}

static void say_unwritable(const struct disk *d, int error, json_t *findings)
{
    const char *remedy = error == EROFS
                             ? "The kernel may have made the file system read-only after errors. Check "
                               "`dmesg`, then remount the file system with `mount -o remount,rw`"
                         : error == ENOSPC ? "Free some space on that disk"
                         : error == EACCES ? "Run the check as root"
                                           : "Check `dmesg` for device errors";

    finding_add(findings, error == EACCES ? FINDING_UNKNOWN : FINDING_ERROR, "disk", d->subject,
                "cannot write to %s (%s), so %s\n%s.", d->directory, strerror(error),
                error == EACCES ? "the disk was not checked" : d->hurts, remedy);
}

void disk_look(const struct disk *d, json_t *findings)
{
    int64_t ms = write_ms(d->directory);

    if (ms > SLOW_MS) { /* once may be chance */
        int64_t again_ms = write_ms(d->directory);

        ms = again_ms < ms ? again_ms : ms;
    }
    if (ms < 0) {
        say_unwritable(d, errno, findings);
        return;
    }
    if (ms > SLOW_MS)
        finding_add(findings, FINDING_WARNING, "disk", d->subject,
                    "writes to the disk that holds %s take more than a second\n"
                    "Check the disk's load with `iostat -x 1`, or use a faster disk.",
                    d->directory);
    disk_look_at_room(d, findings);
}

#include "controlplane/store/lock.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "common/fs.h"
#include "common/mem.h"

err_t store_lock(const char *data_dir, int *ret_fd, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/.lock", data_dir);
    err_t e = fs_mkdirs(fs_posix(), data_dir, 0700);
    int fd = e ? -1 : open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0)
        return why(reterr, ERR_IO, "%s: %s", path, strerror(errno));
    if (flock(fd, LOCK_EX | LOCK_NB) < 0) {
        close(fd);
        return why(reterr, ERR_BUSY, "%s: another klammd is using this data directory", path);
    }
    *ret_fd = fd;
    return ERR_OK;
}

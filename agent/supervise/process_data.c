/* Access to the files of a stopped controller, for its transfer to another node. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "agent/supervise/process_internal.h"
#include "common/fs.h"

err_t process_open_data(struct process *p, int64_t revision, int *ret_dir, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/data", p->dir);
    err_t e;

    if (!process_is_controller(p) || !p->wanted.stopped || p->wanted.gone ||
        p->wanted.revision != revision || p->pidfd.fd >= 0)
        return why(reterr, ERR_BUSY, "the controller is not stopped for this transfer");
    e = process_volume_up(p, reterr);
    if (e)
        return e;
    (void)fs_mkdirs(fs_posix(), path, 0700); /* a failure shows below */
    *ret_dir = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return *ret_dir < 0 ? why(reterr, ERR_IO, "%s: %s", path, strerror(errno)) : ERR_OK;
}

#include "controlplane/config/owner.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/invariant.h"

err_t owner_become(const char *data_dir, struct why *reterr)
{
    struct stat s;

    if (geteuid() || stat(data_dir, &s) || !s.st_uid)
        return ERR_OK;
    if (setgroups(0, NULL) || setgid(s.st_gid) || setuid(s.st_uid))
        return why(reterr, ERR_IO, "%s: cannot switch to its owner, user %u: %s", data_dir,
                   (unsigned)s.st_uid, strerror(errno));
    return ERR_OK;
}

err_t owner_act_as(const char *data_dir, struct why *reterr)
{
    const struct passwd *user;
    struct stat s;

    if (geteuid() || stat(data_dir, &s) || !s.st_uid)
        return ERR_OK;
    user = getpwuid(s.st_uid);
    if ((user ? initgroups(user->pw_name, s.st_gid) : setgroups(0, NULL)) || setegid(s.st_gid) ||
        seteuid(s.st_uid))
        return why(reterr, ERR_IO, "%s: cannot switch to its owner, user %u: %s", data_dir,
                   (unsigned)s.st_uid, strerror(errno));
    return ERR_OK;
}

void owner_stop_acting(void)
{
    if (!getuid() && geteuid())
        MUST(seteuid(0) == 0 && setegid(getgid()) == 0);
}

err_t owner_give(const char *path, const char *user, struct why *reterr)
{
    const struct passwd *p = geteuid() ? NULL : getpwnam(user);

    if (p && lchown(path, p->pw_uid, p->pw_gid))
        return why(reterr, ERR_IO, "%s: cannot change its owner to user %s: %s", path, user, strerror(errno));
    return ERR_OK;
}

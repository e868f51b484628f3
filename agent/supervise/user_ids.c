#include "agent/supervise/user_ids.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "common/fs.h"
#include "common/mem.h"

enum { ID_MIN = 1000, ID_NOBODY = 65534, ID_INVALID_16_BIT = 65535, ACCOUNT_BYTES = 4096 };

bool user_range_parse(const char *text, struct user_range *ret)
{
    char *end;
    unsigned long long first = strtoull(text, &end, 10), last;

    if (!isdigit((unsigned char)*text) || *end != '-' || !isdigit((unsigned char)end[1]))
        return false;
    last = strtoull(end + 1, &end, 10);
    *ret = (struct user_range){ (uint32_t)first, (uint32_t)last };
    return !*end && first >= ID_MIN && first <= last && last <= INT32_MAX &&
           (last < ID_NOBODY || first > ID_INVALID_16_BIT);
}

bool user_range_is_mapped(struct user_range range, const char *map)
{
    for (;;) {
        char *end;
        unsigned long long first = strtoull(map, &end, 10), count;

        if (end == map)
            return false;
        (void)strtoull(end, &end, 10);
        count = strtoull(end, &end, 10);
        if (first <= range.first && range.last - first < count)
            return true;
        map = end;
    }
}

/* FNV-1a: the result must be the same in every process. */
static uint64_t hash_text(const char *text)
{
    uint64_t sum = 14695981039346656037U;

    for (; *text; text++)
        sum = (sum ^ (unsigned char)*text) * 1099511628211U;
    return sum;
}

static const char *get_last_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash ? slash + 1 : path;
}

/* ERANGE means that there is an entry. A directory service that is down does not stop a broker's start. */
static bool has_account(uid_t id)
{
    char text[ACCOUNT_BYTES];
    struct passwd user, *found_user = NULL;
    struct group group, *found_group = NULL;

    return getpwuid_r(id, &user, text, sizeof(text), &found_user) == ERANGE || found_user ||
           getgrgid_r(id, &group, text, sizeof(text), &found_group) == ERANGE || found_group;
}

/* Removes the void links in the directory of one ID. Returns whether a cluster other than `cluster` has
 * it. */
static bool sweep_claims(const char *dir, const char *cluster)
{
    OWNED_MEM char *names = NULL;
    err_t e = fs_list(dir, &names);
    bool is_taken = e && e != ERR_NOT_FOUND;

    for (const char *name = names; !e && *name; name += strlen(name) + 1) {
        OWNED_MEM char *path = mem_printf("%s/%s", dir, name);
        char target[PATH_MAX] = "";

        if (access(path, F_OK) < 0 && errno == ENOENT)
            (void)unlink(path);
        else
            is_taken |= readlink(path, target, sizeof(target) - 1) < 0 ||
                        strcmp(get_last_name(target), cluster) != 0;
    }
    (void)rmdir(dir); /* only if it is empty */
    return is_taken;
}

/* ERR_CONFLICT: the ID is not available to this cluster. */
static err_t claim_id(const struct user_ids *u, uid_t id, const char *cluster_dir, struct why *reterr)
{
    OWNED_MEM char *dir = mem_printf("%s/%u", u->registry, id);
    OWNED_MEM char *path = mem_printf("%s/%016llx", dir, (unsigned long long)hash_text(cluster_dir));

    if (sweep_claims(dir, get_last_name(cluster_dir)) || has_account(id))
        return ERR_CONFLICT;
    if ((mkdir(dir, 0700) < 0 && errno != EEXIST) || (symlink(cluster_dir, path) < 0 && errno != EEXIST))
        return why(reterr, ERR_IO, "%s: %s", path, strerror(errno));
    return ERR_OK;
}

/* ERR_CONFLICT: no process directory records an available ID. */
static err_t claim_recorded_id(const struct user_ids *u, const char *cluster_dir, uid_t *ret,
                               struct why *reterr)
{
    OWNED_MEM char *names = NULL;
    err_t e = ERR_CONFLICT;

    if (fs_list(cluster_dir, &names))
        return e;
    for (const char *name = names; e == ERR_CONFLICT && *name; name += strlen(name) + 1) {
        OWNED_MEM char *dir = mem_printf("%s/%s", cluster_dir, name);
        struct stat st;

        if (stat(dir, &st) < 0 || st.st_gid < u->range.first || st.st_gid > u->range.last)
            continue;
        *ret = st.st_gid;
        e = claim_id(u, *ret, cluster_dir, reterr);
    }
    return e;
}

/* The lock lasts until unlock_registry. */
static err_t lock_registry(const struct user_ids *u, int *ret_fd, struct why *reterr)
{
    err_t e;

    (void)mkdir(u->registry, 0700);
    *ret_fd = open(u->registry, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (*ret_fd >= 0 && flock(*ret_fd, LOCK_EX) == 0)
        return ERR_OK;
    e = why(reterr, ERR_IO, "%s: %s", u->registry, strerror(errno));
    if (*ret_fd >= 0)
        close(*ret_fd);
    return e;
}

/* Explicitly, because another thread's child may hold a copy of the descriptor. */
static void unlock_registry(int fd)
{
    (void)flock(fd, LOCK_UN);
    close(fd);
}

err_t user_ids_open(const struct user_ids *u, const char *data_dir, struct why *reterr)
{
    OWNED_MEM char *processes = mem_printf("%s/processes", data_dir);
    OWNED_MEM char *ids = NULL, *clusters = NULL;
    int fd;
    err_t e = lock_registry(u, &fd, reterr);

    if (e)
        return e;
    for (const char *id = fs_list(u->registry, &ids) ? "" : ids; *id; id += strlen(id) + 1) {
        OWNED_MEM char *dir = mem_printf("%s/%s", u->registry, id);

        (void)sweep_claims(dir, "");
    }
    for (const char *name = fs_list(processes, &clusters) ? "" : clusters; *name; name += strlen(name) + 1) {
        OWNED_MEM char *dir = mem_printf("%s/%s", processes, name);
        uid_t id;

        (void)claim_recorded_id(u, dir, &id, NULL); /* the next launch reports a failure */
    }
    unlock_registry(fd);
    return ERR_OK;
}

err_t user_ids_assign(const struct user_ids *u, const char *cluster_dir, uid_t *ret, struct why *reterr)
{
    uint64_t count = u->range.last - u->range.first + 1;
    uint64_t start = hash_text(get_last_name(cluster_dir)) % count;
    int fd;
    err_t e = lock_registry(u, &fd, reterr);

    if (e)
        return e;
    e = claim_recorded_id(u, cluster_dir, ret, reterr);
    for (uint64_t i = 0; i < count && e == ERR_CONFLICT; i++) {
        *ret = (uid_t)(u->range.first + (start + i) % count);
        e = claim_id(u, *ret, cluster_dir, reterr);
    }
    unlock_registry(fd);
    if (e == ERR_CONFLICT)
        return why(reterr, ERR_NO_SPACE, "all user IDs from %u to %u are in use; widen KLAMM_UID_RANGE",
                   u->range.first, u->range.last);
    return e;
}

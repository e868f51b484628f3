#include "agent/report/identity.h"

#include <stdio.h>

#include "common/fs.h"
#include "common/hex.h"
#include "common/mem.h"
#include "common/rng.h"

enum { TEXT_BYTES_MAX = 4096, INSTALLATION_BYTES = 16 };

/* The file's text without the newline at its end; ERR_NOT_FOUND: there is none. One that cannot be
 * read, or has nothing in it, is never taken for one that is not there. */
static err_t read_line(const char *path, struct buf *ret, struct why *reterr)
{
    err_t e = fs_read_all(fs_posix(), path, TEXT_BYTES_MAX, ret);

    while (!e && ret->n && strchr("\r\n ", ret->p[ret->n - 1]))
        ret->n--;
    if (!e && !ret->n)
        return why(reterr, ERR_CORRUPT, "%s: the file is empty; restore it from a backup", path);
    return e ? why(reterr, e, "%s: %s", path, err_text(e)) : ERR_OK;
}

static err_t write_line(const char *path, const char *text, struct why *reterr)
{
    OWNED_MEM char *line = mem_printf("%s\n", text);
    err_t e = fs_replace(fs_posix(), path, slice_make(line, strlen(line)), 0600);

    return e ? why(reterr, e, "%s: %s", path, err_text(e)) : ERR_OK;
}

char *identity_name(const char *data_dir)
{
    OWNED_MEM char *path = mem_printf("%s/node-name", data_dir);
    OWNED_BUF owner = { 0 };

    return read_line(path, &owner, NULL) ? NULL : mem_strdup(buf_text(&owner));
}

err_t identity_check(const char *data_dir, const char *name, struct why *reterr)
{
    OWNED_MEM char *name_path = mem_printf("%s/node-name", data_dir);
    OWNED_MEM char *removed_path = mem_printf("%s/removed", data_dir);
    OWNED_BUF owner = { 0 };
    OWNED_BUF message = { 0 };
    err_t e = read_line(removed_path, &message, reterr);

    if (!e)
        return why(reterr, ERR_FORBIDDEN, "%s: %s", removed_path, buf_text(&message));
    if (e == ERR_NOT_FOUND)
        e = read_line(name_path, &owner, reterr);
    if (e || strcmp(buf_text(&owner), name) == 0)
        return e;
    return why(reterr, ERR_CONFLICT, "--name: cannot use '%s', because %s is the data directory of node '%s'",
               name, data_dir,
               buf_text(&owner));
}

err_t identity_claim(const char *data_dir, const char *name, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/node-name", data_dir);
    err_t e = identity_check(data_dir, name, reterr);

    return e == ERR_NOT_FOUND ? write_line(path, name, reterr) : e;
}

err_t identity_installation(const char *data_dir, char *ret, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/installation", data_dir);
    OWNED_BUF text = { 0 };
    uint8_t random[INSTALLATION_BYTES];
    err_t e = read_line(path, &text, reterr);

    if (!e && text.n != 2 * INSTALLATION_BYTES)
        return why(reterr, ERR_CORRUPT,
                   "%s: the installation ID '%.40s' must be %d characters long; restore the file from a "
                   "backup, or remove it and join again with a new token",
                   path, buf_text(&text), 2 * INSTALLATION_BYTES);
    if (e && e != ERR_NOT_FOUND)
        return e;
    if (!e) {
        (void)snprintf(ret, 2 * INSTALLATION_BYTES + 1, "%s", buf_text(&text));
        return ERR_OK;
    }
    rng_system(random, sizeof(random));
    hex_encode(random, INSTALLATION_BYTES, ret);
    return write_line(path, ret, reterr);
}

err_t identity_removed(const char *data_dir, const char *message, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/removed", data_dir);

    return write_line(path, message, reterr);
}

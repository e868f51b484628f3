#include "agent/join/settings.h"

#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/fs.h"

enum { FILE_BYTES_MAX = 64 * 1024 };

err_t settings_keep(const char *data_dir, const char *name, const char *zone, const char *server,
                    struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/node.json", data_dir);
    json_t *o = json_pack("{s:s, s:s, s:s}", "name", name, "zone", zone, "server", server);
    char *text = json_dumps(o, JSON_INDENT(2));
    OWNED_MEM char *line = mem_printf("%s\n", text);
    err_t e = fs_replace(fs_posix(), path, slice_make(line, strlen(line)), 0600);

    free(text);
    json_decref(o);
    return e ? why(reterr, e, "%s: %s", path, err_text(e)) : ERR_OK;
}

/* klamm-broker beside this program, NULL: it is not there. */
static char *find_broker_program(void)
{
    char own[PATH_MAX];
    ssize_t n = readlink("/proc/self/exe", own, sizeof(own) - 1);
    OWNED_MEM char *path = NULL;
    char *slash;

    if (n <= 0)
        return NULL;
    own[n] = '\0';
    slash = strrchr(own, '/');
    path = mem_printf("%.*s/klamm-broker", (int)(slash - own), own);
    return realpath(path, NULL);
}

static void fill(const char **member, const json_t *o, const char *key)
{
    const char *text = json_string_value(json_object_get(o, key));

    if (!*member && text)
        *member = mem_strdup(text);
}

err_t settings_recall(const char *data_dir, struct join_options *o, const char **broker_program,
                      struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/node.json", data_dir);
    OWNED_BUF text = { 0 };
    json_t *saved;
    err_t e = fs_read_all(fs_posix(), path, FILE_BYTES_MAX, &text);

    if (e)
        return e == ERR_NOT_FOUND ? ERR_OK : why(reterr, e, "%s: %s", path, fs_error_text(e));
    saved = json_loadb(buf_text(&text), text.n, 0, NULL);
    if (!json_is_object(saved)) {
        json_decref(saved);
        return why(reterr, ERR_CORRUPT,
                   "%s: the file is not a JSON object; join again with a new token", path);
    }
    fill(&o->name, saved, "name");
    fill(&o->zone, saved, "zone");
    fill(&o->server, saved, "server");
    if (!o->ca_file) /* that of the join */
        o->ca_file = mem_printf("%s/identity/ca.crt", data_dir);
    if (!*broker_program)
        *broker_program = find_broker_program();
    json_decref(saved);
    return ERR_OK;
}

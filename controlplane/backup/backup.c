#include "controlplane/backup/backup.h"

#include <stdio.h>
#include <unistd.h>

#include "common/clock.h"
#include "controlplane/backup/contents.h"
#include "controlplane/backup/current.h"
#include "controlplane/backup/sealed.h"
#include "controlplane/config/owner.h"
#include "controlplane/ha/survey.h"

static err_t read_file(struct contents *c, const char *path, const char *name, struct why *reterr)
{
    err_t e = fs_read_all(fs_posix(), path, CONTENTS_FILE_BYTES_MAX, &contents_add(c, name)->text);

    return e ? why(reterr, e, "%s: %s", path, fs_error_text(e)) : ERR_OK;
}

/* What a klammd in another place would make anew is left out when it is not there. */
static err_t read_authority(struct contents *c, const char *data_dir, struct why *reterr)
{
    static const struct {
        const char *name;
        bool needed;
    } files[] = { { "pki/ca.key", true },
                  { "pki/ca.crt", true },
                  { "pki/server.key", false },
                  { "pki/server.crt", false } };
    err_t e = ERR_OK;

    for (size_t i = 0; !e && i < ARRAY_LEN(files); i++) {
        OWNED_MEM char *path = mem_printf("%s/%s", data_dir, files[i].name);

        if (files[i].needed || fs_exists(path))
            e = read_file(c, path, files[i].name, reterr);
    }
    return e;
}

static void add_secrets(struct contents *c, const struct config *config)
{
    for (unsigned i = 0; i < config->keys_n; i++) {
        char name[32];

        (void)snprintf(name, sizeof(name), "secret/%u", i);
        buf_printf(&contents_add(c, name)->text, "%s\n", config->keys[i].secret);
    }
}

static void add_about(struct contents *c, const char *config_file, const char *data_dir,
                      const struct store_copy *s)
{
    char host[256] = "";
    json_auto_t *about = NULL;
    char *text;

    (void)gethostname(host, sizeof(host) - 1);
    about = json_pack("{s:s, s:s, s:s, s:I, s:I}", "host", host, "config", config_file, "data_dir",
                      data_dir, "clusters", (json_int_t)s->clusters, "nodes", (json_int_t)s->nodes);
    text = json_dumps(about, JSON_INDENT(1));
    buf_put_text(&contents_add(c, CONTENTS_ABOUT)->text, text ? text : "{}");
    mem_free(text);
}

static void put(struct sealed_writer *w, const char *name, const void *p, size_t n)
{
    OWNED_BUF head = { 0 };

    contents_put_head(&head, name, (int64_t)n);
    sealed_put(w, head.p, head.n);
    sealed_put(w, p, n);
}

static err_t write_all(struct fs *fs, const char *file, const char *writer, struct str passphrase,
                       const struct contents *c, const struct store_copy *s, struct why *reterr)
{
    OWNED(sealed_writer) w = NULL;
    err_t e = sealed_create(fs, file, writer, passphrase, clock_wall_ms(), SEALED_LOG_N, &w, reterr);

    if (e)
        return e;
    for (unsigned i = 0; i < c->files_n; i++)
        put(w, c->files[i].name, c->files[i].text.p, c->files[i].text.n);
    put(w, CONTENTS_STORE, s->bytes, (size_t)s->n);
    return sealed_finish(w, reterr);
}

static err_t collect(const struct config *config, const char *config_file, struct contents *c,
                     const struct store_copy *s, struct why *reterr)
{
    err_t e;

    add_about(c, config_file, config->data_dir, s);
    add_secrets(c, config);
    e = read_file(c, config_file, CONTENTS_CONFIG, reterr);
    return e ? e : read_authority(c, config->data_dir, reterr);
}

/* Writes as klammd's user, which must be able to read the file. */
static err_t record_backup(const char *data_dir, const char *file, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/" SURVEY_BACKUP_FILE, data_dir);
    OWNED_MEM char *line = mem_printf("%s\n", file);
    err_t e = owner_act_as(data_dir, reterr);

    if (!e) {
        e = fs_replace(fs_posix(), path, slice_make(line, strlen(line)), 0600);
        if (e)
            (void)why(reterr, e, "%s: %s", path, fs_error_text(e));
    }
    owner_stop_acting();
    return e;
}

/* Records the backup unless there is a doubt about it, and returns the text for the operator. */
static char *conclude_backup(const char *file, const char *data_dir, const struct store_copy *s,
                             const struct why *doubt)
{
    OWNED_BUF text = { 0 };
    struct why reason;

    buf_printf(&text, "%s: backed up %lld cluster%s and %lld node%s from %s (%lld KiB, verified)", file,
               (long long)s->clusters, s->clusters == 1 ? "" : "s", (long long)s->nodes,
               s->nodes == 1 ? "" : "s", data_dir, (long long)fs_size(file) / 1024);
    if (*doubt->text)
        buf_printf(&text, "\nwarning: the backup may be outdated: %s", doubt->text);
    else if (record_backup(data_dir, file, &reason))
        buf_printf(&text, "\nwarning: klammd will not report this backup as the newest: %s", reason.text);
    return mem_strdup(buf_text(&text));
}

err_t backup_take(struct fs *fs, const char *file, const char *config_file, struct str passphrase,
                  bool is_forced, char **ret_said, struct why *reterr)
{
    OWNED(config) config = NULL;
    struct contents c = { 0 };
    struct store_copy s = { 0 };
    struct why doubt = { "" };
    err_t e = config_load(config_file, &config, reterr);

    if (!e)
        e = current_copy_store(config, &s, &doubt, reterr);
    if (!e && *doubt.text && !is_forced)
        e = why(reterr, ERR_STALE, "%.300s. Nothing was written. To back up this copy anyway, add --force",
                doubt.text);
    if (!e)
        e = collect(config, config_file, &c, &s, reterr);
    if (!e)
        e = write_all(fs, file, config->etcd.name, passphrase, &c, &s, reterr);
    if (!e)
        *ret_said = conclude_backup(file, config->data_dir, &s, &doubt);
    contents_done(&c);
    store_copy_done(&s);
    return e;
}

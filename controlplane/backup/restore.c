#include "controlplane/backup/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/json.h"
#include "common/utf8.h"
#include "common/yaml.h"
#include "controlplane/backup/contents.h"
#include "controlplane/backup/sealed.h"
#include "controlplane/config/admin_env.h"
#include "controlplane/config/edit.h"
#include "controlplane/config/owner.h"
#include "controlplane/store/copy.h"
#include "controlplane/store/lock.h"
#include "controlplane/store/seal.h"

#define DRAFT "restore.draft"
#define SERVICE_USER "klammd"

struct restore {
    const struct restore_options *o;
    struct sealed_reader *from;
    struct contents contents;
    json_t *yaml;    /* klammd.yaml: the one that is there, or the backup's */
    bool has_config; /* it is there */
    struct buf edited; /* its new text; empty: it needs no change */
    bool has_new_env;  /* admin.env was written */
    char *data_dir, *draft;
    char **made;             /* outside of data_dir: taken back when the restore fails */
    unsigned made_n, kept_n; /* secrets that are there and others than in the backup */
    uid_t owner; /* of data_dir */
    gid_t group;
};

/* root restores for the user that klammd runs as. */
static void give(const struct restore *r, const char *path)
{
    if (!geteuid())
        (void)!lchown(path, r->owner, r->group);
}

static err_t read_content(void *ctx, void *p, size_t n, struct why *reterr)
{
    return sealed_read(ctx, p, n, reterr);
}

static err_t parse_config(struct restore *r, struct why *reterr)
{
    const struct contents_file *f = contents_find(&r->contents, CONTENTS_CONFIG);
    const char *dir;
    struct why reason;
    err_t e;

    r->has_config = r->o->config_file && fs_exists(r->o->config_file);
    if (r->has_config)
        e = yaml_load(r->o->config_file, &r->yaml, reterr);
    else if (!f)
        e = why(reterr, ERR_CORRUPT, "%s: the backup does not contain klammd.yaml", r->o->file);
    else if ((e = yaml_parse(buf_slice(&f->text), &r->yaml, &reason)))
        e = why(reterr, e, "%s: the klammd.yaml in the backup is invalid: %s", r->o->file, reason.text);
    dir = json_string_value(json_object_get(r->yaml, "data_dir"));
    if (!e && !r->o->data_dir && !dir)
        return why(reterr, ERR_INVALID, "klammd.yaml does not set data_dir; pass --data-dir DIR");
    if (!e)
        r->data_dir = r->o->data_dir ? mem_strdup(r->o->data_dir) : config_path_from(r->o->config_file, dir);
    return e;
}

/* A restored klammd runs alone, because the data in etcd does not continue from the backup. */
static err_t edit_config(struct restore *r, struct why *reterr)
{
    const struct restore_options *o = r->o;
    err_t e = ERR_OK;

    if (!o->config_file || (!o->listen && !json_object_get(r->yaml, "etcd")))
        return ERR_OK;
    if (r->has_config) {
        e = fs_read_all(fs_posix(), o->config_file, YAML_BYTES_MAX, &r->edited);
    } else {
        const struct contents_file *f = contents_find(&r->contents, CONTENTS_CONFIG);

        buf_put(&r->edited, f->text.p, f->text.n);
    }
    if (e)
        return why(reterr, e, "%s: %s", o->config_file, fs_error_text(e));
    e = config_edit_leave_etcd(&r->edited, !o->listen, reterr);
    return e || !o->listen ? e : config_edit_listeners(&r->edited, o->listen, reterr);
}

static struct str trimmed(const struct buf *b)
{
    return utf8_trim(str_make((const char *)b->p, b->n));
}

/* But for line ends behind it. */
static bool is_same(const struct contents_file *f, const char *path)
{
    OWNED_BUF there = { 0 };

    return !fs_read_all(fs_posix(), path, CONTENTS_FILE_BYTES_MAX, &there) &&
           str_eq(trimmed(&there), trimmed(&f->text));
}

/* A CA rotation changes ca.key, but not the sealing key that it yields. */
static bool is_same_installation(const struct contents_file *key, const char *data_dir)
{
    OWNED_MEM char *pem = mem_strndup((const char *)key->text.p, key->text.n);
    uint8_t saved[SEAL_KEY_BYTES], present[SEAL_KEY_BYTES];
    struct why reason;

    return seal_parse_key(pem, saved) && !seal_key(data_dir, present, &reason) &&
           memcmp(saved, present, sizeof(saved)) == 0;
}

/* Nothing of another klammd is there. What this backup has put there before it was cut off is fine. */
static err_t check_target(struct restore *r, struct why *reterr)
{
    OWNED_MEM char *store = mem_printf("%s/" CONTENTS_STORE, r->data_dir);
    OWNED_MEM char *log = mem_printf("%s-wal", store);
    OWNED_MEM char *key = mem_printf("%s/pki/ca.key", r->data_dir);
    const struct contents_file *f = contents_find(&r->contents, "pki/ca.key");

    if (fs_exists(store) || fs_exists(log))
        return why(reterr, ERR_EXISTS,
                   "%s: a database already exists, so nothing was restored. To replace it, stop klammd, move "
                   "%s elsewhere and retry",
                   store, r->data_dir);
    if (!f || !contents_find(&r->contents, "pki/ca.crt"))
        return why(reterr, ERR_CORRUPT, "%s: the backup does not contain the certificate authority",
                   r->o->file);
    if (fs_exists(key) && !is_same(f, key) && !is_same_installation(f, r->data_dir))
        return why(reterr, ERR_EXISTS,
                   "%s: this key belongs to a different klammd installation; move %s/pki elsewhere and retry",
                   key, r->data_dir);
    return ERR_OK;
}

/* A new one is the service's, where there is its user. */
static err_t own_data_dir(struct restore *r, struct why *reterr)
{
    bool there = fs_exists(r->data_dir);
    struct stat st;
    err_t e = fs_mkdirs(r->o->fs, r->data_dir, 0700);

    if (!e && !there)
        e = owner_give(r->data_dir, SERVICE_USER, reterr);
    if (e || stat(r->data_dir, &st))
        return why(reterr, e ? e : ERR_IO, "%s: cannot create the directory: %s", r->data_dir,
                   strerror(errno));
    r->owner = st.st_uid;
    r->group = st.st_gid;
    return ERR_OK;
}

static void give_lock(const struct restore *r)
{
    OWNED_MEM char *path = mem_printf("%s/.lock", r->data_dir);

    give(r, path);
}

static err_t write_store(struct restore *r, const char *path, struct why *reterr)
{
    uint8_t part[SEALED_CHUNK_BYTES];
    int64_t at = 0;
    int fd = -1;
    err_t e = fs_open(r->o->fs, path, O_WRONLY | O_CREAT | O_TRUNC, 0600, &fd);

    if (e)
        return why(reterr, e, "%s: %s", path, err_text(e));
    while (!e && at < r->contents.store_bytes) {
        int64_t left = r->contents.store_bytes - at;
        size_t n = left < (int64_t)sizeof(part) ? (size_t)left : sizeof(part);

        e = sealed_read(r->from, part, n, reterr);
        if (!e && (e = fs_pwrite(r->o->fs, fd, part, n, at)))
            (void)why(reterr, e, "%s: %s", path, err_text(e));
        at += (int64_t)n;
    }
    if (!e && (e = fs_sync(r->o->fs, fd, false)))
        (void)why(reterr, e, "%s: %s", path, err_text(e));
    (void)fs_close(r->o->fs, fd);
    return e;
}

/* An older release's store is brought up to date, and one that is damaged is noticed, before it counts. */
static err_t open_store(const char *path, bool undo_revocations, struct why *reterr)
{
    OWNED_MEM char *log = mem_printf("%s-wal", path);
    struct store *s = NULL;
    err_t e = store_open(path, &s, reterr);

    if (!e)
        e = store_succeed(s, clock_wall_ms(), reterr);
    if (!e && undo_revocations)
        e = store_undo_revocations(s, reterr);
    store_free(s);
    return !e && fs_exists(log)
               ? why(reterr, ERR_IO, "%s: the write-ahead log could not be merged into the restored database",
                     path)
               : e;
}

static err_t write_authority(struct restore *r, struct why *reterr)
{
    OWNED_MEM char *dir = mem_printf("%s/pki", r->draft);
    err_t e = fs_mkdirs(r->o->fs, dir, 0700);

    for (unsigned i = 0; !e && i < r->contents.files_n; i++) {
        const struct contents_file *f = &r->contents.files[i];
        OWNED_MEM char *path = mem_printf("%s/%s", r->draft, f->name);

        if (strncmp(f->name, "pki/", 4) != 0)
            continue;
        e = fs_replace(r->o->fs, path, buf_slice(&f->text), strstr(f->name, ".key") ? 0600 : 0644);
        give(r, path);
    }
    give(r, dir);
    return e ? why(reterr, e, "%s: %s", dir, err_text(e)) : ERR_OK;
}

static err_t write_draft(struct restore *r, struct why *reterr)
{
    OWNED_MEM char *store = mem_printf("%s/" CONTENTS_STORE, r->draft);
    err_t e = fs_remove_tree(r->o->fs, r->draft);

    if (!e)
        e = fs_mkdirs(r->o->fs, r->draft, 0700);
    if (e)
        return why(reterr, e, "%s: %s", r->draft, err_text(e));
    e = write_store(r, store, reterr);
    if (!e)
        e = open_store(store, r->o->undo_revocations, reterr);
    give(r, store);
    return e ? e : write_authority(r, reterr);
}

/* Outside of data_dir: where there is something, it stays. */
static err_t put_beside(struct restore *r, const char *path, const struct contents_file *f, mode_t mode,
                        struct why *reterr)
{
    OWNED_MEM char *dir = mem_strdup(path);
    char *slash = strrchr(dir, '/');
    bool new_dir;
    err_t e = ERR_OK;

    if (fs_exists(path)) {
        r->kept_n += !is_same(f, path);
        return ERR_OK;
    }
    if (slash && slash != dir) {
        *slash = '\0';
        new_dir = !fs_exists(dir);
        e = fs_mkdirs(r->o->fs, dir, 0700);
        if (!e && new_dir)
            give(r, dir);
    }
    r->made = mem_resize_array(r->made, r->made_n + 1, sizeof(*r->made));
    r->made[r->made_n++] = mem_strdup(path);
    if (!e)
        e = fs_replace(r->o->fs, path, buf_slice(&f->text), mode);
    if (e)
        return why(reterr, e, "%s: %s", path, err_text(e));
    give(r, path);
    return ERR_OK;
}

static err_t put_config(struct restore *r, struct why *reterr)
{
    const json_t *credentials = json_object_get(r->yaml, "credentials");
    const struct contents_file *f;
    err_t e = ERR_OK;

    if (!r->o->config_file)
        return ERR_OK;
    for (size_t i = 0; !e && i < json_array_size(credentials); i++) {
        const char *secret =
            json_string_value(json_object_get(json_array_get(credentials, i), "secret_file"));
        OWNED_MEM char *path = secret ? config_path_from(r->o->config_file, secret) : NULL;
        char name[32];

        (void)snprintf(name, sizeof(name), "secret/%zu", i);
        f = contents_find(&r->contents, name);
        if (path && f)
            e = put_beside(r, path, f, 0600, reterr);
    }
    f = contents_find(&r->contents, CONTENTS_CONFIG);
    return e || r->has_config || !f ? e : put_beside(r, r->o->config_file, f, 0644, reterr);
}

static err_t draft_config(struct restore *r, struct why *reterr)
{
    OWNED(config) c = NULL;
    err_t e = config_write_draft(r->o->config_file, &r->edited, &c, reterr);

    if (!e && r->o->listen)
        e = config_check_listener(&c->rest, reterr);
    if (!e && r->o->listen)
        e = config_check_listener(&c->agents, reterr);
    return e;
}

/* A configuration that does not load yet, for lack of a file that backups leave out, gets none. */
static void write_admin_env(struct restore *r)
{
    OWNED_MEM char *path = admin_env_name(r->o->config_file);
    OWNED(config) c = NULL;
    struct why reason;

    r->has_new_env = (!fs_exists(path) || r->o->listen) && !config_load(r->o->config_file, &c, &reason) &&
                     !admin_env_write(r->o->config_file, c, &reason);
}

/* The store last: where it is, all else is. */
static err_t move_in(struct restore *r, struct why *reterr)
{
    static const char *const names[] = { "pki", CONTENTS_STORE };
    err_t e = ERR_OK;

    for (size_t i = 0; !e && i < ARRAY_LEN(names); i++) {
        OWNED_MEM char *from = mem_printf("%s/%s", r->draft, names[i]);
        OWNED_MEM char *to = mem_printf("%s/%s", r->data_dir, names[i]);

        if (!fs_exists(to)) /* the same authority may be there, by a restore that was cut off */
            e = fs_rename(r->o->fs, from, to);
        if (!e)
            e = fs_sync_dir(r->o->fs, r->data_dir);
    }
    return e ? why(reterr, e, "%s: %s", r->data_dir, err_text(e)) : ERR_OK;
}

/* Unless the store is in its place: then all is there. */
static void take_back(const struct restore *r)
{
    OWNED_MEM char *store = mem_printf("%s/" CONTENTS_STORE, r->data_dir);

    if (fs_exists(store))
        return;
    for (unsigned i = 0; i < r->made_n; i++)
        (void)fs_unlink(r->o->fs, r->made[i]);
}

static void say_age(struct buf *b, int64_t made_ms)
{
    int64_t minutes = (clock_wall_ms() - made_ms) / 60000;
    time_t at = (time_t)(made_ms / 1000);
    char text[64] = "";
    struct tm tm;

    if (gmtime_r(&at, &tm))
        (void)strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S UTC", &tm);
    buf_printf(b, "%s", text);
    if (minutes >= 0)
        buf_printf(b, " (%lld h %lld min ago)", (long long)minutes / 60, (long long)minutes % 60);
}

static void put_option(struct buf *b, const char *option, const char *value)
{
    if (!value)
        return;
    buf_printf(b, " --%s '", option);
    for (; *value; value++)
        if (*value == '\'')
            buf_put_text(b, "'\\''");
        else
            buf_put_u8(b, (uint8_t)*value);
    buf_put_text(b, "'");
}

/* The name and address in a backup are those of another machine, whose klammd may still exist. */
static void put_convert_command(const struct restore *r, struct buf *b)
{
    const json_t *section = json_object_get(r->yaml, "etcd");
    OWNED_BUF endpoints = { 0 };
    struct etcd_config c;

    (void)etcd_config_read(&c, section, r->o->config_file, &(struct why){ "" });
    for (unsigned i = 0; i < c.endpoints_n; i++)
        buf_printf(&endpoints, "%s%s", i ? "," : "", c.endpoints[i]);
    buf_put_text(b, "klammd etcd convert --replace");
    put_option(b, "config", r->o->config_file);
    put_option(b, "endpoints", c.endpoints_n ? buf_text(&endpoints) : "URL,...");
    put_option(b, "ca-file", c.ca_file);
    put_option(b, "cert-file", c.cert_file);
    put_option(b, "key-file", c.key_file);
    put_option(b, "prefix", json_get_text(section, "prefix"));
    put_option(b, "lease", json_get_text(section, "lease"));
    put_option(b, "name", r->has_config ? c.name : NULL);
    put_option(b, "address", r->has_config && !r->o->listen ? c.address : NULL);
    etcd_config_done(&c);
}

static char *say(const struct restore *r)
{
    const struct contents_file *f = contents_find(&r->contents, CONTENTS_ABOUT);
    json_auto_t *about = f ? json_loadb((const char *)f->text.p, f->text.n, 0, NULL) : NULL;
    const char *host = json_string_value(json_object_get(about, "host"));
    long long clusters = json_integer_value(json_object_get(about, "clusters"));
    long long nodes = json_integer_value(json_object_get(about, "nodes"));
    const char *config = r->o->config_file;
    OWNED_BUF b = { 0 };

    buf_printf(&b, "Restored the backup of %s, taken at ", host ? host : "an unnamed host");
    say_age(&b, sealed_header_of(r->from)->made_ms);
    buf_printf(&b, ": %lld cluster%s, %lld node%s.\n", clusters, clusters == 1 ? "" : "s", nodes,
               nodes == 1 ? "" : "s");
    buf_printf(&b, "  database and certificate authority: %s\n", r->data_dir);
    if (config)
        buf_printf(&b, "  configuration: %s%s\n", config,
                   r->has_config ? " (the existing file was kept)" : "");
    if (config && json_object_get(r->yaml, "etcd")) {
        buf_put_text(&b, "  removed the etcd section, so this klammd runs alone. To replicate it again,\n"
                         "  stop the other klammds, put back any files that this command names, and run it:\n"
                         "    ");
        put_convert_command(r, &b);
        buf_put_text(&b, "\n");
    }
    if (r->has_new_env)
        buf_put_text(&b, "  administrator's credentials: admin.env, beside the configuration\n");
    if (r->kept_n)
        buf_printf(&b, "  secret files not restored because a different version already exists: %u\n",
                   r->kept_n);
    buf_printf(
        &b,
        "Next steps:\n"
        "  1. If the old klammd is still running, stop it permanently. Agents accept instructions only\n"
        "     from the most recently restored klammd.\n"
        "  2. Check that rest.listen and agents.listen in klammd.yaml are addresses of this machine.\n"
        "     restore --listen sets both, and the endpoint in admin.env.\n"
        "  3. Start klammd: `systemctl enable --now klammd`, or without systemd `klammd --config %s`\n"
        "  4. Point klammd's DNS name at this machine. For agents that use an IP address instead, set\n"
        "     --server to the new address.\n"
        "  5. Run `klamm node list` to see which nodes have reconnected, and whether they run any\n"
        "     brokers or controllers that are not in the backup.\n"
        "  6. Repeat any node removals, and any changes to policies, cluster configurations and the keys in\n"
        "     klammd.yaml, that you made after the backup.\n"
        "     %s\n",
        config ? config : "klammd.yaml",
        r->o->undo_revocations ? "Other credentials and listeners that you revoked since then work again."
                               : "Other credentials and listeners that you revoked since then stay revoked.");
    return mem_strdup(buf_text(&b));
}

void backup_tidy(const char *data_dir)
{
    OWNED_MEM char *draft = mem_printf("%s/" DRAFT, data_dir);

    (void)fs_remove_tree(fs_posix(), draft);
}

static err_t restore(struct restore *r, struct why *reterr)
{
    struct contents_source source = { read_content, r->from, sealed_left(r->from) };
    struct why reason;
    int lock = -1;
    err_t e = contents_read(&source, &r->contents, &reason);

    if (e)
        return why(reterr, e, "%s: %s", r->o->file, reason.text);
    e = parse_config(r, reterr);
    if (!e)
        e = edit_config(r, reterr);
    if (!e)
        e = check_target(r, reterr);
    if (!e)
        e = own_data_dir(r, reterr);
    if (!e)
        e = store_lock(r->data_dir, &lock, reterr);
    if (e)
        return e;
    give_lock(r);
    r->draft = mem_printf("%s/" DRAFT, r->data_dir);
    e = write_draft(r, reterr);
    if (!e)
        e = put_config(r, reterr);
    if (!e && r->edited.n)
        e = draft_config(r, reterr);
    if (!e && r->edited.n)
        e = config_adopt_draft(r->o->config_file, reterr);
    if (!e)
        e = move_in(r, reterr);
    if (e && r->edited.n)
        config_discard_draft(r->o->config_file);
    if (e)
        take_back(r);
    else if (r->o->config_file)
        write_admin_env(r);
    (void)fs_remove_tree(r->o->fs, r->draft);
    close(lock);
    return e;
}

err_t backup_restore(struct sealed_reader *from, const struct restore_options *o, char **ret_said,
                     struct why *reterr)
{
    struct restore r = { .o = o, .from = from };
    err_t e = restore(&r, reterr);

    if (!e)
        *ret_said = say(&r);
    for (unsigned i = 0; i < r.made_n; i++)
        mem_free(r.made[i]);
    mem_free(r.made);
    mem_free(r.data_dir);
    mem_free(r.draft);
    buf_done(&r.edited);
    json_decref(r.yaml);
    contents_done(&r.contents);
    return e;
}

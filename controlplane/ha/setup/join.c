/* klammd etcd token and join.
 *
 * A token names etcd and holds a random key. Under that key, the files that a new klammd needs are sealed and
 * stored in etcd until they are used, or for an hour. The key itself never reaches etcd. */
#include <stdio.h>
#include <unistd.h>

#include "common/base64.h"
#include "common/clock.h"
#include "common/fs.h"
#include "common/rng.h"
#include "common/service.h"
#include "common/utf8.h"
#include "common/yaml.h"
#include "controlplane/config/admin_env.h"
#include "controlplane/config/edit.h"
#include "controlplane/config/owner.h"
#include "controlplane/ha/election.h"
#include "controlplane/ha/identity.h"
#include "controlplane/ha/setup/join_backup.h"
#include "controlplane/ha/setup/setup.h"
#include "controlplane/store/migrate.h"

#define TOKEN_PREFIX "klammd1:"
#define SERVICE_USER "klammd"

enum { TOKEN_S = 3600, TOKEN_BYTES_MAX = 16384 };

static const char *const authority_files[] = { "pki/ca.key", "pki/ca.crt" };

static char *name_parcel(const uint8_t secret[SEAL_KEY_BYTES])
{
    uint8_t digest[SEAL_KEY_BYTES];

    seal_derive(secret, str_of("token name"), digest);
    return mem_printf("tokens/%016llx%016llx", (unsigned long long)be64_get(digest),
                      (unsigned long long)be64_get(digest + 8));
}

static json_t *encode_bytes(struct slice bytes)
{
    OWNED_BUF text = { 0 };

    base64_put(&text, bytes);
    return json_string(buf_text(&text));
}

static bool decode_bytes(const json_t *text, struct buf *ret)
{
    return json_is_string(text) && base64_read(str_of(json_string_value(text)), ret);
}

/* --- token --- */

static err_t pack_file(json_t *to, const char *name, const char *path, struct why *reterr)
{
    OWNED_BUF content = { 0 };
    err_t e = setup_read_file(path, &content, reterr);

    if (!e)
        json_object_set_new(to, name, encode_bytes(buf_slice(&content)));
    return e;
}

/* Adds the files that the settings `*_file` of a mapping name. */
static err_t pack_named_files(json_t *to, json_t *mapping, const char *config_path, struct why *reterr)
{
    const char *key;
    json_t *value;

    json_object_foreach (mapping, key, value) {
        const char *name = json_string_value(value), *suffix = strrchr(key, '_');
        OWNED_MEM char *path = name ? config_path_from(config_path, name) : NULL;
        err_t e = path && suffix && strcmp(suffix, "_file") == 0 ? pack_file(to, name, path, reterr) : ERR_OK;

        if (e)
            return e;
    }
    return ERR_OK;
}

static void pack_schedule(json_t *to, const char *config_path)
{
    OWNED_SCHEDULE s = { 0 };
    struct why reason;

    if (schedule_read(config_path, &s, &reason))
        (void)fprintf(stderr, "warning: the token does not set up the hourly backup: %s\n", reason.text);
    else if (s.passphrase.n)
        json_object_set_new(to, "backup",
                            json_pack("{s:o, s:o}", "passphrase", encode_bytes(buf_slice(&s.passphrase)),
                                      "setting", encode_bytes(buf_slice(&s.setting))));
}

static err_t pack_parcel(const struct setup *s, const char *config_path, json_t *to, struct why *reterr)
{
    json_auto_t *shared = json_loads(s->config->shared_settings, 0, NULL);
    json_t *files = json_object(), *section;
    err_t e = pack_file(to, "config", config_path, reterr);
    const char *key;

    json_object_set_new(to, "files", files);
    pack_schedule(to, config_path);
    for (size_t i = 0; !e && i < ARRAY_LEN(authority_files); i++) {
        OWNED_MEM char *path = mem_printf("%s/%s", s->config->data_dir, authority_files[i]);

        e = pack_file(to, authority_files[i], path, reterr);
    }
    json_object_foreach (shared, key, section) {
        if (!e)
            e = pack_named_files(files, section, config_path, reterr);
        for (size_t i = 0; !e && i < json_array_size(section); i++)
            e = pack_named_files(files, json_array_get(section, i), config_path, reterr);
    }
    return e;
}

static err_t store_parcel(struct setup *s, const json_t *parcel, const uint8_t secret[SEAL_KEY_BYTES],
                          struct why *reterr)
{
    OWNED_MEM char *text = json_dumps(parcel, JSON_COMPACT);
    OWNED_MEM char *key = name_parcel(secret);
    OWNED_ETCD_TXN t = etcd_txn_begin(s->journal.etcd);
    OWNED_ETCD_RESULT result = { 0 };
    OWNED_BUF sealed = { 0 };
    int64_t lease;
    err_t e;

    seal_bytes(secret, key, slice_make(text, strlen(text)), &sealed);
    if (sealed.n > ETCD_TXN_BYTES_MAX - 4096)
        return why(reterr, ERR_TOO_LARGE, "klammd.yaml and the files that it names are larger than 750 KiB");
    e = etcd_grant_lease(s->journal.etcd, TOKEN_S, clock_mono_ms() + SETUP_CALL_MS, &lease, reterr);
    if (e)
        return e;
    etcd_put(&t, key, buf_slice(&sealed), lease);
    return etcd_commit(s->journal.etcd, &t, clock_mono_ms() + SETUP_CALL_MS, &result, reterr);
}

err_t setup_create_token(const struct setup_options *o, struct why *reterr)
{
    json_auto_t *parcel = json_object(), *root = NULL, *word = NULL;
    uint8_t secret[SEAL_KEY_BYTES];
    OWNED_MEM char *text = NULL;
    OWNED_SETUP s = { 0 };
    json_t *section;
    err_t e = setup_open(&s, o->config_path, reterr);

    owner_stop_acting();
    rng_system(secret, sizeof(secret));
    if (!e)
        e = election_check_data(&s.control.head, s.journal.installation, store_schema_version(), reterr);
    if (!e)
        e = yaml_load(o->config_path, &root, reterr);
    if (!e)
        e = pack_parcel(&s, o->config_path, parcel, reterr);
    if (!e)
        e = store_parcel(&s, parcel, secret, reterr);
    if (e)
        return e;
    section = json_object_get(root, "etcd");
    json_object_del(section, "name");
    json_object_del(section, "address");
    json_object_set_new(section, "secret", encode_bytes(slice_make(secret, sizeof(secret))));
    text = json_dumps(section, JSON_COMPACT);
    word = encode_bytes(slice_make(text, strlen(text)));
    printf(TOKEN_PREFIX "%s\n", json_string_value(word));
    return ERR_OK;
}

/* --- join --- */

struct join {
    const struct setup_options *options;
    json_t *section, *parcel;
    struct buf secret;
    struct etcd_config etcd_config;
    struct etcd *etcd;
    char *key;
    struct config *config;
    json_t *made; /* the paths of the files that were written */
};

static err_t parse_token(struct join *j, struct why *reterr)
{
    char line[TOKEN_BYTES_MAX] = "";
    const char *given = j->options->operand;
    size_t skipped = strlen(TOKEN_PREFIX);
    OWNED_BUF text = { 0 };
    struct str token;

    if (strcmp(given, "-") == 0) {
        (void)!fread(line, 1, sizeof(line) - 1, stdin);
        given = line;
    }
    token = utf8_trim(str_of(given));
    if (token.n > skipped && memcmp(token.p, TOKEN_PREFIX, skipped) == 0 &&
        base64_read(str_make(token.p + skipped, token.n - skipped), &text))
        j->section = json_loadb((const char *)text.p, text.n, 0, NULL);
    if (!decode_bytes(json_object_get(j->section, "secret"), &j->secret) || j->secret.n != SEAL_KEY_BYTES)
        return why(reterr, ERR_INVALID, "the token is incomplete, or was not created by `klammd etcd token`");
    json_object_del(j->section, "secret");
    json_object_update(j->section, j->options->section);
    setup_default_name(j->section);
    return etcd_config_read(&j->etcd_config, j->section, j->options->config_path, reterr);
}

static err_t fetch_parcel(struct join *j, struct why *reterr)
{
    OWNED_ETCD_RESULT found = { 0 };
    OWNED_BUF text = { 0 };
    struct why reason;
    err_t e;

    j->etcd = etcd_new(&j->etcd_config);
    j->key = name_parcel(j->secret.p);
    e = etcd_read(j->etcd, &(struct etcd_range){ .prefix = j->key }, clock_mono_ms() + SETUP_CALL_MS, &found,
                  &reason);
    if (e)
        return why(reterr, e, "cannot read from etcd: %s", reason.text);
    if (found.n && !seal_break_bytes(j->secret.p, j->key, buf_slice(&found.entries[0].value), &text))
        j->parcel = json_loadb((const char *)text.p, text.n, 0, NULL);
    if (!j->parcel)
        return why(reterr, ERR_NOT_FOUND,
                   "the token has expired or was used; create another with `klammd etcd token`");
    return ERR_OK;
}

static err_t make_directory(const char *path, mode_t mode, struct why *reterr)
{
    bool is_new = !fs_exists(path);
    err_t e = fs_mkdirs(fs_posix(), path, mode);

    if (e)
        return why(reterr, e, "%s: %s", path, fs_error_text(e));
    return is_new && mode == 0700 ? owner_give(path, SERVICE_USER, reterr) : ERR_OK;
}

/* A file that exists is kept. */
static err_t unpack_file(struct join *j, const char *path, const json_t *encoded, struct why *reterr)
{
    const char *slash = strrchr(path, '/');
    OWNED_MEM char *dir =
        slash && slash != path ? mem_strndup(path, (size_t)(slash - path)) : mem_strdup(".");
    OWNED_BUF content = { 0 };
    err_t e;

    if (!decode_bytes(encoded, &content))
        return why(reterr, ERR_CORRUPT, "the token's data lacks %s", path);
    if (fs_exists(path))
        return ERR_OK;
    e = make_directory(dir, 0700, reterr);
    if (e)
        return e;
    e = fs_replace(fs_posix(), path, buf_slice(&content), strstr(path, ".crt") ? 0644 : 0600);
    if (e)
        return why(reterr, e, "%s: %s", path, fs_error_text(e));
    json_array_append_new(j->made, json_string(path));
    return owner_give(path, SERVICE_USER, reterr);
}

static err_t draft_config(struct join *j, struct why *reterr)
{
    const struct setup_options *o = j->options;
    OWNED_MEM char *dir = config_path_from(o->config_path, ".");
    OWNED_BUF text = { 0 };
    const char *name;
    json_t *encoded;
    err_t e = make_directory(dir, 0755, reterr);

    (void)decode_bytes(json_object_get(j->parcel, "config"), &text);
    if (!e)
        e = config_edit_listeners(&text, o->listen, reterr);
    if (!e && o->data_dir)
        e = config_edit(&text, "data_dir", json_string(o->data_dir), reterr);
    if (!e)
        e = config_edit(&text, "etcd", json_incref(j->section), reterr);
    json_object_foreach (json_object_get(j->parcel, "files"), name, encoded) {
        OWNED_MEM char *path = config_path_from(o->config_path, name);

        if (!e)
            e = unpack_file(j, path, encoded, reterr);
    }
    return e ? e : config_write_draft(o->config_path, &text, &j->config, reterr);
}

static err_t unpack_authority(struct join *j, struct why *reterr)
{
    const char *data_dir = j->config->data_dir;
    OWNED_MEM char *database = mem_printf("%s/klammd.db", data_dir);
    err_t e = fs_exists(database) ? why(reterr, ERR_EXISTS, "%s already exists; move %s elsewhere and retry",
                                        database, data_dir)
                                  : make_directory(data_dir, 0700, reterr);

    for (size_t i = 0; !e && i < ARRAY_LEN(authority_files); i++) {
        OWNED_MEM char *path = mem_printf("%s/%s", data_dir, authority_files[i]);

        e = unpack_file(j, path, json_object_get(j->parcel, authority_files[i]), reterr);
    }
    return e;
}

/* Tries everything that the new klammd will do first, as its user. */
static err_t check_admission(struct join *j, struct why *reterr)
{
    struct setup s = { .config = j->config };
    struct control_member self;
    err_t e = setup_connect(&s, reterr);

    if (!e)
        e = identity_describe(j->config, &s.journal, &self, reterr);
    if (!e)
        e = election_check_data(&s.control.head, s.journal.installation, self.schema, reterr);
    if (!e)
        e = election_check_name(&s.control, &self, reterr);
    s.config = NULL;
    setup_done(&s);
    if (!e)
        e = config_check_listener(&j->config->rest, reterr);
    return e ? e : config_check_listener(&j->config->agents, reterr);
}

static err_t use_token_up(struct join *j, struct why *reterr)
{
    OWNED_ETCD_TXN t = etcd_txn_begin(j->etcd);
    OWNED_ETCD_RESULT result = { 0 };

    etcd_delete(&t, j->key, NULL);
    return etcd_commit(j->etcd, &t, clock_mono_ms() + SETUP_CALL_MS, &result, reterr);
}

static err_t install_member(struct join *j, struct why *reterr)
{
    const char *path = j->options->config_path;
    err_t e = fs_exists(path)
                  ? why(reterr, ERR_EXISTS, "%s already exists; move it elsewhere and retry", path)
                  : parse_token(j, reterr);

    if (!e)
        e = fetch_parcel(j, reterr);
    if (!e)
        e = draft_config(j, reterr);
    if (!e)
        e = unpack_authority(j, reterr);
    if (!e)
        e = check_admission(j, reterr);
    if (!e)
        e = use_token_up(j, reterr);
    if (!e)
        e = admin_env_write(path, j->config, reterr);
    return e ? e : config_adopt_draft(path, reterr);
}

/* ERR_NOT_FOUND: starting it is left to the operator. */
static err_t start_unit(const struct setup_options *o, const char *unit, struct why *reterr)
{
    bool is_service = strcmp(o->config_path, SETUP_CONFIG) == 0 && !o->no_start;

    return is_service ? service_start(unit, reterr) : ERR_NOT_FOUND;
}

/* A failure is only a warning, because the klammd has joined. */
static void schedule_backups(const struct join *j)
{
    const json_t *packed = json_object_get(j->parcel, "backup");
    OWNED_SCHEDULE s = { 0 };
    struct why reason;
    err_t e;

    if (!decode_bytes(json_object_get(packed, "passphrase"), &s.passphrase) ||
        !decode_bytes(json_object_get(packed, "setting"), &s.setting))
        return;
    e = schedule_write(j->options->config_path, &s, &reason);
    if (!e)
        e = start_unit(j->options, "klammd-backup.timer", &reason);
    if (e && e != ERR_NOT_FOUND) {
        (void)fprintf(stderr, "warning: the hourly backup is not set up: %s\n", reason.text);
        return;
    }
    printf(e ? "to start the hourly backup, run: systemctl enable --now klammd-backup.timer\n"
             : "klammd-backup.timer takes a backup every hour\n");
    if (s.setting.n)
        printf("the token's machine has %s; if that is a mounted directory, mount it here too\n",
               buf_text(&s.setting));
}

static err_t start_member(const struct join *j, struct why *reterr)
{
    const struct setup_options *o = j->options;
    err_t e = start_unit(o, "klammd.service", reterr);

    printf("wrote %s for klammd %s\n", o->config_path, j->config->etcd.name);
    if (e == ERR_NOT_FOUND)
        printf("to start klammd, run: klammd --config %s\n", o->config_path);
    else if (!e)
        printf("klammd.service is running; to see it join, run: klamm control status\n");
    return e == ERR_NOT_FOUND ? ERR_OK : e;
}

err_t setup_join(const struct setup_options *o, struct why *reterr)
{
    struct join j = { .options = o, .made = json_array() };
    err_t e = install_member(&j, reterr);

    for (size_t i = 0; e && i < json_array_size(j.made); i++)
        (void)unlink(json_string_value(json_array_get(j.made, i)));
    if (!e) {
        e = start_member(&j, reterr);
        schedule_backups(&j);
    }
    json_decref(j.section);
    json_decref(j.parcel);
    json_decref(j.made);
    buf_done(&j.secret);
    etcd_free(j.etcd);
    etcd_config_done(&j.etcd_config);
    mem_free(j.key);
    config_free(j.config);
    return e;
}

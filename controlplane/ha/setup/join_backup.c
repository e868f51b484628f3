#include "controlplane/ha/setup/join_backup.h"

#include <openssl/crypto.h>

#include "common/fs.h"
#include "common/utf8.h"
#include "controlplane/ha/setup/setup.h"

#define PASSPHRASE_FILE "backup.passphrase"
#define DEFAULTS_DIR "../default"
#define DEFAULTS_FILE DEFAULTS_DIR "/klammd"
#define SETTING "KLAMMD_BACKUP_DIR="

void schedule_done(struct schedule *s)
{
    OPENSSL_cleanse(s->passphrase.p, s->passphrase.capacity);
    buf_done(&s->passphrase);
    buf_done(&s->setting);
}

static err_t read_if_present(const char *path, struct buf *ret, struct why *reterr)
{
    return fs_exists(path) ? setup_read_file(path, ret, reterr) : ERR_OK;
}

static struct slice trim_passphrase(const struct schedule *s)
{
    struct str text = utf8_trim(str_make((const char *)s->passphrase.p, s->passphrase.n));

    return slice_make(text.p, text.n);
}

/* As for systemd, the last assignment counts. */
static void find_setting(const char *text, struct buf *ret)
{
    for (const char *line = text; *line; line += strcspn(line, "\n")) {
        line += strspn(line, " \t\n");
        if (strncmp(line, SETTING, strlen(SETTING)) != 0)
            continue;
        ret->n = 0;
        buf_put(ret, line, strcspn(line, "\n"));
    }
}

err_t schedule_read(const char *config_path, struct schedule *ret, struct why *reterr)
{
    OWNED_MEM char *passphrase = config_path_from(config_path, PASSPHRASE_FILE);
    OWNED_MEM char *defaults = config_path_from(config_path, DEFAULTS_FILE);
    OWNED_BUF text = { 0 };
    err_t e = read_if_present(defaults, &text, reterr);

    find_setting(buf_text(&text), &ret->setting);
    return e ? e : read_if_present(passphrase, &ret->passphrase, reterr);
}

static err_t add_setting(const char *config_path, struct slice setting, struct why *reterr)
{
    OWNED_MEM char *dir = config_path_from(config_path, DEFAULTS_DIR);
    OWNED_MEM char *path = config_path_from(config_path, DEFAULTS_FILE);
    OWNED_BUF text = { 0 };
    struct stat st = { .st_mode = 0644 };
    err_t e = read_if_present(path, &text, reterr);

    if (e)
        return e;
    (void)stat(path, &st);
    if (text.n && text.p[text.n - 1] != '\n')
        buf_put_text(&text, "\n");
    buf_put(&text, setting.p, setting.n);
    buf_put_text(&text, "\n");
    e = fs_mkdirs(fs_posix(), dir, 0755);
    if (!e)
        e = fs_replace(fs_posix(), path, buf_slice(&text), st.st_mode & 0777);
    return e ? why(reterr, e, "%s: %s", path, fs_error_text(e)) : ERR_OK;
}

err_t schedule_write(const char *config_path, const struct schedule *s, struct why *reterr)
{
    OWNED_MEM char *path = config_path_from(config_path, PASSPHRASE_FILE);
    OWNED_SCHEDULE present = { 0 };
    err_t e = schedule_read(config_path, &present, reterr);

    if (!e && present.passphrase.n && !slice_eq(trim_passphrase(&present), trim_passphrase(s)))
        return why(reterr, ERR_EXISTS, "%s differs from the passphrase on the token's machine", path);
    if (!e && s->setting.n && !present.setting.n)
        e = add_setting(config_path, buf_slice(&s->setting), reterr);
    if (e || present.passphrase.n)
        return e;
    e = fs_replace(fs_posix(), path, buf_slice(&s->passphrase), 0600);
    return e ? why(reterr, e, "%s: %s", path, fs_error_text(e)) : ERR_OK;
}

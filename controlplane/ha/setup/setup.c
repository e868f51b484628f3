#include "controlplane/ha/setup/setup.h"

#include <unistd.h>

#include "common/clock.h"
#include "common/fs.h"
#include "common/yaml.h"
#include "controlplane/config/owner.h"

err_t setup_refresh(struct setup *s, struct why *reterr)
{
    struct why reason;
    err_t e = control_read(s->journal.etcd, clock_mono_ms() + SETUP_CALL_MS, &s->control, &reason);

    return e ? why(reterr, e, "cannot read from etcd: %s", reason.text) : ERR_OK;
}

static err_t check_readable(const char *path, struct why *reterr)
{
    OWNED_BUF text = { 0 };
    err_t e = path ? fs_read_all(fs_posix(), path, YAML_BYTES_MAX, &text) : ERR_OK;

    return e ? why(reterr, e, "%s: %s; klammd's user must be able to read it", path, fs_error_text(e))
             : ERR_OK;
}

err_t setup_connect(struct setup *s, struct why *reterr)
{
    const struct etcd_config *etcd = &s->config->etcd;
    const char *const files[] = { etcd->ca_file, etcd->cert_file, etcd->key_file };
    uint8_t key[SEAL_KEY_BYTES];
    err_t e = owner_act_as(s->config->data_dir, reterr);

    for (size_t i = 0; !e && i < ARRAY_LEN(files); i++)
        e = check_readable(files[i], reterr);
    if (!e)
        e = seal_key(s->config->data_dir, key, reterr);
    if (e)
        return e;
    journal_init(&s->journal, etcd_new(etcd), key);
    return setup_refresh(s, reterr);
}

err_t setup_open(struct setup *s, const char *config_path, struct why *reterr)
{
    err_t e = config_load(config_path, &s->config, reterr);

    if (!e && !s->config->etcd.endpoints_n)
        return why(reterr, ERR_CONFLICT, "%s has no etcd section; run `klammd etcd convert` first",
                   config_path);
    return e ? e : setup_connect(s, reterr);
}

void setup_done(struct setup *s)
{
    owner_stop_acting();
    etcd_free(s->journal.etcd);
    config_free(s->config);
}

err_t setup_read_file(const char *path, struct buf *ret, struct why *reterr)
{
    err_t e = fs_read_all(fs_posix(), path, YAML_BYTES_MAX, ret);

    return e ? why(reterr, e, "%s: %s", path, fs_error_text(e)) : ERR_OK;
}

void setup_default_name(json_t *section)
{
    char host[256] = "";

    if (json_object_get(section, "name") || gethostname(host, sizeof(host) - 1))
        return;
    json_object_set_new(section, "name", json_stringn(host, strcspn(host, ".")));
}

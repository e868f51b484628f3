#include "controlplane/config/objects.h"

#include <string.h>

#include "common/mem.h"
#include "controlplane/config/config.h"

static char **find_text_setting(struct objects_config *c, const char *key)
{
    const struct {
        const char *key;
        char **member;
    } settings[] = {
        { "endpoint", &c->endpoint },     { "bucket", &c->bucket },
        { "prefix", &c->prefix },         { "region", &c->region },
        { "ca_file", &c->ca_file },       { "credentials_file", &c->credentials_file },
        { "moved_from", &c->moved_from }, { "server_side_encryption", &c->encryption },
        { "kms_key_id", &c->kms_key_id }, { "storage_class", &c->storage_class },
        { "proxy", &c->proxy },
    };

    for (size_t i = 0; i < ARRAY_LEN(settings); i++)
        if (strcmp(settings[i].key, key) == 0)
            return settings[i].member;
    return NULL;
}

static err_t read_flag(const char *key, const char *text, bool *ret, struct why *reterr)
{
    *ret = text && strcmp(text, "true") == 0;
    if (!*ret && (!text || strcmp(text, "false") != 0))
        return why(reterr, ERR_INVALID, "object_store.%s: must be true or false", key);
    return ERR_OK;
}

static err_t read_setting(struct objects_config *c, const char *key, const char *text,
                          const char *config_path, struct why *reterr)
{
    char **member = find_text_setting(c, key);

    if (strcmp(key, "virtual_hosted") == 0)
        return read_flag(key, text, &c->virtual_hosted, reterr);
    if (strcmp(key, "temporary_credentials") == 0)
        return read_flag(key, text, &c->temporary_credentials, reterr);
    if (!member)
        return why(reterr, ERR_INVALID, "object_store.%s: unknown setting", key);
    if (!text || !*text)
        return why(reterr, ERR_INVALID, "object_store.%s: must be a non-empty string", key);
    if (member == &c->ca_file || member == &c->credentials_file)
        *member = config_path_from(config_path, text);
    else
        *member = mem_strdup(text);
    return ERR_OK;
}

static void trim_final_slash(char *text)
{
    size_t n = text ? strlen(text) : 0;

    if (n > 1 && text[n - 1] == '/' && text[n - 2] != '/')
        text[n - 1] = '\0';
}

/* The source of the credentials is explicit, because klammd hands them to every broker. */
static err_t check_settings(const struct objects_config *c, struct why *reterr)
{
    const struct object_store_options options = objects_config_get_options(c);
    bool is_directory = objects_config_get_directory(c) != NULL;
    struct why reason;

    if (object_store_check(&options, &reason))
        return why(reterr, ERR_INVALID, "object_store.%s", reason.text);
    if (!is_directory && !c->credentials_file && !c->temporary_credentials)
        return why(reterr, ERR_INVALID,
                   "object_store.credentials_file: required for an S3 endpoint, unless temporary_credentials "
                   "is true");
    if (is_directory && (c->credentials_file || c->region || c->virtual_hosted))
        return why(reterr, ERR_INVALID,
                   "object_store: credentials_file, region and virtual_hosted do not apply to a directory");
    if (c->ca_file && strncmp(c->endpoint, "https://", strlen("https://")) != 0)
        return why(reterr, ERR_INVALID, "object_store.ca_file: requires an https:// endpoint");
    return ERR_OK;
}

err_t objects_config_read(struct objects_config *ret, const json_t *section, const char *config_path,
                          struct why *reterr)
{
    const char *key;
    json_t *value;

    *ret = (struct objects_config){ 0 };
    if (!section)
        return ERR_OK;
    if (!json_is_object(section))
        return why(reterr, ERR_INVALID, "object_store: must be a mapping of keys to values");
    json_object_foreach ((json_t *)(uintptr_t)section, key, value) {
        err_t e = read_setting(ret, key, json_string_value(value), config_path, reterr);

        if (e)
            return e;
    }
    trim_final_slash(ret->endpoint);
    trim_final_slash(ret->prefix);
    return check_settings(ret, reterr);
}

void objects_config_done(struct objects_config *c)
{
    mem_free(c->endpoint);
    mem_free(c->bucket);
    mem_free(c->prefix);
    mem_free(c->region);
    mem_free(c->credentials_file);
    mem_free(c->ca_file);
    mem_free(c->moved_from);
    mem_free(c->proxy);
    mem_free(c->encryption);
    mem_free(c->kms_key_id);
    mem_free(c->storage_class);
    *c = (struct objects_config){ 0 };
}

struct object_store_options objects_config_get_options(const struct objects_config *c)
{
    return (struct object_store_options){
        .endpoint = c->endpoint,
        .bucket = c->bucket,
        .prefix = c->prefix,
        .region = c->region,
        .credentials_file = c->credentials_file,
        .ca_file = c->ca_file,
        .virtual_hosted = c->virtual_hosted,
        .temporary_credentials = c->temporary_credentials,
        .proxy = c->proxy,
        .encryption = c->encryption,
        .kms_key_id = c->kms_key_id,
        .storage_class = c->storage_class,
    };
}

const char *objects_config_get_directory(const struct objects_config *c)
{
    return object_find_directory(c->endpoint);
}

char *objects_config_format_location(const struct objects_config *c)
{
    return mem_printf("%s%s%s%s%s", c->endpoint ? c->endpoint : "", c->bucket ? "/" : "",
                      c->bucket ? c->bucket : "", c->prefix ? "/" : "", c->prefix ? c->prefix : "");
}

#include "api/replicator/oauth_settings.h"

#include "api/objects/credential_source.h"
#include "api/objects/options.h"
#include "common/ip_range.h"
#include "common/json.h"
#include "common/printable.h"
#include "common/text.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

enum { URL_BYTES_MAX = 2048, NAME_BYTES_SHOWN = 40 };

bool oauth_is_valid_url(const char *url)
{
    struct str host = object_find_url_host(url);
    OWNED_MEM char *name = mem_strndup(host.p, host.n);
    struct ip_range address;

    if (!host.n || strlen(url) > URL_BYTES_MAX || !credential_is_header_safe(url) || strchr(url, '#'))
        return false;
    return text_has_prefix(url, "https://") || str_is(host, "localhost") || str_is(host, "[::1]") ||
           (ip_range_parse(name, &address) && ip_range_is_loopback(&address));
}

/* These return the broken rule, or NULL. */
static const char *check_extension(const char *name, const char *value)
{
    if (!*name || name[strspn(name, LETTERS)] || strcmp(name, "auth") == 0)
        return "must have a name that consists of letters and is not \"auth\"";
    for (; *value; value++)
        if ((unsigned char)*value < ' ' || (unsigned char)*value > '~')
            return "must have only printable ASCII characters";
    return NULL;
}

static const char *check_parameter(const char *name)
{
    static const char *const reserved[] = { "", "grant_type", "client_id", "client_secret", "scope" };

    for (size_t i = 0; i < ARRAY_LEN(reserved); i++)
        if (strcmp(name, reserved[i]) == 0)
            return "must name a parameter other than grant_type, client_id, client_secret and scope";
    return NULL;
}

static const char *check_member(const char *name, const char *value)
{
    if (!value || !*value)
        return "must be a non-empty string";
    if (text_has_prefix(name, OAUTH_EXTENSION_PREFIX))
        return check_extension(name + strlen(OAUTH_EXTENSION_PREFIX), value);
    if (text_has_prefix(name, OAUTH_PARAMETER_PREFIX))
        return check_parameter(name + strlen(OAUTH_PARAMETER_PREFIX));
    /* The same secret can also serve as that of a CA. */
    if (strcmp(name, "client_id") == 0 || strcmp(name, "client_secret") == 0 ||
        strcmp(name, "certificate") == 0)
        return NULL;
    return "is not supported; use " OAUTH_EXTENSION_PREFIX "NAME or " OAUTH_PARAMETER_PREFIX "NAME";
}

err_t oauth_check_client(json_t *client, struct why *reterr)
{
    const char *name;
    const json_t *value;

    if (!json_object_get(client, "client_id") || !json_object_get(client, "client_secret"))
        return why(reterr, ERR_INVALID,
                   "it must be a JSON object with the members \"client_id\" and \"client_secret\"");
    json_object_foreach (client, name, value) {
        const char *rule = check_member(name, json_string_value(value));
        char shown[NAME_BYTES_SHOWN + 1];

        if (!rule)
            continue;
        (void)printable_copy(str_of(name), NAME_BYTES_SHOWN, shown);
        return why(reterr, ERR_INVALID, "the member \"%s\" %s", shown, rule);
    }
    return ERR_OK;
}

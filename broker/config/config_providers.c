#include "broker/config/config_providers.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "api/config/config_keys.h"
#include "api/config/config_placeholder.h"
#include "api/config/config_security_rules.h"
#include "common/fs.h"
#include "common/map.h"
#include "common/regex/regex.h"

#define PREFIX "config.providers"
#define PACKAGE "org.apache.kafka.common.config.provider."

enum { VALUE_BYTES_MAX = 1024 * 1024 };

struct provider {
    const struct provider_class *class;
    struct regex *allowlist; /* NULL: all variables */
    const char **allowed;      /* canonical paths; with none, all paths are allowed */
    size_t allowed_n;
};

struct provider_class {
    const char *name, *parameter;
    err_t (*configure)(struct provider *p, const char *value, struct arena *a, struct why *reterr);
    /* Appends the value to `ret`. */
    err_t (*read)(const struct provider *p, const char *path, const char *key, struct buf *ret,
                  struct why *reterr);
};

struct resolver {
    struct arena arena;
    struct map providers; /* by name */
    bool may_omit;        /* see config_providers_resolve */
};

static err_t set_allowlist(struct provider *p, const char *value, struct arena *a, struct why *reterr)
{
    (void)a;
    return regex_new_java(str_of(value), &p->allowlist, reterr);
}

static err_t set_allowed_paths(struct provider *p, const char *value, struct arena *a, struct why *reterr)
{
    struct str item;

    p->allowed = (const char **)arena_array(a, strlen(value) + 1, sizeof(*p->allowed));
    while (config_next_item(&value, &item)) {
        const char *path = arena_text(a, item);
        char real[PATH_MAX];

        if (*path != '/')
            return why(reterr, ERR_INVALID, "the path '%s' is not absolute", path);
        if (!realpath(path, real))
            return why(reterr, ERR_INVALID, "%s: %s", path, strerrordesc_np(errno));
        p->allowed[p->allowed_n++] = arena_text(a, str_of(real));
    }
    return ERR_OK;
}

/* Symbolic links and ".." are resolved first, so that neither leads out of an allowed directory. */
static err_t resolve_path(const struct provider *p, const char *path, char ret[PATH_MAX], struct why *reterr)
{
    if (!*path)
        return why(reterr, ERR_INVALID, "the placeholder must have the form ${provider:path:key}");
    if (!realpath(path, ret))
        return why(reterr, ERR_INVALID, "%s", strerrordesc_np(errno));
    for (size_t i = 0; i < p->allowed_n; i++) {
        size_t n = strlen(p->allowed[i]);

        if (strncmp(ret, p->allowed[i], n) == 0 && (n == 1 || !ret[n] || ret[n] == '/'))
            return ERR_OK;
    }
    return p->allowed_n ? why(reterr, ERR_INVALID, "the path is not in allowed.paths") : ERR_OK;
}

static err_t read_regular_file(const char *path, struct buf *ret, struct why *reterr)
{
    struct stat status;
    err_t e;

    if (stat(path, &status))
        return why(reterr, ERR_INVALID, "%s", strerrordesc_np(errno));
    if (!S_ISREG(status.st_mode))
        return why(reterr, ERR_INVALID, "not a regular file");
    e = fs_read_all(fs_posix(), path, VALUE_BYTES_MAX, ret);
    return e ? why(reterr, e, "%s", fs_error_text(e)) : ERR_OK;
}

static err_t read_variable(const struct provider *p, const char *path, const char *key, struct buf *ret,
                           struct why *reterr)
{
    const char *value = strchr(key, '=') ? NULL : getenv(key);
    struct regex_groups match;

    if (*path)
        return why(reterr, ERR_INVALID, "the placeholder must have the form ${provider:variable}");
    if (p->allowlist && !regex_capture(p->allowlist, str_of(key), 0, true, &match))
        return why(reterr, ERR_INVALID, "the variable does not match allowlist.pattern");
    if (!value)
        return why(reterr, ERR_INVALID, "the environment variable is not set");
    buf_put_text(ret, value);
    return ERR_OK;
}

static err_t read_property(const struct provider *p, const char *path, const char *key, struct buf *ret,
                           struct why *reterr)
{
    OWNED(properties) file = NULL;
    OWNED_BUF text = { 0 };
    char real[PATH_MAX];
    const char *value;
    err_t e = resolve_path(p, path, real, reterr);

    if (!e)
        e = read_regular_file(real, &text, reterr);
    if (!e)
        e = properties_parse(str_make(text.n ? (const char *)text.p : "", text.n), &file, reterr);
    if (e)
        return e;
    value = properties_get(file, key);
    if (!value)
        return why(reterr, ERR_INVALID, "the file has no such property");
    buf_put_text(ret, value);
    return ERR_OK;
}

/* As in Kafka, allowed.paths applies to the directory, and a file in it may be a link to another place. */
static err_t read_directory_entry(const struct provider *p, const char *path, const char *key,
                                  struct buf *ret, struct why *reterr)
{
    OWNED_MEM char *file = NULL;
    char real[PATH_MAX];
    err_t e = resolve_path(p, path, real, reterr);

    if (e)
        return e;
    if (strchr(key, '/'))
        return why(reterr, ERR_INVALID, "the key must be a file name without a slash");
    file = mem_printf("%s/%s", real, key);
    return read_regular_file(file, ret, reterr);
}

static const struct provider_class classes[] = {
    { PACKAGE "EnvVarConfigProvider", "allowlist.pattern", set_allowlist, read_variable },
    { PACKAGE "FileConfigProvider", "allowed.paths", set_allowed_paths, read_property },
    { PACKAGE "DirectoryConfigProvider", "allowed.paths", set_allowed_paths, read_directory_entry },
};

/* A misspelled parameter would silently lift its restriction, so unknown ones are refused. */
static err_t read_parameters(struct resolver *r, const struct properties *all, struct str name,
                             struct provider *p, struct why *reterr)
{
    const char *prefix = arena_printf(&r->arena, PREFIX ".%.*s.param.", STR_ARG(name));
    size_t n = strlen(prefix);
    struct why reason;

    for (size_t i = 0; i < properties_n(all); i++) {
        const char *key = properties_key(all, i);

        if (strncmp(key, prefix, n) != 0)
            continue;
        if (strcmp(key + n, p->class->parameter) != 0)
            return why(reterr, ERR_INVALID, "%s: the only parameter of this provider is %s", key,
                       p->class->parameter);
        if (p->class->configure(p, properties_value(all, i), &r->arena, &reason))
            return why(reterr, ERR_INVALID, "%s: %s", key, reason.text);
    }
    return ERR_OK;
}

static err_t add_provider(struct resolver *r, const struct properties *all, struct str name,
                          struct why *reterr)
{
    const char *key = arena_printf(&r->arena, PREFIX ".%.*s.class", STR_ARG(name));
    const char *class = properties_get(all, key);
    struct provider *p;

    if (!name.n || map_get_str(&r->providers, name))
        return ERR_OK;
    if (!class)
        return why(reterr, ERR_INVALID, PREFIX " lists %.*s, but %s is not set", STR_ARG(name), key);
    p = arena_new(&r->arena, struct provider);
    for (size_t i = 0; i < ARRAY_LEN(classes); i++)
        if (str_is(config_trim(str_of(class)), classes[i].name))
            p->class = &classes[i];
    if (!p->class)
        return why(reterr, ERR_UNSUPPORTED,
                   "%s: %.100s is not supported because klamm cannot load Java classes; use "
                   "EnvVarConfigProvider, FileConfigProvider or DirectoryConfigProvider from " PACKAGE "*",
                   key, class);
    (void)map_set(&r->providers, name.p, name.n, p);
    return read_parameters(r, all, name, p, reterr);
}

/* SASL properties are looked up in any case. */
static bool is_password(struct resolver *r, const char *name)
{
    char *lower = arena_text(&r->arena, str_of(name));
    const struct config_key *k;

    for (char *at = lower; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    k = config_broker_key_of(lower, NULL);
    return k && k->type == CONFIG_PASSWORD;
}

static err_t append_value(struct resolver *r, const struct provider *p, const struct config_placeholder *h,
                          struct buf *ret, struct why *reterr)
{
    size_t start = ret->n;
    err_t e = p->class->read(p, arena_text(&r->arena, h->path), arena_text(&r->arena, h->key), ret, reterr);

    if (e)
        return e;
    if (ret->n > VALUE_BYTES_MAX)
        return why(reterr, ERR_INVALID, "the value is larger than %d bytes", VALUE_BYTES_MAX);
    if (strlen(buf_text(ret) + start) != ret->n - start)
        return why(reterr, ERR_INVALID, "the value contains a NUL byte");
    return ERR_OK;
}

/* ERR_NOT_FOUND if a provider has no value for a placeholder. */
static err_t resolve_value(struct resolver *r, const char *name, const char *text, struct buf *ret,
                           struct why *reterr)
{
    bool password = is_password(r, name);
    struct config_placeholder h;
    struct why reason;

    for (; config_placeholder_find(text, &h); text = h.whole.p + h.whole.n) {
        const struct provider *p = map_get_str(&r->providers, h.provider);

        buf_put(ret, text, (size_t)(h.whole.p - text));
        if (p && append_value(r, p, &h, ret, &reason))
            return why(reterr, ERR_NOT_FOUND, "%s: cannot resolve %.*s: %s", name, STR_ARG(h.whole),
                       reason.text);
        /* The message omits the placeholder, which may be part of a real password. */
        if (!p && password && config_has_placeholder(arena_text(&r->arena, h.whole)))
            return why(reterr, ERR_INVALID,
                       "%s: the value has a ${provider:key} placeholder whose provider is not listed in "
                       PREFIX, name);
        if (!p)
            buf_put(ret, h.whole.p, h.whole.n);
    }
    buf_put_text(ret, text);
    return ERR_OK;
}

static bool may_be_omitted(const char *name)
{
    const char *base;

    return !config_broker_key_of(name, &base) || config_security_rule(base);
}

static err_t resolve_all(struct resolver *r, struct properties *p, struct properties *originals,
                         struct why *reterr)
{
    OWNED(properties) omitted = properties_new();

    for (size_t i = 0; i < properties_n(p); i++) {
        const char *name = properties_key(p, i), *text = properties_value(p, i);
        OWNED_BUF value = { 0 };
        err_t e;

        if (config_is_provider_property(name))
            continue;
        e = resolve_value(r, name, text, &value, reterr);
        if (e == ERR_NOT_FOUND && r->may_omit && may_be_omitted(name)) {
            properties_set(omitted, name, "");
            continue;
        }
        if (e)
            return e;
        if (strcmp(text, buf_text(&value)) == 0)
            continue;
        properties_set(originals, name, text);
        properties_set(p, name, buf_text(&value));
    }
    for (size_t i = 0; i < properties_n(omitted); i++)
        properties_remove(p, properties_key(omitted, i));
    return ERR_OK;
}

err_t config_providers_resolve(struct properties *p, struct properties *originals, bool may_omit,
                               struct why *reterr)
{
    struct resolver r = { 0 };
    const char *at = properties_get(p, PREFIX);
    void *provider;
    struct str name;
    err_t e = ERR_OK;

    r.may_omit = may_omit;
    while (!e && config_next_item(&at, &name))
        e = add_provider(&r, p, name, reterr);
    if (!e)
        e = resolve_all(&r, p, originals, reterr);
    for (size_t i = 0; map_next(&r.providers, &i, NULL, &provider);)
        regex_free(((struct provider *)provider)->allowlist);
    map_done(&r.providers);
    arena_done(&r.arena);
    return e;
}

bool config_is_provider_property(const char *name)
{
    return strcmp(name, PREFIX) == 0 || strncmp(name, PREFIX ".", strlen(PREFIX ".")) == 0;
}

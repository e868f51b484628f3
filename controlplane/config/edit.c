#include "controlplane/config/edit.h"

#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/fs.h"
#include "common/net.h"
#include "common/yaml.h"

#define PLAIN_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:"

static void print_value(struct buf *to, const json_t *value)
{
    const char *text = json_string_value(value);
    OWNED_MEM char *quoted = NULL;

    if (text && *text && *text != '-' && !text[strspn(text, PLAIN_CHARACTERS)] &&
        text[strlen(text) - 1] != ':') {
        buf_put_text(to, text);
        return;
    }
    quoted = json_dumps(value, JSON_ENCODE_ANY); /* JSON is YAML */
    buf_put_text(to, quoted);
}

static void print_name(struct buf *to, const char *name)
{
    json_auto_t *text = json_string_nocheck(name);

    print_value(to, text);
    buf_put_u8(to, ':');
}

static void print_key(struct buf *to, const char *key, json_t *value)
{
    const char *name;
    json_t *member;

    print_name(to, key);
    if (!json_object_size(value)) {
        buf_put_u8(to, ' ');
        print_value(to, value);
    }
    json_object_foreach (value, name, member) {
        buf_put_text(to, "\n  ");
        print_name(to, name);
        buf_put_u8(to, ' ');
        print_value(to, member);
    }
    buf_put_u8(to, '\n');
}

static const char *skip_line(const char *line)
{
    const char *end = strchrnul(line, '\n');

    return end + (*end == '\n');
}

static bool begins_key(const char *line, const char *key)
{
    return strncmp(line, key, strlen(key)) == 0 && line[strlen(key)] == ':';
}

/* Returns the lines of a top-level key, or an empty range at the end of the text. */
static struct str find_block(const char *text, const char *key)
{
    const char *start = text, *end;

    while (*start && !begins_key(start, key))
        start = skip_line(start);
    end = skip_line(start);
    for (const char *line = end; *line && strchr(" -#\r\n", *line); line = skip_line(line))
        if (*line == ' ' || *line == '-')
            end = skip_line(line);
    return str_make(start, (size_t)(end - start));
}

/* Replaces `part` of the text, provided that the result means `expected`. */
static bool try_replacing(struct buf *text, struct str part, const char *replacement, const json_t *expected)
{
    size_t before = (size_t)(part.p - (const char *)text->p);
    json_auto_t *parsed = NULL;
    OWNED_BUF result = { 0 };

    buf_put(&result, text->p, before);
    if (before == text->n && before && text->p[before - 1] != '\n')
        buf_put_u8(&result, '\n');
    buf_put_text(&result, replacement);
    buf_put(&result, part.p + part.n, text->n - before - part.n);
    if (yaml_parse(buf_slice(&result), &parsed, NULL) || !json_equal(parsed, expected))
        return false;
    buf_clear(text);
    buf_put(text, result.p, result.n);
    return true;
}

static err_t replace_block(struct buf *text, const char *key, json_t *root, struct why *reterr)
{
    OWNED_BUF block = { 0 };
    const char *name;
    json_t *value;

    if (json_object_get(root, key))
        print_key(&block, key, json_object_get(root, key));
    if (try_replacing(text, find_block(buf_text(text), key), buf_text(&block), root))
        return ERR_OK;
    buf_clear(&block);
    json_object_foreach (root, name, value)
        print_key(&block, name, value);
    if (try_replacing(text, str_make(buf_text(text), text->n), buf_text(&block), root))
        return ERR_OK;
    return why(reterr, ERR_INVALID, "%s: cannot be edited, because the file contains unusual characters",
               key);
}

static err_t parse_mapping(struct buf *text, json_t **ret, struct why *reterr)
{
    err_t e = yaml_parse(buf_slice(text), ret, reterr);

    return e || json_is_object(*ret)
               ? e
               : why(reterr, ERR_INVALID, "the file must be a mapping of keys to values");
}

err_t config_edit(struct buf *text, const char *key, json_t *value, struct why *reterr)
{
    json_auto_t *root = NULL, *owned = value;
    err_t e = parse_mapping(text, &root, reterr);

    if (e)
        return e;
    if (owned)
        json_object_set(root, key, owned);
    else if (json_object_del(root, key))
        return ERR_OK;
    return replace_block(text, key, root, reterr);
}

static bool try_replacing_member(struct buf *text, const char *section, const char *key, const json_t *root)
{
    struct str block = find_block(buf_text(text), section);
    const char *end = block.p + block.n, *line = skip_line(block.p);
    int indent = line < end ? (int)strspn(line, " ") : 0;
    OWNED_BUF replacement = { 0 };

    while (line < end && !begins_key(line + strspn(line, " "), key))
        line = skip_line(line);
    buf_printf(&replacement, "%*s%s: ", indent, "", key);
    print_value(&replacement, json_object_get(json_object_get(root, section), key));
    buf_put_u8(&replacement, '\n');
    return try_replacing(text, str_make(line, line < end ? (size_t)(skip_line(line) - line) : 0),
                         buf_text(&replacement), root);
}

err_t config_edit_member(struct buf *text, const char *section, const char *key, json_t *value,
                         struct why *reterr)
{
    json_auto_t *root = NULL, *owned = value;
    err_t e = parse_mapping(text, &root, reterr);

    if (e)
        return e;
    if (json_object_set(json_object_get(root, section), key, owned))
        return why(reterr, ERR_INVALID, "%s: must be a mapping of keys to values", section);
    return try_replacing_member(text, section, key, root) ? ERR_OK
                                                          : replace_block(text, section, root, reterr);
}

err_t config_edit_listeners(struct buf *text, const char *listen, struct why *reterr)
{
    static const char *const sections[] = { "rest", "agents" };
    const char *bracket = strrchr(listen, ']'), *colon = strchr(bracket ? bracket : listen, ':');
    int host_n = (int)(colon ? (size_t)(colon - listen) : strlen(listen));
    char *end = NULL;
    long port = colon ? strtol(colon + 1, &end, 10) : 0;
    json_auto_t *root = NULL;
    err_t e = parse_mapping(text, &root, reterr);

    if (!e && (!host_n || (colon && (*end || port < 1 || port >= UINT16_MAX))))
        return why(reterr, ERR_INVALID, "--listen: '%.100s' must be ADDRESS or ADDRESS:PORT", listen);
    for (size_t i = 0; !e && i < ARRAY_LEN(sections); i++) {
        const char *old = json_string_value(json_object_get(json_object_get(root, sections[i]), "listen"));
        const char *old_port = old ? strrchr(old, ':') : NULL;

        e = config_edit_member(text, sections[i], "listen",
                               colon ? json_sprintf("%.*s:%ld", host_n, listen, port + (long)i)
                                     : json_sprintf("%s%s", listen, old_port ? old_port : ""),
                               reterr);
    }
    return e;
}

err_t config_edit_leave_etcd(struct buf *text, bool keeps_address, struct why *reterr)
{
    json_auto_t *root = NULL;
    json_t *address, *old, *names;
    err_t e = yaml_parse(buf_slice(text), &root, reterr);

    if (!e)
        e = config_edit(text, "etcd", NULL, reterr);
    address = json_object_get(json_object_get(root, "etcd"), "address");
    if (e || !keeps_address || !address)
        return e;
    old = json_object_get(root, "names");
    names = json_pack("[O]", address);
    for (size_t i = 0; i < (json_is_string(old) ? 1 : json_array_size(old)); i++) {
        json_t *name = json_is_string(old) ? old : json_array_get(old, i);

        if (!json_equal(name, address))
            json_array_append(names, name);
    }
    return config_edit(text, "names", names, reterr);
}

err_t config_check_listener(const struct address *a, struct why *reterr)
{
    const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST | AI_PASSIVE, .ai_socktype = SOCK_STREAM };
    OWNED_MEM char *port = mem_printf("%u", a->port);
    struct addrinfo *found;
    int fd, error;

    if (getaddrinfo(a->host, port, &hints, &found))
        return why(reterr, ERR_INVALID, "--listen: '%s' must be an IP address of this machine", a->host);
    fd = net_listen(found, 1);
    error = errno;
    freeaddrinfo(found);
    if (fd < 0)
        return why(reterr, ERR_INVALID, "--listen: %s:%u: %s", a->host, a->port, strerror(error));
    (void)close(fd);
    return ERR_OK;
}

/* A symbolic link stays one. */
static char *resolve_path(const char *path)
{
    char *real = realpath(path, NULL);

    return real ? real : mem_strdup(path);
}

static char *name_draft(const char *path)
{
    return mem_printf("%s.new", path);
}

err_t config_write_draft(const char *path, const struct buf *text, struct config **ret, struct why *reterr)
{
    OWNED_MEM char *draft = name_draft(path);
    struct stat old = { .st_mode = 0644, .st_uid = (uid_t)-1, .st_gid = (gid_t)-1 };
    size_t skipped = strlen(draft);
    struct why reason;
    err_t e;

    (void)stat(path, &old);
    e = fs_replace(fs_posix(), draft, buf_slice(text), 0600);
    if (!e && ((!geteuid() && chown(draft, old.st_uid, old.st_gid)) || chmod(draft, old.st_mode & 0777)))
        e = ERR_IO;
    if (e)
        return why(reterr, e, "%s: %s", draft, fs_error_text(e));
    e = config_load(draft, ret, &reason);
    if (e && strncmp(reason.text, draft, skipped) == 0)
        return why(reterr, e, "%s%s", path, reason.text + skipped);
    return e ? why(reterr, e, "%s", reason.text) : ERR_OK;
}

err_t config_adopt_draft(const char *path, struct why *reterr)
{
    OWNED_MEM char *draft = name_draft(path);
    OWNED_MEM char *real = resolve_path(path);
    OWNED_MEM char *dir = config_path_from(real, ".");
    err_t e = fs_rename(fs_posix(), draft, real);

    if (!e)
        e = fs_sync_dir(fs_posix(), dir);
    return e ? why(reterr, e, "%s: %s", path, fs_error_text(e)) : ERR_OK;
}

void config_discard_draft(const char *path)
{
    OWNED_MEM char *draft = name_draft(path);

    (void)unlink(draft);
}

#include "api/aws/credentials.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#include "common/fs.h"
#include "common/text.h"
#include "common/utf8.h"

/* Cuts the first line off `text`, without its end: LF, CR LF or CR. */
static struct str next_line(struct str *text)
{
    size_t n = 0, end;

    while (n < text->n && text->p[n] != '\n' && text->p[n] != '\r')
        n++;
    end = n + (n < text->n);
    if (end < text->n && text->p[n] == '\r' && text->p[end] == '\n')
        end++;
    *text = (struct str){ text->p + end, text->n - end };
    return (struct str){ text->p - end, n };
}

static bool is_comment(struct str s)
{
    return s.n && (s.p[0] == '#' || s.p[0] == ';');
}

static struct str skip_bytes(struct str s, size_t n)
{
    return str_make(s.p + n, s.n - n);
}

/* Removes quotes and a comment from trimmed text. The keys of other object stores can contain '#' and ';', so
 * these start a comment only next to a space. Returns false for an unclosed or typographic quote. */
static bool parse_value(struct str text, struct str *ret)
{
    size_t n = 0;

    if (str_has_prefix(text, "\"") || str_has_prefix(text, "'")) {
        while (++n < text.n) {
            struct str rest = text.p[n] == text.p[0] ? utf8_trim(skip_bytes(text, n + 1)) : text;

            *ret = str_make(text.p + 1, n - 1);
            if (!rest.n || is_comment(rest))
                return true;
        }
        return false;
    }
    for (; n < text.n; n++)
        if (is_comment(skip_bytes(text, n)) && (text.n == 1 || isblank((unsigned char)text.p[n ? n - 1 : 1])))
            break;
    *ret = utf8_trim(str_make(text.p, n));
    return !str_has_prefix(text, "\u201c") && !str_has_prefix(text, "\u201e") &&
           !str_has_prefix(text, "\u2018");
}

static bool is_key(struct str key, const char *name)
{
    return key.n == strlen(name) && strncasecmp(key.p, name, key.n) == 0;
}

/* An empty token is none: tools write it for keys that last. */
static err_t take_pair(struct credentials *c, struct str key, struct str text)
{
    bool is_token = is_key(key, "aws_session_token") || is_key(key, "aws_security_token");
    char **member = is_token ? &c->session_token : NULL;
    struct str value;

    if (is_key(key, "aws_access_key_id"))
        member = &c->access_key;
    else if (is_key(key, "aws_secret_access_key"))
        member = &c->secret;
    if (!member || (is_token && is_comment(text)))
        return ERR_OK;
    if (!parse_value(text, &value))
        return ERR_INVALID;
    if (value.n || !is_token) {
        mem_free(*member);
        *member = mem_strndup(value.p, value.n);
    }
    return ERR_OK;
}

/* Where the reading of a file is. */
struct reading {
    const char *profile;
    struct credentials *own, *shared; /* of the profile; of [DEFAULT], which holds for every one */
    struct credentials *to;           /* whose section this is; NULL: another's */
    bool found;                       /* the profile's section */
    bool block;                       /* an option without a value: deeper lines are its own */
    size_t indent;                    /* of that option */
};

/* "[name]", whatever stands behind it. */
static err_t take_section(struct reading *r, struct str line)
{
    const char *end = memchr(line.p, ']', line.n);
    struct str name;

    if (!end)
        return ERR_MALFORMED;
    name = utf8_trim(str_make(line.p + 1, (size_t)(end - line.p) - 1));
    r->to = str_is(name, r->profile) ? r->own : str_is(name, "DEFAULT") ? r->shared : NULL;
    r->found |= r->to == r->own;
    r->block = false;
    return ERR_OK;
}

/* As Python's configparser, by which AWS's tools read the file: '=' or ':', whichever comes first.
 */
static err_t take_line(struct reading *r, struct str text)
{
    struct str line = utf8_trim(text), value;
    size_t indent = line.n ? (size_t)(line.p - text.p) : 0, n = 0;

    if (!line.n || is_comment(line) || (r->block && indent > r->indent))
        return ERR_OK;
    if (line.p[0] == '[')
        return take_section(r, line);
    while (n < line.n && line.p[n] != '=' && line.p[n] != ':')
        n++;
    if (n == line.n)
        return indent ? ERR_OK : ERR_MALFORMED; /* the line before goes on */
    value = utf8_trim(str_make(line.p + n + 1, line.n - n - 1));
    r->block = !value.n;
    r->indent = indent;
    return r->to ? take_pair(r->to, utf8_trim(str_make(line.p, n)), value) : ERR_OK;
}

static void fill_in(char **member, char **from)
{
    if (*member)
        return;
    *member = *from;
    *from = NULL;
}

err_t credentials_parse(struct str text, const char *profile, struct credentials **ret,
                        struct why *reterr)
{
    OWNED(credentials) c = mem_new(struct credentials);
    OWNED(credentials) shared = mem_new(struct credentials);
    struct reading r = { .profile = profile, .own = c, .shared = shared };

    if (text.n && memchr(text.p, 0, text.n))
        return why(reterr, ERR_MALFORMED, "the file is UTF-16 or binary; save it as UTF-8");
    for (int line = 1; text.n; line++) {
        err_t e = take_line(&r, next_line(&text));

        if (e)
            return why(reterr, ERR_MALFORMED, "line %d %s", line,
                       e == ERR_INVALID ? "has an unclosed or typographic quote, or text after the quotes"
                                        : "must have the form [section] or key = value");
    }
    if (r.found) {
        fill_in(&c->access_key, &shared->access_key);
        fill_in(&c->secret, &shared->secret);
        fill_in(&c->session_token, &shared->session_token);
    }
    if (!c->access_key || !c->secret || !*c->access_key || !*c->secret)
        return why(reterr, ERR_NOT_FOUND,
                   "section [%s] must contain both aws_access_key_id and aws_secret_access_key%s", profile,
                   r.found ? "" : ", but no section has exactly that name");
    *ret = c;
    c = NULL;
    return ERR_OK;
}

/* Quotes only where it must, because earlier releases read quotes as part of the value. */
static void put_pair(struct buf *out, const char *key, const char *value)
{
    static const char *const quotes[] = { "", "\"", "'" };

    for (size_t i = 0; i < ARRAY_LEN(quotes); i++) {
        OWNED_MEM char *text = mem_printf("%s%s%s", quotes[i], value, quotes[i]);
        struct str parsed;

        if (parse_value(utf8_trim(str_of(text)), &parsed) && str_is(parsed, value)) {
            buf_printf(out, "%s = %s\n", key, text);
            return;
        }
    }
}

void credentials_format(const struct credentials *c, struct buf *out)
{
    buf_put_text(out, "[default]\n");
    put_pair(out, "aws_access_key_id", c->access_key);
    put_pair(out, "aws_secret_access_key", c->secret);
    put_pair(out, "aws_session_token", c->session_token ? c->session_token : "");
}

static err_t from_file(const char *path, const char *profile, struct credentials **ret,
                       struct why *reterr)
{
    OWNED_BUF text = { 0 };
    struct why reason;
    err_t e = fs_read_all(fs_posix(), path, CREDENTIALS_BYTES_MAX, &text);

    if (e)
        return why(reterr, e, "credentials file %s: %s", path, fs_error_text(e));
    e = credentials_parse(str_make((const char *)text.p, text.n), profile, ret, &reason);
    if (text.n)
        explicit_bzero(text.p, text.n);
    return e ? why(reterr, e, "credentials file %s: %s", path, reason.text) : ERR_OK;
}

static const char *environment(const char *name)
{
    const char *value = getenv(name);

    return value && *value ? value : NULL;
}

/* The first that is set and not empty. */
static const char *either(const char *name, const char *other)
{
    return environment(name) ? environment(name) : environment(other);
}

/* ERR_NOT_FOUND: no key is there. Half of one is refused: another key would be taken for it. */
/* A variable from a Kubernetes Secret or a CRLF file often ends with a line break. */
static void cut_line_break(char *text)
{
    size_t n = text ? strlen(text) : 0;

    while (n && (text[n - 1] == '\n' || text[n - 1] == '\r'))
        text[--n] = '\0';
}

static err_t from_environment(struct credentials **ret, struct why *reterr)
{
    const char *key = environment("AWS_ACCESS_KEY_ID"),
               *secret = environment("AWS_SECRET_ACCESS_KEY");
    const char *token = either("AWS_SECURITY_TOKEN", "AWS_SESSION_TOKEN");

    if (!key)
        return ERR_NOT_FOUND;
    if (!secret)
        return why(reterr, ERR_INVALID,
                   "AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is not; set both or neither");
    *ret = credentials_new(key, secret, token);
    cut_line_break((*ret)->access_key);
    cut_line_break((*ret)->secret);
    cut_line_break((*ret)->session_token);
    return ERR_OK;
}

/* What `name` says, else `otherwise` below the home directory. No shell has seen a value that comes
 * from a service's settings, so its "~/" is read here. */
static char *path_of(const char *name, const char *otherwise)
{
    const char *path = environment(name), *home = environment("HOME");

    if (path && strncmp(path, "~/", 2) != 0)
        return mem_strdup(path);
    return mem_printf("%s/%s", home ? home : "", path ? path + 2 : otherwise);
}

/* AWS_CONFIG_FILE or ~/.aws/config has keys too, in [default] and [profile NAME]. */
static err_t from_config(const char *profile, struct credentials **ret, struct why *reterr)
{
    OWNED_MEM char *path = path_of("AWS_CONFIG_FILE", ".aws/config");
    OWNED_MEM char *section =
        strcmp(profile, "default") == 0 ? mem_strdup(profile) : mem_printf("profile %s", profile);

    return from_file(path, section, ret, reterr);
}

err_t credentials_find(const char *file, const char *profile, struct credentials **ret,
                       struct why *reterr)
{
    OWNED_MEM char *path = NULL;
    struct why reason;
    err_t e = ERR_NOT_FOUND, config_error;

    if (!file)
        file = environment("KLAMM_CREDENTIALS_FILE");
    if (!profile && !file)
        e = from_environment(ret, reterr);
    if (e != ERR_NOT_FOUND)
        return e;
    if (!profile)
        profile = either("AWS_DEFAULT_PROFILE", "AWS_PROFILE");
    if (!profile)
        profile = "default";
    if (file)
        return from_file(file, profile, ret, reterr);
    path = path_of("AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials");
    e = from_file(path, profile, ret, reterr);
    if (e != ERR_NOT_FOUND)
        return e;
    config_error = from_config(profile, ret, &reason);
    if (!config_error)
        return ERR_OK;
    if (config_error == ERR_MALFORMED)
        return why(reterr, e, "no credentials found in %s; %s", path, reason.text);
    if (!fs_exists(path))
        return why(reterr, e,
                   "no credentials found: specify --credentials FILE, set AWS_ACCESS_KEY_ID and "
                   "AWS_SECRET_ACCESS_KEY, or create %s",
                   path);
    return e;
}

struct credentials *credentials_new(const char *access_key, const char *secret, const char *session_token)
{
    struct credentials *c = mem_new(struct credentials);

    c->access_key = mem_strdup(access_key);
    c->secret = mem_strdup(secret);
    c->session_token = session_token ? mem_strdup(session_token) : NULL;
    return c;
}

static void wipe(char *text)
{
    if (text)
        explicit_bzero(text, strlen(text));
    mem_free(text);
}

struct credentials *credentials_free(struct credentials *c)
{
    if (!c)
        return NULL;
    mem_free(c->access_key);
    wipe(c->secret);
    wipe(c->session_token);
    mem_free(c);
    return NULL;
}

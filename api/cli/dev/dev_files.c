#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "api/cli/dev/dev.h"
#include "common/fs.h"
#include "common/rng.h"

enum { KEY_ID_RANDOM = 16, SECRET_LENGTH = 40, SECRET_FILE_MAX = 4096, OVERCOMMIT = 100, REGION_MAX = 32 };

char *dev_path(const struct dev *d, const char *name)
{
    return mem_printf("%s/%s", d->dir, name);
}

/* Call this while errno still describes the failure. */
static int report_file_error(const char *prefix, const char *path, err_t e)
{
    if (e != ERR_IO || errno != EACCES)
        return cli_fail(CLI_USAGE, "%s%s: %s", prefix, path, fs_error_text(e));
    return cli_fail(CLI_USAGE,
                    "%s%s: permission denied for UID %u; run as the owner of the data directory, or use "
                    "`chown -R %u` on that directory or its volume",
                    prefix, path, geteuid(), geteuid());
}

int dev_write_file(const struct dev *d, const char *name, struct slice text)
{
    OWNED_MEM char *path = dev_path(d, name);
    err_t e = fs_replace(fs_posix(), path, text, 0600);

    return e ? report_file_error("", path, e) : CLI_OK;
}

char *dev_quoted(const char *text)
{
    OWNED_BUF ret = { 0 };

    if (!text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-+")])
        return mem_strdup(text);
    buf_put_text(&ret, "'");
    for (; *text; text++)
        buf_put_text(&ret, *text == '\'' ? "'\\''" : (char[]){ *text, '\0' });
    buf_put_text(&ret, "'");
    return mem_strdup(buf_text(&ret));
}

/* Brokers are told of directories below it in log.dirs, which is a list (agent/main.c refuses it too). */
static int check_dir(const char *path)
{
    for (const char *p = path; *p; p++)
        if (*p == ',' || *p == '\\' || (uint8_t)*p < ' ')
            return cli_fail(CLI_USAGE,
                            "--data-dir: '%s' must have no comma, backslash or control character in its "
                            "path, because the brokers' log.dirs setting cannot contain them",
                            path);
    return CLI_OK;
}

static int open_dir(struct dev *d, const char *given)
{
    static const char *const below[] = { "logs", "agents" };
    err_t e;

    if (check_dir(given))
        return CLI_USAGE;
    e = fs_mkdirs(fs_posix(), given, 0700);
    for (unsigned i = 0; i < ARRAY_LEN(below) && !e; i++) {
        OWNED_MEM char *path = mem_printf("%s/%s", given, below[i]);

        e = fs_mkdirs(fs_posix(), path, 0700);
    }
    if (e)
        return report_file_error("--data-dir: ", given, e);
    d->dir = realpath(given, NULL);
    return d->dir ? check_dir(d->dir)
                  : cli_fail(CLI_USAGE, "--data-dir: %s: %s", given, strerror(errno));
}

/* A record lock, which a child on its way from fork to exec does not hold. */
static int take_lock(struct dev *d)
{
    OWNED_MEM char *path = dev_path(d, "lock");
    struct flock whole = { .l_type = F_WRLCK, .l_whence = SEEK_SET };

    d->lock_fd = open(path, O_CREAT | O_RDWR | O_CLOEXEC, 0600);
    if (d->lock_fd < 0)
        return errno == EACCES ? report_file_error("", path, ERR_IO)
                               : cli_fail(CLI_USAGE, "%s: %s", path, strerror(errno));
    if (fcntl(d->lock_fd, F_SETLK, &whole))
        return cli_fail(CLI_REFUSED,
                        "another `klamm dev` is running in %s: stop it, or use a different --data-dir",
                        d->dir);
    return CLI_OK;
}

/* Option, else what the first run chose, else the default. Only the port may change later. */
static int choose(const struct args *args, const json_t *saved, const char *name,
                  const char *otherwise, char **ret)
{
    const char *given = args_get(args, name),
               *before = json_string_value(json_object_get(saved, name));

    if (given && before && strcmp(given, before) != 0)
        return cli_fail(
            CLI_USAGE, "--%s: this data directory was created with the value %s, which cannot be changed; "
                       "use a different --data-dir",
            name, before);
    *ret = mem_strdup(given ? given : before ? before : otherwise);
    return CLI_OK;
}

static int split_zones(struct dev *d)
{
    const char *rest = d->zones;

    for (;;) {
        size_t n = strcspn(rest, ",");

        if (n < 1 || n > 8 || strspn(rest, "abcdefghijklmnopqrstuvwxyz0123456789") < n)
            return cli_fail(CLI_USAGE,
                            "--zones: '%s' must be a comma-separated list of names, each 1 to 8 characters "
                            "from a-z and 0-9",
                            d->zones);
        if (d->zones_n == DEV_ZONES_MAX)
            return cli_fail(CLI_USAGE, "--zones: '%s' lists more than %d zones", d->zones, DEV_ZONES_MAX);
        d->zone[d->zones_n++] = mem_strndup(rest, n);
        if (!rest[n])
            return CLI_OK;
        rest += n + 1;
    }
}

static int check_network(const struct dev *d)
{
    OWNED_MEM char *first = mem_printf("%s.1.0", d->network);
    struct in_addr a;

    if (strncmp(d->network, "127.", 4) == 0 && inet_pton(AF_INET, first, &a) == 1)
        return CLI_OK;
    return cli_fail(CLI_USAGE, "--network: '%s' must be 127.N, where N is from 0 to 255", d->network);
}

static int choose_region(struct dev *d, const struct args *args, json_t *saved)
{
    size_t n;

    /* Older releases had a fixed region and did not save it. */
    if (saved && !json_object_get(saved, "region"))
        json_object_set_new(saved, "region", json_string(DEV_DEFAULT_REGION));
    if (choose(args, saved, "region", DEV_DEFAULT_REGION, &d->region))
        return CLI_USAGE;
    n = strspn(d->region, "abcdefghijklmnopqrstuvwxyz0123456789-");
    if (d->region[0] >= 'a' && !d->region[n] && n <= REGION_MAX && d->region[n - 1] != '-')
        return CLI_OK;
    return cli_fail(CLI_USAGE,
                    "--region: '%s' must be a name such as eu-west-1, with at most %d characters from a-z, "
                    "0-9 and '-'",
                    d->region, REGION_MAX);
}

/* NULL: this is the first run. With other settings than the first run's its cluster would be lost. */
static int load_settings(const struct dev *d, json_t **ret)
{
    OWNED_MEM char *path = dev_path(d, "dev.json");
    json_error_t error;

    if (access(path, R_OK) && errno == EACCES)
        return report_file_error("", path, ERR_IO);
    *ret = json_load_file(path, 0, &error);
    return json_is_object(*ret) || !fs_exists(path)
               ? CLI_OK
               : cli_fail(CLI_USAGE,
                          "%s: %s; this file stores the settings of the first run, so restore it or use a "
                          "different --data-dir",
                          path, *ret ? "not a JSON object" : error.text);
}

static int choose_settings(struct dev *d, const struct args *args)
{
    json_auto_t *saved = NULL;
    int code = load_settings(d, &saved);

    if (!code)
        code = choose_region(d, args, saved);
    if (!code)
        code = choose(args, saved, "zones", "a,b,c", &d->zones);
    d->port = saved ? json_integer_value(json_object_get(saved, "port")) : 9198;
    if (!code)
        code = choose(args, saved, "network", "127.16", &d->network);
    if (!code)
        code = choose(args, saved, "cluster", "dev", &d->cluster);
    if (!code)
        code = split_zones(d);
    if (!code && !saved && (d->zones_n < 2 || d->zones_n > 3))
        code = cli_fail(CLI_USAGE, "--zones (KLAMM_DEV_ZONES): '%s' must list two or three zones", d->zones);
    if (!code)
        code = check_network(d);
    d->brokers = d->zones_n;
    if (!code && (cli_read_number(args, "port", 1, 65533, &d->port) ||
                  cli_read_number(args, "brokers", 1, 60, &d->brokers)))
        code = CLI_USAGE;
    d->has_given_key = json_is_true(json_object_get(saved, "given-key"));
    if (!code)
        code = dev_choose_listeners(d, args, saved);
    return code ? code : dev_check_given_key(d);
}

static int save_settings(const struct dev *d)
{
    json_auto_t *o = json_pack("{s:s, s:s, s:s, s:s, s:I}", "region", d->region, "zones", d->zones, "network",
                               d->network, "cluster", d->cluster, "port", (json_int_t)d->port);
    OWNED_BUF text = { 0 };
    char *json;

    if (d->listen) {
        json_object_set_new(o, "address", json_string(d->address));
        json_object_set_new(o, "advertise", json_string(d->advertise));
        json_object_set_new(o, "expose", json_string(d->exposure));
        json_object_set_new(o, "broker-ports", json_sprintf("%d-%d", d->ports_first, d->ports_last));
    }
    if (d->has_given_key)
        json_object_set_new(o, "given-key", json_true());
    json = json_dumps(o, JSON_INDENT(2));
    buf_printf(&text, "%s\n", json);
    free(json);
    return dev_write_file(d, "dev.json", buf_slice(&text));
}

void dev_make_random(const char *alphabet, size_t n, char *ret)
{
    uint8_t bytes[64];

    rng_system(bytes, n);
    for (size_t i = 0; i < n; i++)
        ret[i] = alphabet[bytes[i] & 31];
    ret[n] = '\0';
}

/* The access key: given or made once, kept in AWS's format for clients and bare for klammd. */
static int make_credentials(const struct dev *d, char **ret_key_id)
{
    OWNED_MEM char *path = dev_path(d, "credentials");
    OWNED(credentials) c = NULL;
    OWNED_BUF file = { 0 };
    OWNED_BUF bare = { 0 };
    char id[KEY_ID_RANDOM + 1], secret[SECRET_LENGTH + 1];
    struct why reason;

    if (dev_get_variable("ACCESS_KEY_ID")) {
        buf_printf(&file, "[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n",
                   dev_get_variable("ACCESS_KEY_ID"), dev_get_variable("SECRET_ACCESS_KEY"));
        unsetenv("KLAMM_DEV_SECRET_ACCESS_KEY"); /* the children do not need it */
    } else if (!fs_exists(path)) {
        dev_make_random("ABCDEFGHIJKLMNOPQRSTUVWXYZ234567", KEY_ID_RANDOM, id);
        dev_make_random("abcdefghijklmnopqrstuvwxyzABCDEF", SECRET_LENGTH, secret);
        buf_printf(&file, "[default]\naws_access_key_id = AKIA%s\naws_secret_access_key = %s\n", id,
                   secret);
    }
    if (file.n && dev_write_file(d, "credentials", buf_slice(&file)))
        return CLI_USAGE;
    if (credentials_find(path, "default", &c, &reason))
        return cli_fail(CLI_USAGE, "%s", reason.text);
    *ret_key_id = mem_strdup(c->access_key);
    buf_printf(&bare, "%s\n", c->secret);
    return dev_write_file(d, "secret", buf_slice(&bare));
}

/* A directory of an older release keeps its permission checks, so that its IAM users are not locked out. */
static bool has_strict_permissions(const struct dev *d)
{
    static const char line[] = "\nstrict_permissions: true\n";
    OWNED_MEM char *path = dev_path(d, "klammd.yaml");
    OWNED_BUF old = { 0 };

    return fs_read_all(fs_posix(), path, 1 << 20, &old) || memmem(old.p, old.n, line, strlen(line));
}

/* A JSON string is also a quoted YAML scalar. */
static void put_object_store(const struct dev *d, struct buf *y)
{
    OWNED_MEM char *path = dev_path(d, "objects");
    OWNED_MEM char *url = mem_printf("file://%s", path);
    json_auto_t *text = json_string(url);
    OWNED_MEM char *quoted = json_dumps(text, JSON_ENCODE_ANY);

    (void)fs_mkdirs(fs_posix(), path, 0700); /* the cluster that needs a missing directory reports it */
    if (quoted)
        buf_printf(y, "object_store:\n  endpoint: %s\n", quoted);
}

static int write_yaml(const struct dev *d, const char *key_id)
{
    OWNED_BUF y = { 0 };

    buf_printf(&y,
               "# Written by `klamm dev` on every start.\n"
               "data_dir: klammd\nregion: %s\naccount_id: \"123456789012\"\n"
               "agents:\n  listen: 127.0.0.1:%d\n"
               "vpc:\n  id: vpc-dev\n  cidr: %s.0.0/16\n  security_group: sg-dev\n  subnets:\n",
               d->region, (int)d->port + 2, d->network);
    for (unsigned i = 0; i < d->zones_n; i++)
        buf_printf(&y, "    - id: subnet-%s\n      zone: %s%s\n      cidr: %s.%u.0/24\n",
                   d->zone[i], d->region, d->zone[i], d->network, i + 1);
    /* Every agent measures this machine as if it were its own, and all is for trying. */
    buf_printf(&y, "placement: {cpu_overcommit: %d, memory_overcommit: %d, storage_overcommit: %d}\n",
               OVERCOMMIT, OVERCOMMIT, OVERCOMMIT);
    buf_put_text(&y, "read_records: true\nproduce_records: true\n");
    if (has_strict_permissions(d))
        buf_put_text(&y, "strict_permissions: true\n");
    if (args_get(d->cli->args, "encrypt"))
        buf_put_text(&y, "encryption_at_rest: required\n");
    dev_put_listeners(d, &y);
    put_object_store(d, &y);
    buf_printf(&y, "credentials:\n  - access_key_id: %s\n    secret_file: secret\n", key_id);
    return dev_write_file(d, "klammd.yaml", buf_slice(&y));
}

static int write_env(const struct dev *d)
{
    OWNED_MEM char *credentials = dev_path(d, "credentials");
    OWNED_MEM char *quoted = dev_quoted(credentials);
    OWNED_BUF env = { 0 };

    buf_printf(
        &env,
        "export KLAMM_ENDPOINT=%s\nexport AWS_ENDPOINT_URL=%s\nexport AWS_REGION=%s "
        "AWS_DEFAULT_REGION=%s\n"
        "export AWS_SHARED_CREDENTIALS_FILE=%s\nunset AWS_PROFILE AWS_ACCESS_KEY_ID "
        "AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN\n",
        d->endpoint, d->endpoint, d->region, d->region, quoted);
    return dev_write_file(d, "env", buf_slice(&env));
}

int dev_files_prepare(struct dev *d, const struct args *args)
{
    const char *given = args_get(args, "data-dir");
    OWNED_MEM char *key_id = NULL;
    int code = open_dir(d, given ? given : "var/dev");

    if (!code)
        code = take_lock(d);
    if (!code)
        code = choose_settings(d, args);
    if (!code)
        code = save_settings(d);
    if (!code)
        code = make_credentials(d, &key_id);
    if (!code)
        code = write_yaml(d, key_id);
    if (!code && d->listen)
        code = dev_write_routes(d);
    return code ? code : write_env(d);
}

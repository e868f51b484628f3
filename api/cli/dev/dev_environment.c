/* The KLAMM_DEV_* variables. AWS_* variables are never read here, because they may hold real AWS keys. */
#include <ctype.h>
#include <stdlib.h>

#include "api/cli/dev/dev.h"
#include "common/text.h"

enum { KEY_ID_MAX = 128, SECRET_MIN = 16, SECRET_MAX = 256 };

const char *dev_get_variable(const char *name)
{
    OWNED_MEM char *variable = mem_printf("KLAMM_DEV_%s", name);
    const char *value = getenv(variable);

    return value && *value ? value : NULL;
}

static bool is_either(const char *text, const char *a, const char *b)
{
    return strcasecmp(text, a) == 0 || strcasecmp(text, b) == 0;
}

static int read_variable(const struct cli_option *option, struct args *args)
{
    OWNED_MEM char *name = mem_strdup(option->name);
    const char *value;

    for (char *p = name; *p; p++)
        *p = (char)(*p == '-' ? '_' : toupper((unsigned char)*p));
    value = dev_get_variable(name);
    /* Kubernetes sets KLAMM_DEV_PORT to a tcp:// URL if a Service is named klamm-dev. */
    if (!value || text_has_prefix(value, "tcp://") || (!option->value && is_either(value, "false", "0")))
        return CLI_OK;
    if (strpbrk(value, "\r\n"))
        return cli_fail(CLI_USAGE, "KLAMM_DEV_%s contains a line break; check for CRLF line endings", name);
    if (!option->value && !is_either(value, "true", "1"))
        return cli_fail(CLI_USAGE, "KLAMM_DEV_%s: '%s' must be true or false", name, value);
    if (args->options_n == ARGS_MAX)
        return cli_fail(CLI_USAGE, "too many options");
    args->options[args->options_n].name = option->name;
    args->options[args->options_n++].value = option->value ? value : "";
    return CLI_OK;
}

int dev_read_variables(const struct cli_option *options, struct args *args)
{
    for (; options->name; options++)
        if (!args_get(args, options->name) && read_variable(options, args))
            return CLI_USAGE;
    return CLI_OK;
}

static int is_key_id_character(int c)
{
    return isalnum(c) || c == '.' || c == '_' || c == '-';
}

static bool consists_of(const char *text, int (*is_allowed)(int), size_t least, size_t most)
{
    size_t n = 0;

    while (is_allowed((unsigned char)text[n]))
        n++;
    return !text[n] && n >= least && n <= most;
}

int dev_check_given_key(struct dev *d)
{
    const char *id = dev_get_variable("ACCESS_KEY_ID"), *secret = dev_get_variable("SECRET_ACCESS_KEY");

    if (!id && !secret)
        return CLI_OK;
    if (!id || !secret)
        return cli_fail(CLI_USAGE, "set both KLAMM_DEV_ACCESS_KEY_ID and KLAMM_DEV_SECRET_ACCESS_KEY");
    if (!consists_of(id, is_key_id_character, 1, KEY_ID_MAX))
        return cli_fail(CLI_USAGE,
                        "KLAMM_DEV_ACCESS_KEY_ID must have at most %d letters, digits, '.', '_' and '-', "
                        "without spaces or line breaks",
                        KEY_ID_MAX);
    if (!consists_of(secret, isgraph, SECRET_MIN, SECRET_MAX))
        return cli_fail(CLI_USAGE,
                        "KLAMM_DEV_SECRET_ACCESS_KEY must have %d to %d ASCII characters, without spaces or "
                        "line breaks",
                        SECRET_MIN, SECRET_MAX);
    d->has_given_key = true;
    return CLI_OK;
}

#include "controlplane/ha/setup/command.h"

#include <curl/curl.h>
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "common/utf8.h"
#include "controlplane/config/edit.h"
#include "controlplane/ha/setup/setup.h"

static const struct subcommand {
    const char *name;
    err_t (*run)(const struct setup_options *o, struct why *reterr);
    const char *options; /* the letters of those that it accepts */
    bool has_operand;
} subcommands[] = {
    { "convert", setup_convert, "ceACKpnarL", false }, { "token", setup_create_token, "c", false },
    { "join", setup_join, "ceACKnalds", true },       { "remove", setup_remove, "c", true },
    { "revert", setup_revert, "cf", false },
};

static int print_usage(FILE *to)
{
    (void)fputs(
        "usage: klammd etcd convert --endpoints URL,... [--prefix PATH] [--lease 3s] [--replace] "
        "[OPTION...]\n"
        "       klammd etcd token\n"
        "       klammd etcd join TOKEN --listen ADDRESS[:PORT] [--data-dir DIR] [--no-start] [OPTION...]\n"
        "       klammd etcd remove NAME\n"
        "       klammd etcd revert [--force]\n\n"
        "convert copies this klammd's state to etcd, so that standbys can take over. --replace overwrites "
        "the\n"
        "installation's data in etcd. token prints a token with which one standby can join within an hour; "
        "'-'\n"
        "in its place reads it from standard input. remove forgets a klammd that is gone. revert makes this\n"
        "klammd run alone again; with --force it does so from its own copy, without etcd.\n\n"
        "  --ca-file FILE     the CA that signed etcd's certificates\n"
        "  --cert-file FILE   this klammd's client certificate for etcd\n"
        "  --key-file FILE    its private key\n"
        "  --name NAME        the name of this klammd; default: the host name\n"
        "  --address HOST     where agents and other klammds reach it; default: its listeners' address\n"
        "  --config FILE      for all commands; default: " SETUP_CONFIG "\n",
        to);
    return to == stdout ? 0 : 2;
}

static json_t *split_list(const char *text)
{
    json_t *list = json_array();

    for (const char *end; text; text = *end ? end + 1 : NULL) {
        struct str item;

        end = strchrnul(text, ',');
        item = utf8_trim(str_make(text, (size_t)(end - text)));
        json_array_append_new(list, json_stringn(item.p, item.n));
    }
    return list;
}

/* klammd.yaml would resolve a relative path against its own directory. */
static json_t *make_absolute(const char *path)
{
    OWNED_MEM char *here = *path == '/' ? NULL : realpath(".", NULL);

    return here ? json_sprintf("%s/%s", here, path) : json_string(path);
}

static bool take_option(struct setup_options *o, int letter, const char *name)
{
    OWNED_MEM char *key = mem_strdup(name);

    if (strchr(key, '-'))
        *strchr(key, '-') = '_';
    if (strchr("ACK", letter))
        return !json_object_set_new(o->section, key, make_absolute(optarg));
    if (strchr("epnaL", letter))
        return !json_object_set_new(o->section, key,
                                    letter == 'e' ? split_list(optarg) : json_string(optarg));
    o->config_path = letter == 'c' ? optarg : o->config_path;
    o->listen = letter == 'l' ? optarg : o->listen;
    o->data_dir = letter == 'd' ? optarg : o->data_dir;
    o->replaces |= letter == 'r';
    o->is_forced |= letter == 'f';
    o->no_start |= letter == 's';
    return true;
}

static bool parse_arguments(int argc, char **argv, const struct subcommand *command, struct setup_options *o)
{
    static const struct option options[] = {
        { "config", required_argument, NULL, 'c' },   { "endpoints", required_argument, NULL, 'e' },
        { "ca-file", required_argument, NULL, 'A' },  { "cert-file", required_argument, NULL, 'C' },
        { "key-file", required_argument, NULL, 'K' }, { "prefix", required_argument, NULL, 'p' },
        { "name", required_argument, NULL, 'n' },     { "address", required_argument, NULL, 'a' },
        { "listen", required_argument, NULL, 'l' },   { "data-dir", required_argument, NULL, 'd' },
        { "replace", no_argument, NULL, 'r' },        { "force", no_argument, NULL, 'f' },
        { "no-start", no_argument, NULL, 's' },       { "lease", required_argument, NULL, 'L' },
        { 0 },
    };
    int letter, index = 0;

    while ((letter = getopt_long(argc, argv, "", options, &index)) != -1)
        if (!strchr(command->options, letter) || !take_option(o, letter, options[index].name))
            return false;
    o->operand = argv[optind];
    return argc - optind == command->has_operand && (o->listen || command->run != setup_join);
}

int etcd_command(int argc, char **argv)
{
    json_auto_t *section = json_object();
    struct setup_options o = { .config_path = SETUP_CONFIG, .section = section };
    const struct subcommand *command = NULL;
    struct why reason = { "" };
    err_t e;

    if (argc > 1 && strcmp(argv[argc - 1], "--help") == 0)
        return print_usage(stdout);
    for (size_t i = 0; argc > 1 && i < ARRAY_LEN(subcommands); i++)
        if (strcmp(argv[1], subcommands[i].name) == 0)
            command = &subcommands[i];
    if (!command || !parse_arguments(argc - 1, argv + 1, command, &o))
        return print_usage(stderr);
    (void)signal(SIGPIPE, SIG_IGN);
    umask(022);
    e = curl_global_init(CURL_GLOBAL_DEFAULT) ? why(&reason, ERR_NOMEM, "cannot initialize libcurl")
                                              : command->run(&o, &reason);
    if (!e)
        return 0;
    if (command->run != setup_create_token && command->run != setup_remove)
        config_discard_draft(o.config_path);
    (void)fprintf(stderr, "klammd etcd %s: %s\n", command->name, reason.text);
    return 1;
}

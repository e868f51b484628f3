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
    const char *options; /* the letters of those that it accepts */
    bool has_operand, edits_config;
    /* One of these is set. */
    err_t (*run)(const struct setup_options *o, struct why *reterr);
    err_t (*run_on_etcd)(const struct setup_options *o, struct etcd_survey *s, struct why *reterr);
} subcommands[] = {
    { "convert", "ceACKpnarLf", .edits_config = true, .run = setup_convert },
    { "token", "c", .run = setup_create_token },
    { "join", "ceACKnalds", .has_operand = true, .edits_config = true, .run = setup_join },
    { "remove", "c", .has_operand = true, .run = setup_remove },
    { "revert", "cf", .edits_config = true, .run = setup_revert },
    { "status", "ceACKo", .run_on_etcd = setup_show_status },
    { "snapshot", "ceACK", .has_operand = true, .run_on_etcd = setup_save_snapshot },
    { "defragment", "ceACKf", .run_on_etcd = setup_defragment },
    { "replace-member", "c", .has_operand = true, .edits_config = true, .run_on_etcd = setup_replace_member },
};

static int print_usage(FILE *to)
{
    (void)fputs(
        "usage: klammd etcd COMMAND [--config FILE]\n\n"
        "Commands for klammds:\n"
        "  convert --endpoints URL,... [--prefix PATH] [--lease 3s] [--replace [--force]] [OPTION...]\n"
        "      Copy this klammd's state to etcd, so that standbys can take over. --replace\n"
        "      overwrites the installation's data in etcd; with --force, even if another\n"
        "      klammd has newer data.\n"
        "  token\n"
        "      Print a token with which one standby can join within an hour.\n"
        "  join TOKEN --listen ADDRESS[:PORT] [--data-dir DIR] [--no-start] [OPTION...]\n"
        "      Set this machine up as a standby. '-' reads the token from standard input.\n"
        "  remove NAME\n"
        "      Forget a klammd that is gone.\n"
        "  revert [--force]\n"
        "      Make this klammd run alone again; with --force from its own copy, without etcd.\n\n"
        "Commands for etcd itself:\n"
        "  status [-o json]\n"
        "      Show each member. The exit status is 0 only if all are healthy.\n"
        "  snapshot FILE\n"
        "      Save a verified snapshot of etcd's database.\n"
        "  defragment [--force]\n"
        "      Free unused space and clear the NOSPACE alarm; with --force even if that pauses\n"
        "      a member that the quorum needs.\n"
        "  replace-member NAME=ADDRESS\n"
        "      Remove a lost member, and add its replacement at the same or a new address.\n\n"
        "Options:\n"
        "  --config FILE        default: " SETUP_CONFIG "\n"
        "  --endpoints URL,...  etcd's client URLs; status, snapshot and defragment then ignore\n"
        "                       klammd.yaml\n"
        "  --ca-file FILE       the CA that signed etcd's certificates\n"
        "  --cert-file FILE     this klammd's client certificate for etcd\n"
        "  --key-file FILE      its private key\n"
        "  --name NAME          the name of this klammd; default: the host name\n"
        "  --address HOST       where agents and other klammds reach it; default: its listeners'\n"
        "                       address\n",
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
    if (letter == 'o') {
        o->prints_json = strcmp(optarg, "json") == 0;
        return o->prints_json || strcmp(optarg, "table") == 0;
    }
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
        { "output", required_argument, NULL, 'o' },   { 0 },
    };
    int letter, index = 0;

    while ((letter = getopt_long(argc, argv, "o:", options, &index)) != -1)
        if (!strchr(command->options, letter) || !take_option(o, letter, options[index].name))
            return false;
    o->operand = argv[optind];
    return argc - optind == command->has_operand && (o->listen || command->run != setup_join);
}

static err_t survey_and_run(const struct subcommand *command, const struct setup_options *o,
                            struct why *reterr)
{
    __attribute__((cleanup(etcd_config_done))) struct etcd_config given = { 0 };
    OWNED(config) config = NULL;
    OWNED_ETCD_SURVEY s = { 0 };
    err_t e;

    if (json_object_size(o->section)) {
        json_object_set_new(o->section, "name", json_string("unused"));
        e = etcd_config_read(&given, o->section, o->config_path, reterr);
    } else {
        e = config_load(o->config_path, &config, reterr);
    }
    if (e)
        return e;
    s.config = config ? &config->etcd : &given;
    if (!s.config->endpoints_n)
        return why(reterr, ERR_CONFLICT, "%s has no etcd section", o->config_path);
    etcd_take_survey(&s);
    return command->run_on_etcd(o, &s, reterr);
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
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    if (curl_global_init(CURL_GLOBAL_DEFAULT))
        e = why(&reason, ERR_NOMEM, "cannot initialize libcurl");
    else
        e = command->run ? command->run(&o, &reason) : survey_and_run(command, &o, &reason);
    if (!e)
        return 0;
    if (command->edits_config)
        config_discard_draft(o.config_path);
    (void)fprintf(stderr, "klammd etcd %s: %s\n", command->name, reason.text);
    return 1;
}

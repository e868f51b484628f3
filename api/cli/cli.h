/* cli - what every `klamm` command shares: its line, its connection, how it ends.
 *
 * A command prints its result on standard output and one sentence per failure on standard
 * error, and returns an exit code that scripts can rely on. */
#ifndef KLAMM_API_CLI_CLI_H
#define KLAMM_API_CLI_CLI_H

#include <signal.h>
#include <string.h>

#include "api/cli/args.h"
#include "api/rest/client.h"

enum cli_exit {
    CLI_OK = 0,
    CLI_REFUSED = 1,     /* the service said no, or what was waited for has failed */
    CLI_USAGE = 2,       /* the command line is wrong, or a file or credential it needs is missing */
    CLI_UNREACHABLE = 3, /* no answer from the endpoint */
    CLI_TIMEOUT = 4,     /* waited as long as was said */
    CLI_NOT_FOUND = 5,   /* no such cluster or operation */
    CLI_PLANNED = -1,    /* never the program's: the plan was asked for and has been printed (CLI_OK) */
    CLI_CHECKING = -2,   /* the same: the call must be repeated, because a restore point is being checked */
};

struct cli {
    const struct args *args;
    bool json; /* what the API has answered, by cli_print_json, in place of a table: -o json and -o yaml */
    bool dry; /* cli_call prints the plan of the first change, and returns CLI_PLANNED in its place */
    struct rest_client *client; /* of cli_connect */
    int64_t timeout_ms; /* of a call; 0: the client's own */
    /* How the answer of a change is shown to people, which a plan has too (`result`); NULL: it has none. */
    void (*tell)(const json_t *answer);
    char *cluster_arn; /* set by cli_resolve_cluster */
    const volatile sig_atomic_t *stop; /* not NULL: cli_wait gives up when it is set */
};

/* What a command needs of klammd. false and true say it as well. */
enum cli_local {
    CLI_CALLS, /* endpoint and credentials, or it does not begin */
    CLI_LOCAL, /* nothing, and it takes no such options */
    CLI_TRIES, /* it connects by itself, and says what is missing */
};

struct cli_command {
    const char *words;     /* "cluster create"; NULL ends a table */
    const char *arguments; /* "NAME" */
    const char *summary;   /* one line */
    const char *help;      /* more, or NULL */
    unsigned least, most;  /* positional arguments */
    const struct cli_option *options; /* beside the common ones; NULL: none */
    enum cli_local local;
    int (*run)(struct cli *c);
};

extern const struct cli_command cli_cluster_commands[];
extern const struct cli_command cli_info_commands[];
extern const struct cli_command cli_wait_commands[];
extern const struct cli_command cli_tag_commands[];
extern const struct cli_command cli_node_commands[];
extern const struct cli_command cli_node_operation_commands[];
extern const struct cli_command cli_authority_commands[];
extern const struct cli_command cli_ca_rotation_commands[];
extern const struct cli_command cli_control_commands[];
extern const struct cli_command cli_update_commands[];
extern const struct cli_command cli_storage_commands[];
extern const struct cli_command cli_event_commands[];
extern const struct cli_command cli_log_commands[];
extern const struct cli_command cli_doctor_commands[];
extern const struct cli_command cli_shell_commands[];
extern const struct cli_command cli_topic_commands[];
extern const struct cli_command cli_settings_commands[];
extern const struct cli_command cli_acl_commands[];
extern const struct cli_command cli_quota_commands[];
extern const struct cli_command cli_user_commands[];
extern const struct cli_command cli_group_commands[];
extern const struct cli_command cli_read_commands[];
extern const struct cli_command cli_access_commands[];
extern const struct cli_command cli_vpc_commands[];
extern const struct cli_command cli_configuration_commands[];
extern const struct cli_command cli_rebalance_commands[];
extern const struct cli_command cli_verify_commands[];
extern const struct cli_command cli_console_commands[];
extern const struct cli_command cli_health_commands[];
extern const struct cli_command cli_top_commands[];
extern const struct cli_command cli_prometheus_commands[];
extern const struct cli_command cli_replicator_commands[];
extern const struct cli_command cli_cutover_commands[];
extern const struct cli_command cli_replicator_secret_commands[];
extern const struct cli_command cli_dev_commands[];
extern const struct cli_command cli_failover_commands[];

/* --endpoint and kin; every command but local ones takes them. */
extern const struct cli_option cli_common_options[];

/* Fills c->client from options and environment. CLI_OK or CLI_USAGE with the sentence said. */
int cli_connect(struct cli *c);
/* The same without a word: ERR_INVALID, and `reterr` says what is missing. */
err_t cli_find_klammd(struct cli *c, struct why *reterr);
/* Returns the endpoint from the option or the environment, or NULL. */
const char *cli_get_endpoint(const struct cli *c);

/* One call. CLI_OK with `*ret` (may be NULL) the caller's, else the sentence has been said.
 *
 * Every `target` in this file may have placeholders: {1}, {2} and {3} for the command's arguments, and
 * {cluster} for the ARN of the cluster that the first argument names. */
int cli_call(struct cli *c, const char *method, const char *target, const json_t *body, json_t **ret);
/* Like rest_client_call, so it prints nothing. {cluster} requires an earlier cli_resolve_cluster. */
err_t cli_send(struct cli *c, const char *method, const char *target, const json_t *body, json_t **ret,
               struct rest_refusal *reterr);
/* Returns the response for `path`, whose %s stands for `arn`, or NULL after any failure. Prints nothing. */
json_t *cli_try_get(struct cli *c, const char *path, const char *arn);

/* These make one call and print the response if -o asks for it. Otherwise, they pass it to `print`, print one
 * of its members, or print a line by printf rules. */
int cli_show(struct cli *c, const char *method, const char *target, const json_t *body,
             void (*print)(const json_t *answer));
int cli_show_member(struct cli *c, const char *method, const char *target, const json_t *body,
                    const char *member);
int cli_show_line(struct cli *c, const char *method, const char *target, const json_t *body,
                  const char *format, ...) __attribute__((format(printf, 5, 6)));
/* Like cli_show, for the array of cli_call_pages. */
int cli_show_pages(struct cli *c, const char *target, const char *member, void (*print)(const json_t *all));

/* Prints a plan, which is taken over: CLI_PLANNED. */
int cli_planned(struct cli *c, json_t *plan);
/* All pages of a list: the members of `member` in one array of the caller. */
int cli_call_pages(struct cli *c, const char *target, const char *member, json_t **ret);
struct table_column;
/* cli_call_pages, printed: a table of `columns` (print.h), or what the members are with -o json. */
int cli_list(struct cli *c, const char *target, const char *member, const struct table_column *columns);
/* The same. Only for the table, `complete` first adds members to each row. */
int cli_list_with(struct cli *c, const char *target, const char *member, const struct table_column *columns,
                  void (*complete)(json_t *row));
/* Sets c->cluster_arn to that of the first argument, if there is one. Returns an exit code. */
int cli_resolve_cluster(struct cli *c);
/* Like args_number, but prints the error and returns an exit code. */
int cli_read_number(const struct args *args, const char *name, int64_t least, int64_t most, int64_t *ret);

/* The ARN of `name_or_arn`, the caller frees; CLI_NOT_FOUND has been said. */
int cli_cluster_arn(struct cli *c, const char *name_or_arn, char **ret);
/* --`option` on or off as {enabled} at `name` of `to`; nothing when it is not given. CLI_USAGE: neither. */
int cli_add_switch(struct cli *c, const char *option, json_t *to, const char *name);
/* DescribeClusterV2's clusterInfo of the cluster that the first argument names. The caller frees it. */
int cli_describe_named(struct cli *c, json_t **ret);
/* The update of a cluster at `path` (with {cluster}), whose `member` is the command's second word,
 * followed to its end. Returns an exit code. */
int cli_update_text(struct cli *c, const char *path, const char *member);
/* DescribeClusterV2's clusterInfo, the caller's. */
int cli_describe(struct cli *c, const char *arn, json_t **ret);

/* Returns a new array of the non-empty items of a comma-separated list. */
json_t *cli_split_list(const char *text);
/* Adds the --config options to a request, as CreateTopic takes them. Returns an exit code. */
int cli_add_topic_configs(struct cli *c, json_t *body);
/* Collects the --tag options in a new object. Returns an exit code, and sets `*ret` to NULL on failure. */
int cli_parse_tags(struct cli *c, json_t **ret);
/* Appends the certificates of a PEM or DER file to `ret` as PEM, without any key. Returns an exit code. */
int cli_read_certificates(const char *path, struct buf *ret);
/* Prints one line for each listener in the response of GetBootstrapBrokers. */
void cli_print_bootstrap(const json_t *answer);
/* Prints the events at `path`, as --last and --follow ask. Returns an exit code. */
int cli_show_events(struct cli *c, const char *path);
/* Prints the log at `path`, as cli_log_options specify. `find_arn` gives the value for its %s. */
extern const struct cli_option cli_log_options[];
int cli_show_logs(struct cli *c, const char *path, int (*find_arn)(struct cli *, char **));
extern const struct cli_option cli_event_options[];

static inline bool cli_is_express(const char *instance_type)
{
    return strncmp(instance_type, "express.", strlen("express.")) == 0;
}

/* Says "klamm: ..." on standard error and returns `code`. */
int cli_fail(int code, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The exit code for a failed call. */
int cli_exit_of(err_t e);
/* Whether the call failed because klammd is not there now: it may be starting anew, so who follows something
 * asks again. */
bool cli_is_away(err_t e);

/* The text at a dotted path such as "provisioned.brokerNodeGroupInfo.instanceType", "" when there is
 * none; numbers are printed into a static ring of a few texts. */
const char *cli_text(const json_t *o, const char *path);
const json_t *cli_at(const json_t *o, const char *path);
/* Returns a copy with '?' for each control character, which the caller frees. */
char *cli_copy_printable(const char *text);
/* As JSON, or as YAML when that was asked for. */
void cli_print_json(const json_t *o);
/* On one line, of many. */
void cli_print_line(const json_t *o);
/* The form by its name (NULL: a table); false: there is none. */
bool cli_set_output(struct cli *c, const char *form);

/* As cli_cluster_arn, but "no such cluster" is CLI_NOT_FOUND without a word. */
int cli_find_cluster(struct cli *c, const char *name_or_arn, char **ret);

/* Until `arn` is in `state` ("ACTIVE"; "SERVING": that or MAINTENANCE; or "DELETED": it is gone).
 * CLI_REFUSED when it has FAILED. */
int cli_wait(struct cli *c, const char *arn, const char *state, int64_t timeout_ms);

#endif

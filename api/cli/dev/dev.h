/* dev - `klamm dev`: a whole klamm on this machine, for one developer, in one directory.
 *
 *   DIR/klammd.yaml      written on every start from dev.json
 *       dev.json         what the first run chose: region, zones, network, port, cluster; and the last
 *                        run's listen options, if it has any
 *       credentials      the access key, in AWS's format (0600); secret: the same for klammd (0600)
 *       env              shell settings: `. DIR/env`
 *       klammd/          klammd's data; klammd/pki/ca.crt is the CA bundle
 *       agents/NAME/     one per zone; the brokers' data is below
 *       clients/         whom clients trust, and properties for each way that the cluster has
 *       logs/            what each child says
 *       children         pid, start time and name of each child, so that a later run finds leftovers
 *       ready            the same for `klamm dev` itself, once it has started up
 *       routes           where this machine reaches the advertised brokers (api/kafka/routes.h)
 *       lock             held while a `klamm dev` runs on the directory
 *
 * Children die with their parent (PR_SET_PDEATHSIG): kill -9 of `klamm dev` stops everything too. A
 * child that dies is started again. */
#ifndef KLAMM_API_CLI_DEV_DEV_H
#define KLAMM_API_CLI_DEV_DEV_H

#include <signal.h>
#include <sys/types.h>

#include "api/cli/cli.h"

#define DEV_DEFAULT_REGION "us-east-1" /* also of a dev.json that names none */

struct kf_client;

enum { DEV_ZONES_MAX = 6, DEV_CHILDREN_MAX = DEV_ZONES_MAX + 1, DEV_ARGS_MAX = 24, DEV_HOST_BYTES = 254 };

struct dev_child {
    char *name;                    /* "klammd", "agent-a" */
    char *argv[DEV_ARGS_MAX];      /* NULL-ended, owned */
    char *token, *certificate;     /* of an agent: a token is made while it has no certificate */
    pid_t pid;                     /* 0: not running */
    int64_t started_ms;
};

struct dev {
    struct cli *cli;
    char *dir;                     /* absolute */
    char *programs;                /* the directory of klammd, klamm-agent, klamm-broker */
    char *cluster;
    char *network;                 /* "127.16": subnets are 127.16.1.0/24, 127.16.2.0/24, ... */
    char *region;                  /* a zone's full name is this followed by its entry in `zone` */
    char *zones;                   /* "a,b,c" */
    char *zone[DEV_ZONES_MAX];
    unsigned zones_n;
    int64_t port;                  /* http; https is the next, the agents' endpoint the one after */
    int64_t brokers;
    const char *listen;            /* NULL: each broker has its own loopback address */
    const char *advertise;         /* the name for clients */
    const char *address;           /* where this machine reaches the API and, with `listen`, the brokers */
    const char *exposure;          /* brokers.expose of klammd.yaml */
    int ports_first, ports_last;   /* of the brokers, with `listen` */
    bool has_given_key;            /* the access key came from variables, in this run or an earlier one */
    char *endpoint, *arn, *bootstrap;
    char *tls, *scram, *iam;       /* bootstrap strings of other ways; "": there is none */
    bool secure;                   /* a new cluster has them all */
    struct dev_child children[DEV_CHILDREN_MAX]; /* klammd first */
    unsigned children_n;
    bool created;                  /* the cluster, by this run */
    bool record_tested;            /* the test record was written and read back */
    int lock_fd;
};

/* With its start time a pid names one process for ever. */
struct dev_process {
    pid_t pid;
    unsigned long long started;
};

/* Set by SIGINT and SIGTERM: everything that waits looks at it. */
extern volatile sig_atomic_t dev_stopping;
void dev_catch_signals(void);

/* A client of `d->endpoint` by the directory's credentials, into `d->cli`. CLI_OK or said. */
int dev_connect(struct dev *d);
/* Fills d->bootstrap, which is "" if there is no plaintext listener. CLI_OK or said. */
int dev_get_bootstrap(struct dev *d);
void dev_done(struct dev *d);

/* Below `d->dir`; the caller frees. */
char *dev_path(const struct dev *d, const char *name);

/* As a shell reads it back; the caller frees. */
char *dev_quoted(const char *text);

/* dev_files.c: directory, lock, settings (options over dev.json), all files. CLI_OK or said. */
int dev_files_prepare(struct dev *d, const struct args *args);

/* dev_environment.c */
/* Returns the value of KLAMM_DEV_`name`, or NULL if it is unset or empty. */
const char *dev_get_variable(const char *name);
/* Adds the options that only their variables set. Returns an exit code. */
int dev_read_variables(const struct cli_option *options, struct args *args);
/* Checks the access key of the variables, if there is one. Returns an exit code. */
int dev_check_given_key(struct dev *d);

/* dev_listen.c: --listen, --advertise and --broker-ports. */
int dev_choose_listeners(struct dev *d, const struct args *args, const json_t *saved);
/* Appends the sections of klammd.yaml that depend on them. */
void dev_put_listeners(const struct dev *d, struct buf *yaml);
int dev_write_routes(const struct dev *d);
void dev_warn_if_reachable(const struct dev *d);

/* dev_running.c: for other processes than the `klamm dev` of a directory. */
/* Points this process at the `klamm dev` of $KLAMM_DEV_DATA_DIR, if there is one, for `docker exec`. A region
 * and credentials that are already set take precedence. */
void dev_set_client_defaults(void);
/* Loads the directory that the command names, and connects. Returns an exit code. */
int dev_attach(struct dev *d);
int dev_check_health(struct dev *d);

/* dev_find.c: what lives now, by name: "broker-1", "controller-10001"; "agent-a", "klammd". */
bool dev_find_broker(const struct dev *d, const char *uuid, const char *name, struct dev_process *ret);
bool dev_find_child(const struct dev *d, const char *name, struct dev_process *ret);
int dev_mark_ready(const struct dev *d);
bool dev_is_ready(const struct dev *d);

/* dev_children.c */
/* 0: there is no such process. */
unsigned long long dev_start_time(pid_t pid);
/* Ends what an earlier run left, then says whether the ports are free. */
int dev_children_clear(struct dev *d);
int dev_child_start(struct dev *d, struct dev_child *child);
/* Takes notice of dead children and starts them again. */
void dev_children_watch(struct dev *d);
/* True while it runs; else says how it ended and shows the end of its log. */
bool dev_child_alive(struct dev *d, struct dev_child *child);
/* Agents first (they stop their brokers), then klammd; SIGKILL when the deadline passes. */
void dev_children_stop(struct dev *d);

/* dev_left.c */
/* Ends brokers and controllers of this directory that have no agent: one that was killed leaves them. */
void dev_left_end(const struct dev *d);
/* CLI_OK when nobody listens among the brokers' addresses; else says who does. */
int dev_left_check(const struct dev *d);
/* Who listens at the address, in words; the caller frees. */
char *dev_holder(const char *host, int port);

/* dev_record.c: one record through the cluster and back, and the oldest one. CLI_OK or said. */
int dev_record(struct dev *d, char **ret_report);
/* The first broker of the bootstrap string that answers. */
err_t dev_dial_any(const struct dev *d, int64_t timeout_ms, struct kf_client **ret, struct why *reterr);

/* dev_clients.c: files below `clients/` for each way that the cluster has. CLI_OK or said. */
int dev_clients(struct dev *d);

/* dev_print.c: endpoint, files, bootstrap string and what to paste. */
void dev_print(const struct dev *d, const char *record, int64_t took_ms);

/* The `nth` address of the bootstrap string, round and round. */
void dev_get_address(const char *bootstrap, unsigned nth, char host[DEV_HOST_BYTES], uint16_t *port);
/* Writes `n` random characters, at most 64, from an alphabet of 32, and a NUL. */
void dev_make_random(const char *alphabet, size_t n, char *ret);
/* Replaces the file `name` of the data directory. Returns an exit code. */
int dev_write_file(const struct dev *d, const char *name, struct slice text);

#endif

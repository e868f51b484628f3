/* setup - what the subcommands of `klammd etcd` share. Each prints its result to standard output. */
#ifndef KLAMM_CONTROLPLANE_HA_SETUP_SETUP_H
#define KLAMM_CONTROLPLANE_HA_SETUP_SETUP_H

#include "controlplane/config/config.h"
#include "controlplane/etcd/survey.h"
#include "controlplane/ha/journal.h"

#define SETUP_CONFIG "/etc/klamm/klammd.yaml"

enum { SETUP_CALL_MS = 10000 };

struct setup_options {
    const char *config_path, *operand, *listen, *data_dir;
    json_t *section; /* the settings of the etcd section that were given as options */
    bool replaces, is_forced, no_start, prints_json;
};

/* An installation's view of etcd. */
struct setup {
    struct config *config;
    struct journal journal;
    struct control control;
};

/* `s->config` must be set. Reads the sealing key and the control keys, as the owner of data_dir. */
err_t setup_connect(struct setup *s, struct why *reterr);
/* Loads the configuration, which must have an etcd section, and connects. */
err_t setup_open(struct setup *s, const char *config_path, struct why *reterr);
err_t setup_refresh(struct setup *s, struct why *reterr);
/* Also becomes root again. */
void setup_done(struct setup *s);
#define OWNED_SETUP __attribute__((cleanup(setup_done))) struct setup

err_t setup_read_file(const char *path, struct buf *ret, struct why *reterr);
/* Names a klammd after its machine, unless the section has a name. */
void setup_default_name(json_t *section);

err_t setup_convert(const struct setup_options *o, struct why *reterr);
err_t setup_revert(const struct setup_options *o, struct why *reterr);
err_t setup_remove(const struct setup_options *o, struct why *reterr);
err_t setup_create_token(const struct setup_options *o, struct why *reterr);
err_t setup_join(const struct setup_options *o, struct why *reterr);

/* These work on etcd itself, and need neither a running klammd nor its data. `s` has been taken. */
err_t setup_show_status(const struct setup_options *o, struct etcd_survey *s, struct why *reterr);
err_t setup_save_snapshot(const struct setup_options *o, struct etcd_survey *s, struct why *reterr);
err_t setup_defragment(const struct setup_options *o, struct etcd_survey *s, struct why *reterr);
err_t setup_replace_member(const struct setup_options *o, struct etcd_survey *s, struct why *reterr);

#endif

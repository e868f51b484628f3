/* klammd etcd convert, revert and remove. The steps are ordered so that after a crash klammd either runs as
 * before, or refuses to start until the command is repeated. */
#include <poll.h>
#include <stdio.h>

#include "common/clock.h"
#include "common/fs.h"
#include "common/yaml.h"
#include "controlplane/config/edit.h"
#include "controlplane/config/owner.h"
#include "controlplane/fleet/security/shared_ca.h"
#include "controlplane/ha/election.h"
#include "controlplane/ha/identity.h"
#include "controlplane/ha/lineage.h"
#include "controlplane/ha/restart.h"
#include "controlplane/ha/setup/setup.h"
#include "controlplane/store/copy.h"
#include "controlplane/store/migrate.h"

enum { LEADER_MS = 60000, POLL_MS = 50 };

#define OWNED_PAUSE __attribute__((cleanup(restart_resume_klammd))) struct restart_pause

static char *name_database(const struct setup *s)
{
    return mem_printf("%s/klammd.db", s->config->data_dir);
}

static err_t open_database(const struct setup *s, struct replica **ret, struct why *reterr)
{
    OWNED_MEM char *path = name_database(s);
    err_t e = fs_size(path) > 0 ? replica_open(path, ret, reterr) : ERR_NOT_FOUND;

    if (e == ERR_NOT_FOUND || (!e && replica_get_position(*ret).dataset == REPLICA_EMPTY))
        return why(reterr, ERR_NOT_FOUND, "%s has no data; start klammd first", path);
    return e;
}

static err_t commit_checked(struct setup *s, const struct etcd_txn *t, struct why *reterr)
{
    OWNED_ETCD_RESULT result = { 0 };
    err_t e = etcd_commit(s->journal.etcd, t, clock_mono_ms() + SETUP_CALL_MS, &result, reterr);

    return e || result.succeeded ? e : why(reterr, ERR_CONFLICT, "the data in etcd changed meanwhile; retry");
}

/* The paused klammd's lease would otherwise have to expire first. */
static err_t revoke_own_lease(struct setup *s, struct why *reterr)
{
    const struct control_member *self;
    err_t e = setup_refresh(s, reterr);

    self = control_find_member(&s->control, s->config->etcd.name);
    if (e || !self || !self->lease)
        return e;
    e = etcd_revoke_lease(s->journal.etcd, self->lease, clock_mono_ms() + SETUP_CALL_MS, reterr);
    return e ? e : setup_refresh(s, reterr);
}

/* --- convert --- */

static err_t draft_section(const struct setup_options *o, struct setup *s, struct why *reterr)
{
    OWNED_BUF text = { 0 };
    json_auto_t *root = NULL;
    json_t *section;
    err_t e = yaml_load(o->config_path, &root, reterr);

    if (!e)
        e = setup_read_file(o->config_path, &text, reterr);
    if (e)
        return e;
    section = json_object_get(root, "etcd");
    section = json_is_object(section) ? json_deep_copy(section) : json_object();
    json_object_update(section, o->section);
    setup_default_name(section);
    if (!json_object_get(section, "endpoints")) {
        json_decref(section);
        return why(reterr, ERR_INVALID, "--endpoints is required");
    }
    e = config_edit(&text, "etcd", section, reterr);
    return e ? e : config_write_draft(o->config_path, &text, &s->config, reterr);
}

static err_t check_prefix(const struct setup *s, bool replaces, struct why *reterr)
{
    const struct control *c = &s->control;
    bool is_own = strcmp(c->head.installation, s->journal.installation) == 0;

    if (c->head.position.dataset && !is_own)
        return why(reterr, ERR_EXISTS,
                   "another installation uses the prefix %s in etcd; choose another with --prefix",
                   s->config->etcd.prefix);
    if (replaces && *c->leader && strcmp(c->leader, s->config->etcd.name) != 0)
        return why(reterr, ERR_BUSY, "klammd %s is leading; stop the other klammds first", c->leader);
    return ERR_OK;
}

/* Each cluster would get a leader of its own. */
static err_t check_endpoints(struct setup *s, struct why *reterr)
{
    struct etcd_sighting sightings[ETCD_ENDPOINTS_MAX];

    json_decref(etcd_describe_endpoints(s->journal.etcd, sightings));
    for (unsigned i = 0; i < s->config->etcd.endpoints_n; i++)
        if (sightings[i].cluster && sightings[i].cluster != s->control.cluster)
            return why(reterr, ERR_CONFLICT,
                       "the endpoints must be members of one etcd cluster; %s: " ETCD_OTHER_CLUSTER,
                       s->config->etcd.endpoints[i], (unsigned long long)sightings[i].cluster,
                       (unsigned long long)s->control.cluster);
    return ERR_OK;
}

static err_t check_newest(const struct setup *s, const struct replica *r, struct why *reterr)
{
    struct replica_point own = replica_get_point(r);
    const struct control_member *newer = lineage_find_newer(&s->control, s->config->etcd.name, &own);

    if (s->control.head.is_retired && replica_get_position(r).dataset)
        return why(
            reterr, ERR_CONFLICT,
            "the installation was reverted to another klammd; convert that one, or add --force to discard "
            "its data");
    if (!newer)
        return ERR_OK;
    return why(
        reterr, ERR_CONFLICT,
        "klammd %s has newer data (see `klamm control status`); run this command on its machine, or add "
        "--force to discard that data",
        newer->name);
}

static void warn_of_absent(const struct setup *s, struct replica *r)
{
    OWNED_MEM char *names = replica_read_shared(r, SHARED_MEMBERS);

    for (char *rest = names, *name; (name = strsep(&rest, " "));) {
        const struct control_member *m = control_find_member(&s->control, name);

        if (*name && strcmp(name, s->config->etcd.name) != 0 && (!m || !(m->lease || m->has_diverged)))
            printf(
                "note: the position of klammd %s is unknown; if it has newer data, it will keep that and be "
                "BLOCKED\n",
                name);
    }
}

static err_t copy_to_etcd(struct setup *s, const struct setup_options *o, const char **ret_result,
                          struct why *reterr)
{
    const struct control_head *head = &s->control.head;
    OWNED(replica) r = NULL;
    int64_t generation;
    err_t e = open_database(s, &r, reterr);

    *ret_result = "etcd already has this database";
    if (e || (!o->replaces && !head->is_retired && head->position.dataset &&
              head->position.dataset == replica_get_position(r).dataset))
        return e;
    if (!o->replaces && head->fence && !head->is_retired)
        return why(
            reterr, ERR_EXISTS,
            "etcd already has data of this installation, which may be newer. To use it, move data_dir and "
            "klammd.yaml away and run `klammd etcd join`. To overwrite it, add --replace");
    generation = replica_get_point(r).generation;
    e = replica_verify(r, reterr);
    if (!e)
        e = revoke_own_lease(s, reterr);
    if (!e)
        e = check_prefix(s, true, reterr);
    if (!e && !o->is_forced)
        e = check_newest(s, r, reterr);
    if (!e)
        warn_of_absent(s, r);
    if (!e)
        e = journal_import(&s->journal, &s->control, r, reterr);
    if (e == ERR_NOT_LEADER)
        return why(reterr, e, "another klammd has changed the data in etcd meanwhile; stop it, and retry");
    *ret_result =
        replica_get_point(r).generation == generation
            ? "copied the database to etcd"
            : "copied the database to etcd, with the safeguards of a restore (docs/guides/backup.md)";
    return e;
}

static err_t wait_for_leader(struct setup *s, struct why *reterr)
{
    int64_t deadline_ms = clock_mono_ms() + LEADER_MS;

    while (setup_refresh(s, NULL) || !control_find_leader(&s->control)) {
        if (clock_mono_ms() >= deadline_ms)
            return why(reterr, ERR_TIMEOUT,
                       "the data is in etcd, but no klammd has become the leader; see its log");
        (void)poll(NULL, 0, POLL_MS);
    }
    printf("klammd %s is the leader. To add a standby, run: klammd etcd token\n", s->control.leader);
    return ERR_OK;
}

err_t setup_convert(const struct setup_options *o, struct why *reterr)
{
    OWNED_SETUP s = { 0 };
    OWNED_PAUSE pause = { -1, -1, false };
    struct control_member self;
    const char *result = "";
    err_t e = draft_section(o, &s, reterr);

    if (!e)
        e = setup_connect(&s, reterr);
    if (!e)
        e = identity_describe(s.config, &s.journal, &self, reterr);
    if (!e)
        e = check_prefix(&s, o->replaces, reterr);
    if (!e)
        e = election_check_name(&s.control, &self, reterr);
    if (!e && (identity_is_removed(s.config) || election_was_removed(&s.control, &self)))
        e = why(reterr, ERR_FORBIDDEN,
                "this klammd was removed; erase its data_dir, and run `klammd etcd join`");
    if (!e)
        e = check_endpoints(&s, reterr);
    if (!e)
        e = restart_pause_klammd(s.config->data_dir, &pause, reterr);
    if (!e)
        e = copy_to_etcd(&s, o, &result, reterr);
    owner_stop_acting();
    if (!e)
        e = config_adopt_draft(o->config_path, reterr);
    if (e)
        return e;
    restart_resume_klammd(&pause);
    printf("%s, and wrote the etcd section of %s\n", result, o->config_path);
    if (pause.was_running)
        return wait_for_leader(&s, reterr);
    printf("start klammd to continue\n");
    return ERR_OK;
}

/* --- revert --- */

static err_t check_alone(const struct setup *s, struct why *reterr)
{
    for (const struct control_member *m = s->control.members; m < s->control.members + s->control.members_n;
         m++)
        if (m->lease && strcmp(m->name, s->config->etcd.name) != 0)
            return why(reterr, ERR_BUSY, "klammd %s is running; stop and disable the other klammds first",
                       m->name);
    return ERR_OK;
}

/* A leader of release 0.3.0 has not stored its term, above which a later conversion must continue. */
static err_t record_term(struct replica *r, const struct control_head *head, struct why *reterr)
{
    err_t e = replica_begin(r, reterr);

    if (!e)
        e = replica_begin_term(r, head->term ? head->term : 1, 0, reterr);
    return e ? e : replica_commit(r, &head->position, reterr);
}

/* No klammd can lead once the head is retired. */
static err_t retire_head(struct setup *s, struct replica *r, struct why *reterr)
{
    OWNED_MEM char *copy_path = mem_printf("%s/klammd.db.replaced", s->config->data_dir);
    OWNED_ETCD_TXN t = etcd_txn_begin(s->journal.etcd);
    struct control_head head;
    err_t e = revoke_own_lease(s, reterr);

    head = s->control.head;
    head.is_retired = false;
    if (!e)
        e = election_check_data(&head, s->journal.installation, store_schema_version(), reterr);
    if (!e)
        e = election_check_cluster(&s->control, reterr);
    if (!e)
        e = election_check_ahead(&s->control, reterr);
    if (!e)
        e = journal_catch_up(&s->journal, &s->control, r, copy_path, reterr);
    if (!e && !replica_get_point(r).term)
        e = record_term(r, &head, reterr);
    if (e)
        return e;
    head.is_retired = true;
    etcd_require_created(&t, CONTROL_LEADER, 0);
    etcd_require_modified(&t, CONTROL_HEAD, head.modified);
    control_put_head(&t, &head);
    return commit_checked(s, &t, reterr);
}

static err_t prepare_database(struct setup *s, bool is_forced, bool *ret_is_replica, struct why *reterr)
{
    OWNED_MEM char *authority = NULL;
    OWNED(replica) r = NULL;
    err_t e = open_database(s, &r, reterr);

    *ret_is_replica = !e && replica_get_position(r).dataset;
    if (*ret_is_replica && !is_forced)
        e = retire_head(s, r, reterr);
    authority = e ? NULL : replica_read_shared(r, SHARED_AUTHORITY);
    return authority ? shared_ca_install(s->config->data_dir, authority, &(bool){ false }, reterr) : e;
}

/* Without etcd's consent, a new generation makes the agents disregard the other klammds. */
static err_t detach_database(struct setup *s, bool is_forced, struct why *reterr)
{
    OWNED_MEM char *path = name_database(s);
    OWNED(store) store = NULL;
    bool is_replica;
    err_t e = prepare_database(s, is_forced, &is_replica, reterr);

    if (e || !is_replica)
        return e;
    e = store_open(path, &store, reterr);
    if (e)
        return e;
    identity_forget(s->config);
    if (is_forced)
        return store_succeed(store, clock_wall_ms(), reterr);
    store_begin(store);
    store_forget_replicas(store);
    return store_commit(store, reterr);
}

static err_t draft_without_section(const struct setup_options *o, struct why *reterr)
{
    OWNED(config) checked = NULL;
    OWNED_BUF text = { 0 };
    err_t e = setup_read_file(o->config_path, &text, reterr);

    if (!e)
        e = config_edit_leave_etcd(&text, true, reterr);
    return e ? e : config_write_draft(o->config_path, &text, &checked, reterr);
}

static void delete_data(struct setup *s)
{
    OWNED_ETCD_TXN t = etcd_txn_begin(s->journal.etcd);
    struct why reason;

    if (setup_refresh(s, NULL) || !s->control.head.is_retired)
        return;
    etcd_require_modified(&t, CONTROL_HEAD, s->control.head.modified);
    etcd_delete_prefix(&t, "data/");
    etcd_delete_prefix(&t, "tokens/");
    if (commit_checked(s, &t, &reason))
        printf("note: the copy in etcd was not deleted: %s\n", reason.text);
}

err_t setup_revert(const struct setup_options *o, struct why *reterr)
{
    OWNED_SETUP s = { 0 };
    OWNED_PAUSE pause = { -1, -1, false };
    err_t e = config_load(o->config_path, &s.config, reterr);

    if (!e && !s.config->etcd.endpoints_n && !o->is_forced)
        return why(reterr, ERR_CONFLICT, "%s has no etcd section", o->config_path);
    if (!e && s.config->etcd.endpoints_n)
        e = draft_without_section(o, reterr);
    if (!e)
        e = o->is_forced ? owner_act_as(s.config->data_dir, reterr) : setup_connect(&s, reterr);
    if (!e && !o->is_forced)
        e = check_alone(&s, reterr);
    if (!e)
        e = restart_pause_klammd(s.config->data_dir, &pause, reterr);
    if (!e)
        e = detach_database(&s, o->is_forced, reterr);
    owner_stop_acting();
    if (!e && s.config->etcd.endpoints_n)
        e = config_adopt_draft(o->config_path, reterr);
    if (e)
        return e;
    restart_resume_klammd(&pause);
    if (!o->is_forced)
        delete_data(&s);
    printf("this klammd now runs alone, and %s has no etcd section\n%s", o->config_path,
           pause.was_running ? "" : "start klammd to continue\n");
    return ERR_OK;
}

/* --- remove --- */

err_t setup_remove(const struct setup_options *o, struct why *reterr)
{
    OWNED_MEM char *key = mem_printf(CONTROL_MEMBERS "%s", o->operand);
    OWNED_MEM char *alive = mem_printf(CONTROL_ALIVE "%s", o->operand);
    const struct control_member *m;
    OWNED_SETUP s = { 0 };
    OWNED_ETCD_TXN t = { 0 };
    err_t e = setup_open(&s, o->config_path, reterr);

    if (e)
        return e;
    m = control_find_member(&s.control, o->operand);
    if (!m || strcmp(s.control.head.installation, s.journal.installation) != 0)
        return why(reterr, ERR_NOT_FOUND, "no klammd is named '%.64s'", o->operand);
    if (m->lease)
        return why(reterr, ERR_BUSY, "klammd %s is running; stop and disable it first", m->name);
    if (m == lineage_find_ahead(&s.control))
        return why(reterr, ERR_CONFLICT,
                   "klammd %s has commits that etcd lacks; to discard them, first run `klammd etcd convert "
                   "--replace --force` on another klammd",
                   m->name);
    control_add_names(&s.control.removed, *m->id ? m->id : m->name);
    t = etcd_txn_begin(s.journal.etcd);
    etcd_require_created(&t, alive, 0);
    etcd_require_modified(&t, CONTROL_REMOVED, s.control.removed_modified);
    control_put_removed(&t, &s.control.removed);
    etcd_delete(&t, key, NULL);
    e = commit_checked(&s, &t, reterr);
    if (!e)
        printf("removed klammd %s; erase its machine, whose keys still give access to etcd and to all data "
               "in it\n",
               m->name);
    return e;
}

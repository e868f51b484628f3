#include "controlplane/ha/member.h"

#include <poll.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/clock.h"
#include "common/fs.h"
#include "common/log.h"
#include "common/version.h"
#include "controlplane/ha/identity.h"
#include "controlplane/ha/member_private.h"
#include "controlplane/ha/restart.h"

enum { MONITOR_MS = 2000, NAP_MS = 100 };

static err_t open_replica(struct member *m, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/klammd.db", m->config->data_dir);
    bool is_new = fs_size(path) <= 0;
    err_t e = replica_open(path, &m->replica, reterr);

    if (!e && is_new)
        e = replica_begin(m->replica, reterr);
    if (!e && is_new)
        e = replica_commit(m->replica, &(struct replica_position){ .dataset = REPLICA_EMPTY }, reterr);
    if (!e && !replica_get_position(m->replica).dataset)
        return why(reterr, ERR_CONFLICT,
                   "klammd.yaml has an etcd section, but %s belongs to a single klammd; run `klammd etcd "
                   "convert` to "
                   "copy it to etcd, or remove the section",
                   path);
    if (!e)
        follower_note_data(m);
    return e;
}

err_t member_new(const struct config *config, const uint8_t sealing_key[SEAL_KEY_BYTES], struct member **ret,
                 struct why *reterr)
{
    struct member *m = mem_new(struct member);
    err_t e;

    m->config = config;
    m->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    m->read_ms = m->led_ms = clock_mono_ms();
    pthread_mutex_init(&m->lock, NULL);
    journal_init(&m->journal, etcd_new(&config->etcd), sealing_key);
    journal_init(&m->commits, etcd_new(&config->etcd), sealing_key);
    etcd_stop_on(m->journal.etcd, &m->stop);
    e = m->event_fd < 0 ? why(reterr, ERR_NOMEM, "cannot create an eventfd")
                        : identity_describe(config, &m->journal, &m->self, reterr);
    if (!e)
        e = open_replica(m, reterr);
    *ret = e ? member_free(m) : m;
    return e;
}

/* A member that is down takes a while to time out, which must not delay an election. */
static void *monitor_endpoints(void *ctx)
{
    struct member *m = ctx;
    OWNED(etcd) e = etcd_new(&m->config->etcd);

    while (!atomic_load(&m->stop)) {
        json_t *endpoints = etcd_describe_endpoints(e, NULL);

        pthread_mutex_lock(&m->lock);
        store_set_json(&m->endpoints, endpoints);
        pthread_mutex_unlock(&m->lock);
        for (int ms = 0; ms < MONITOR_MS && !atomic_load(&m->stop); ms += NAP_MS)
            (void)poll(NULL, 0, NAP_MS);
    }
    return NULL;
}

err_t member_start(struct member *m, struct why *reterr)
{
    err_t e = lease_start(&m->config->etcd, &m->lease, reterr);

    if (e)
        return e;
    m->has_follower = !pthread_create(&m->follower, NULL, follower_run, m);
    m->has_monitor = !pthread_create(&m->monitor, NULL, monitor_endpoints, m);
    return m->has_follower && m->has_monitor ? ERR_OK : why(reterr, ERR_NOMEM, "cannot start a thread");
}

struct member *member_free(struct member *m)
{
    if (!m)
        return NULL;
    atomic_store(&m->stop, true);
    if (m->has_follower)
        pthread_join(m->follower, NULL);
    lease_stop(m->lease);
    if (m->has_monitor)
        pthread_join(m->monitor, NULL);
    replica_free(m->replica);
    etcd_free(m->journal.etcd);
    etcd_free(m->commits.etcd);
    if (m->event_fd >= 0)
        (void)close(m->event_fd);
    pthread_mutex_destroy(&m->lock);
    json_decref(m->endpoints);
    mem_free(m->authority);
    mem_free(m);
    return NULL;
}

int member_get_fd(const struct member *m)
{
    return m->event_fd;
}

/* The lock is held. */
static bool is_serving(struct member *m)
{
    return m->role == MEMBER_LEADER && lease_get(m->lease) == m->held_lease;
}

bool member_is_serving(struct member *m)
{
    bool ret;

    pthread_mutex_lock(&m->lock);
    ret = is_serving(m);
    pthread_mutex_unlock(&m->lock);
    return ret;
}

/* The lock is held. While the follower is busy with a long load or checkpoint, the lease shows that etcd is
 * available. */
static int64_t get_contact_ms(struct member *m)
{
    return m->control.revision && !*m->etcd_failure.text && lease_get(m->lease) ? clock_mono_ms()
                                                                                : m->read_ms;
}

/* The lock is held. */
static bool has_etcd(struct member *m)
{
    return clock_mono_ms() - get_contact_ms(m) < m->config->etcd.lease_s * 1000;
}

/* The lock is held. */
static void explain_trouble(struct member *m, struct why *ret)
{
    const char *name = m->config->etcd.name;

    if (*m->etcd_failure.text || !has_etcd(m))
        (void)why(ret, ERR_OK, "klammd %s cannot reach a quorum of etcd (%.200s).", name,
                  *m->etcd_failure.text ? m->etcd_failure.text : "no response");
    else if (*m->problem.text)
        (void)why(ret, ERR_OK, "No klammd is the leader, and %s cannot lead: %.260s.", name, m->problem.text);
    else
        (void)why(ret, ERR_OK, "No klammd has become the leader yet.");
}

void member_get_view(struct member *m, struct member_view *ret)
{
    const struct control_member *leader;
    struct election_state state;

    pthread_mutex_lock(&m->lock);
    leader = control_find_leader(&m->control);
    state = (struct election_state){
        .is_serving = is_serving(m),
        .has_other_leader = leader && strcmp(leader->name, m->config->etcd.name) != 0,
        .read_ms = get_contact_ms(m),
        .led_ms = m->led_ms,
        .lease_ms = m->config->etcd.lease_s * 1000,
    };
    ret->role = m->role;
    ret->route = election_route(&state, clock_mono_ms());
    ret->control = m->control;
    ret->has_data = m->has_data;
    explain_trouble(m, &ret->trouble);
    pthread_mutex_unlock(&m->lock);
}

char *member_take_authority(struct member *m)
{
    char *authority;

    pthread_mutex_lock(&m->lock);
    authority = m->is_authority_new ? mem_strdup(m->authority) : NULL;
    m->is_authority_new = false;
    pthread_mutex_unlock(&m->lock);
    return authority;
}

/* The caller gets no response, because only the next leader can tell whether the commit took effect. */
static err_t publish_changes(void *ctx, struct slice changes, struct replica_position *ret,
                             struct why *reterr)
{
    struct member *m = ctx;
    struct why reason;

    if (journal_commit(&m->commits, &m->head, changes, reterr)) {
        (void)why(&reason, ERR_OK, "a commit to etcd failed: %.340s", reterr->text);
        restart_now(reason.text);
    }
    *ret = m->head.position;
    return ERR_OK;
}

static void restart_diverged(void *ctx, const char *reason)
{
    (void)ctx;
    restart_now(reason);
}

err_t member_lead(struct member *m, struct store *s, struct why *reterr)
{
    err_t e = store_publish_to(s, &(struct store_publisher){ publish_changes, restart_diverged, m }, reterr);

    if (e)
        return e;
    pthread_mutex_lock(&m->lock);
    m->role = MEMBER_LEADER;
    pthread_mutex_unlock(&m->lock);
    log_event(LOG_INFO, "leading", "term=%lld sequence=%lld", (long long)m->head.term,
              (long long)m->head.position.sequence);
    return ERR_OK;
}

err_t member_hand_over(struct member *m, const char *name, bool is_dry, char ret[ETCD_NAME_MAX + 1],
                       struct why *reterr)
{
    const struct control_member *successor = NULL;
    err_t e;

    pthread_mutex_lock(&m->lock);
    e = m->role == MEMBER_LEADER ? election_choose_successor(&m->control, name, &successor, reterr)
                                 : why(reterr, ERR_CONFLICT, "This klammd is not the leader.");
    if (successor)
        memcpy(ret, successor->name, sizeof(successor->name));
    if (successor && !is_dry && strcmp(ret, m->config->etcd.name) != 0) {
        memcpy(m->successor, ret, sizeof(m->successor));
        m->role = MEMBER_RESIGNED;
        log_event(LOG_INFO, "handing_over", "successor=%s", ret);
    }
    pthread_mutex_unlock(&m->lock);
    return e;
}

static json_t *describe_member(const struct control *c, const struct control_member *of, bool is_current)
{
    bool leads = of == control_find_leader(c), is_standby = is_current && of->lease && !leads;
    const char *state = !is_current         ? "UNKNOWN"
                        : !of->lease        ? "DOWN"
                        : leads             ? "LEADER"
                        : *of->problem.text ? "BLOCKED"
                                            : "STANDBY";
    int64_t lag = c->head.position.sequence - of->sequence;

    return json_pack("{s:s, s:s, s:s, s:s, s:I, s:o*, s:s*}", "name", of->name, "state", state, "endpoint",
                     of->rest_url, "version", of->version, "schemaVersion", (json_int_t)of->schema,
                     "commitsBehind", is_standby ? json_integer(lag > 0 ? lag : 0) : NULL, "reason",
                     is_standby && *of->problem.text ? of->problem.text : NULL);
}

static json_t *describe_backup_age(const struct config *config)
{
    OWNED_MEM char *path = mem_printf("%s/last-backup", config->data_dir);
    struct stat st;

    return stat(path, &st) ? NULL : json_integer(clock_wall_ms() / 1000 - st.st_mtime);
}

json_t *member_describe(struct member *m, const struct config *config)
{
    const struct control *c;
    struct member_view view;
    json_t *members, *o;
    bool is_current;

    if (!m)
        return json_pack("{s:s, s:s, s:o*}", "mode", "SINGLE", "version", version_text(), "backupAgeSeconds",
                         describe_backup_age(config));
    member_get_view(m, &view);
    if (view.role == MEMBER_LEADER) /* the last read of etcd can lack the newest commits */
        view.control.head.position = m->head.position;
    c = &view.control;
    members = json_array();
    pthread_mutex_lock(&m->lock);
    is_current = c->revision && has_etcd(m);
    for (unsigned i = 0; i < c->members_n; i++)
        json_array_append_new(members, describe_member(c, &c->members[i], is_current));
    o = json_pack("{s:s, s:s, s:s*, s:o*, s:o*, s:o, s:{s:b, s:o}}", "mode", "REPLICATED", "respondent",
                  m->config->etcd.name, "leader", is_current && control_find_leader(c) ? c->leader : NULL,
                  "term", is_current ? json_integer(c->head.term) : NULL, "reason",
                  view.route == ROUTE_STRANDED ? json_string(view.trouble.text) : NULL, "members", members,
                  "etcd", "available", is_current, "endpoints",
                  m->endpoints ? json_deep_copy(m->endpoints) : json_array());
    pthread_mutex_unlock(&m->lock);
    json_object_set_new(o, "version", json_string(version_text()));
    json_object_set_new(o, "backupAgeSeconds", describe_backup_age(config));
    return o;
}

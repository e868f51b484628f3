/* The response of KlammDescribeControlPlane. */
#include <stdio.h>

#include "common/clock.h"
#include "common/json.h"
#include "common/version.h"
#include "controlplane/ha/lineage.h"
#include "controlplane/ha/member_private.h"

/* A time in the future comes from a wrong clock, and says nothing about the age. */
static json_t *describe_backup_age(int64_t backup_ms)
{
    int64_t age_ms = clock_wall_ms() - backup_ms;

    return backup_ms && age_ms >= -FITNESS_CLOCK_MS ? json_integer(age_ms > 0 ? age_ms / 1000 : 0) : NULL;
}

static json_t *describe_point(const struct replica_point *p)
{
    return json_pack("{s:I, s:I, s:I}", "generation", (json_int_t)(p->generation > 0 ? p->generation : 0),
                     "term", (json_int_t)p->term, "commit", (json_int_t)p->sequence);
}

static const char *name_state(const struct control *c, const struct control_member *of, bool is_current)
{
    if (!is_current)
        return "UNKNOWN";
    if (!of->lease)
        return "DOWN";
    if (of == control_find_leader(c))
        return "LEADER";
    return *of->problem.text ? "BLOCKED" : "STANDBY";
}

/* `own` is the respondent's position if `of` is the respondent, and otherwise NULL. */
static json_t *describe_member(const struct control *c, const struct control_member *of, bool is_current,
                               const struct replica_point *own)
{
    bool leads = is_current && of == control_find_leader(c), is_standby = is_current && of->lease && !leads;
    struct replica_point head = lineage_get_head(c);
    const struct replica_point *point = own ? own : &of->point;
    bool has_point = own || (is_current && (of->has_diverged || (of->lease && *of->id)));
    const char *reason = is_standby && *of->problem.text ? of->problem.text : NULL;
    int64_t lag = head.sequence - of->point.sequence;

    if (!reason && is_current && of->has_diverged)
        reason = "its database has commits that etcd lacks";
    return json_pack("{s:s, s:s, s:s, s:s, s:I, s:o*, s:s*, s:o*, s:o*}", "name", of->name, "state",
                     name_state(c, of, is_current), "endpoint", of->rest_url, "version", of->version,
                     "schemaVersion", (json_int_t)of->schema, "commitsBehind",
                     is_standby ? json_integer(lag > 0 && !of->has_diverged ? lag : 0) : NULL, "reason",
                     reason, "position", leads || has_point ? describe_point(leads ? &head : point) : NULL,
                     "backupAgeSeconds", describe_backup_age(of->backup_ms));
}

/* A new etcd does not know the klammds that are down, any of which may have the newest data. */
static void add_absent_members(struct control *c, const struct control_names *names)
{
    for (const char *at = names->text, *end; (end = strchr(at, ' ')); at = end + 1) {
        struct control_member absent = { .version = VERSION_UNKNOWN };

        (void)snprintf(absent.name, sizeof(absent.name), "%.*s", (int)(end - at), at);
        if (c->members_n < CONTROL_MEMBERS_MAX && !control_find_member(c, absent.name))
            c->members[c->members_n++] = absent;
    }
}

/* The lock is held. Without etcd, the respondent still shows its own position. */
static json_t *describe_members(struct member *m, struct control *c, bool is_current)
{
    json_t *members = json_array();

    if (!is_current && !c->members_n) {
        c->members[c->members_n++] = m->registration;
        c->members[0].backup_ms = m->survey.backup_ms;
    }
    if (!is_current || !c->head.position.dataset)
        add_absent_members(c, &m->stored_members);
    for (const struct control_member *of = c->members; of < c->members + c->members_n; of++) {
        bool is_own = strcmp(of->name, m->config->etcd.name) == 0 && m->role == MEMBER_STANDBY;

        json_array_append_new(members, describe_member(c, of, is_current, is_own ? &m->point : NULL));
    }
    return members;
}

static json_t *describe_newest_backup(const struct control *c, const struct config *config)
{
    json_t *newest = describe_backup_age(survey_read_backup_ms(config));

    for (unsigned i = 0; c && i < c->members_n; i++) {
        json_auto_t *age = describe_backup_age(c->members[i].backup_ms);

        if (age && (!newest || json_integer_value(age) < json_integer_value(newest)))
            store_set_json(&newest, json_incref(age));
    }
    return newest;
}

json_t *member_describe(struct member *m, const struct config *config)
{
    OWNED_MEM char *rollback = m && m->store ? store_read_shared(m->store, SHARED_ROLLBACK) : NULL;
    struct member_view view;
    struct control *c = &view.control;
    bool is_current;
    json_t *o;

    if (!m)
        return json_pack("{s:s, s:s, s:o*}", "mode", "SINGLE", "version", version_text(), "backupAgeSeconds",
                         describe_newest_backup(NULL, config));
    member_get_view(m, &view);
    if (view.role == MEMBER_LEADER) /* the last read of etcd can lack the newest commits */
        c->head.position = m->head.position;
    pthread_mutex_lock(&m->lock);
    is_current = c->revision && member_has_etcd(m);
    o = json_pack("{s:s, s:s, s:s*, s:o*, s:o*, s:o, s:{s:b, s:o}}", "mode", "REPLICATED", "respondent",
                  m->config->etcd.name, "leader", is_current && control_find_leader(c) ? c->leader : NULL,
                  "term", is_current ? json_integer(c->head.term) : NULL, "reason",
                  view.route == ROUTE_STRANDED ? json_string(view.trouble.text) : NULL, "members",
                  describe_members(m, c, is_current), "etcd", "available", is_current, "endpoints",
                  m->survey.endpoints ? json_deep_copy(m->survey.endpoints) : json_array());
    pthread_mutex_unlock(&m->lock);
    json_object_set_new(o, "version", json_string(version_text()));
    json_object_set_new(o, "backupAgeSeconds", describe_newest_backup(c, config));
    json_object_set_new(o, "rollback", rollback ? json_loads(rollback, 0, NULL) : NULL);
    return o;
}

#include "replicator/shared/settings.h"

#include "api/replicator/security.h"
#include "common/mem.h"

enum { SESSION_TIMEOUT_MS = 10000 };

static err_t derive_side(struct settings *s, enum replicator_side side, struct why *reterr)
{
    const struct replicator_cluster *cluster = &s->spec.clusters[side];
    struct side_settings *derived = &s->sides[side];
    struct why reason;

    if (replicator_bootstrap_parse(cluster->bootstrap, &derived->bootstrap, &derived->bootstrap_n, &reason) ||
        replicator_security_new(cluster, &derived->security, &reason))
        return why(reterr, ERR_INVALID, "%s: %s", side == REPLICATOR_SOURCE ? "source" : "target",
                   reason.text);
    return ERR_OK;
}

static err_t derive_all(struct settings *s, struct why *reterr)
{
    const struct replicator_spec *spec = &s->spec;
    json_auto_t *excluded = spec->topics_excluded ? json_deep_copy(spec->topics_excluded) : json_array();
    struct why reason;

    if (spec->is_way_back)
        json_array_append_new(excluded, json_string(DEV_PROBE_TOPIC));
    if (replicator_filter_new(spec->topics_included, excluded, &s->topics, &reason))
        return why(reterr, ERR_INVALID, "topicReplication: %s", reason.text);
    if (replicator_filter_new(spec->groups_included, spec->groups_excluded, &s->groups, &reason))
        return why(reterr, ERR_INVALID, "consumerGroupReplication: %s", reason.text);
    if (spec->cutover_topics &&
        replicator_filter_new(spec->cutover_topics, NULL, &s->cutover_topics, &reason))
        return why(reterr, ERR_INVALID, "cutover.topics: %s", reason.text);
    if (spec->cutover_groups &&
        replicator_filter_new(spec->cutover_groups, NULL, &s->cutover_groups, &reason))
        return why(reterr, ERR_INVALID, "cutover.groups: %s", reason.text);
    s->state_topic = mem_printf(REPLICATOR_STATE_TOPIC_PREFIX "%s", spec->id);
    if (derive_side(s, REPLICATOR_SOURCE, reterr))
        return ERR_INVALID;
    return derive_side(s, REPLICATOR_TARGET, reterr);
}

err_t settings_new(json_t *document, struct settings **ret, struct why *reterr)
{
    struct settings *s = mem_new(struct settings);
    err_t e;

    atomic_init(&s->references, 1);
    s->document = json_incref(document);
    e = replicator_spec_decode(document, &s->spec, reterr);
    if (!e)
        e = derive_all(s, reterr);
    *ret = e ? settings_free(s) : s;
    return e;
}

struct settings *settings_ref(struct settings *s)
{
    atomic_fetch_add(&s->references, 1);
    return s;
}

struct settings *settings_free(struct settings *s)
{
    if (!s || atomic_fetch_sub(&s->references, 1) > 1)
        return NULL;
    for (int side = 0; side < REPLICATOR_SIDES; side++) {
        replicator_bootstrap_free(s->sides[side].bootstrap, s->sides[side].bootstrap_n);
        kf_security_free(s->sides[side].security);
    }
    replicator_filter_free(s->topics);
    replicator_filter_free(s->groups);
    replicator_filter_free(s->cutover_topics);
    replicator_filter_free(s->cutover_groups);
    mem_free(s->state_topic);
    json_decref(s->document);
    mem_free(s);
    return NULL;
}

bool settings_switches_topic(const struct settings *s, struct str topic)
{
    return s->cutover_topics ? replicator_filter_selects(s->cutover_topics, topic) : !s->cutover_groups;
}

static bool is_same_cluster(const struct replicator_cluster *a, const struct replicator_cluster *b)
{
    return strcmp(a->bootstrap, b->bootstrap) == 0 && str_eq(str_of(a->cluster_id), str_of(b->cluster_id));
}

void settings_configure_sessions(const struct settings *s, const struct settings *previous,
                                 struct kf_cluster *sessions[REPLICATOR_SIDES])
{
    for (int side = 0; side < REPLICATOR_SIDES; side++) {
        const struct side_settings *derived = &s->sides[side];
        struct kf_cluster_options o = { .security = derived->security, .timeout_ms = SESSION_TIMEOUT_MS,
                                        .cluster_id = s->spec.clusters[side].cluster_id,
                                        .checks_connections = true };

        if (!previous)
            sessions[side] = kf_cluster_new(&o);
        sessions[side]->o = o;
        if (previous && is_same_cluster(&previous->spec.clusters[side], &s->spec.clusters[side]))
            continue;
        kf_cluster_reset(sessions[side]);
        for (size_t i = 0; i < derived->bootstrap_n; i++)
            kf_cluster_add_bootstrap(sessions[side], str_of(derived->bootstrap[i].host),
                                     derived->bootstrap[i].port);
    }
}

/* Several updates of a running cluster as one operation: its brokers are restarted once for all of them.
 *
 * Each update is asked for by the members of its own call. Its handler checks and changes a copy of the
 * store, as the updates before it have left that. What has come of the copy is begun in the store, whole or
 * not at all. */
#include "common/log.h"
#include "controlplane/msk/update.h"
#include "controlplane/permissions/models.h"
#include "controlplane/permissions/permissions.h"
#include "controlplane/reconcile/plan.h"
#include "controlplane/rest/routes.h"

/* In this order: what may be said of security depends on the configuration, and of connectivity on both. When
 * connectivity only closes ways it goes first: what they needed may go with them. */
static const struct part {
    const char *operation, *members[2];
} parts[] = {
    { "UpdateClusterKafkaVersion", { "targetKafkaVersion" } },
    { "UpdateClusterConfiguration", { "configurationInfo" } },
    { "UpdateBrokerType", { "targetInstanceType" } },
    { "UpdateSecurity", { "clientAuthentication", "encryptionInfo" } },
    { "UpdateConnectivity", { "connectivityInfo" } },
};

/* What the parts have come to. */
struct sum {
    unsigned n;
    char *type; /* of the only one, or of all together */
    json_t *source, *target, *plan;
    bool restarts;
};

/* Moves the part's members out of `all`; NULL: it has none of them. */
static json_t *take(const struct part *part, json_t *all, const json_t *version)
{
    json_t *ret = json_object();

    for (size_t i = 0; i < ARRAY_LEN(part->members) && part->members[i]; i++) {
        json_t *value = json_object_get(all, part->members[i]);

        if (value)
            json_object_set(ret, part->members[i], value);
        json_object_del(all, part->members[i]);
    }
    if (json_object_size(ret)) {
        json_object_set(ret, "currentVersion", (json_t *)(uintptr_t)version);
        return ret;
    }
    json_decref(ret);
    return NULL;
}

static void add(struct sum *sum, const struct operation *o)
{
    json_t *release = json_object_get(o->plan, "release");

    mem_free(sum->type);
    sum->type = mem_strdup(sum->n++ ? "UPDATE_CLUSTER" : o->type);
    json_object_update(sum->source, o->source);
    json_object_update(sum->target, o->target);
    sum->restarts |= plan_restarts(o);
    if (json_is_true(json_object_get(o->plan, "controllers")))
        json_object_set_new(sum->plan, "controllers", json_true());
    if (release)
        json_object_set(sum->plan, "release", release);
}

/* One part on the copy, which is ready for the next one after it. */
static void try_part(struct call *c, const struct part *part, json_t *body, struct sum *sum)
{
    struct cluster *cluster = store_cluster(c->store, c->parameters[0]);
    struct operation *o;

    c->operation = service_find_operation(c->service, part->operation);
    c->body = body;
    if (model_filter(c) && permissions_check(c, part->operation))
        c->operation->handle(c);
    json_decref(c->answer);
    c->answer = NULL;
    o = store_active_operation(c->store, cluster);
    if (!o)
        return;
    add(sum, o);
    o->state = OPERATION_COMPLETE;
    cluster->state = CLUSTER_ACTIVE;
}

/* When the call has members of it. */
static void try_one(struct call *c, const struct part *part, json_t *members, const json_t *version,
                    struct sum *sum)
{
    json_auto_t *body = take(part, members, version);

    if (body)
        try_part(c, part, body, sum);
}

static void try_all(struct call *c, json_t *members, struct sum *sum)
{
    const json_t *version = json_object_get(c->body, "currentVersion");
    const struct aws_operation *operation = c->operation;
    enum log_level level = log_level_now();
    json_t *whole = c->body;

    log_level_set(LOG_ERROR); /* what the handlers log is not what happens */
    if (!rest_opens_ways(store_cluster(c->store, c->parameters[0]), members))
        try_one(c, &parts[ARRAY_LEN(parts) - 1], members, version, sum);
    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        try_one(c, &parts[i], members, version, sum);
    log_level_set(level);
    c->operation = operation;
    c->body = whole;
}

static void check_members(struct call *c, const json_t *left, const struct sum *sum)
{
    const char *name;
    json_t *value;

    json_object_foreach ((json_t *)(uintptr_t)left, name, value)
        call_bad(c, name,
                 "%.64s: cannot be changed in a combined rolling update. The supported parameters are "
                 "targetKafkaVersion, configurationInfo, targetInstanceType, clientAuthentication, "
                 "encryptionInfo and connectivityInfo.",
                 name);
    if (!call_refused(c) && !sum->n)
        call_bad(c, "", "The request does not include any updates to the cluster.");
}

/* Members of the spec that change, as they are now: what is put back when a broker does not come up. */
static json_t *undo_of(const json_t *now, const json_t *next)
{
    json_t *ret = json_object(), *value;
    const char *name;

    json_object_foreach ((json_t *)(uintptr_t)next, name, value) {
        json_t *before = json_object_get(now, name);

        if (!json_equal(before, value))
            json_object_set_new(ret, name, before ? json_incref(before) : json_null());
    }
    return ret;
}

static void begin(struct call *c, struct cluster *cluster, const struct sum *sum, json_t *spec)
{
    struct operation *o = update_begin(c, cluster, sum->type);

    json_object_update(o->source, sum->source);
    json_object_update(o->target, sum->target);
    json_object_update(o->plan, sum->plan);
    if (sum->restarts) {
        update_touch(c, o, "restart", NULL, false);
        json_object_set_new(o->plan, "undo", undo_of(cluster->spec, spec));
    }
    store_replace_spec(cluster, cluster_spec_merge(cluster->spec, spec));
    update_answer(c, cluster, o);
}

void rest_klamm_update_cluster(struct call *c)
{
    struct cluster *cluster = update_cluster(c, true);
    struct sum sum = { 0, NULL, json_object(), json_object(), json_object(), false };
    json_auto_t *members = json_copy(c->body), *spec = NULL;
    struct store *store = c->store;

    json_object_del(members, "currentVersion");
    if (!call_refused(c)) {
        c->store = store_fork(store);
        try_all(c, members, &sum);
        spec = json_deep_copy(store_cluster(c->store, c->parameters[0])->spec);
        (void)store_free(c->store);
        c->store = store;
        check_members(c, members, &sum);
    }
    if (!call_refused(c))
        begin(c, cluster, &sum, spec);
    json_decref(sum.source);
    json_decref(sum.target);
    json_decref(sum.plan);
    mem_free(sum.type);
}

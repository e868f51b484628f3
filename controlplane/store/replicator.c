#include "controlplane/store/replicator.h"

#include "api/agent/tasks.h"
#include "controlplane/store/row.h"
#include "controlplane/store/store_private.h"

enum {
    CPUS = 2,
    MEMORY_BYTES = 512 << 20,
    PEAK_BYTES = 1 << 30, /* it needs more than its reservation only while it copies a very large batch */
};

struct list *store_replicators(struct store *s)
{
    return &s->replicators;
}

static struct replicator *find_by_text(struct store *s, size_t member_offset, struct str text)
{
    list_each(link, &s->replicators) {
        struct replicator *r = list_item(link, struct replicator, node);

        if (str_is(text, *(char **)(void *)((char *)r + member_offset)))
            return r;
    }
    return NULL;
}

struct replicator *store_replicator(struct store *s, struct str arn)
{
    return find_by_text(s, offsetof(struct replicator, owner.arn), arn);
}

struct replicator *store_replicator_named(struct store *s, struct str name)
{
    return find_by_text(s, offsetof(struct replicator, owner.name), name);
}

struct replicator *store_replicator_using(struct store *s, const char *cluster_arn)
{
    list_each(link, &s->replicators) {
        struct replicator *r = list_item(link, struct replicator, node);

        for (enum replicator_side side = 0; side < REPLICATOR_SIDES; side++) {
            const char *arn = store_replicator_cluster_arn(r, side);

            if (arn && r->owner.state != OWNER_DELETING && strcmp(arn, cluster_arn) == 0)
                return r;
        }
    }
    return NULL;
}

const json_t *store_replicator_side(const struct replicator *r, enum replicator_side side)
{
    const json_t *alias = json_object_get(r->flow, side == REPLICATOR_SOURCE ? "sourceKafkaClusterAlias"
                                                                             : "targetKafkaClusterAlias");

    for (size_t i = 0; i < json_array_size(r->clusters); i++)
        if (json_equal(json_object_get(json_array_get(r->clusters, i), "kafkaClusterAlias"), alias))
            return json_array_get(r->clusters, i);
    return NULL;
}

const char *store_replicator_cluster_arn(const struct replicator *r, enum replicator_side side)
{
    const json_t *managed = json_object_get(store_replicator_side(r, side), "amazonMskCluster");

    return json_string_value(json_object_get(managed, "mskClusterArn"));
}

static void derive_owner(struct replicator *r)
{
    const json_t *target = store_replicator_side(r, REPLICATOR_TARGET);
    const json_t *source = store_replicator_side(r, REPLICATOR_SOURCE);

    store_set_json(&r->owner.networks, json_pack("[O?, O?]", json_object_get(target, "vpcConfig"),
                                                 json_object_get(source, "vpcConfig")));
    store_set_json(&r->owner.logs, json_incref(json_object_get(r->log_delivery, "replicatorLogDelivery")));
}

static void write_row(struct store *s, struct task_owner *o)
{
    struct replicator *r = container_of(o, struct replicator, owner);
    const struct task *t = o->tasks[0];
    OWNED_MEM char *clusters = json_dumps(r->clusters, JSON_COMPACT);
    OWNED_MEM char *flow = json_dumps(r->flow, JSON_COMPACT);
    OWNED_MEM char *log_delivery = json_dumps(r->log_delivery, JSON_COMPACT);
    OWNED_MEM char *tags = json_dumps(r->tags, JSON_COMPACT | JSON_SORT_KEYS);
    OWNED_MEM char *resolutions = json_dumps(r->resolutions, JSON_COMPACT);
    OWNED_MEM char *cutover = json_dumps(r->cutover, JSON_COMPACT);
    OWNED_MEM char *fleet = json_dumps(o->fleet, JSON_COMPACT);

    derive_owner(r);
    store_run(s,
              "INSERT INTO replicator VALUES (?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?)"
              " ON CONFLICT (arn) DO UPDATE SET current_version = excluded.current_version,"
              " state = excluded.state, state_code = excluded.state_code,"
              " state_message = excluded.state_message, clusters = excluded.clusters, flow = excluded.flow,"
              " log_delivery = excluded.log_delivery, tags = excluded.tags, host = excluded.host,"
              " generation = excluded.generation, revision = excluded.revision,"
              " resolutions = excluded.resolutions, cutover = excluded.cutover, fleet = excluded.fleet",
              "sssssississsssiisss", o->arn, o->name, r->description, r->role_arn, r->current_version,
              (int64_t)o->state, o->state_code, o->state_message, r->created_ms, clusters, flow, log_delivery,
              tags, t->host, t->generation, t->revision, resolutions, cutover, fleet);
}

static void erase_row(struct store *s, const struct task_owner *o)
{
    store_run(s, "DELETE FROM replicator WHERE arn = ?", "s", o->arn);
}

static struct task_owner *copy_members(struct store *to, const struct task_owner *o)
{
    const struct replicator *from = store_replicator_of(o);
    struct replicator *r = store_replicator_new(to, o->arn, o->name);

    store_set_text(&r->description, from->description);
    store_set_text(&r->role_arn, from->role_arn);
    store_set_text(&r->current_version, from->current_version);
    store_set_json(&r->clusters, json_deep_copy(from->clusters));
    store_set_json(&r->flow, json_deep_copy(from->flow));
    store_set_json(&r->log_delivery, json_deep_copy(from->log_delivery));
    store_set_json(&r->tags, json_deep_copy(from->tags));
    store_set_json(&r->resolutions, json_deep_copy(from->resolutions));
    store_set_json(&r->cutover, json_deep_copy(from->cutover));
    r->created_ms = from->created_ms;
    return &r->owner;
}

static void release_members(struct task_owner *o)
{
    struct replicator *r = container_of(o, struct replicator, owner);
    json_t *documents[] = { r->clusters, r->flow, r->log_delivery, r->tags, r->resolutions, r->cutover };

    list_remove(&r->node);
    mem_free(r->description);
    mem_free(r->role_arn);
    mem_free(r->current_version);
    for (size_t i = 0; i < ARRAY_LEN(documents); i++)
        json_decref(documents[i]);
}

struct replicator *store_replicator_new(struct store *s, const char *arn, const char *name)
{
    static const struct owner_storage storage = { write_row, erase_row, copy_members, release_members };
    struct replicator *r = mem_new(struct replicator);

    owner_init(s, &r->owner, task_find_kind("replicator"), arn, name);
    r->owner.storage = &storage;
    r->owner.cpus = CPUS;
    r->owner.memory_bytes = MEMORY_BYTES;
    r->owner.peak_bytes = PEAK_BYTES;
    r->clusters = json_array();
    r->flow = json_object();
    r->log_delivery = json_object();
    r->tags = json_object();
    r->resolutions = json_array();
    r->cutover = json_object();
    list_push(&s->replicators, &r->node);
    return r;
}

/* Keeps the empty document if the column does not hold one of the same type. */
static bool load_document(sqlite3_stmt *q, const char *column, json_t **member)
{
    json_t *document = json_loads(row_text(q, column), 0, NULL);

    if (!document || json_typeof(document) != json_typeof(*member)) {
        json_decref(document);
        return false;
    }
    store_set_json(member, document);
    return true;
}

bool replicator_load_row(struct store *s, sqlite3_stmt *q)
{
    struct replicator *r = store_replicator_new(s, row_text(q, "arn"), row_text(q, "name"));
    int64_t state = row_int(q, "state");
    bool is_whole;

    if (state < 0 || state >= OWNER_STATES)
        return false;
    r->owner.state = (enum owner_state)state;
    store_set_text(&r->description, row_text(q, "description"));
    store_set_text(&r->role_arn, row_text(q, "role_arn"));
    store_set_text(&r->current_version, row_text(q, "current_version"));
    store_set_text(&r->owner.state_code, row_text(q, "state_code"));
    store_set_text(&r->owner.state_message, row_text(q, "state_message"));
    store_set_task_host(s, r->owner.tasks[0], row_text(q, "host"));
    r->created_ms = row_int(q, "created_ms");
    r->owner.tasks[0]->generation = row_int(q, "generation");
    r->owner.tasks[0]->revision = row_int(q, "revision");
    is_whole = load_document(q, "clusters", &r->clusters) && load_document(q, "flow", &r->flow) &&
               load_document(q, "log_delivery", &r->log_delivery) && load_document(q, "tags", &r->tags) &&
               load_document(q, "resolutions", &r->resolutions) && load_document(q, "cutover", &r->cutover) &&
               load_document(q, "fleet", &r->owner.fleet);
    derive_owner(r);
    return is_whole;
}

void store_put_replicator_tags(struct store *s, struct replicator *r, json_t *tags)
{
    event_tags(s, r->owner.arn, r->tags, tags);
    store_set_json(&r->tags, tags);
    store_put_owner(s, &r->owner);
}

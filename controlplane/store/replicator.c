#include "controlplane/store/replicator.h"

#include "common/clock.h"
#include "common/invariant.h"
#include "controlplane/store/event.h"
#include "controlplane/store/row.h"
#include "controlplane/store/store_private.h"
#include "controlplane/store/touch.h"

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
    return find_by_text(s, offsetof(struct replicator, arn), arn);
}

struct replicator *store_replicator_named(struct store *s, struct str name)
{
    return find_by_text(s, offsetof(struct replicator, name), name);
}

struct replicator *store_replicator_by_id(struct store *s, struct str id)
{
    return find_by_text(s, offsetof(struct replicator, id), id);
}

struct replicator *store_replicator_using(struct store *s, const char *cluster_arn)
{
    list_each(link, &s->replicators) {
        struct replicator *r = list_item(link, struct replicator, node);

        for (enum replicator_side side = 0; side < REPLICATOR_SIDES; side++) {
            const char *arn = store_replicator_cluster_arn(r, side);

            if (arn && r->state != REPLICATOR_DELETING && strcmp(arn, cluster_arn) == 0)
                return r;
        }
    }
    return NULL;
}

struct replicator *store_replicator_on(struct store *s, const char *node)
{
    list_each(link, &s->replicators) {
        struct replicator *r = list_item(link, struct replicator, node);

        if (r->host && strcmp(r->host, node) == 0)
            return r;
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

const char *store_replicator_state_name(enum replicator_state state)
{
    static const char *const names[] = { "CREATING", "RUNNING", "UPDATING", "DELETING", "FAILED" };

    return names[state];
}

struct replicator *store_replicator_new(struct store *s, const char *arn, const char *name)
{
    struct replicator *r = mem_new(struct replicator);
    const char *slash = strrchr(arn, '/');

    store_set_text(&r->arn, arn);
    store_set_text(&r->name, name);
    store_set_text(&r->id, slash ? slash + 1 : arn);
    r->clusters = json_array();
    r->flow = json_object();
    r->log_delivery = json_object();
    r->tags = json_object();
    r->resolutions = json_array();
    r->cutover = json_object();
    r->fleet = json_object();
    list_push(&s->replicators, &r->node);
    return r;
}

static void free_replicator(struct replicator *r)
{
    char *texts[] = { r->arn,        r->name,          r->id,   r->description,    r->role_arn,
                      r->state_code, r->state_message, r->host, r->current_version };
    json_t *documents[] = { r->clusters,    r->flow,    r->log_delivery, r->tags,
                            r->resolutions, r->cutover, r->fleet };

    list_remove(&r->node);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        mem_free(texts[i]);
    for (size_t i = 0; i < ARRAY_LEN(documents); i++)
        json_decref(documents[i]);
    mem_free(r);
}

void replicators_free(struct store *s)
{
    while (!list_empty(&s->replicators))
        free_replicator(list_item(s->replicators.next, struct replicator, node));
}

static void copy_replicator(struct store *to, const struct replicator *from)
{
    struct replicator *r = store_replicator_new(to, from->arn, from->name);

    store_set_text(&r->description, from->description);
    store_set_text(&r->role_arn, from->role_arn);
    store_set_text(&r->current_version, from->current_version);
    store_set_text(&r->state_code, from->state_code);
    store_set_text(&r->state_message, from->state_message);
    store_set_text(&r->host, from->host);
    store_set_json(&r->clusters, json_deep_copy(from->clusters));
    store_set_json(&r->flow, json_deep_copy(from->flow));
    store_set_json(&r->log_delivery, json_deep_copy(from->log_delivery));
    store_set_json(&r->tags, json_deep_copy(from->tags));
    store_set_json(&r->resolutions, json_deep_copy(from->resolutions));
    store_set_json(&r->cutover, json_deep_copy(from->cutover));
    store_set_json(&r->fleet, json_deep_copy(from->fleet));
    r->state = from->state;
    r->created_ms = from->created_ms;
    r->generation = from->generation;
    r->revision = from->revision;
}

void replicators_copy(struct store *to, struct store *from)
{
    list_each(link, &from->replicators)
        copy_replicator(to, list_item(link, struct replicator, node));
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

    if (state < 0 || state >= REPLICATOR_STATES)
        return false;
    r->state = (enum replicator_state)state;
    store_set_text(&r->description, row_text(q, "description"));
    store_set_text(&r->role_arn, row_text(q, "role_arn"));
    store_set_text(&r->current_version, row_text(q, "current_version"));
    store_set_text(&r->state_code, row_text(q, "state_code"));
    store_set_text(&r->state_message, row_text(q, "state_message"));
    store_set_text(&r->host, row_text(q, "host"));
    r->created_ms = row_int(q, "created_ms");
    r->generation = row_int(q, "generation");
    r->revision = row_int(q, "revision");
    return load_document(q, "clusters", &r->clusters) && load_document(q, "flow", &r->flow) &&
           load_document(q, "log_delivery", &r->log_delivery) && load_document(q, "tags", &r->tags) &&
           load_document(q, "resolutions", &r->resolutions) && load_document(q, "cutover", &r->cutover) &&
           load_document(q, "fleet", &r->fleet);
}

void store_put_replicator(struct store *s, const struct replicator *r)
{
    OWNED_MEM char *clusters = json_dumps(r->clusters, JSON_COMPACT);
    OWNED_MEM char *flow = json_dumps(r->flow, JSON_COMPACT);
    OWNED_MEM char *log_delivery = json_dumps(r->log_delivery, JSON_COMPACT);
    OWNED_MEM char *tags = json_dumps(r->tags, JSON_COMPACT | JSON_SORT_KEYS);
    OWNED_MEM char *resolutions = json_dumps(r->resolutions, JSON_COMPACT);
    OWNED_MEM char *cutover = json_dumps(r->cutover, JSON_COMPACT);
    OWNED_MEM char *fleet = json_dumps(r->fleet, JSON_COMPACT);

    INVARIANT(s->in_transaction);
    s->marks.task_changes++;
    store_run(s,
              "INSERT INTO replicator VALUES (?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?,?)"
              " ON CONFLICT (arn) DO UPDATE SET current_version = excluded.current_version,"
              " state = excluded.state, state_code = excluded.state_code,"
              " state_message = excluded.state_message, clusters = excluded.clusters, flow = excluded.flow,"
              " log_delivery = excluded.log_delivery, tags = excluded.tags, host = excluded.host,"
              " generation = excluded.generation, revision = excluded.revision,"
              " resolutions = excluded.resolutions, cutover = excluded.cutover, fleet = excluded.fleet",
              "sssssississsssiisss", r->arn, r->name, r->description, r->role_arn, r->current_version,
              (int64_t)r->state, r->state_code, r->state_message, r->created_ms, clusters, flow, log_delivery,
              tags, r->host, r->generation, r->revision, resolutions, cutover, fleet);
}

void store_put_replicator_tags(struct store *s, struct replicator *r, json_t *tags)
{
    event_tags(s, r->arn, r->tags, tags);
    store_set_json(&r->tags, tags);
    store_put_replicator(s, r);
}

void store_touch_replicator(struct store *s, struct replicator *r)
{
    r->revision = store_touch_node(s, r->host ? store_node(s, str_of(r->host)) : NULL);
    store_put_replicator(s, r);
}

void store_remove_replicator(struct store *s, struct replicator *r)
{
    INVARIANT(s->in_transaction);
    s->marks.task_changes++;
    store_run(s, "DELETE FROM replicator WHERE arn = ?", "s", r->arn);
    store_put_event(s, r->arn, "REPLICATOR_DELETED", NULL, "Replicator %s was deleted.", r->name);
    store_run(s,
              "DELETE FROM event WHERE cluster_arn IN"
              " (SELECT cluster_arn FROM event WHERE type = 'REPLICATOR_DELETED' AND at_ms < ?)",
              "i", clock_wall_ms() - EVENT_GONE_MS);
    free_replicator(r);
}

#include "controlplane/store/tasks.h"

#include "api/agent/tasks.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/store/event.h"
#include "controlplane/store/store_private.h"
#include "controlplane/store/touch.h"

struct list *store_owners(struct store *s)
{
    return &s->owners;
}

struct task_owner *store_find_owner(struct store *s, const char *id)
{
    list_each(link, &s->owners)
        if (strcmp(list_item(link, struct task_owner, node)->id, id) == 0)
            return list_item(link, struct task_owner, node);
    return NULL;
}

/* --- tasks --- */

static void discard_index(struct store *s)
{
    map_done(&s->tasks.first_by_host);
    s->tasks = (struct placement_index){ 0 };
}

/* Walks backwards, because each task is put at the front of its chain. */
struct task *store_first_task_on(struct store *s, const char *host)
{
    for (struct list *at = s->owners.prev; !s->tasks.is_built && at != &s->owners; at = at->prev) {
        const struct task_owner *o = list_item(at, struct task_owner, node);

        for (int i = o->tasks_n - 1; i >= 0; i--) {
            struct task *t = o->tasks[i];

            if (t->host)
                t->next_on_host = map_set(&s->tasks.first_by_host, t->host, strlen(t->host), t);
        }
    }
    s->tasks.is_built = true;
    return host ? map_get_str(&s->tasks.first_by_host, str_of(host)) : NULL;
}

struct task *store_find_task(struct store *s, const char *host, const char *id)
{
    struct task *t = store_first_task_on(s, host);

    while (t && strcmp(t->id, id) != 0)
        t = t->next_on_host;
    return t;
}

void store_set_task_host(struct store *s, struct task *t, const char *host)
{
    if (t->host)
        marks_add_node(s, store_node(s, str_of(t->host)));
    store_set_text(&t->host, host);
    store_set_text(&t->address, NULL);
    t->port = 0;
    discard_index(s);
}

void store_touch_task(struct store *s, struct task *t)
{
    t->revision = store_touch_node(s, t->host ? store_node(s, str_of(t->host)) : NULL);
}

static void add_tasks(struct task_owner *o, int n)
{
    for (; o->tasks_n < n; o->tasks_n++) {
        struct task *t = mem_new(struct task);

        *t = (struct task){ .owner = o, .index = o->tasks_n, .id = task_make_id(o->kind, o->id, o->tasks_n) };
        o->tasks = (struct task **)mem_resize_array((void *)o->tasks, (size_t)n, sizeof(struct task *));
        o->tasks[o->tasks_n] = t;
    }
}

void store_remove_last_task(struct store *s, struct task_owner *o)
{
    struct task *t = o->tasks[--o->tasks_n];

    store_set_task_host(s, t, NULL);
    mem_free(t->id);
    mem_free(t);
}

char *store_describe_task(const struct task *t, const char *name)
{
    return t->owner->tasks_n > 1 ? mem_printf("%s (task %d)", name, t->index) : mem_strdup(name);
}

/* --- owners --- */

const char *store_owner_state_name(enum owner_state state)
{
    static const char *const names[] = { "CREATING", "RUNNING", "UPDATING", "DELETING", "FAILED" };

    return names[state];
}

bool store_owner_is_active(const struct task_owner *o)
{
    return o->state != OWNER_DELETING && o->state != OWNER_FAILED;
}

void owner_init(struct store *s, struct task_owner *o, const struct task_kind *kind, const char *arn,
                const char *name)
{
    const char *slash = strrchr(arn, '/');

    *o = (struct task_owner){ .kind = kind, .count = 1, .networks = json_array(), .settings = json_object(),
                              .fleet = json_object() };
    store_set_text(&o->arn, arn);
    store_set_text(&o->name, name);
    store_set_text(&o->id, slash ? slash + 1 : arn);
    add_tasks(o, 1);
    list_push(&s->owners, &o->node);
}

struct task_owner *store_owner_new(struct store *s, const struct task_kind *kind, const char *arn,
                                   const char *name)
{
    struct task_owner *o = mem_new(struct task_owner);

    owner_init(s, o, kind, arn, name);
    return o;
}

static void free_owner(struct store *s, struct task_owner *o)
{
    char *texts[] = { o->arn, o->name, o->id, o->state_code, o->state_message };
    json_t *documents[] = { o->networks, o->logs, o->settings, o->fleet };

    if (o->storage)
        o->storage->release(o);
    while (o->tasks_n)
        store_remove_last_task(s, o);
    list_remove(&o->node);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        mem_free(texts[i]);
    for (size_t i = 0; i < ARRAY_LEN(documents); i++)
        json_decref(documents[i]);
    mem_free((void *)o->tasks);
    mem_free(o);
}

void owners_free(struct store *s)
{
    list_each(link, &s->owners)
        free_owner(s, list_item(link, struct task_owner, node));
    discard_index(s);
}

/* --- storage --- */

static json_t *encode_owner(const struct task_owner *o)
{
    json_t *tasks = json_array();

    for (int i = 0; i < o->tasks_n; i++) {
        const struct task *t = o->tasks[i];

        json_array_append_new(tasks, json_pack("{s:s*, s:I, s:I, s:s*, s:i}", "host", t->host, "generation",
                                               (json_int_t)t->generation, "revision", (json_int_t)t->revision,
                                               "address", t->address, "port", t->port));
    }
    return json_pack("{s:s, s:s, s:i, s:s*, s:s*, s:i, s:I, s:I, s:I, s:o, s:o*, s:o, s:o, s:o}", "kind",
                     o->kind->name, "name", o->name, "state", (int)o->state, "stateCode", o->state_code,
                     "stateMessage", o->state_message, "count", o->count, "memoryBytes",
                     (json_int_t)o->memory_bytes, "peakBytes", (json_int_t)o->peak_bytes, "cpus",
                     (json_int_t)o->cpus, "networks", json_deep_copy(o->networks), "logs",
                     json_deep_copy(o->logs), "settings", json_deep_copy(o->settings), "fleet",
                     json_deep_copy(o->fleet), "tasks", tasks);
}

static void decode_owner(struct store *s, const json_t *document, struct task_owner *o)
{
    const json_t *tasks = json_object_get(document, "tasks");

    o->state = (enum owner_state)json_get_int(document, "state");
    store_set_text(&o->state_code, json_get_text(document, "stateCode"));
    store_set_text(&o->state_message, json_get_text(document, "stateMessage"));
    o->count = (int)json_get_int(document, "count");
    o->memory_bytes = json_get_int(document, "memoryBytes");
    o->peak_bytes = json_get_int(document, "peakBytes");
    o->cpus = json_get_int(document, "cpus");
    store_set_json(&o->networks, json_deep_copy(json_object_get(document, "networks")));
    store_set_json(&o->logs, json_deep_copy(json_object_get(document, "logs")));
    store_set_json(&o->settings, json_deep_copy(json_object_get(document, "settings")));
    store_set_json(&o->fleet, json_deep_copy(json_object_get(document, "fleet")));
    add_tasks(o, (int)json_array_size(tasks));
    for (int i = 0; i < o->tasks_n; i++) {
        const json_t *item = json_array_get(tasks, (size_t)i);
        struct task *t = o->tasks[i];

        store_set_task_host(s, t, json_get_text(item, "host"));
        store_set_text(&t->address, json_get_text(item, "address"));
        t->port = (int)json_get_int(item, "port");
        t->generation = json_get_int(item, "generation");
        t->revision = json_get_int(item, "revision");
    }
}

static bool is_valid_document(const json_t *d)
{
    json_int_t state = json_get_int_or(d, "state", -1), count = json_get_int(d, "count");

    return state >= 0 && state < OWNER_STATES && count >= 1 && json_get_text(d, "name") &&
           (size_t)count <= json_array_size(json_object_get(d, "tasks")) &&
           json_is_array(json_object_get(d, "networks")) && json_is_object(json_object_get(d, "settings")) &&
           json_is_object(json_object_get(d, "fleet"));
}

const char *owners_load(struct store *s)
{
    const char *arn;
    json_t *document;

    json_object_foreach (store_documents(s, DOCUMENT_TASKS), arn, document) {
        const struct task_kind *kind = task_find_kind(json_get_text_or_empty(document, "kind"));

        if (!kind) /* the document stays for the later release that wrote it */
            log_event(LOG_ERROR, "task_kind_unknown", "arn=%s", arn);
        else if (is_valid_document(document))
            decode_owner(s, document, store_owner_new(s, kind, arn, json_get_text(document, "name")));
        else
            return arn;
    }
    return NULL;
}

void owners_copy(struct store *to, struct store *from)
{
    list_each(link, &from->owners) {
        const struct task_owner *o = list_item(link, struct task_owner, node);
        json_auto_t *document = encode_owner(o);

        decode_owner(to, document,
                     o->storage ? o->storage->copy(to, o) : store_owner_new(to, o->kind, o->arn, o->name));
    }
}

void store_put_owner(struct store *s, struct task_owner *o)
{
    INVARIANT(s->in_transaction && o->count >= 1 && o->count <= TASK_INDEX_MAX);
    add_tasks(o, o->count);
    s->marks.task_changes++;
    marks_add_task_nodes(s, o);
    if (o->storage)
        o->storage->write(s, o);
    else
        store_put_document(s, DOCUMENT_TASKS, o->arn, encode_owner(o));
}

void store_put_owner_event(struct store *s, const struct task_owner *o, const char *type, json_t *detail,
                           const char *message)
{
    OWNED_MEM char *name = mem_printf("%s_%s", o->kind->event_prefix, type);

    store_put_event(s, o->arn, name, detail, "%s", message);
}

void store_remove_owner(struct store *s, struct task_owner *o)
{
    OWNED_MEM char *message = mem_printf("%s %s was deleted.", o->kind->title, o->name);

    INVARIANT(s->in_transaction);
    s->marks.task_changes++;
    if (o->storage)
        o->storage->erase(s, o);
    else
        store_put_document(s, DOCUMENT_TASKS, o->arn, NULL);
    store_put_owner_event(s, o, "DELETED", NULL, message);
    store_run(s,
              "DELETE FROM event WHERE cluster_arn IN"
              " (SELECT cluster_arn FROM event WHERE type = ? || '_DELETED' AND at_ms < ?)",
              "si", o->kind->event_prefix, clock_wall_ms() - EVENT_GONE_MS);
    free_owner(s, o);
}

#include "controlplane/store/documents.h"

#include "common/invariant.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/store_private.h"

static const struct description {
    enum { FORM_SINGLE, FORM_NAMED, FORM_ARN, FORM_OTHER } form;
    enum { MARKS_NOTHING, MARKS_CLUSTER, MARKS_NODE, MARKS_ALL } marks;
    const char *prefix;
} kinds[DOCUMENT_KINDS_N] = {
#define DESCRIBE(kind, form, prefix, marks) { FORM_##form, MARKS_##marks, prefix },
    DOCUMENT_KINDS(DESCRIBE)
#undef DESCRIBE
};

/* The resource part follows the account. A search of the whole ARN could match within a name. */
bool document_arn_matches(const char *id, const char *pattern)
{
    static const char start[] = "arn:aws:";
    size_t service_n = strcspn(pattern, " ");
    const char *type = pattern + service_n + 1, *colon;

    if (strncmp(id, start, strlen(start)) != 0 || strncmp(id + strlen(start), pattern, service_n) != 0)
        return false;
    colon = id + strlen(start) + service_n;
    for (int i = 0; i < 2 && colon && *colon == ':'; i++) /* region, account */
        colon = strchr(colon + 1, ':');
    return colon && *colon == ':' && strncmp(colon + 1, type, strlen(type)) == 0;
}

enum document_kind document_kind_of(const char *id)
{
    for (int kind = 0; kind < DOCUMENT_KINDS_N; kind++) {
        const struct description *d = &kinds[kind];

        if ((d->form == FORM_SINGLE && strcmp(id, d->prefix) == 0) ||
            (d->form == FORM_NAMED && strncmp(id, d->prefix, strlen(d->prefix)) == 0) ||
            (d->form == FORM_ARN && document_arn_matches(id, d->prefix)))
            return (enum document_kind)kind;
    }
    return DOCUMENT_EC2;
}

static const char *get_id_prefix(enum document_kind kind)
{
    return kinds[kind].form == FORM_ARN ? "" : kinds[kind].prefix;
}

json_t *store_documents(struct store *s, enum document_kind kind)
{
    if (!s->documents[kind].by_name)
        s->documents[kind].by_name = json_object();
    return s->documents[kind].by_name;
}

json_t *store_document(struct store *s, enum document_kind kind, const char *name)
{
    return json_object_get(s->documents[kind].by_name, name);
}

void documents_load_row(struct store *s, const char *id, json_t *document)
{
    enum document_kind kind = document_kind_of(id);

    json_object_set_new(store_documents(s, kind), id + strlen(get_id_prefix(kind)), document);
}

static void mark_dependents(struct store *s, enum document_kind kind, const char *name)
{
    switch (kinds[kind].marks) {
    case MARKS_NOTHING:
        break;
    case MARKS_CLUSTER:
        marks_note_cluster_change(store_cluster_by_uuid(s, str_of(name)));
        break;
    case MARKS_NODE:
        marks_note_node_change(s, name);
        break;
    case MARKS_ALL:
        marks_note_global_change(s);
        break;
    }
}

void store_put_document(struct store *s, enum document_kind kind, const char *name, json_t *document)
{
    struct document_map *map = &s->documents[kind];
    OWNED_MEM char *id = mem_printf("%s%s", get_id_prefix(kind), name);
    OWNED_MEM char *text = document ? json_dumps(document, JSON_COMPACT) : NULL;

    INVARIANT(s->in_transaction && (kind == DOCUMENT_EC2 || document_kind_of(id) == kind));
    name = id + strlen(get_id_prefix(kind)); /* the argument may belong to the old document */
    if (document) {
        store_run(s,
                  "INSERT INTO resource VALUES (?,?) ON CONFLICT (id) DO UPDATE SET"
                  " document = excluded.document",
                  "ss", id, text);
        json_object_set_new(store_documents(s, kind), name, document);
    } else {
        store_run(s, "DELETE FROM resource WHERE id = ?", "s", id);
        json_object_del(map->by_name, name);
    }
    map->revision = ++s->documents_revision;
    mark_dependents(s, kind, name);
    if (map->changed)
        map->changed(map->watcher, name);
}

int64_t store_documents_revision(const struct store *s, enum document_kind kind)
{
    return kind == DOCUMENT_KINDS_N ? s->documents_revision : s->documents[kind].revision;
}

void store_watch_documents(struct store *s, enum document_kind kind,
                           void (*changed)(void *ctx, const char *name), void *ctx)
{
    s->documents[kind].changed = changed;
    s->documents[kind].watcher = ctx;
}

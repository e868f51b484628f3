#include "controlplane/fleet/security/unconfirmed.h"

#include "common/json.h"
#include "controlplane/store/event.h"
#include "controlplane/store/marks.h"

static json_t *get_all(struct store *s)
{
    return store_document(s, DOCUMENT_UNCONFIRMED, "");
}

static const json_t *find_record(struct store *s, const struct process *p)
{
    OWNED_MEM char *id = get_all(s) ? store_process_id(p) : NULL;

    return id ? json_object_get(get_all(s), id) : NULL;
}

int64_t unconfirmed_revision(struct store *s, const struct process *p)
{
    return json_integer_value(json_object_get(find_record(s, p), "revision"));
}

const char *unconfirmed_recorded_reason(struct store *s, const struct process *p)
{
    return json_string_value(json_object_get(find_record(s, p), "reason"));
}

/* Takes over `all`, and commits. */
static err_t commit_all(struct store *s, json_t *all, struct why *reterr)
{
    if (json_object_size(all)) {
        store_put_document(s, DOCUMENT_UNCONFIRMED, "", all);
    } else {
        store_put_document(s, DOCUMENT_UNCONFIRMED, "", NULL);
        json_decref(all);
    }
    return store_commit(s, reterr);
}

static void put_event(struct store *s, const struct process *p, enum unconfirmed_reason reason)
{
    const char *kind = store_process_kind_name(p->kind), *name = unconfirmed_reason_name(reason);
    json_t *detail = json_pack("{s:s, s:i, s:s*}", "process", kind, "id", p->node_id, "node", p->host);

    if (reason == CONFIRMED) {
        store_put_event(s, p->cluster->arn, "ACCESS_CONFIRMED", detail,
                        "The previous access rules are no longer in effect on %s %d.", kind, p->node_id);
        return;
    }
    json_object_set_new(detail, "code", json_string(name));
    store_put_event(s, p->cluster->arn, "ACCESS_UNCONFIRMED", detail,
                    "The previous access rules may still be in effect on %s %d on node %s: %s.", kind,
                    p->node_id, p->host, unconfirmed_explain_reason(name));
}

void unconfirmed_note(struct store *s, json_t *changes, const struct process *p, int64_t revision,
                      enum unconfirmed_reason reason)
{
    int64_t recorded = unconfirmed_revision(s, p);
    const char *name = unconfirmed_reason_name(reason);
    OWNED_MEM char *id = store_process_id(p);
    json_int_t newest = json_get_int(json_object_get(changes, id), "revision");

    if (reason == CONFIRMED ? !recorded
                            : revision <= recorded && str_is(str_of(unconfirmed_recorded_reason(s, p)), name))
        return;
    if (reason == CONFIRMED && newest > revision) /* a newer change has just been noted */
        return;
    newest = revision > newest ? revision : newest;
    json_object_set_new(changes, id,
                        json_pack("{s:I, s:i}", "revision", recorded > newest ? recorded : newest, "reason",
                                  (int)reason));
}

err_t unconfirmed_store(struct store *s, json_t *changes, struct why *reterr)
{
    json_t *all, *change;
    const char *id;

    if (!json_object_size(changes))
        return ERR_OK;
    all = get_all(s) ? json_copy(get_all(s)) : json_object();
    store_begin(s);
    json_object_foreach (changes, id, change) {
        enum unconfirmed_reason reason = (enum unconfirmed_reason)json_get_int(change, "reason");
        const struct process *p = store_process(s, str_of(id));

        marks_add_cluster(p ? p->cluster : NULL);
        if (p && (reason == CONFIRMED || !json_object_get(all, id)))
            put_event(s, p, reason);
        if (!p || reason == CONFIRMED)
            json_object_del(all, id);
        else
            json_object_set_new(all, id,
                                json_pack("{s:I, s:s}", "revision", json_get_int(change, "revision"),
                                          "reason", unconfirmed_reason_name(reason)));
    }
    json_object_clear(changes);
    return commit_all(s, all, reterr);
}

err_t unconfirmed_sweep(struct store *s, struct why *reterr)
{
    json_t *kept = json_object(), *record;
    const char *id;

    json_object_foreach (get_all(s), id, record)
        if (store_process(s, str_of(id)))
            json_object_set(kept, id, record);
    if (json_object_size(kept) == json_object_size(get_all(s))) {
        json_decref(kept);
        return ERR_OK;
    }
    store_begin(s);
    return commit_all(s, kept, reterr);
}

json_t *unconfirmed_describe(const struct process *p, enum unconfirmed_reason reason)
{
    return json_pack("{s:s, s:s, s:o, s:s, s:s}", "clusterName", p->cluster->name, "clusterArn",
                     p->cluster->arn, "process",
                     json_sprintf("%s-%d", store_process_kind_name(p->kind), p->node_id), "node", p->host,
                     "reason", unconfirmed_reason_name(reason));
}

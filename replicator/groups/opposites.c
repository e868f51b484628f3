#include "replicator/groups/opposites.h"

#include "api/replicator/names.h"

void opposites_done(struct opposites *o)
{
    while (o->n)
        ledger_free(o->items[--o->n]);
    map_done(&o->unrelated);
}

static void remove_item(struct opposites *o, size_t i)
{
    ledger_discard(o->items[i]);
    o->items[i] = o->items[--o->n];
}

/* The name becomes a file's name. */
static bool is_state_topic(struct str name)
{
    size_t n = strlen(REPLICATOR_STATE_TOPIC_PREFIX);

    return name.n > n && memcmp(name.p, REPLICATOR_STATE_TOPIC_PREFIX, n) == 0 &&
           !memchr(name.p, '/', name.n);
}

static bool is_followed(const struct opposites *o, struct str name)
{
    for (size_t i = 0; i < o->n; i++)
        if (str_is(name, o->items[i]->topic))
            return true;
    return false;
}

static const struct kf_metadata_response_metadata_response_topic *
find_topic(const struct kf_metadata_response *m, const char *name)
{
    for (int32_t i = 0; i < m->topics_n; i++)
        if (str_is(m->topics[i].name, name))
            return &m->topics[i];
    return NULL;
}

err_t opposites_locate(struct opposites *o, struct kf_cluster *source, const struct kf_metadata_response *m,
                       const char *data_dir, struct why *reterr)
{
    err_t e = ERR_OK;

    for (size_t i = o->n; i-- > 0;)
        if (!find_topic(m, o->items[i]->topic))
            remove_item(o, i);
    for (int32_t i = 0; !e && i < m->topics_n; i++) {
        struct str name = m->topics[i].name;

        if (!is_state_topic(name) || is_followed(o, name) || map_get_str(&o->unrelated, name))
            continue;
        if (o->n < OPPOSITES_MAX)
            o->items[o->n++] = ledger_new(source, name, data_dir);
        else
            e = why(reterr, ERR_TOO_LARGE,
                    "the source has more than %d topics named %s*; delete those of deleted replicators",
                    OPPOSITES_MAX, REPLICATOR_STATE_TOPIC_PREFIX);
    }
    for (size_t i = 0; i < o->n; i++) {
        err_t located = ledger_locate(o->items[i], find_topic(m, o->items[i]->topic), e ? NULL : reterr);

        e = e ? e : located;
    }
    return e;
}

static bool is_opposite(const struct ledger *l, const char *target_cluster_id)
{
    return str_is(str_of(json_string_value(json_object_get(l->owner, "sourceClusterId"))),
                  target_cluster_id) &&
           !json_string_length(json_object_get(l->owner, "prefix"));
}

err_t opposites_refresh(struct opposites *o, const char *target_cluster_id, struct why *reterr)
{
    for (size_t i = o->n; i-- > 0;) {
        struct ledger *l = o->items[i];
        struct why reason = { "" };
        err_t e = l->owner ? ERR_OK : ledger_refresh(l, STATE_POSITIONS + 1, &reason);

        if (l->owner && !is_opposite(l, target_cluster_id)) {
            map_set(&o->unrelated, l->topic, strlen(l->topic), o);
            remove_item(o, i);
            continue;
        }
        if (!e && l->owner)
            e = ledger_refresh(l, STATE_PARTITIONS, &reason);
        if (e)
            return why(reterr, e, "the state of another replicator is needed from the source: %s",
                       reason.text);
    }
    return ERR_OK;
}

bool opposites_wrote(const struct opposites *o, struct note_key key, int64_t offset)
{
    for (size_t i = 0; i < o->n; i++)
        if (note_explains(notes_find(&o->items[i]->notes, key), offset))
            return true;
    return false;
}

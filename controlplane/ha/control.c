#include "controlplane/ha/control.h"

#include <stdio.h>

enum { LAYOUT_VERSION = 1 };

#define COPY_TEXT(to, o, member) copy_text(to, sizeof(to), o, member)

static void copy_text(char *to, size_t size, const json_t *o, const char *member)
{
    const char *text = json_string_value(json_object_get(o, member));

    (void)snprintf(to, size, "%s", text ? text : "");
}

static err_t parse_head(const json_t *o, struct control_head *ret, struct why *reterr)
{
    if (etcd_get_number(o, "layout") != LAYOUT_VERSION)
        return why(reterr, ERR_MALFORMED,
                   "the data in etcd has layout version %lld, but this klammd supports only version %d",
                   (long long)etcd_get_number(o, "layout"), LAYOUT_VERSION);
    ret->position = (struct replica_position){ etcd_get_number(o, "dataset"), etcd_get_number(o, "sequence"),
                                               etcd_get_number(o, "commit") };
    ret->log_bytes = etcd_get_number(o, "logBytes");
    ret->term = etcd_get_number(o, "term");
    ret->fence = etcd_get_number(o, "fence");
    ret->schema = etcd_get_number(o, "schema");
    ret->is_retired = json_is_true(json_object_get(o, "retired"));
    COPY_TEXT(ret->installation, o, "installation");
    COPY_TEXT(ret->config, o, "config");
    return ERR_OK;
}

void control_put_head(struct etcd_txn *t, const struct control_head *h)
{
    etcd_put_json(t, CONTROL_HEAD,
                  json_pack("{s:i, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:s, s:s, s:b}", "layout",
                            LAYOUT_VERSION, "dataset", (json_int_t)h->position.dataset, "sequence",
                            (json_int_t)h->position.sequence, "commit", (json_int_t)h->position.commit,
                            "logBytes", (json_int_t)h->log_bytes, "term", (json_int_t)h->term, "fence",
                            (json_int_t)h->fence, "schema", (json_int_t)h->schema, "installation",
                            h->installation, "config", h->config, "retired", h->is_retired),
                  0);
}

void control_put_name(struct etcd_txn *t, const char *key, const char *name, int64_t lease)
{
    etcd_put_json(t, key, json_pack("{s:s}", "name", name), lease);
}

void control_put_member(struct etcd_txn *t, const struct control_member *m)
{
    OWNED_MEM char *key = mem_printf(CONTROL_MEMBERS "%s", m->name);

    etcd_put_json(t, key,
                  json_pack("{s:s, s:s, s:s, s:s, s:I}", "restUrl", m->rest_url, "agentsUrl", m->agents_url,
                            "version", m->version, "config", m->config, "schema", (json_int_t)m->schema),
                  0);
}

void control_put_alive(struct etcd_txn *t, const struct control_member *m)
{
    OWNED_MEM char *key = mem_printf(CONTROL_ALIVE "%s", m->name);
    json_t *problem = json_string(m->problem.text);

    etcd_put_json(t, key,
                  json_pack("{s:I, s:o}", "sequence", (json_int_t)m->sequence, "problem",
                            problem ? problem : json_string("see its log")),
                  m->lease);
}

static json_t *parse_value(const struct etcd_entry *entry)
{
    return entry && entry->value.n ? json_loadb((const char *)entry->value.p, entry->value.n, 0, NULL) : NULL;
}

static void parse_member(const struct etcd_result *all, const char *name, const json_t *o,
                         struct control_member *ret)
{
    OWNED_MEM char *key = mem_printf(CONTROL_ALIVE "%s", name);
    const struct etcd_entry *entry = etcd_find_entry(all, key);
    json_auto_t *alive = parse_value(entry);

    (void)snprintf(ret->name, sizeof(ret->name), "%s", name);
    COPY_TEXT(ret->rest_url, o, "restUrl");
    COPY_TEXT(ret->agents_url, o, "agentsUrl");
    COPY_TEXT(ret->version, o, "version");
    COPY_TEXT(ret->config, o, "config");
    COPY_TEXT(ret->problem.text, alive, "problem");
    ret->schema = etcd_get_number(o, "schema");
    ret->sequence = etcd_get_number(alive, "sequence");
    ret->lease = entry ? entry->lease : 0;
}

static err_t parse_entry(const struct etcd_result *all, const struct etcd_entry *entry, struct control *to,
                         struct why *reterr)
{
    size_t skipped = strlen(CONTROL_MEMBERS);
    json_auto_t *o = parse_value(entry);

    if (!json_is_object(o))
        return why(reterr, ERR_MALFORMED, "the key %.100s in etcd was not written by klammd", entry->key);
    if (strcmp(entry->key, CONTROL_HEAD) == 0) {
        to->head.modified = entry->modified;
        return parse_head(o, &to->head, reterr);
    }
    if (strcmp(entry->key, CONTROL_LEADER) == 0) {
        COPY_TEXT(to->leader, o, "name");
        to->leader_created = entry->created;
        to->leader_lease = entry->lease;
    } else if (strcmp(entry->key, CONTROL_SUCCESSOR) == 0) {
        COPY_TEXT(to->successor, o, "name");
    } else if (strncmp(entry->key, CONTROL_MEMBERS, skipped) == 0 && to->members_n < CONTROL_MEMBERS_MAX) {
        parse_member(all, entry->key + skipped, o, &to->members[to->members_n++]);
    }
    return ERR_OK;
}

err_t control_read(struct etcd *e, int64_t deadline_ms, struct control *ret, struct why *reterr)
{
    OWNED_ETCD_RESULT all = { 0 };
    err_t result = etcd_read(e, &(struct etcd_range){ .prefix = "control/" }, deadline_ms, &all, reterr);

    memset(ret, 0, sizeof(*ret));
    ret->revision = all.revision;
    for (size_t i = 0; !result && i < all.n; i++)
        result = parse_entry(&all, &all.entries[i], ret, reterr);
    return result;
}

const struct control_member *control_find_member(const struct control *c, const char *name)
{
    for (unsigned i = 0; i < c->members_n; i++)
        if (strcmp(c->members[i].name, name) == 0)
            return &c->members[i];
    return NULL;
}

const struct control_member *control_find_leader(const struct control *c)
{
    return *c->leader && c->head.fence == c->leader_created ? control_find_member(c, c->leader) : NULL;
}

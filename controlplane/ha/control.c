#include "controlplane/ha/control.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/json.h"

enum { LAYOUT_VERSION = 1 };

#define COPY_TEXT(to, o, member) copy_text(to, sizeof(to), o, member)

static void copy_text(char *to, size_t size, const json_t *o, const char *member)
{
    const char *text = json_string_value(json_object_get(o, member));

    (void)snprintf(to, size, "%s", text ? text : "");
}

bool control_has_name(const struct control_names *names, struct str name)
{
    for (const char *at = names->text, *end; (end = strchr(at, ' ')); at = end + 1)
        if (str_eq(name, str_make(at, (size_t)(end - at))))
            return true;
    return false;
}

void control_add_names(struct control_names *to, const char *text)
{
    for (size_t n; *text; text += n + (text[n] == ' ')) {
        n = strcspn(text, " ");
        if (!n || n > ETCD_NAME_MAX || control_has_name(to, str_make(text, n)))
            continue;
        while (strlen(to->text) + n + 2 > sizeof(to->text)) {
            const char *rest = strchr(to->text, ' ') + 1;

            memmove(to->text, rest, strlen(rest) + 1);
        }
        (void)snprintf(to->text + strlen(to->text), n + 2, "%.*s ", (int)n, text);
    }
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
    ret->generation = json_get_int_or(o, "generation", CONTROL_NO_GENERATION);
    ret->cluster = strtoull(json_get_text_or_empty(o, "cluster"), NULL, 16);
    ret->schema = etcd_get_number(o, "schema");
    ret->is_retired = json_is_true(json_object_get(o, "retired"));
    COPY_TEXT(ret->installation, o, "installation");
    COPY_TEXT(ret->config, o, "config");
    return ERR_OK;
}

void control_put_head(struct etcd_txn *t, const struct control_head *h)
{
    etcd_put_json(t, CONTROL_HEAD,
                  json_pack("{s:i, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:s, s:s, s:b, s:I, s:o}", "layout",
                            LAYOUT_VERSION, "dataset", (json_int_t)h->position.dataset, "sequence",
                            (json_int_t)h->position.sequence, "commit", (json_int_t)h->position.commit,
                            "logBytes", (json_int_t)h->log_bytes, "term", (json_int_t)h->term, "fence",
                            (json_int_t)h->fence, "schema", (json_int_t)h->schema, "installation",
                            h->installation, "config", h->config, "retired", h->is_retired, "generation",
                            (json_int_t)h->generation, "cluster",
                            json_sprintf("%llx", (unsigned long long)h->cluster)),
                  0);
}

void control_put_name(struct etcd_txn *t, const char *key, const char *name, int64_t lease)
{
    etcd_put_json(t, key, json_pack("{s:s}", "name", name), lease);
}

static json_t *encode_point(const struct replica_point *p)
{
    return json_pack("{s:I, s:I, s:I}", "generation", (json_int_t)p->generation, "term", (json_int_t)p->term,
                     "sequence", (json_int_t)p->sequence);
}

static struct replica_point parse_point(const json_t *o)
{
    return (struct replica_point){ etcd_get_number(o, "generation"), etcd_get_number(o, "term"), 0,
                                   etcd_get_number(o, "sequence") };
}

static json_t *encode_term(int64_t term, int64_t id, int64_t end)
{
    return json_pack("{s:I, s:I, s:I}", "term", (json_int_t)term, "id", (json_int_t)id, "end",
                     (json_int_t)end);
}

void control_put_terms(struct etcd_txn *t, const struct control *c, const struct control_head *next,
                       int64_t id, const struct replica_point *known)
{
    unsigned n = c->head.position.dataset == next->position.dataset ? c->terms_n : 0;
    json_t *terms = json_array();

    for (unsigned i = n == CONTROL_TERMS_MAX; i < n; i++)
        json_array_append_new(terms, encode_term(c->terms[i].term, c->terms[i].id,
                                                 i + 1 < n ? c->terms[i].end : next->position.sequence));
    json_array_append_new(terms, encode_term(next->term, id, 0));
    etcd_put_json(t, CONTROL_TERMS,
                  json_pack("{s:I, s:o, s:o}", "dataset", (json_int_t)next->position.dataset, "terms", terms,
                            "known", encode_point(known)),
                  0);
}

void control_put_removed(struct etcd_txn *t, const struct control_names *removed)
{
    etcd_put_json(t, CONTROL_REMOVED, json_pack("{s:s}", "ids", removed->text), 0);
}

void control_put_member(struct etcd_txn *t, const struct control_member *m, int64_t dataset)
{
    OWNED_MEM char *key = mem_printf(CONTROL_MEMBERS "%s", m->name);
    json_t *diverged = m->has_diverged ? encode_point(&m->point) : NULL;

    json_object_set_new(diverged, "from", json_integer(dataset));
    etcd_put_json(t, key,
                  json_pack("{s:s, s:s, s:s, s:s, s:I, s:s, s:I, s:o*}", "restUrl", m->rest_url, "agentsUrl",
                            m->agents_url, "version", m->version, "config", m->config, "schema",
                            (json_int_t)m->schema, "id", m->id, "backupMs", (json_int_t)m->backup_ms,
                            "diverged", diverged),
                  0);
}

void control_put_alive(struct etcd_txn *t, const struct control_member *m)
{
    OWNED_MEM char *key = mem_printf(CONTROL_ALIVE "%s", m->name);
    json_t *problem = json_string(m->problem.text), *o = encode_point(&m->point);

    json_object_update_new(o, json_pack("{s:o, s:s, s:I}", "problem",
                                        problem ? problem : json_string("see its log"), "unreachable",
                                        m->unreachable.text, "waitingAgents", (json_int_t)m->waiting_agents));
    etcd_put_json(t, key, o, m->lease);
}

static json_t *parse_value(const struct etcd_entry *entry)
{
    return entry && entry->value.n ? json_loadb((const char *)entry->value.p, entry->value.n, 0, NULL) : NULL;
}

static void parse_member(const struct etcd_result *all, const char *name, const json_t *o, int64_t dataset,
                         struct control_member *ret)
{
    OWNED_MEM char *key = mem_printf(CONTROL_ALIVE "%s", name);
    const struct etcd_entry *entry = etcd_find_entry(all, key);
    json_auto_t *alive = parse_value(entry);
    const json_t *diverged = json_object_get(o, "diverged");

    (void)snprintf(ret->name, sizeof(ret->name), "%s", name);
    COPY_TEXT(ret->rest_url, o, "restUrl");
    COPY_TEXT(ret->agents_url, o, "agentsUrl");
    COPY_TEXT(ret->version, o, "version");
    COPY_TEXT(ret->config, o, "config");
    COPY_TEXT(ret->problem.text, alive, "problem");
    ret->schema = etcd_get_number(o, "schema");
    COPY_TEXT(ret->id, o, "id");
    ret->backup_ms = etcd_get_number(o, "backupMs");
    ret->has_diverged = diverged && etcd_get_number(diverged, "from") == dataset;
    ret->point = parse_point(ret->has_diverged ? diverged : alive);
    ret->lease = entry ? entry->lease : 0;
    control_add_names(&ret->unreachable, json_get_text_or_empty(alive, "unreachable"));
    ret->waiting_agents = etcd_get_number(alive, "waitingAgents");
}

/* Release 0.3.0 leaves the key alone when it imports another dataset. */
static void parse_terms(const json_t *o, struct control *to)
{
    const json_t *terms = json_object_get(o, "terms");

    if (etcd_get_number(o, "dataset") != to->head.position.dataset)
        return;
    to->known = parse_point(json_object_get(o, "known"));
    while (to->terms_n < json_array_size(terms) && to->terms_n < CONTROL_TERMS_MAX) {
        const json_t *term = json_array_get(terms, to->terms_n);

        to->terms[to->terms_n++] =
            (struct control_term){ etcd_get_number(term, "term"), etcd_get_number(term, "id"),
                                   etcd_get_number(term, "end") };
    }
}

/* The head sorts before the keys that refer to it. */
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
    } else if (strcmp(entry->key, CONTROL_TERMS) == 0) {
        parse_terms(o, to);
    } else if (strcmp(entry->key, CONTROL_REMOVED) == 0) {
        control_add_names(&to->removed, json_get_text_or_empty(o, "ids"));
        to->removed_modified = entry->modified;
    } else if (strncmp(entry->key, CONTROL_MEMBERS, skipped) == 0 && to->members_n < CONTROL_MEMBERS_MAX) {
        parse_member(all, entry->key + skipped, o, to->head.position.dataset, &to->members[to->members_n++]);
    }
    return ERR_OK;
}

err_t control_read(struct etcd *e, int64_t deadline_ms, struct control *ret, struct why *reterr)
{
    OWNED_ETCD_RESULT all = { 0 };
    err_t result = etcd_read(e, &(struct etcd_range){ .prefix = "control/" }, deadline_ms, &all, reterr);

    memset(ret, 0, sizeof(*ret));
    ret->revision = all.revision;
    ret->cluster = all.cluster;
    ret->known.generation = CONTROL_NO_GENERATION;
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

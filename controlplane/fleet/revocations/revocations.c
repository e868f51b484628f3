#include "controlplane/fleet/revocations/revocations.h"

#include <openssl/sha.h>
#include <string.h>

#include "common/hex.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/network/listeners.h"
#include "controlplane/fleet/revocations/grants.h"
#include "controlplane/store/certificate.h"
#include "controlplane/store/copy.h"
#include "controlplane/store/event.h"
#include "controlplane/store/marks.h"

enum { HASH_BYTES = 8, GRANTS_PER_PAUSE_MS = 50 };

struct hash {
    char text[2 * HASH_BYTES + 1];
};

static struct hash hash_of(const char *name)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    struct hash h;

    SHA256((const uint8_t *)name, strlen(name), digest);
    hex_encode(digest, HASH_BYTES, h.text);
    return h;
}

static void set_number(json_t *o, const char *member, int64_t value)
{
    json_object_set_new(o, member, json_integer(value));
}

static json_t *stored(const struct revocations *r)
{
    return store_document(r->store, DOCUMENT_REVOCATIONS, "");
}

/* Until a restored store first writes the record, everything in it is from before the backup. */
static int64_t known(const struct revocations *r)
{
    const json_t *record = stored(r);

    return json_get_int(
        record, json_get_int(record, "generation") == store_generation(r->store) ? "known" : "sequence");
}

void revocations_done(struct revocations *r)
{
    json_decref(r->grants);
    json_decref(r->certificates);
    json_decref(r->copy);
}

/* --- changing the record --- */

struct change {
    struct revocations *r;
    int64_t sequence;
    json_t *record; /* NULL until something changes */
    bool is_news;   /* the agents need it */
};

static struct change change_begin(struct revocations *r, int64_t now_ms)
{
    int64_t last = json_get_int(stored(r), "sequence");

    return (struct change){ r, now_ms > last ? now_ms : last + 1, NULL, false };
}

static json_t *edit_quietly(struct change *c, const char *member)
{
    if (!c->record) {
        c->is_news = json_get_int(stored(c->r), "generation") != store_generation(c->r->store);
        c->record = stored(c->r) ? json_deep_copy(stored(c->r)) : json_object();
        set_number(c->record, "known", known(c->r));
        if (c->is_news)
            json_object_del(c->record, "until");
        set_number(c->record, "generation", store_generation(c->r->store));
    }
    if (!json_object_get(c->record, member))
        json_object_set_new(c->record, member, json_object());
    return json_object_get(c->record, member);
}

static json_t *edit(struct change *c, const char *member)
{
    json_t *ret = edit_quietly(c, member);

    c->is_news = true;
    return ret;
}

/* An entry that exists already moves to the end, where the newest ones are. */
static void add_revoked(struct change *c, const char *name)
{
    json_object_del(edit(c, "revoked"), name);
    set_number(edit(c, "revoked"), name, c->sequence);
}

/* In the open transaction. */
static void change_put(struct change *c)
{
    json_t *revoked = edit_quietly(c, "revoked");

    while (json_object_size(revoked) > REVOCATIONS_MAX) {
        void *oldest = json_object_iter(revoked);
        int64_t sequence = json_integer_value(json_object_iter_value(oldest));

        if (sequence > json_get_int(c->record, "dropped"))
            set_number(c->record, "dropped", sequence);
        json_object_del(revoked, json_object_iter_key(oldest));
    }
    set_number(c->record, "sequence", c->is_news ? c->sequence : json_get_int(c->record, "sequence"));
    if (c->is_news)
        agenda_mark_all(&store_marks(c->r->store)->nodes);
    store_put_document(c->r->store, DOCUMENT_REVOCATIONS, "", c->record);
    store_set_json(&c->r->copy, NULL);
}

/* --- grants --- */

struct census {
    struct change *change;
    json_t *names;
    size_t n;
};

static void count_grant(void *ctx, const struct grant *g)
{
    struct census *census = ctx;
    struct hash h;

    census->n++;
    if (json_object_get(census->names, g->name))
        return;
    json_object_set_new(census->names, g->name, json_true());
    h = hash_of(g->name);
    if (json_object_get(json_object_get(stored(census->change->r), "revoked"), h.text))
        json_object_del(edit(census->change, "revoked"), h.text); /* it was granted again */
}

static void add_name(void *names, const struct grant *g)
{
    json_object_set_new(names, g->name, json_true());
}

static void record_grants(struct change *c)
{
    struct census census = { c, c->r->grants, 0 };
    json_t *current, *value;
    const char *name;

    grants_each(c->r->store, count_grant, &census);
    if (census.n == json_object_size(census.names))
        return;
    current = json_object();
    grants_each(c->r->store, add_name, current);
    json_object_foreach (census.names, name, value)
        if (!json_object_get(current, name))
            add_revoked(c, hash_of(name).text);
    store_set_json(&c->r->grants, current);
}

/* --- client certificates --- */

/* Returns a new object that maps the hash of each CA's ARN to the ARN. */
static json_t *list_authorities(struct store *s)
{
    json_t *all = json_object(), *document;
    const char *id;

    json_object_foreach (store_documents(s, DOCUMENT_AUTHORITY), id, document)
        json_object_set_new(all, hash_of(id).text, json_string(id));
    return all;
}

/* The first call only learns which certificates were revoked before klammd started. */
static void record_certificates(struct change *c)
{
    json_t *authorities = list_authorities(c->r->store), *arn;
    bool is_first = !c->r->certificates;
    const char *hash;

    if (is_first)
        c->r->certificates = json_object();
    json_object_foreach (authorities, hash, arn) {
        json_t *serials = NULL;

        if (store_revoked_serials(c->r->store, json_string_value(arn), &serials))
            continue; /* a later call records them */
        for (size_t i = 0; i < json_array_size(serials); i++) {
            OWNED_MEM char *name =
                mem_printf("%s/%s", hash, json_string_value(json_array_get(serials, i)));

            if (!is_first && !json_object_get(c->r->certificates, name))
                add_revoked(c, name);
            json_object_set_new(c->r->certificates, name, json_true());
        }
        json_decref(serials);
    }
    json_decref(authorities);
}

/* --- the access settings of clusters --- */

static json_t *settings_of(const struct cluster *c)
{
    return json_pack(
        "{s:O*, s:O*, s:O*}", "encryptionInfo", json_object_get(c->spec, "encryptionInfo"),
        "clientAuthentication", json_object_get(c->spec, "clientAuthentication"),
        "connectivityInfo",
        cluster_get_spec(c)->connectivity);
}

/* The settings of an unfinished update are not recorded, since some brokers still lack its
 * listeners. */
bool revocations_lack_settings(const struct revocations *r, const struct cluster *c)
{
    const json_t *entry = json_object_get(json_object_get(stored(r), "clusters"), c->uuid);
    json_auto_t *settings = settings_of(c);

    return c->state != CLUSTER_UPDATING && !cluster_get_spec(c)->listeners_before &&
           !json_equal(settings, json_object_get(entry, "settings"));
}

static void record_cluster(struct change *c, const struct cluster *cluster)
{
    bool is_first = !json_object_get(json_object_get(stored(c->r), "clusters"), cluster->uuid);
    /* No backup has older settings of a new cluster, so the agents need not learn of it. */
    bool is_new = is_first && cluster->state == CLUSTER_CREATING;
    /* A backup of an older release has no entries, and any agent's entry is newer than its
     * settings. */
    json_int_t sequence = is_new || (is_first && store_is_fresh(c->r->store)) ? 0 : c->sequence;
    json_auto_t *settings = settings_of(cluster);

    json_object_set_new((is_new ? edit_quietly : edit)(c, "clusters"), cluster->uuid,
                        json_pack("{s:I, s:o}", "sequence", sequence, "settings", json_deep_copy(settings)));
}

static void record_clusters(struct change *c)
{
    const char *uuid;
    json_t *entry;

    list_each (node, store_clusters(c->r->store))
        if (revocations_lack_settings(c->r, list_item(node, struct cluster, node)))
            record_cluster(c, list_item(node, struct cluster, node));
    json_object_foreach (json_object_get(stored(c->r), "clusters"), uuid, entry)
        if (!store_cluster_by_uuid(c->r->store, str_of(uuid)))
            json_object_del(edit_quietly(c, "clusters"), uuid);
}

static int64_t grants_revision(const struct store *s)
{
    return store_access_revision(s) + store_documents_revision(s, DOCUMENT_AUTHORITY) +
           store_documents_revision(s, DOCUMENT_VPC_CONNECTION) +
           store_documents_revision(s, DOCUMENT_SCRAM_USERS);
}

/* Each comparison visits every grant, so with many grants a burst of changes shares one. */
static int64_t pause_left_ms(const struct revocations *r, int64_t now_ms)
{
    int64_t pause_ms = (int64_t)json_object_size(r->grants) / GRANTS_PER_PAUSE_MS;

    return now_ms < r->compared_ms || now_ms >= r->compared_ms + pause_ms
               ? 0
               : r->compared_ms + pause_ms - now_ms;
}

int64_t revocations_due_in_ms(const struct revocations *r, int64_t now_ms)
{
    return r->store_revision == grants_revision(r->store) ? 0 : pause_left_ms(r, now_ms) + 1;
}

err_t revocations_update(struct revocations *r, int64_t now_ms, struct why *reterr)
{
    struct change c = change_begin(r, now_ms);

    if (!r->grants)
        r->grants = json_object();
    if (r->store_revision != grants_revision(r->store) && !pause_left_ms(r, now_ms)) {
        record_grants(&c);
        r->store_revision = grants_revision(r->store);
        r->compared_ms = now_ms;
    }
    if (!r->certificates || r->authorities_revision != store_documents_revision(r->store, DOCUMENT_AUTHORITY))
        record_certificates(&c);
    r->authorities_revision = store_documents_revision(r->store, DOCUMENT_AUTHORITY);
    record_clusters(&c);
    if (!c.record)
        return ERR_OK;
    store_begin(r->store);
    change_put(&c);
    return store_commit(r->store, reterr);
}

/* --- after a restore --- */

void revocations_reopen(struct store *s, int64_t known, int64_t until)
{
    const json_t *old = store_document(s, DOCUMENT_REVOCATIONS, "");
    json_t *record;

    if (json_get_int(old, "sequence") == known)
        return;
    record = json_deep_copy(old);
    set_number(record, "generation", store_generation(s));
    set_number(record, "known", known);
    set_number(record, "until", until);
    store_put_document(s, DOCUMENT_REVOCATIONS, "", record);
}

bool revocations_are_missing(struct revocations *r, const json_t *copy)
{
    bool is_current = json_get_int(stored(r), "generation") == store_generation(r->store);
    int64_t until = is_current ? json_get_int_or(stored(r), "until", INT64_MAX) : INT64_MAX;

    return copy && json_get_int(copy, "generation") < store_generation(r->store) &&
           json_get_int(copy, "sequence") > known(r) && json_get_int(copy, "sequence") <= until;
}

struct repetition {
    const json_t *revoked;
    int64_t after;
    json_t *found; /* [kind, id, cluster ARN] of each grant to revoke */
};

static void find_revoked(void *ctx, const struct grant *g)
{
    struct repetition *x = ctx;

    if (json_get_int(x->revoked, hash_of(g->name).text) > x->after)
        json_array_append_new(
            x->found, json_pack("[iss]", (int)g->kind, g->id, g->cluster ? g->cluster->arn : ""));
}

static void repeat_grants(struct change *c, const json_t *theirs)
{
    struct store *s = c->r->store;
    struct repetition x = { json_object_get(theirs, "revoked"), known(c->r), json_array() };
    const char *hash;
    json_t *item;
    size_t i;

    grants_each(s, find_revoked, &x);
    json_array_foreach(x.found, i, item)
    {
        const struct grant g = {
            .kind = (enum grant_kind)json_integer_value(json_array_get(item, 0)),
            .id = json_string_value(json_array_get(item, 1)),
            .cluster = store_cluster(s, str_of(json_string_value(json_array_get(item, 2))))
        };

        grant_revoke(s, &g);
    }
    json_decref(x.found);
    /* A second restore needs these entries too. */
    json_object_foreach (json_object_get(theirs, "revoked"), hash, item)
        if (json_integer_value(item) > x.after)
            json_object_set(edit(c, "revoked"), hash, item);
    if (json_get_int(theirs, "dropped") > x.after)
        log_event(LOG_ERROR, "revocations_incomplete",
                  "reason=\"more than %d credentials were revoked after the backup, and the oldest "
                  "of them are valid again\"",
                  REVOCATIONS_MAX);
}

static void repeat_certificates(struct change *c, const json_t *theirs, int64_t now_ms)
{
    json_t *authorities = list_authorities(c->r->store), *sequence;
    const char *name;

    json_object_foreach (json_object_get(theirs, "revoked"), name, sequence) {
        size_t n = strcspn(name, "/");
        const char *authority = json_string_value(json_object_getn(authorities, name, n));
        OWNED_MEM char *arn = NULL;

        if (!name[n] || !authority || json_integer_value(sequence) <= known(c->r))
            continue;
        arn = mem_printf("%s/certificate%s", authority, name + n);
        log_event(LOG_WARN, "revoked_after_restore", "kind=certificate id=\"%s\"", arn);
        store_repeat_certificate_revocation(c->r->store, arn, authority, now_ms);
    }
    json_decref(authorities);
}

static void repeat_settings(struct change *c, struct cluster *cluster, json_t *theirs)
{
    const json_t *own = json_object_get(edit(c, "clusters"), cluster->uuid);
    const json_t *settings = json_object_get(theirs, "settings");
    json_t *current = settings_of(cluster);
    bool same = json_equal(current, settings);

    json_decref(current);
    if (json_get_int(theirs, "sequence") <= json_get_int(own, "sequence"))
        return;
    json_object_set(edit(c, "clusters"), cluster->uuid, theirs);
    if (same)
        return;
    store_set_spec(cluster, "encryptionInfo", json_deep_copy(json_object_get(settings, "encryptionInfo")));
    store_set_spec(cluster, "clientAuthentication",
                   json_deep_copy(json_object_get(settings, "clientAuthentication")));
    store_set_spec(cluster, SPEC_GROUP ".connectivityInfo",
                   json_deep_copy(json_object_get(settings, "connectivityInfo")));
    store_put_cluster(c->r->store, cluster);
    store_put_event(
        c->r->store, cluster->arn, "SECURITY_KEPT", json_deep_copy(settings),
        "The security and connectivity settings were changed after the backup that klammd was "
        "restored from. The cluster keeps the newer settings.");
}

static json_t *unseal(const struct revocations *r, const json_t *copy)
{
    const char *sealed = json_string_value(json_object_get(copy, "sealed"));
    OWNED_BUF text = { 0 };

    if (!sealed || seal_break(r->seal, REVOCATIONS_ID, sealed, &text))
        return NULL;
    return json_loadb((const char *)text.p, text.n, 0, NULL);
}

err_t revocations_repeat(struct revocations *r, const json_t *copy, int64_t now_ms,
                         struct why *reterr)
{
    struct change c = change_begin(r, now_ms);
    json_t *theirs = unseal(r, copy);

    /* Only the sealed numbers can be trusted. */
    if (!revocations_are_missing(r, theirs)) {
        log_event(LOG_WARN, "revocations_unreadable", "reason=\"an agent's copy is damaged\"");
        json_decref(theirs);
        return ERR_OK;
    }
    if (c.sequence <= json_get_int(theirs, "sequence"))
        c.sequence = json_get_int(theirs, "sequence") + 1;
    store_begin(r->store);
    repeat_grants(&c, theirs);
    repeat_certificates(&c, theirs, now_ms);
    list_each (node, store_clusters(r->store)) {
        struct cluster *cluster = list_item(node, struct cluster, node);

        repeat_settings(&c, cluster,
                        json_object_get(json_object_get(theirs, "clusters"), cluster->uuid));
    }
    (void)edit(&c, "revoked");
    marks_note_global_change(r->store); /* the truststores are rebuilt */
    set_number(c.record, "known", json_get_int(theirs, "sequence"));
    change_put(&c);
    json_decref(theirs);
    return store_commit(r->store, reterr);
}

/* --- the agents' copies --- */

int64_t revocations_held(const struct revocations *r, const json_t *copy)
{
    if (!copy)
        return -1;
    return json_get_int(copy, "generation") == store_generation(r->store) ? json_get_int(copy, "sequence")
                                                                          : 0;
}

/* Leaves out the clusters that still have the settings that they were created with. */
static char *print_for_agents(json_t *record)
{
    json_auto_t *copy = json_copy(record);
    json_t *clusters = json_object(), *entry;
    const char *uuid;

    json_object_foreach (json_object_get(record, "clusters"), uuid, entry)
        if (json_get_int(entry, "sequence"))
            json_object_set(clusters, uuid, entry);
    json_object_set_new(copy, "clusters", clusters);
    return json_dumps(copy, JSON_COMPACT);
}

json_t *revocations_copy(struct revocations *r, int64_t held)
{
    const json_t *record = stored(r);

    /* A record from the backup must not replace the agents' copies. */
    if (held < 0 || !record || held == json_get_int(record, "sequence") ||
        json_get_int(record, "generation") != store_generation(r->store))
        return NULL;
    if (!r->copy) {
        OWNED_MEM char *text = print_for_agents(stored(r));
        OWNED_MEM char *sealed = seal(r->seal, REVOCATIONS_ID, slice_make(text, strlen(text)));

        r->copy = json_pack("{s:O, s:O, s:s}", "generation", json_object_get(record, "generation"),
                            "sequence", json_object_get(record, "sequence"), "sealed", sealed);
    }
    return r->copy;
}

#include "controlplane/fleet/security/rotation.h"

#include "common/clock.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/security/identities.h"
#include "controlplane/fleet/security/node_keys.h"
#include "controlplane/fleet/security/shared_ca.h"
#include "controlplane/fleet/security/x509.h"
#include "controlplane/store/replica.h"
#include "controlplane/store/sober.h"

enum {
    AGAIN_MS = 1000,
    AGAIN_MS_MAX = 60000,
    RECONNECT_MS = 10000, /* an agent that was connected so recently is expected back */
};

/* {from: hash of the key that is being replaced, startedMs, reissuing, retireMs, force} */
static json_t *find_record(struct store *s)
{
    return store_document(s, DOCUMENT_CA_ROTATION, "");
}

/* Returns the record, unless it describes a rotation that the files have completed. */
static json_t *find_active_record(const struct ca *ca, struct store *s)
{
    char hash[X509_HASH_BYTES];

    x509_hash_key(X509_get0_pubkey(ca_current(ca)), hash);
    return json_has_text(find_record(s), "from", hash) ? find_record(s) : NULL;
}

static void update_record(struct store *s, json_t *members)
{
    json_t *record = json_copy(find_record(s));

    json_object_update_new(record, members);
    store_put_document(s, DOCUMENT_CA_ROTATION, "", record);
}

void rotation_request(const struct rotation *r, struct store *s, int64_t now_ms)
{
    char hash[X509_HASH_BYTES];

    if (find_active_record(r->ca, s))
        return;
    x509_hash_key(X509_get0_pubkey(ca_current(r->ca)), hash);
    store_put_document(s, DOCUMENT_CA_ROTATION, "",
                       json_pack("{s:s, s:I}", "from", hash, "startedMs", (json_int_t)now_ms));
}

void rotation_request_retirement(struct store *s, int64_t at_ms, bool force)
{
    if (find_record(s))
        update_record(s, json_pack("{s:I, s:b}", "retireMs", (json_int_t)at_ms, "force", force));
}

/* --- agents --- */

static void hash_name(const X509_NAME *name, char ret[X509_HASH_BYTES])
{
    const uint8_t *der = NULL;
    size_t n = 0;

    (void)X509_NAME_get0_der(name, &der, &n);
    x509_hash_bytes(der, n, ret);
}

static bool has_issuer(const json_t *agent, const X509 *ca)
{
    char hash[X509_HASH_BYTES];

    hash_name(X509_get_subject_name(ca), hash);
    return json_has_text(agent, "issuer", hash);
}

bool rotation_take_poll(struct rotation *r, const char *node, const json_t *poll, const X509 *certificate)
{
    const char *trusts = json_string_value(json_object_get(poll, "trusts"));
    char issuer[X509_HASH_BYTES];
    json_t *agent;
    bool is_news;

    if (!r->ca || !certificate)
        return false;
    hash_name(X509_get_issuer_name(certificate), issuer);
    agent = json_pack("{s:s, s:s*}", "issuer", issuer, "trusts",
                      trusts && strlen(trusts) < X509_HASH_BYTES ? trusts : NULL);
    is_news = !json_equal(agent, json_object_get(r->agents, node));
    json_object_set_new(r->agents, node, agent);
    return is_news && ca_next(r->ca);
}

void rotation_answer_poll(const struct rotation *r, const char *node, json_t *answer)
{
    const X509 *signer;

    if (!r->ca || !ca_has_key(r->ca) || (!ca_next(r->ca) && !ca_was_rotated(r->ca)))
        return;
    signer = ca_next_signs(r->ca) ? ca_next(r->ca) : ca_current(r->ca);
    json_object_set_new(answer, "trust",
                        json_pack("{s:s, s:b}", "bundle", ca_bundle(r->ca), "renew",
                                  !has_issuer(json_object_get(r->agents, node), signer)));
}

void rotation_forget_agent(struct rotation *r, const char *node)
{
    json_object_del(r->agents, node);
}

/* --- what is waited for --- */

static void add_wait(json_t *waits, const char *subject, const char *reason)
{
    json_array_append_new(waits, json_pack("{s:s, s:s}", "subject", subject, "reason", reason));
}

/* Returns why the node is not ready for the next state, or NULL. */
static const char *explain_node(const struct rotation *r, const struct node *n, const char *bundle_hash)
{
    const json_t *agent = json_object_get(r->agents, n->name);
    bool is_present = n->session || clock_mono_ms() - n->silent_since_ms < RECONNECT_MS;
    bool is_too_old = agent && !json_object_get(agent, "trusts");
    bool trusts = json_has_text(agent, "trusts", bundle_hash), reissuing = ca_next_signs(r->ca);

    if (n->removed_ms)
        return NULL;
    if (reissuing ? trusts && has_issuer(agent, ca_next(r->ca)) : trusts || !is_present || is_too_old)
        return NULL;
    if (!is_present || !agent)
        return "its agent is not connected; start the agent, or remove the node";
    if (is_too_old)
        return "its agent is too old to follow a CA rotation; upgrade the agent";
    return trusts ? "its agent has not switched to a certificate from the new CA yet"
                  : "its agent has not stored the new CA yet";
}

static bool uses_new_certificate(const struct rotation *r, const struct process *p)
{
    int64_t revision = identities_issuer_revision(r->ca, r->store, p);
    OWNED_MEM char *id = store_process_id(p);

    if (!revision || p->applied_revision >= revision)
        return true;
    if (p->files_revision < revision)
        return false;
    if (p->seen != SEEN_RUNNING && p->seen != SEEN_STARTING)
        return true;
    if (p->confirms)
        return false;
    if (!json_object_get(r->written, id))
        json_object_set_new(r->written, id, json_integer(clock_mono_ms()));
    return clock_mono_ms() - json_get_int(r->written, id) >= NODE_KEYS_RELOAD_MS;
}

static void add_broker_waits(const struct rotation *r, struct cluster *c, json_t *waits)
{
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        OWNED_MEM char *subject = NULL;

        if (p->wanted == WANTED_GONE || uses_new_certificate(r, p))
            continue;
        subject = mem_printf("broker %d of cluster %s", p->node_id, c->name);
        add_wait(waits, subject, "it has not confirmed its certificate from the new CA yet");
    }
}

static json_t *list_waits(const struct rotation *r)
{
    json_t *waits = json_array();
    char bundle_hash[X509_HASH_BYTES];

    if (store_trouble(r->store) || r->failure.text[0] || !ca_next(r->ca))
        add_wait(waits, "klammd",
                 store_trouble(r->store) ? store_trouble(r->store)
                 : r->failure.text[0]    ? r->failure.text
                                         : "it has not created the new CA yet");
    if (!ca_next(r->ca))
        return waits;
    x509_hash_bytes(ca_bundle(r->ca), strlen(ca_bundle(r->ca)), bundle_hash);
    list_each (node, store_nodes(r->store)) {
        const struct node *n = list_item(node, struct node, node);
        const char *reason = explain_node(r, n, bundle_hash);
        OWNED_MEM char *subject = reason ? mem_printf("node %s", n->name) : NULL;

        if (reason)
            add_wait(waits, subject, reason);
    }
    list_each (node, store_clusters(r->store)) {
        struct cluster *c = list_item(node, struct cluster, node);

        if (ca_next_signs(r->ca) && c->state != CLUSTER_DELETING)
            add_broker_waits(r, c, waits);
    }
    return waits;
}

static bool is_waiting(const struct rotation *r)
{
    json_t *waits = list_waits(r);
    bool ret = json_array_size(waits);

    json_decref(waits);
    return ret;
}

void rotation_describe(const struct rotation *r, struct rotation_status *ret)
{
    const json_t *record = find_active_record(r->ca, r->store);

    *ret = (struct rotation_status){ .started_ms = json_get_int(record, "startedMs"),
                                     .retire_ms = json_get_int(record, "retireMs") };
    if (!record && !ca_next(r->ca)) {
        ret->waits = json_array();
        return;
    }
    ret->waits = list_waits(r);
    if (!ca_next_signs(r->ca))
        ret->state = ROTATION_DISTRIBUTING;
    else
        ret->state = json_array_size(ret->waits) ? ROTATION_REISSUING : ROTATION_OVERLAP;
}

const char *rotation_state_name(enum rotation_state state)
{
    static const char *const names[] = { "NONE", "DISTRIBUTING", "REISSUING", "OVERLAP" };

    return names[state];
}

/* --- the steps --- */

/* Ends the long poll of every agent. */
static void notify_agents(struct store *s)
{
    int64_t revision = store_next_revision(s);

    list_each (node, store_nodes(s)) {
        struct node *n = list_item(node, struct node, node);

        if (n->removed_ms)
            continue;
        n->revision = revision;
        store_put_node(s, n);
    }
}

static void start_reissuing(struct rotation *r)
{
    struct why reason;

    json_object_clear(r->written);
    if (ca_sign_with_next(r->ca, &reason))
        log_event(LOG_ERROR, "certificate_not_renewed", "reason=\"%s\"", reason.text);
}

/* Takes one step in the open transaction. Returns whether it did. */
static bool take_step(struct rotation *r)
{
    const json_t *record = find_active_record(r->ca, r->store);
    int64_t retire_ms = json_get_int(record, "retireMs");
    bool is_due = retire_ms && retire_ms <= sober_now_ms(r->store);
    bool is_forced = is_due && json_is_true(json_object_get(record, "force"));

    if (!record && ca_next(r->ca)) { /* the database is older than the files */
        rotation_request(r, r->store, clock_wall_ms());
    } else if (!record) {
        if (!find_record(r->store))
            return false;
        store_put_document(r->store, DOCUMENT_CA_ROTATION, "", NULL);
        log_event(LOG_INFO, "ca_rotation", "state=NONE message=\"the old CA is retired\"");
    } else if (!ca_next(r->ca)) {
        if (ca_create_next(r->ca, &r->failure))
            return false;
        log_event(LOG_INFO, "ca_rotation", "state=DISTRIBUTING");
    } else if (!ca_next_signs(r->ca)) {
        if (!is_forced && is_waiting(r))
            return false;
        update_record(r->store, json_pack("{s:b}", "reissuing", 1));
        start_reissuing(r);
        log_event(LOG_INFO, "ca_rotation", "state=REISSUING");
    } else if (!is_due || (!is_forced && is_waiting(r)) || ca_retire_current(r->ca, &r->failure)) {
        return false;
    }
    return true;
}

err_t rotation_look(struct rotation *r, int64_t *ret_again_ms, struct why *reterr)
{
    bool was_failing = r->failure.text[0], has_stepped = true;
    int64_t left_ms;
    err_t e = ERR_OK;

    *ret_again_ms = 0;
    r->failure.text[0] = '\0';
    if (!r->ca || (!find_record(r->store) && !ca_next(r->ca)))
        return ERR_OK;
    while (!e && has_stepped) {
        store_begin(r->store);
        has_stepped = take_step(r);
        if (has_stepped || !r->has_notified) /* a restart may have interrupted what the agents were doing */
            notify_agents(r->store);
        r->has_notified = true;
        if (has_stepped && store_is_replica(r->store))
            e = shared_ca_put(r->store, r->ca, reterr);
        if (!e)
            e = store_commit(r->store, reterr);
    }
    if (r->failure.text[0] && !was_failing)
        log_event(LOG_ERROR, "ca_rotation_failing", "reason=\"%s\"", r->failure.text);
    if (e || !find_record(r->store))
        return e;
    left_ms = json_get_int(find_record(r->store), "retireMs") - sober_now_ms(r->store);
    if (r->failure.text[0] || !ca_next_signs(r->ca) || is_waiting(r))
        *ret_again_ms = AGAIN_MS;
    else
        *ret_again_ms = left_ms > 0 && left_ms < AGAIN_MS_MAX ? left_ms : AGAIN_MS_MAX;
    return ERR_OK;
}

void rotation_init(struct rotation *r, struct ca *ca, struct store *s)
{
    *r = (struct rotation){ .ca = ca, .store = s, .agents = json_object(), .written = json_object() };
    if (ca && ca_has_key(ca) && ca_next(ca) && !ca_next_signs(ca) &&
        json_is_true(json_object_get(find_active_record(ca, s), "reissuing")))
        start_reissuing(r);
}

void rotation_done(struct rotation *r)
{
    json_decref(r->agents);
    json_decref(r->written);
    r->agents = r->written = NULL;
}

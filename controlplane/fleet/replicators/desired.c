#include "controlplane/fleet/replicators/desired.h"

#include "common/json.h"
#include "common/tls/store_cipher.h"
#include "controlplane/fleet/replicators/client.h"
#include "controlplane/fleet/replicators/handover.h"

enum { CLOCK_TOLERANCE_MS = 60000 };

struct builder {
    const struct role_use *use;
    const uint8_t *seal_key;
    const struct replicator *replicator;
    const char *role_id;
    json_t *session; /* {roleId, issuedMs, sealed}; NULL until a side needs it */
};

/* Returns the keys as a new object, or NULL if the session must be replaced. */
static json_t *open_session(const struct builder *b, const json_t *session)
{
    int64_t age_ms = b->use->now_ms - json_integer_value(json_object_get(session, "issuedMs"));
    SECRET_BUF text = { 0 };

    if (age_ms < -CLOCK_TOLERANCE_MS || age_ms >= DESIRED_SESSION_RENEWAL_MS ||
        strcmp(json_get_text_or_empty(session, "roleId"), b->role_id) != 0 ||
        seal_break(b->seal_key, b->use->owner_arn, json_get_text_or_empty(session, "sealed"), &text))
        return NULL;
    return json_loads(buf_text(&text), 0, NULL);
}

static json_t *seal_session(const struct builder *b, const json_t *keys)
{
    OWNED_MEM char *text = json_dumps(keys, JSON_COMPACT);
    OWNED_MEM char *sealed = seal(b->seal_key, b->use->owner_arn, slice_make(text, strlen(text)));

    return json_pack("{s:s, s:I, s:s}", "roleId", b->role_id, "issuedMs", (json_int_t)b->use->now_ms,
                     "sealed", sealed);
}

static err_t add_session(struct builder *b, json_t *side, struct why *reterr)
{
    json_t *keys;

    if (!b->session)
        b->session =
            json_incref(json_object_get(json_object_get(b->replicator->owner.fleet, "desired"), "session"));
    keys = open_session(b, b->session);
    if (!keys) {
        err_t e =
            b->use->functions->start_session(b->use, b->use->now_ms + DESIRED_SESSION_MS, &keys, reterr);

        if (e)
            return e;
        store_set_json(&b->session, seal_session(b, keys));
    }
    json_object_update_new(json_object_get(side, "sasl"), keys);
    return ERR_OK;
}

static json_t *build_settings(const struct replicator *r)
{
    static const char *const members[] = { "targetCompressionType", "topicReplication",
                                           "consumerGroupReplication", "keepSourceCompression", "wayBack",
                                           "copyEarlyRecords" };
    json_t *spec = json_pack("{s:s, s:s, s:o}", "id", r->owner.id, "name", r->owner.name, "resolutions",
                             json_deep_copy(r->resolutions));

    for (size_t i = 0; i < ARRAY_LEN(members); i++)
        json_object_set_new(spec, members[i], json_deep_copy(json_object_get(r->flow, members[i])));
    if (r->owner.state != OWNER_CREATING)
        json_object_set_new(spec, "expectsState", json_true());
    handover_add_requests(r, spec);
    return spec;
}

static void add_sides(struct builder *b, const char *ca_pem, struct desired *d)
{
    OWNED_BUF routes = { 0 };

    for (enum replicator_side i = 0; i < REPLICATOR_SIDES && !d->trouble.code; i++) {
        json_t *side = client_build(b->use, ca_pem, store_replicator_side(b->replicator, i), &routes,
                                    &d->trouble);

        if (client_needs_session(side) && add_session(b, side, &d->trouble.why))
            d->trouble.code = TROUBLE_ROLE;
        json_object_set_new(d->spec, i == REPLICATOR_SOURCE ? "source" : "target", side);
    }
    if (routes.n)
        d->routes = mem_strdup(buf_text(&routes));
}

void desired_build(struct desired *d, const struct role_use *u, const uint8_t seal_key[SEAL_KEY_BYTES],
                   const char *ca_pem, const struct replicator *r)
{
    struct builder b = { .use = u, .seal_key = seal_key, .replicator = r };

    if (u->functions->assume(u, &b.role_id, &d->trouble.why)) {
        d->trouble.code = TROUBLE_ROLE;
        return;
    }
    d->spec = build_settings(r);
    add_sides(&b, ca_pem, d);
    if (d->trouble.code)
        store_set_json(&d->spec, NULL);
    d->session = b.session;
}

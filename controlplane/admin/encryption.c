/* klamm's own calls that show and enable the encryption of a cluster's volumes
 * (docs/reference/klamm-api.md). */
#include "controlplane/msk/encryption.h"

#include <string.h>

#include "controlplane/admin/admin_handlers.h"
#include "controlplane/fleet/encryption/key_wrap.h"
#include "controlplane/fleet/encryption/status.h"
#include "controlplane/fleet/objects/claims.h"
#include "controlplane/msk/update.h"

static json_t *describe_volume(const struct process *p)
{
    static const char *const states[] = { "UNKNOWN", "NOT_ENCRYPTED", "ENCRYPTED" };
    const struct seen_encryption *seen = encryption_of_process(p);
    json_t *o = json_pack("{s:s, s:i, s:s, s:s, s:b, s:s*}", "process", store_process_kind_name(p->kind),
                          "id", p->node_id, "node", p->host, "state", states[seen->state], "locked",
                          seen->locked, "reason", encryption_explain_process(p));

    if (seen->total_bytes) {
        json_object_set_new(o, "copiedBytes", json_integer(seen->copied_bytes));
        json_object_set_new(o, "totalBytes", json_integer(seen->total_bytes));
    }
    return o;
}

static const char *name_state(const struct cluster *cluster)
{
    struct encryption_counts n = encryption_count(cluster);

    if (n.unencrypted)
        return n.encrypted ? "PARTLY_ENCRYPTED" : "NOT_ENCRYPTED";
    return n.unknown || !n.all ? "UNKNOWN" : "ENCRYPTED";
}

void rest_klamm_describe_encryption(struct call *c)
{
    const struct cluster *cluster = call_cluster(c);
    OWNED_MEM char *summary = cluster ? encryption_summarize(cluster) : NULL;
    struct encryption_problem problem;
    json_t *volumes;

    if (!cluster)
        return;
    volumes = json_array();
    list_each (node, &cluster->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (p->wanted != WANTED_GONE)
            json_array_append_new(volumes, describe_volume(p));
    }
    c->answer = json_pack("{s:s, s:s, s:s, s:o}", "clusterArn", cluster->arn, "state", name_state(cluster),
                          "summary", summary, "volumes", volumes);
    if (*data_keys_kms_key(cluster) && data_keys_are_in_use(c->store, cluster))
        json_object_set_new(c->answer, "kmsKeyArn", json_string(data_keys_kms_key(cluster)));
    if (encryption_find_problem(c->store, cluster, c->now_ms, &problem))
        json_object_set_new(c->answer, "problem",
                            json_pack("{s:s, s:s}", "code", problem.code, "message", problem.message));
}

/* Each node is named once. */
static void check_nodes(struct call *c, const struct cluster *cluster)
{
    json_auto_t *checked = json_object();
    struct why reason;

    list_each (node, &cluster->processes) {
        const struct process *p = list_item(node, struct process, node);
        enum encryption_state state = encryption_of_process(p)->state;

        if (state == ENCRYPTED_YES || json_object_get(checked, p->host))
            continue;
        if (encryption_check_node(c->store, p->host, &reason))
            call_bad(c, "clusterArn", "The cluster can't be encrypted, because %s.", reason.text);
        else if (state == ENCRYPTED_UNKNOWN)
            call_bad(c, "clusterArn", "The state of the volume of %s %d on node %s is unknown: %s.",
                     store_process_kind_name(p->kind), p->node_id, p->host, encryption_explain_process(p));
        else
            continue;
        json_object_set_new(checked, p->host, json_true());
    }
}

/* A key that the cluster names or uses cannot be replaced: Terraform would recreate the cluster, and a
 * disabled key could be bypassed. Returns NULL if the call is refused. */
static const char *choose_key(struct call *c, const struct cluster *cluster)
{
    const json_t *member = json_object_get(c->body, "kmsKeyId");
    const char *given = json_string_value(member), *current = data_keys_kms_key(cluster), *arn;
    bool in_use = data_keys_are_in_use(c->store, cluster);
    bool deleted = key_wrap_state(c->store, current, c->now_ms) == WRAPPING_DELETED;
    bool fixed = *current && (in_use || (*data_keys_named_kms_key(cluster) && !deleted));

    if (member && (!given || !*given))
        call_bad(c, "kmsKeyId", "kmsKeyId: must be the ID, ARN or alias of a KMS key.");
    if (call_refused(c))
        return NULL;
    arn = encryption_check_key(c, "kmsKeyId", given ? given : *current ? current : NULL);
    if (arn && fixed && strcmp(arn, current) != 0)
        call_bad(c, "kmsKeyId", "kmsKeyId: the cluster's KMS key is %s, and it can't be changed.", current);
    return call_refused(c) ? NULL : arn;
}

static json_t *list_unencrypted(const struct cluster *cluster, enum process_kind kind)
{
    json_t *ids = json_array();

    list_each (node, &cluster->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (p->kind == kind && encryption_of_process(p)->state != ENCRYPTED_YES)
            json_array_append_new(ids, json_integer(p->node_id));
    }
    return ids;
}

void rest_klamm_encrypt_cluster(struct call *c)
{
    struct cluster *cluster = update_cluster(c, false);
    struct encryption_counts n;
    struct operation *o;
    const char *key;

    if (!cluster || call_refused(c))
        return;
    n = encryption_count(cluster);
    if (n.encrypted == n.all && json_object_get(cluster->spec, SPEC_VOLUME_KMS_KEY))
        call_bad(c, "clusterArn", "All volumes of the cluster are already encrypted.");
    if (claims_find(c->store, cluster->uuid) && !json_object_get(claims_find(c->store, cluster->uuid), "key"))
        call_bad(c, "clusterArn",
                 "The cluster can't be encrypted, because its records in the object store would stay "
                 "unencrypted. Copy its topics to a new, encrypted cluster.");
    check_nodes(c, cluster);
    key = choose_key(c, cluster);
    if (!key)
        return;
    o = update_begin(c, cluster, "UPDATE_ENCRYPTION");
    store_set_spec(cluster, SPEC_VOLUME_KMS_KEY, json_string(key));
    json_object_set_new(o->target, "encryptionInfo",
                        json_pack("{s:{s:s}}", "encryptionAtRest", "dataVolumeKMSKeyId", key));
    update_touch(c, o, "restart", list_unencrypted(cluster, PROCESS_BROKER), false);
    json_object_set_new(o->plan, "controllers", list_unencrypted(cluster, PROCESS_CONTROLLER));
    json_object_set_new(o->plan, "encrypt", json_true());
    update_answer(c, cluster, o);
}

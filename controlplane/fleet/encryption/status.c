#include "controlplane/fleet/encryption/status.h"

#include <stdio.h>
#include <string.h>

#include "controlplane/fleet/encryption/key_wrap.h"

enum encryption_mode encryption_mode_of(struct store *s, const struct config *config, const struct cluster *c)
{
    if (config->encryption_at_rest == CONFIG_ENCRYPTION_REQUIRED)
        return ENCRYPTION_REQUIRED;
    /* The spec lacks the key if the cluster was converted after the backup that klammd was restored from. */
    return json_object_get(c->spec, SPEC_VOLUME_KMS_KEY) || data_keys_are_in_use(s, c) ? ENCRYPTION_WANTED
                                                                                       : ENCRYPTION_NONE;
}

static bool has_report(const struct process *p)
{
    return p->host && strcmp(p->encryption.host, p->host) == 0;
}

const struct seen_encryption *encryption_of_process(const struct process *p)
{
    static const struct seen_encryption unknown;

    return has_report(p) ? &p->encryption.seen : &unknown;
}

const char *encryption_explain_process(const struct process *p)
{
    const struct seen_encryption *seen = encryption_of_process(p);

    if (seen->state == ENCRYPTED_YES)
        return NULL;
    if (*seen->reason)
        return seen->reason;
    if (seen->state == ENCRYPTED_NO)
        return "it was created without encryption";
    if (!has_report(p))
        return "the node's agent has not reported it";
    return p->seen == SEEN_RUNNING ? "the node's agent is too old to report encryption"
                                   : "the node's agent has not reported a volume";
}

void encryption_of_node(struct store *s, const char *name, struct node_encryption *ret)
{
    (void)node_encryption_decode(store_document(s, DOCUMENT_NODE_ENCRYPTION, name), ret, NULL);
}

bool encryption_node_has_reported(struct store *s, const struct node *n)
{
    return n->report || store_document(s, DOCUMENT_NODE_ENCRYPTION, n->name);
}

void encryption_put_node(struct key_store *k, const char *name, const struct node_encryption *facts)
{
    struct node_encryption old;
    json_t *document;

    encryption_of_node(k->store, name, &old);
    if (old.supported == facts->supported && strcmp(old.reason, facts->reason) == 0)
        return;
    document = json_object();
    node_encryption_encode(facts, document);
    key_store_begin(k);
    store_put_document(k->store, DOCUMENT_NODE_ENCRYPTION, name, document);
}

err_t encryption_check_node(struct store *s, const char *name, struct why *reterr)
{
    struct node_encryption facts;

    encryption_of_node(s, name, &facts);
    if (facts.supported == ENCRYPTED_UNKNOWN)
        return why(reterr, ERR_UNSUPPORTED,
                   "the agent of node %s is too old to encrypt volumes, or has never connected", name);
    if (facts.supported == ENCRYPTED_NO)
        return why(reterr, ERR_UNSUPPORTED, "node %s cannot encrypt volumes: %s", name, facts.reason);
    return ERR_OK;
}

const char *encryption_closed_reason(struct store *s, const struct config *config, const char *name)
{
    if (config->encryption_at_rest != CONFIG_ENCRYPTION_REQUIRED || !encryption_check_node(s, name, NULL))
        return NULL;
    return "unable to encrypt volumes, which klammd.yaml requires";
}

err_t encryption_check_new_volumes(struct store *s, const struct config *config, const struct cluster *c,
                                   int64_t now_ms, struct why *reterr)
{
    static const char *const states[] = { [WRAPPING_DISABLED] = "is disabled",
                                          [WRAPPING_PENDING_DELETION] = "is pending deletion",
                                          [WRAPPING_DELETED] = "was deleted" };
    enum wrapping_state state = key_wrap_state(s, data_keys_kms_key(c), now_ms);

    if (state == WRAPPING_ENABLED || encryption_mode_of(s, config, c) == ENCRYPTION_NONE)
        return ERR_OK;
    return why(reterr, ERR_CONFLICT, "cluster %s cannot get new volumes, because its KMS key %s %s", c->name,
               data_keys_kms_key(c), states[state]);
}

struct encryption_counts encryption_count(const struct cluster *c)
{
    struct encryption_counts n = { 0 };

    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        enum encryption_state state = encryption_of_process(p)->state;

        if (p->wanted == WANTED_GONE)
            continue;
        n.all++;
        n.encrypted += state == ENCRYPTED_YES;
        n.unencrypted += state == ENCRYPTED_NO;
        n.unknown += state == ENCRYPTED_UNKNOWN;
    }
    return n;
}

char *encryption_summarize(const struct cluster *c)
{
    struct encryption_counts n = encryption_count(c);
    const char *verb = n.unencrypted == 1 ? "is" : "are";

    if (!n.all)
        return mem_strdup("the cluster has no volumes");
    if (n.encrypted == n.all)
        return mem_printf("all %u volumes are encrypted", n.all);
    if (!n.unencrypted)
        return mem_printf("it is unknown whether %u of %u volumes are encrypted", n.unknown, n.all);
    if (!n.unknown)
        return mem_printf("%u of %u volumes %s not encrypted", n.unencrypted, n.all, verb);
    return mem_printf("%u of %u volumes %s not encrypted, and the state of %u more is unknown", n.unencrypted,
                      n.all, verb, n.unknown);
}

/* --- problems --- */

static const struct process *find_waiting(const struct cluster *c, unsigned *ret_n)
{
    const struct process *first = NULL;

    *ret_n = 0;
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        const struct seen_encryption *seen = encryption_of_process(p);

        if (p->wanted == WANTED_GONE || (!seen->needs_key && !seen->locked))
            continue;
        first = first ? first : p;
        ++*ret_n;
    }
    return first;
}

static void describe_kms_problem(const char *kms_key, enum wrapping_state state, unsigned waiting,
                                 struct encryption_problem *ret)
{
    static const struct {
        const char *code, *state, *remedy;
    } texts[] = {
        [WRAPPING_DISABLED] = { "KmsKeyDisabled", "is disabled",
                                "To resume, enable the key with `aws kms enable-key`." },
        [WRAPPING_PENDING_DELETION] = { "KmsKeyPendingDeletion", "is pending deletion",
                                        "To keep the data, run `aws kms cancel-key-deletion` and `aws kms "
                                        "enable-key`." },
        [WRAPPING_DELETED] = { "KmsKeyDeleted", "was deleted",
                               "This is permanent. Copy the data to another cluster while its brokers are "
                               "still running." },
    };
    const struct process *p = ret->waiting;
    OWNED_MEM char *effect =
        p ? mem_printf("%u volume%s waiting for a key, including that of %s %d on node %s.", waiting,
                       waiting == 1 ? " is" : "s are", store_process_kind_name(p->kind), p->node_id, p->host)
          : mem_strdup("An unlocked volume remains usable until its node reboots.");

    ret->code = texts[state].code;
    ret->permanent = state == WRAPPING_DELETED;
    (void)snprintf(ret->message, sizeof(ret->message),
                   "The KMS key %s %s, so volumes cannot be unlocked or created. %s %s", kms_key,
                   texts[state].state, effect, texts[state].remedy);
}

static bool find_missing_key(struct store *s, const struct cluster *c, struct encryption_problem *ret)
{
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        const struct seen_encryption *seen = encryption_of_process(p);
        const struct node *n = store_node(s, str_of(p->host));
        OWNED_MEM char *id = NULL;

        if (p->wanted == WANTED_GONE || !*seen->key_id || (n && n->removed_ms))
            continue;
        id = store_process_id(p);
        if (json_object_get(data_keys_find(s, &(struct volume_name){ id, p->host }, seen->key_id), "wrapped"))
            continue;
        ret->code = "DataKeyMissing";
        ret->waiting = seen->needs_key || seen->locked ? p : NULL;
        (void)snprintf(ret->message, sizeof(ret->message),
                       "klammd does not have the data key of %s %d on node %s, so the volume cannot be "
                       "unlocked%s. Restore a newer backup of klammd, or move the data to other volumes.",
                       store_process_kind_name(p->kind), p->node_id, p->host,
                       ret->waiting ? "" : " after the node reboots");
        return true;
    }
    return false;
}

bool encryption_find_problem(struct store *s, const struct cluster *c, int64_t now_ms,
                             struct encryption_problem *ret)
{
    const char *kms_key = data_keys_kms_key(c);
    enum wrapping_state state = key_wrap_state(s, kms_key, now_ms);
    unsigned waiting;

    if (c->state == CLUSTER_DELETING)
        return false;
    *ret = (struct encryption_problem){ .waiting = find_waiting(c, &waiting) };
    if (state == WRAPPING_ENABLED || (!waiting && !data_keys_are_in_use(s, c)))
        return find_missing_key(s, c, ret);
    describe_kms_problem(kms_key, state, waiting, ret);
    return true;
}

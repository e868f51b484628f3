#include "controlplane/fleet/capacity/throughput.h"

err_t capacity_store_throughput(struct store *s, const struct node *n, const struct throughput *t,
                                bool *ret_changed, struct why *reterr)
{
    const json_t *before = store_document(s, DOCUMENT_NODE_THROUGHPUT, n->name);
    json_t *document = t->known ? json_object() : NULL;

    throughput_encode(t, document);
    if (document ? json_equal(document, before) : !before) {
        json_decref(document);
        return ERR_OK;
    }
    *ret_changed = true;
    store_begin(s);
    if (document)
        store_put_document(s, DOCUMENT_NODE_THROUGHPUT, n->name, document);
    else
        store_put_document(s, DOCUMENT_NODE_THROUGHPUT, n->name, NULL);
    return store_commit(s, reterr);
}

int64_t capacity_offered_throughput(struct store *s, const struct node *n, const char **ret_reason)
{
    const json_t *document = store_document(s, DOCUMENT_NODE_THROUGHPUT, n->name);
    int64_t mib = throughput_decode(document).mib;

    *ret_reason = mib ? json_string_value(json_object_get(json_object_get(document, "throughput"), "problem"))
                      : "its agent has no --storage-throughput-mib option";
    return *ret_reason ? 0 : mib;
}

err_t capacity_can_limit_brokers(const struct cluster *c, struct why *reterr)
{
    list_each(node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (p->throughput.problem[0])
            return why(reterr, ERR_UNSUPPORTED,
                       "the throughput of broker %d on node %s cannot be limited: %s.", p->node_id, p->host,
                       p->throughput.problem);
    }
    return ERR_OK;
}

enum throughput_state capacity_throughput_state(const struct process *p, bool connected,
                                                const char **ret_reason)
{
    int64_t wanted = cluster_get_spec(p->cluster)->throughput_mib;
    const struct throughput *t = &p->throughput;

    *ret_reason = NULL;
    if (p->kind != PROCESS_BROKER || (!wanted && !t->mib))
        return THROUGHPUT_OFF;
    if (!connected || (!t->known && p->seen != SEEN_RUNNING)) {
        *ret_reason = connected ? "the broker is not running" : "the node's agent is disconnected";
        return THROUGHPUT_UNKNOWN;
    }
    if (!t->known)
        *ret_reason = "the node's agent does not report a limit; upgrade klamm-agent";
    else if (t->mib != wanted)
        *ret_reason = t->problem[0] ? t->problem : "the agent has not applied the current setting yet";
    if (*ret_reason)
        return THROUGHPUT_NOT_ENFORCED;
    if (!t->partial)
        return THROUGHPUT_ENFORCED;
    *ret_reason = "background writes are not limited; that requires cgroup version 2 and ext4, XFS or F2FS";
    return THROUGHPUT_PARTIAL;
}

#include "controlplane/msk/logging.h"

#include "api/objects/remedy.h"
#include "controlplane/aws/logs/logs.h"
#include "controlplane/call/allow.h"
#include "controlplane/logs/bucket.h"
#include "controlplane/logs/group.h"

enum { BUCKET_TEST_MS = 8000 };

static bool runs_broker_of(const struct node *n, struct cluster *cluster)
{
    list_each(link, &cluster->processes) {
        const struct process *p = list_item(link, struct process, node);

        if (p->kind == PROCESS_BROKER && strcmp(p->host, n->name) == 0)
            return true;
    }
    return false;
}

/* A new cluster can be placed on any node. */
static const struct node *find_old_agent(struct store *s, struct cluster *cluster)
{
    list_each(link, store_nodes(s)) {
        const struct node *n = list_item(link, struct node, node);

        if (!n->removed_ms && n->heard && !n->sends_logs && (!cluster || runs_broker_of(n, cluster)))
            return n;
    }
    return NULL;
}

static void check_agents(struct call *c, struct cluster *cluster)
{
    const struct node *old = find_old_agent(c->store, cluster);

    if (old)
        call_bad(c, "loggingInfo",
                 "loggingInfo: the agent of node %s is too old to deliver logs. Upgrade klamm-agent there.",
                 old->name);
}

static void check_group(struct call *c, const json_t *spec, struct cluster *cluster)
{
    const char *name = log_group_of_spec(spec), *current = cluster ? log_group_of_spec(cluster->spec) : NULL;
    struct deed deed = { .action = "logs:CreateLogDelivery" };
    const json_t *group;

    if (!name || call_refused(c) || (current && strcmp(current, name) == 0))
        return;
    group = log_group_find(c->store, c->config, name);
    deed.resource = arena_printf(c->arena, "%s:log-stream:", logs_group_arn(c, name));
    deed.tags = json_object_get(group, "tags");
    if (!allow(c, &deed))
        return;
    if (!group)
        call_bad(c, "loggingInfo", "loggingInfo: the log group '%s' does not exist. Create it first.", name);
    else
        check_agents(c, cluster);
}

static void test_bucket(struct call *c, struct log_bucket b)
{
    const struct object_check_result *result = c->object_checked;
    OWNED_MEM char *key = log_bucket_make_test_key(c->config, b);
    bool is_transient = result && (result->error == ERR_TIMEOUT || result->error == ERR_BUSY);

    if (!result) {
        c->object_check = (struct object_check_request){ arena_text(c->arena, str_of(b.name)),
                                                         arena_text(c->arena, str_of(key)), BUCKET_TEST_MS };
        call_refuse(c, 503, "ServiceUnavailableException", "loggingInfo", "The bucket has not been tested.");
    } else if (result->error) {
        call_refuse(c, is_transient ? 503 : 400,
                    is_transient ? "ServiceUnavailableException" : "BadRequestException", "loggingInfo",
                    "loggingInfo.brokerLogs.s3: klammd cannot write to the bucket '%s': %s. %s", b.name,
                    result->reason.text, object_find_remedy(result->reason.text));
    }
}

static void check_bucket(struct call *c, const json_t *spec, struct cluster *cluster)
{
    struct log_bucket b = log_bucket_of_spec(spec), old = log_bucket_of_spec(cluster ? cluster->spec : NULL);
    struct deed deed = { .action = "logs:CreateLogDelivery" };
    struct why reason;

    if (!b.name || call_refused(c))
        return;
    if (old.name && strcmp(old.name, b.name) == 0 && strcmp(old.prefix, b.prefix) == 0)
        return;
    deed.resource = arena_printf(c->arena, "arn:aws:s3:::%s/%sAWSLogs/", b.name, b.prefix);
    if (!allow(c, &deed))
        return;
    if (log_bucket_check(c->config, b, &reason))
        call_bad(c, "loggingInfo", "loggingInfo.brokerLogs.s3: %s.", reason.text);
    else
        check_agents(c, cluster);
    if (!call_refused(c))
        test_bucket(c, b);
}

void logging_check_destination(struct call *c, const json_t *spec, struct cluster *cluster)
{
    check_group(c, spec, cluster);
    check_bucket(c, spec, cluster);
}

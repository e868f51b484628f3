#include "controlplane/msk/logging.h"

#include "api/objects/remedy.h"
#include "controlplane/aws/logs/logs.h"
#include "controlplane/call/allow.h"
#include "controlplane/logs/bucket.h"
#include "controlplane/logs/group.h"
#include "controlplane/spec/validate_logs.h"

enum { BUCKET_TEST_MS = 8000 };

struct log_change {
    const struct log_members *members;
    const char *group, *old_group;
    struct log_bucket bucket, old_bucket;
    const struct node *old_agent; /* one that would have to deliver the logs but cannot, or NULL */
};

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

static void check_agents(struct call *c, const struct node *old)
{
    if (old)
        call_bad(c, "loggingInfo",
                 "loggingInfo: the agent of node %s is too old to deliver logs. Upgrade klamm-agent there.",
                 old->name);
}

static void check_group(struct call *c, const struct log_change *x)
{
    const char *name = x->group, *current = x->old_group;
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
        call_bad(c, x->members->parameter, "%s: the log group '%s' does not exist. Create it first.",
                 x->members->parameter, name);
    else
        check_agents(c, x->old_agent);
}

static void test_bucket(struct call *c, struct log_bucket b, const struct log_members *m)
{
    const struct object_check_result *result = c->object_checked;
    OWNED_MEM char *key = log_bucket_make_test_key(c->config, b);
    bool is_transient = result && (result->error == ERR_TIMEOUT || result->error == ERR_BUSY);

    if (!result) {
        c->object_check = (struct object_check_request){ arena_text(c->arena, str_of(b.name)),
                                                         arena_text(c->arena, str_of(key)), BUCKET_TEST_MS };
        call_refuse(c, 503, "ServiceUnavailableException", m->parameter, "The bucket has not been tested.");
    } else if (result->error) {
        call_refuse(c, is_transient ? 503 : 400,
                    is_transient ? "ServiceUnavailableException" : "BadRequestException", m->parameter,
                    "%s.%s.s3: klammd cannot write to the bucket '%s': %s. %s", m->parameter, m->member,
                    b.name, result->reason.text, object_find_remedy(result->reason.text));
    }
}

static void check_bucket(struct call *c, const struct log_change *x)
{
    struct log_bucket b = x->bucket, old = x->old_bucket;
    const struct log_members *m = x->members;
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
        call_bad(c, m->parameter, "%s.%s.s3: %s.", m->parameter, m->member, reason.text);
    else
        check_agents(c, x->old_agent);
    if (!call_refused(c))
        test_bucket(c, b, m);
}

void logging_check_destination(struct call *c, const json_t *spec, struct cluster *cluster)
{
    const json_t *old = cluster ? cluster->spec : NULL;
    struct log_change x = { .members = &log_members_of_brokers,
                            .group = log_group_of_spec(spec),
                            .old_group = log_group_of_spec(old),
                            .bucket = log_bucket_of_spec(spec),
                            .old_bucket = log_bucket_of_spec(old),
                            .old_agent = find_old_agent(c->store, cluster) };

    check_group(c, &x);
    check_bucket(c, &x);
}

/* Every agent that can run a replicator can also deliver logs. */
void logging_check_replicator(struct call *c, const json_t *log_delivery, const json_t *old)
{
    const json_t *after = json_object_get(log_delivery, "replicatorLogDelivery");
    const json_t *before = json_object_get(old, "replicatorLogDelivery");
    struct log_change x = { .members = &log_members_of_replicators,
                            .group = log_group_of_destinations(after),
                            .old_group = log_group_of_destinations(before),
                            .bucket = log_bucket_of_destinations(after),
                            .old_bucket = log_bucket_of_destinations(before) };

    check_group(c, &x);
    check_bucket(c, &x);
}

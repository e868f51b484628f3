#include "agent/doctor/partitions.h"

#include "agent/doctor/parts.h"
#include "agent/supervise/handed.h"
#include "agent/supervise/wanted_file.h"
#include "api/doctor/finding.h"
#include "api/kafka/client.h"

enum { ANSWER_MS = 3000 };

struct counted {
    int n;
    struct str topic; /* of the first */
    int32_t partition;
};

static void count(struct counted *c, struct str topic, int32_t partition)
{
    if (!c->n++) {
        c->topic = topic;
        c->partition = partition;
    }
}

void partitions_judge(const struct kf_metadata_response *m, const char *cluster, json_t *findings)
{
    struct counted dead = { 0 }, short_of = { 0 };
    OWNED_MEM char *subject = mem_printf("cluster %s", cluster);

    for (int32_t i = 0; i < m->topics_n; i++)
        for (int32_t k = 0; k < m->topics[i].partitions_n; k++) {
            const struct kf_metadata_response_metadata_response_partition *p =
                &m->topics[i].partitions[k];

            if (p->leader_id < 0)
                count(&dead, m->topics[i].name, p->partition_index);
            else if (p->isr_nodes_n < p->replica_nodes_n)
                count(&short_of, m->topics[i].name, p->partition_index);
        }
    if (dead.n)
        finding_add(
            findings, FINDING_ERROR, "partitions", subject,
            "%d of the cluster's partitions cannot be read or written, such as %.*s-%d, because no in-sync "
            "replica is available\n"
            "Start the brokers that hold them. To list those brokers, run `klamm topic describe %s %.*s`.",
            dead.n, STR_ARG(dead.topic), dead.partition, cluster, STR_ARG(dead.topic));
    if (short_of.n)
        finding_add(findings, FINDING_WARNING, "partitions", subject,
                    "%d of the cluster's partitions have a replica that is not in sync, such as %.*s-%d\n"
                    "Replicas catch up automatically once all brokers are running. For details, run `klamm "
                    "topic describe %s %.*s`.",
                    short_of.n, STR_ARG(short_of.topic), short_of.partition, cluster,
                    STR_ARG(short_of.topic));
}

/* A broker that does not answer is another finding. */
static void ask(struct look *l, const struct wanted_process *w, const struct kf_security *s)
{
    OWNED(kf_client) c = NULL;
    OWNED_ARENA a = { 0 };
    struct kf_metadata_request m;
    const void *answer;
    struct why reason;

    kf_init(&kf_metadata_request_schema, &m);
    m.topics_n = -1; /* all */
    m.allow_auto_topic_creation = false;
    if (!kf_client_new_secure(w->address, w->port, s, ANSWER_MS, &c, &reason) &&
        !kf_client_call(c, KF_API_METADATA, -1, &m, &a, &answer, &reason))
        partitions_judge(answer, w->cluster_name, l->findings);
}

static bool is_asked(const struct look *l, const char *id)
{
    const json_t *all = json_object_get(l->of.exam, "ask");

    for (size_t i = 0; i < json_array_size(all); i++)
        if (json_is_string(json_array_get(all, i)) &&
            strcmp(json_string_value(json_array_get(all, i)), id) == 0)
            return true;
    return false;
}

static void look_at_one(void *ctx, struct wanted_process *w)
{
    struct look *l = ctx;
    struct kf_security *s = kf_security_new();
    struct why reason;

    if (is_asked(l, w->id) && !handed_security(w->files, s, &reason))
        ask(l, w, s);
    kf_security_free(s);
    wanted_done(w);
}

void look_at_partitions(struct look *l)
{
    struct why reason;

    if (json_array_size(json_object_get(l->of.exam, "ask")))
        (void)wanted_file_load_all(l->of.data_dir, look_at_one, l, &reason);
}

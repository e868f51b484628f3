/* A request as long as those that its neighbours send: whoever answers it, whatever he says, takes them. */
#include <stdio.h>

#include "agent/topics/topics_internal.h"
#include "api/kafka/msg/describe_quorum.h"

/* A topic has its id, a length and tags beside its name. */
enum {
    NAME_BYTES = 240,
    TOPIC_BYTES = NAME_BYTES + 16 + 2 + 1,
    NAMES = ASK_PROOF_BYTES / TOPIC_BYTES,
    QUORUM_NAMES = ASK_PROOF_BYTES / (NAME_BYTES + 2 + 1 + 1) /* with its length, no partitions and tags */
};

static void on_answer(void *ctx, err_t e, const void *msg, int16_t version)
{
    (void)msg;
    (void)version;
    if (!e) /* else the channel goes down, and says why */
        topic_job_end(ctx, NULL, NULL);
}

/* About topics that nobody has, and that nobody gets by this. */
static void prove_broker(struct topic_job *j)
{
    static struct kf_metadata_request_metadata_request_topic topics[NAMES];
    static char names[NAMES][NAME_BYTES + 1];
    struct kf_metadata_request m;

    kf_init(&kf_metadata_request_schema, &m);
    for (int i = 0; i < NAMES; i++) {
        kf_init(&kf_metadata_request_metadata_request_topic_schema, &topics[i]);
        (void)snprintf(names[i], sizeof(names[i]), "klamm-proof-%0*d", NAME_BYTES - 12, i);
        topics[i].name = str_of(names[i]);
    }
    m.topics = topics;
    m.topics_n = NAMES;
    m.allow_auto_topic_creation = false;
    kf_link_call(&j->link, KF_API_METADATA, &m, 0, on_answer);
}

/* Long names make up the size, because a request with many entries exceeds the controller's limit. */
static void prove_controller(struct topic_job *j)
{
    static struct kf_describe_quorum_request_topic_data topics[QUORUM_NAMES];
    static char name[NAME_BYTES];
    struct kf_describe_quorum_request m;

    memset(name, 'x', sizeof(name));
    kf_init(&kf_describe_quorum_request_schema, &m);
    for (int i = 0; i < QUORUM_NAMES; i++) {
        kf_init(&kf_describe_quorum_request_topic_data_schema, &topics[i]);
        topics[i].topic_name = str_make(name, sizeof(name));
    }
    m.topics = topics;
    m.topics_n = QUORUM_NAMES;
    kf_link_call(&j->link, KF_API_DESCRIBE_QUORUM, &m, 0, on_answer);
}

void topic_job_prove(struct topic_job *j)
{
    if (strstr(j->ask.process, "/controller-"))
        prove_controller(j);
    else
        prove_broker(j);
}

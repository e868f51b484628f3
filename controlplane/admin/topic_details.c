/* KlammListTopicUsage and KlammDescribeTopic: the sizes, offsets and effective configuration of topics. */
#include "controlplane/admin/admin.h"
#include "controlplane/admin/records.h"
#include "controlplane/call/documents.h"

static void copy_answer(struct call *c, const json_t *answer)
{
    if (admin_is_good(c, answer))
        c->answer = document_copy_without(answer, "id");
}

void rest_klamm_list_topic_usage(struct call *c)
{
    json_t *topics = json_array();

    for (unsigned i = 0; i <= ADMIN_TOLD_MAX && !call_refused(c); i++) {
        struct str name = call_query(c, "topicName", i);

        if (!name.p)
            break;
        json_array_append_new(topics, records_topic_name(c, name));
    }
    if (!json_array_size(topics) || json_array_size(topics) > ADMIN_TOLD_MAX)
        call_bad(c, "topicName", "topicName: specify 1 to %d topics.", ADMIN_TOLD_MAX);
    admin_ask(c, ADMIN_TOPIC_USAGE, json_pack("{s:o}", "topics", topics), copy_answer);
}

static void finish_describe(struct call *c, const json_t *answer)
{
    copy_answer(c, answer);
    if (c->answer)
        json_object_set_new(c->answer, "produceEnabled", json_boolean(c->config->produce_records));
}

void rest_klamm_describe_topic(struct call *c)
{
    json_t *name = records_topic_name(c, c->parameters[1]);
    json_int_t first = records_query_number(c, "firstPartition", 0, INT32_MAX, 0);
    json_int_t max = records_query_number(c, "maxResults", 1, ADMIN_TOLD_MAX, ADMIN_TOLD_MAX);

    admin_ask(c, ADMIN_DESCRIBE_TOPIC,
              json_pack("{s:o, s:I, s:I}", "topicName", name, "firstPartition", first, "max", max),
              finish_describe);
}

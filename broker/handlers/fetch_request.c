#include "broker/handlers/fetch_request.h"

#include "broker/handlers/partition_limit.h"

void fetch_request_apply(struct fetch_session *s, const struct kf_fetch_request *q, bool copy)
{
    for (int32_t i = 0; i < q->topics_n; i++) {
        const struct kf_fetch_request_fetch_topic *t = &q->topics[i];

        for (int32_t k = 0; k < t->partitions_n; k++) {
            const struct kf_fetch_request_fetch_partition *p = &t->partitions[k];
            struct fetch_wish w = {
                .topic = t->topic, .topic_id = t->topic_id, .index = p->partition,
                .offset = p->fetch_offset, .max_bytes = p->partition_max_bytes,
                .leader_epoch = p->current_leader_epoch, .last_epoch = p->last_fetched_epoch,
                .log_start = p->log_start_offset,
            };

            fetch_session_set(s, &w, copy);
        }
    }
}

void fetch_request_forget(struct fetch_session *s, const struct kf_fetch_request *q)
{
    for (int32_t i = 0; i < q->forgotten_topics_data_n; i++) {
        const struct kf_fetch_request_forgotten_topic *t = &q->forgotten_topics_data[i];

        for (int32_t k = 0; k < t->partitions_n; k++)
            fetch_session_forget(s, t->topic, &t->topic_id, t->partitions[k]);
    }
}

size_t fetch_request_partitions(const struct kf_fetch_request *q)
{
    size_t named = 0, forgotten = 0;

    for (int32_t i = 0; i < q->topics_n; i++)
        named += partition_limit_cost(q->topics[i].topic, q->topics[i].partitions_n);
    for (int32_t i = 0; i < q->forgotten_topics_data_n; i++)
        forgotten += partition_limit_cost(q->forgotten_topics_data[i].topic,
                                          q->forgotten_topics_data[i].partitions_n);
    return named + forgotten;
}

bool fetch_request_fits_session(const struct kf_fetch_request *q)
{
    size_t bytes = 0;

    for (int32_t i = 0; i < q->topics_n; i++)
        if (q->topics[i].partitions_n > 0)
            bytes += (size_t)q->topics[i].partitions_n * fetch_partition_bytes(q->topics[i].topic);
    return bytes <= FETCH_SESSION_BYTES_MAX;
}

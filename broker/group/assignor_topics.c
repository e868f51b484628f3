/* The topics of an assignor's input are sorted by id: both assignors search them here. */
#include "broker/group/assignor.h"
#include "common/search.h"

int32_t assignor_topic_place(const struct assignor_topic *t, int32_t topics_n,
                             const struct uuid *id)
{
    int32_t at = SEARCH_LOWER_BOUND(i, topics_n, memcmp(t[i].id.b, id->b, sizeof(id->b)) < 0);

    return at < topics_n && uuid_eq(&t[at].id, id) ? at : -1;
}

bool assignor_subscribes(const struct assignor_member *m, const struct uuid *id)
{
    int32_t at = SEARCH_LOWER_BOUND(i, m->topics_n, memcmp(m->topics[i].b, id->b, sizeof(id->b)) < 0);

    return at < m->topics_n && uuid_eq(&m->topics[at], id);
}

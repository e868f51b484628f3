#include "broker/raft/voters.h"

#include "api/kafka/batch.h"
#include "api/kafka/msg/k_raft_version_record.h"
#include "api/kafka/msg/leader_change_message.h"
#include "api/kafka/msg/snapshot_footer_record.h"
#include "api/kafka/msg/snapshot_header_record.h"
#include "api/kafka/msg/voters_record.h"
#include "common/arena.h"
#include "common/invariant.h"
#include "common/mem.h"

static void voter_done(struct voter *v)
{
    for (unsigned i = 0; i < v->endpoints_n; i++) {
        mem_free(v->endpoints[i].listener);
        mem_free(v->endpoints[i].host);
    }
    mem_free(v->endpoints);
}

void voters_done(struct voters *s)
{
    for (unsigned n = 0; n < s->n; n++)
        voter_done(&s->v[n]);
    s->n = 0;
}

void voters_add(struct voters *s, int32_t id, const struct uuid *directory_id)
{
    unsigned at = 0;

    INVARIANT(s->n < VOTERS_MAX);
    while (at < s->n && s->v[at].id < id)
        at++;
    memmove(&s->v[at + 1], &s->v[at], (s->n - at) * sizeof(s->v[0]));
    s->v[at] = (struct voter){ id, *directory_id, NULL, 0 };
    s->n++;
}

static struct voter *find(struct voters *s, int32_t id)
{
    for (unsigned n = 0; n < s->n; n++)
        if (s->v[n].id == id)
            return &s->v[n];
    return NULL;
}

void voters_add_endpoint(struct voters *s, int32_t id, struct str listener, struct str host, uint16_t port)
{
    struct voter *v = find(s, id);

    INVARIANT(v);
    v->endpoints = mem_resize_array(v->endpoints, v->endpoints_n + 1, sizeof(*v->endpoints));
    v->endpoints[v->endpoints_n++] = (struct voter_endpoint){ mem_strndup(listener.p, listener.n),
                                                              mem_strndup(host.p, host.n), port };
}

const struct voter_endpoint *voter_at(const struct voter *v, const char *listener)
{
    for (unsigned i = 0; v && i < v->endpoints_n; i++)
        if (strcmp(v->endpoints[i].listener, listener) == 0)
            return &v->endpoints[i];
    return NULL;
}

void voters_remove(struct voters *s, int32_t id)
{
    struct voter *v = find(s, id);

    if (!v)
        return;
    voter_done(v);
    s->n--;
    memmove(v, v + 1, (size_t)(&s->v[s->n] - v) * sizeof(*v));
}

void voters_copy(const struct voters *from, struct voters *ret)
{
    INVARIANT(ret->n == 0);
    for (unsigned n = 0; n < from->n; n++) {
        const struct voter *v = &from->v[n];

        voters_add(ret, v->id, &v->directory_id);
        for (unsigned i = 0; i < v->endpoints_n; i++)
            voters_add_endpoint(ret, v->id, str_of(v->endpoints[i].listener),
                                str_of(v->endpoints[i].host), v->endpoints[i].port);
    }
}

const struct voter *voters_find(const struct voters *s, int32_t id)
{
    return find((struct voters *)(uintptr_t)s, id);
}

static void add_decoded(struct voters *s, const struct kf_voters_record_voter *v)
{
    voters_add(s, v->voter_id, &v->voter_directory_id);
    for (int32_t i = 0; i < v->endpoints_n; i++)
        voters_add_endpoint(s, v->voter_id, v->endpoints[i].name, v->endpoints[i].host,
                            v->endpoints[i].port);
}

err_t voters_decode(struct slice value, struct voters *ret, struct why *reterr)
{
    struct kf_voters_record r;
    OWNED_ARENA arena = { 0 };
    struct cursor c = cursor_over(value);
    struct voters s = { 0 };

    if (kf_decode(&kf_voters_record_schema, 0, &c, &arena, &r) || cursor_left(&c))
        return why(reterr, ERR_CORRUPT, "VotersRecord is malformed");
    if (r.voters_n > VOTERS_MAX)
        return why(reterr, ERR_CORRUPT, "VotersRecord has %d voters, but the limit is %d", r.voters_n,
                   VOTERS_MAX);
    for (int32_t n = 0; n < r.voters_n; n++)
        add_decoded(&s, &r.voters[n]);
    voters_done(ret);
    *ret = s;
    return ERR_OK;
}

static void put_control(struct kf_batch_builder *b, int64_t now_ms, enum kf_control type,
                        const struct kf_schema *s, const void *msg)
{
    struct kf_control_key key = kf_control_key(type);
    OWNED_BUF value = { 0 };

    MUST(kf_encode(s, 0, msg, &value, NULL) == ERR_OK);
    kf_batch_put(b, now_ms, slice_make(key.b, sizeof(key.b)), buf_slice(&value), NULL, 0);
}

static void put_version(struct kf_batch_builder *b, int16_t kraft_version, int64_t now_ms)
{
    put_control(b, now_ms, KF_CONTROL_KRAFT_VERSION, &kf_k_raft_version_record_schema,
                &(struct kf_k_raft_version_record){ 0, kraft_version });
}

static void put_voters(struct kf_batch_builder *b, const struct voters *s, int64_t now_ms)
{
    struct kf_voters_record_voter voters[VOTERS_MAX];
    struct kf_voters_record r = { .voters = voters, .voters_n = (int32_t)s->n };
    OWNED_ARENA arena = { 0 };

    for (unsigned n = 0; n < s->n; n++) {
        const struct voter *v = &s->v[n];

        voters[n] = (struct kf_voters_record_voter){
            .voter_id = v->id,
            .voter_directory_id = v->directory_id,
            .endpoints = arena_array(&arena, v->endpoints_n + 1, sizeof(*voters[n].endpoints)),
            .k_raft_version_feature = { 0, 1 },
        };
        for (unsigned i = 0; i < v->endpoints_n; i++)
            voters[n].endpoints[voters[n].endpoints_n++] = (struct kf_voters_record_endpoint){
                str_of(v->endpoints[i].listener), str_of(v->endpoints[i].host), v->endpoints[i].port
            };
    }
    put_control(b, now_ms, KF_CONTROL_KRAFT_VOTERS, &kf_voters_record_schema, &r);
}

static void put_set(struct kf_batch_builder *b, const struct voters *s, int16_t kraft_version,
                    int64_t now_ms)
{
    put_version(b, kraft_version, now_ms);
    put_voters(b, s, now_ms);
}

int voters_put_snapshot_header(const struct voters *s, int16_t kraft_version, int64_t now_ms,
                               int64_t last_contained_ms, int32_t epoch, struct buf *ret)
{
    struct kf_batch_builder b;

    kf_batch_begin(&b, ret, 0, epoch, KF_ATTR_CONTROL);
    put_control(&b, now_ms, KF_CONTROL_SNAPSHOT_HEADER, &kf_snapshot_header_record_schema,
                &(struct kf_snapshot_header_record){ 0, last_contained_ms });
    if (kraft_version >= 1)
        put_set(&b, s, kraft_version, now_ms);
    MUST(kf_batch_end(&b) == ERR_OK);
    return kraft_version >= 1 ? 3 : 1;
}

void voters_put_snapshot_footer(int64_t offset, int64_t now_ms, int32_t epoch, struct buf *ret)
{
    struct kf_batch_builder b;

    kf_batch_begin(&b, ret, offset, epoch, KF_ATTR_CONTROL);
    put_control(&b, now_ms, KF_CONTROL_SNAPSHOT_FOOTER, &kf_snapshot_footer_record_schema,
                &(struct kf_snapshot_footer_record){ 0 });
    MUST(kf_batch_end(&b) == ERR_OK);
}

int voters_put_leader_change(const struct voters *s, int16_t kraft_version, int32_t leader,
                             uint32_t granted, int32_t epoch, int64_t offset, int64_t now_ms,
                             struct buf *ret)
{
    struct kf_leader_change_message_voter voters[VOTERS_MAX] = { 0 };
    struct kf_leader_change_message_voter granting[VOTERS_MAX] = { 0 };
    struct kf_leader_change_message m = {
        .leader_id = leader,
        .voters = voters,
        .voters_n = (int32_t)s->n,
        .granting_voters = granting,
    };
    struct kf_batch_builder b;

    for (unsigned n = 0; n < s->n; n++) {
        voters[n].voter_id = s->v[n].id;
        if ((granted & 1u << n) || s->v[n].id == leader)
            granting[m.granting_voters_n++].voter_id = s->v[n].id;
    }
    kf_batch_begin(&b, ret, offset, epoch, KF_ATTR_CONTROL);
    put_control(&b, now_ms, KF_CONTROL_LEADER_CHANGE, &kf_leader_change_message_schema, &m);
    if (kraft_version >= 1)
        put_set(&b, s, kraft_version, now_ms);
    MUST(kf_batch_end(&b) == ERR_OK);
    return kraft_version >= 1 ? 3 : 1;
}

int voters_put_set(const struct voters *s, int16_t kraft_version, int32_t epoch, int64_t offset,
                   int64_t now_ms, struct buf *ret)
{
    struct kf_batch_builder b;

    kf_batch_begin(&b, ret, offset, epoch, KF_ATTR_CONTROL);
    if (kraft_version >= 1)
        put_version(&b, kraft_version, now_ms);
    put_voters(&b, s, now_ms);
    MUST(kf_batch_end(&b) == ERR_OK);
    return kraft_version >= 1 ? 2 : 1;
}

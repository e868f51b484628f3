#include "broker/scrub/peers.h"

#include "api/kafka/client.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/fetch.h"
#include "common/arena.h"
#include "common/clock.h"
#include "common/map.h"

/* Version 11 is the first that followers answer. The wait covers a peer that reads from its disk. */
enum { CALL_MS = 2000, FETCH_WAIT_MS = 500, REDIAL_MS = 1000, FETCH_VERSION_MAX = 13 };

struct link {
    struct kf_client *client;
    int64_t redial_ms;
};

struct scrub_links {
    const struct kf_security *security;
    struct map by_address;
};

struct peer {
    char *host;
    uint16_t port;
    bool is_eligible;
    struct arena arena;
    struct slice batches; /* the unread rest of the last response */
    int64_t from;         /* `batches` has every batch of the peer from this offset on */
};

struct scrub_peers {
    struct scrub_links *links;
    char *topic;
    struct uuid topic_id;
    int32_t partition;
    struct peer *all;
    unsigned n;
};

struct scrub_links *scrub_links_new(const struct kf_security *security)
{
    struct scrub_links *links = mem_new(struct scrub_links);

    links->security = security;
    return links;
}

void scrub_links_close(struct scrub_links *links)
{
    void *value;

    for (size_t at = 0; map_next(&links->by_address, &at, NULL, &value);) {
        kf_client_free(((struct link *)value)->client);
        mem_free(value);
    }
    map_done(&links->by_address);
}

void scrub_links_free(struct scrub_links *links)
{
    scrub_links_close(links);
    mem_free(links);
}

struct scrub_peers *scrub_peers_new(struct scrub_links *links, const char *topic, const struct uuid *topic_id,
                                    int32_t partition)
{
    struct scrub_peers *peers = mem_new(struct scrub_peers);

    *peers = (struct scrub_peers){
        .links = links, .topic = mem_strdup(topic), .topic_id = *topic_id, .partition = partition,
    };
    return peers;
}

void scrub_peers_free(struct scrub_peers *peers)
{
    for (unsigned i = 0; i < peers->n; i++) {
        mem_free(peers->all[i].host);
        arena_done(&peers->all[i].arena);
    }
    mem_free(peers->all);
    mem_free(peers->topic);
    mem_free(peers);
}

void scrub_peers_add(struct scrub_peers *peers, const char *host, uint16_t port, bool is_eligible)
{
    peers->all = mem_resize_array(peers->all, peers->n + 1, sizeof(*peers->all));
    peers->all[peers->n++] = (struct peer){ .host = mem_strdup(host), .port = port,
                                            .is_eligible = is_eligible };
}

unsigned scrub_peers_count(const struct scrub_peers *peers)
{
    return peers->n;
}

bool scrub_peer_is_eligible(const struct scrub_peers *peers, unsigned i)
{
    return peers->all[i].is_eligible;
}

static struct link *connect_peer(struct scrub_links *links, const struct peer *peer)
{
    OWNED_MEM char *address = mem_printf("%s:%u", peer->host, peer->port);
    struct link *link = map_get_str(&links->by_address, str_of(address));

    if (!link) {
        link = mem_new(struct link);
        map_set(&links->by_address, address, strlen(address), link);
    }
    if (!link->client && clock_mono_ms() >= link->redial_ms &&
        kf_client_new_secure(peer->host, peer->port, links->security, CALL_MS, &link->client, NULL))
        link->redial_ms = clock_mono_ms() + REDIAL_MS;
    return link;
}

static err_t call_peer(struct scrub_links *links, struct peer *peer, const struct kf_fetch_request *request,
                       const void **ret)
{
    struct link *link = connect_peer(links, peer);
    err_t e;

    if (!link->client)
        return ERR_UNREACHABLE;
    e = kf_client_call(link->client, KF_API_FETCH, FETCH_VERSION_MAX, request, &peer->arena, ret, NULL);
    if (e)
        link->client = kf_client_free(link->client);
    return e;
}

static err_t fetch_batches(struct scrub_peers *peers, struct peer *peer, int64_t offset, int32_t bytes)
{
    struct kf_fetch_request_fetch_partition partition;
    struct kf_fetch_request_fetch_topic topic;
    const struct kf_fetch_response *response;
    struct kf_fetch_request request;
    const void *answer;
    int16_t error;
    err_t e;

    arena_clear(&peer->arena);
    peer->batches = slice_make(NULL, 0);
    peer->from = offset;
    kf_init(&kf_fetch_request_fetch_partition_schema, &partition);
    kf_init(&kf_fetch_request_fetch_topic_schema, &topic);
    kf_init(&kf_fetch_request_schema, &request);
    partition.partition = peers->partition;
    partition.fetch_offset = offset;
    partition.partition_max_bytes = request.max_bytes = bytes > 0 ? bytes : 1;
    topic.topic = str_of(peers->topic);
    topic.topic_id = peers->topic_id;
    topic.partitions = &partition;
    request.topics = &topic;
    request.topics_n = topic.partitions_n = request.min_bytes = 1;
    request.max_wait_ms = FETCH_WAIT_MS;
    e = call_peer(peers->links, peer, &request, &answer);
    if (e && e != ERR_TIMEOUT) /* the peer may have restarted since the connection was last used */
        e = call_peer(peers->links, peer, &request, &answer);
    if (e)
        return ERR_UNREACHABLE;
    response = answer;
    if (response->error_code || response->responses_n != 1 || response->responses[0].partitions_n != 1)
        return ERR_UNREACHABLE;
    error = response->responses[0].partitions[0].error_code;
    if (error == KF_ERR_CORRUPT_MESSAGE)
        return ERR_CORRUPT;
    if (error)
        return error == KF_ERR_OFFSET_OUT_OF_RANGE ? ERR_OUT_OF_RANGE : ERR_UNREACHABLE;
    peer->batches = response->responses[0].partitions[0].records;
    return ERR_OK;
}

static bool find_buffered(struct peer *peer, int64_t offset, struct head *ret)
{
    struct slice *rest = &peer->batches;

    while (offset >= peer->from && rest->n >= HEAD_BYTES && head_parse(rest->p, ret) &&
           (size_t)ret->size <= rest->n) {
        if (ret->last >= offset)
            return head_crc_ok(ret, rest->p);
        peer->from = ret->last + 1;
        *rest = slice_make(rest->p + ret->size, rest->n - (size_t)ret->size);
    }
    return false;
}

err_t scrub_peer_read(struct scrub_peers *peers, unsigned i, int64_t offset, int32_t ahead_bytes,
                      struct head *ret, const uint8_t **ret_bytes)
{
    struct peer *peer = &peers->all[i];

    if (!find_buffered(peer, offset, ret)) {
        err_t e = fetch_batches(peers, peer, offset, ahead_bytes);

        if (e || !find_buffered(peer, offset, ret))
            return e ? e : ERR_UNREACHABLE;
    }
    *ret_bytes = peer->batches.p;
    return ERR_OK;
}

/* peers - reads batches of one partition from its other replicas.
 *
 * Uses consumer fetches, which followers also answer, so Apache Kafka brokers can be peers. They return only
 * committed records. Calls block; `scrub_links` keeps connections between jobs. For one thread at a time. */
#ifndef KLAMM_BROKER_SCRUB_PEERS_H
#define KLAMM_BROKER_SCRUB_PEERS_H

#include "api/kafka/security.h"
#include "broker/log/files/head.h"
#include "common/slice.h"
#include "common/uuid.h"

struct scrub_links;
struct scrub_peers;

/* `security` is kept. */
struct scrub_links *scrub_links_new(const struct kf_security *security);
/* Closes the connections. */
void scrub_links_close(struct scrub_links *links);
void scrub_links_free(struct scrub_links *links);

/* `links` is kept. */
struct scrub_peers *scrub_peers_new(struct scrub_links *links, const char *topic, const struct uuid *topic_id,
                                    int32_t partition);
void scrub_peers_free(struct scrub_peers *peers);
/* `is_eligible`: the replica is in the ISR or the ELR, so its log has not diverged. */
void scrub_peers_add(struct scrub_peers *peers, const char *host, uint16_t port, bool is_eligible);
unsigned scrub_peers_count(const struct scrub_peers *peers);
bool scrub_peer_is_eligible(const struct scrub_peers *peers, unsigned i);

/* The first batch of peer `i` whose last offset is at least `offset`, with a valid checksum. `ret_bytes` is
 * valid until the next read from that peer. `ahead_bytes` are requested for the reads that follow.
 * ERR_OUT_OF_RANGE if `offset` is outside the peer's log, ERR_CORRUPT if the peer reports it as damaged, and
 * ERR_UNREACHABLE if the peer cannot supply it now. */
err_t scrub_peer_read(struct scrub_peers *peers, unsigned i, int64_t offset, int32_t ahead_bytes,
                      struct head *ret, const uint8_t **ret_bytes);

#endif

/* client_quota - limits on a client's bytes (KIP-13, KIP-55), request time (KIP-124) and partition
 * mutations (KIP-599).
 *
 *   limits: (user, client id), each a name, the default, or not there --> bytes a second
 *   a request of (user, client id): the first limit that there is of
 *     user+client, user+default, user, default+client, default+default, default, client, default client
 *   its bytes count for whoever the limit is of: the pair, the user, or the client id
 *
 *   bytes --record--> [sample][sample]...[now]   rate = bytes of all samples / the time they stand for,
 *   which is at least all samples' but one; over the limit: wait (rate - limit) / limit of that time
 *   the whole broker's limit holds beside: all clients count for it together, and the longer wait is told
 *   request time is counted like bytes, in nanoseconds, and its wait is at most one sample
 *   mutations are taken from a token bucket instead
 *
 * Apache Kafka's rules: after a quiet time a client may send as much as the samples hold before it waits. A
 * pure core; time comes with each call. */
#ifndef KLAMM_BROKER_CONFIG_CLIENT_QUOTA_H
#define KLAMM_BROKER_CONFIG_CLIENT_QUOTA_H

#include <stdbool.h>
#include <stdint.h>

#include "common/map.h"

enum quota_kind { QUOTA_PRODUCE, QUOTA_FETCH, QUOTA_REQUEST, QUOTA_MUTATION, QUOTA_KINDS };
enum { CLIENT_QUOTA_SAMPLES_MAX = 64, CLIENT_QUOTA_RATES_MAX = 100000 };
enum { QUOTA_NS_PER_PERCENT = 10000000 }; /* of one second */

struct quota_rate {
    unsigned at;
    int64_t last_ms, expires_ms;
    double tokens; /* QUOTA_MUTATION only; negative while the client is in debt */
    struct {
        int64_t begin_ms, bytes;
    } sample[CLIENT_QUOTA_SAMPLES_MAX];
};

struct client_quotas {
    unsigned samples;
    int64_t sample_ms;
    double whole[QUOTA_KINDS]; /* bytes a second of all clients; 0: no limit */
    struct quota_rate whole_rates[QUOTA_KINDS];
    struct map limits; /* by entity */
    bool limited[QUOTA_KINDS]; /* some entity has a limit of this kind */
    struct map rates;  /* by kind and who counts as one; those that are quiet go now and then */
    int64_t swept_ms;
    bool is_managed; /* set by the owner: default quotas do not apply to CONFIG_MANAGED_PRINCIPAL */
};

/* quota.window.num and quota.window.size.seconds. `samples` is cut to [1, CLIENT_QUOTA_SAMPLES_MAX]. */
void client_quotas_init(struct client_quotas *q, unsigned samples, int64_t sample_ms);
void client_quotas_done(struct client_quotas *q);

/* Part of an entity: `named` with its name, else the default. NULL: the entity has no such part. */
struct quota_part {
    bool named;
    struct str name;
};

/* Returns the user name under which a principal's quotas are set. For an IAM session, that is its ARN, as on
 * Amazon MSK, without the details that follow it in the principal's name. */
struct str quota_user_name(struct str principal_type, struct str principal_name);

/* All limits of clients go; what was counted stays. */
void client_quotas_clear(struct client_quotas *q);
void client_quotas_limit(struct client_quotas *q, const struct quota_part *user,
                         const struct quota_part *client, enum quota_kind kind, double bytes_per_s);
/* Of all clients together; 0: no limit. */
void client_quotas_whole(struct client_quotas *q, enum quota_kind kind, double bytes_per_s);
/* Whether there is any limit on bytes. */
static inline bool client_quotas_any(const struct client_quotas *q)
{
    return q->limited[QUOTA_PRODUCE] || q->limited[QUOTA_FETCH] || q->whole[QUOTA_PRODUCE] > 0 ||
           q->whole[QUOTA_FETCH] > 0;
}

/* `bytes` of a request or an answer, or its nanoseconds; how many milliseconds the client is to wait,
 * 0 when none. */
int64_t client_quotas_record(struct client_quotas *q, enum quota_kind kind, struct str user,
                             struct str client, int64_t bytes, int64_t now_ms);
/* The most that one answer should hold, so that it does not cost more than a full window; INT64_MAX:
 * no limit. */
int64_t client_quotas_most(const struct client_quotas *q, enum quota_kind kind, struct str user,
                           struct str client);

/* --- For a caller that keeps the limits itself. --- */

/* The limit that applies to a client, and which parts of its identity share it. */
struct quota_match {
    struct str user, client;
    double per_s; /* < 0: none */
    bool by_user, by_client;
};

/* The limit of exactly this entity; < 0: none. */
typedef double (*quota_lookup_fn)(const void *ctx, enum quota_kind kind, const struct quota_part *user,
                                  const struct quota_part *client);
struct quota_match quota_find_match(const struct client_quotas *q, quota_lookup_fn lookup, const void *ctx,
                                    enum quota_kind kind, struct str user, struct str client);
/* As client_quotas_record, under `m` alone. */
int64_t client_quotas_charge(struct client_quotas *q, enum quota_kind kind, const struct quota_match *m,
                             int64_t amount, int64_t now_ms);
/* Takes `amount` from the client's bucket, which holds the tokens of `burst_s` seconds and may go into debt.
 * Returns the milliseconds until the debt is repaid, 0 if there is none. `m` has a limit. */
int64_t client_quotas_take_tokens(struct client_quotas *q, const struct quota_match *m, double burst_s,
                                  int64_t amount, int64_t now_ms);

#endif

/* kv - etcd's keys, transactions and leases. Deadlines and errors are those of etcd_call (client.h).
 *
 * Keys are text, and are relative to the configured prefix. */
#ifndef KLAMM_CONTROLPLANE_ETCD_KV_H
#define KLAMM_CONTROLPLANE_ETCD_KV_H

#include "common/buf.h"
#include "controlplane/etcd/client.h"

/* A transaction must stay within these, which leave a margin to etcd's defaults of 128 and 1.5 MiB. */
enum { ETCD_OPERATIONS_MAX = 120, ETCD_TXN_BYTES_MAX = 1 << 20 };

struct etcd_entry {
    char *key;
    struct buf value;
    int64_t created, modified; /* revisions */
    int64_t lease;
};

struct etcd_result {
    bool succeeded; /* a transaction's conditions held */
    bool has_more;  /* the limit of a range cut it short */
    int64_t revision;
    uint64_t cluster;           /* of a read */
    struct etcd_entry *entries; /* sorted by key */
    size_t n;
};

void etcd_result_done(struct etcd_result *r);
#define OWNED_ETCD_RESULT __attribute__((cleanup(etcd_result_done))) struct etcd_result
const struct etcd_entry *etcd_find_entry(const struct etcd_result *r, const char *key);

/* The keys that begin with `prefix`, which must not be empty. */
struct etcd_range {
    const char *prefix;
    const char *from; /* NULL, or the first key to consider */
    int64_t limit;    /* 0: none */
    int64_t revision; /* 0: the current one */
};

err_t etcd_read(struct etcd *e, const struct etcd_range *range, int64_t deadline_ms, struct etcd_result *ret,
                struct why *reterr);

struct etcd_txn {
    const char *prefix;
    json_t *request;
    size_t operations, bytes;
};

struct etcd_txn etcd_txn_begin(const struct etcd *e);
void etcd_txn_done(struct etcd_txn *t);
#define OWNED_ETCD_TXN __attribute__((cleanup(etcd_txn_done))) struct etcd_txn

/* Conditions. Revision 0 means that the key does not exist. */
void etcd_require_created(struct etcd_txn *t, const char *key, int64_t revision);
void etcd_require_modified(struct etcd_txn *t, const char *key, int64_t revision);
/* `lease` 0: the key does not expire. */
void etcd_put(struct etcd_txn *t, const char *key, struct slice value, int64_t lease);
/* Takes `value` over. */
void etcd_put_json(struct etcd_txn *t, const char *key, json_t *value, int64_t lease);
/* Deletes the keys in [from, to), or only `from` if `to` is NULL. */
void etcd_delete(struct etcd_txn *t, const char *from, const char *to);
void etcd_delete_prefix(struct etcd_txn *t, const char *prefix);
/* If a condition fails, the result lists this key, provided that it exists. */
void etcd_read_on_failure(struct etcd_txn *t, const char *key);
/* A failed condition is not an error; see `succeeded`. */
err_t etcd_commit(struct etcd *e, const struct etcd_txn *t, int64_t deadline_ms, struct etcd_result *ret,
                  struct why *reterr);

err_t etcd_grant_lease(struct etcd *e, int64_t ttl_s, int64_t deadline_ms, int64_t *ret_lease,
                       struct why *reterr);
/* ERR_NOT_FOUND: the lease has expired or was revoked. */
err_t etcd_renew_lease(struct etcd *e, int64_t lease, int64_t deadline_ms, struct why *reterr);
/* Deletes the lease's keys. Succeeds if the lease does not exist. */
err_t etcd_revoke_lease(struct etcd *e, int64_t lease, int64_t deadline_ms, struct why *reterr);

/* What an endpoint has revealed about itself; 0: nothing. */
struct etcd_sighting {
    uint64_t cluster;
    int64_t clock_offset_ms; /* its wall clock minus this machine's monotonic clock */
};

/* The time that an endpoint, or another klammd, gets to respond to a probe. */
int64_t etcd_get_probe_ms(const struct etcd_config *config);
/* Returns one object per endpoint: {url, healthy, version, leader, databaseBytes, problem}. `ret_sightings`
 * must have room for all endpoints. */
json_t *etcd_describe_endpoints(struct etcd *e, struct etcd_sighting *ret_sightings);

#endif

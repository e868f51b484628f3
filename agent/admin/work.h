/* work - one operation of api/agent/admin.h on a thread of its own: what is asked, the connections
 * to the cluster's brokers, the answer.
 *
 * The first connection is to the broker of this node that klammd has named; others are dialled as
 * the cluster's metadata names them, by the same listener. It blocks, for ASK_MS at most. */
#ifndef KLAMM_AGENT_ADMIN_WORK_H
#define KLAMM_AGENT_ADMIN_WORK_H

#include <jansson.h>

#include "api/kafka/cluster.h"
#include "common/arena.h"

enum { WORK_OWN = KF_ANY_BROKER }; /* the broker that klammd has named */

struct work {
    const json_t *with;         /* borrowed */
    struct kf_cluster *cluster; /* its first node is WORK_OWN */
    int64_t until_ms;           /* by clock_mono_ms: no call begins later */
    struct arena arena;
    json_t *found;     /* the answer; NULL: there is none */
    const char *error; /* of api/kafka/errors.h, or ASK_UNREACHABLE; NULL: none */
    struct why message;
};

/* `host` is copied. `security` is borrowed, and NULL for plain text. */
void work_init(struct work *w, const json_t *with, const char *host, uint16_t port,
               struct kf_security *security);
void work_done(struct work *w);
/* Does what `with` says; `found` or `error` tells what came of it. */
void work_run(struct work *w);

/* The first failure counts. Always false. */
bool work_fail(struct work *w, const char *error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* What a result says: true when `code` is no error. */
bool work_fine(struct work *w, int16_t code, struct str message);

/* One call; the response lives as long as the work. False: failed, and said so. */
bool work_call(struct work *w, int32_t node, int16_t api_key, const void *msg, const void **ret);
/* The same in `version_max` at most: newer versions of some requests have no names of topics. */
bool work_call_old(struct work *w, int32_t node, int16_t api_key, int16_t version_max,
                   const void *msg, const void **ret);
/* Metadata for `n` topics, or for all of them if `n` is -1. Never creates a topic. */
bool work_fetch_metadata(struct work *w, int32_t node, const struct str *topics, int32_t n,
                         const struct kf_metadata_response **ret);
/* Whether another call may begin; a moment of waiting between two that are the same. */
bool work_has_time(const struct work *w);
void work_pause(void);
/* Learns all brokers that live, so that they can be called by their ids. `ret_n`: how many there
 * are, which are cluster->nodes[1] and on. */
bool work_learn(struct work *w, unsigned *ret_n);
/* What has been changed is in every broker's image a moment later: waits until `seen` is true of
 * each that answers, 3 s at most, so that who is told of the change may rely on it wherever he
 * connects. Fails never. */
void work_wait_for_all(struct work *w, bool (*seen)(struct work *w, int32_t node, const void *ctx),
                       const void *ctx);

/* As JSON, whatever the bytes are: klammd refuses a report that has a NUL, or what is not UTF-8. */
json_t *work_json(struct str s);

/* --- pages --- */

/* Things in the order of their keys, of which a page is told. */
struct work_item {
    const char *key;
    const void *of;
};
/* Sorts `items`, sets `last` and `more` in w->found, and returns those of the page: `after` and
 * `max` of what is asked. */
struct work_item *work_page(struct work *w, struct work_item *items, size_t n, size_t *ret_n);

/* --- the operations --- */

void work_list_acls(struct work *w);
void work_add_acls(struct work *w);
void work_remove_acls(struct work *w);
void work_list_quotas(struct work *w);
void work_set_quotas(struct work *w);
void work_remove_quotas(struct work *w);
void work_list_groups(struct work *w);
void work_list_lags(struct work *w);
void work_describe_group(struct work *w);
void work_reset_group(struct work *w);
void work_delete_group(struct work *w);
void work_read_records(struct work *w);
void work_set_replicas(struct work *w);
void work_throttle_replicas(struct work *w);
void work_read_top(struct work *w);
void work_list_users(struct work *w);
void work_remove_user(struct work *w);
void work_check_stop(struct work *w);
void work_restore_leaders(struct work *w);
void work_search_records(struct work *w);
void work_produce_record(struct work *w);
void work_list_topic_usage(struct work *w);
void work_describe_topic(struct work *w);

#endif

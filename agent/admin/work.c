#include "agent/admin/work.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "api/agent/admin.h"
#include "api/agent/ask.h"
#include "api/kafka/errors.h"
#include "common/buf.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/utf8.h"

/* The last call may take CALL_MS beyond the time in which calls begin. */
enum {
    CALL_MS = 5000,
    BEGIN_MS = ASK_MS - CALL_MS - 1000,
    SEEN_MS = 3000,
    LOOK_AGAIN_NS = 2000000
};

void work_init(struct work *w, const json_t *with, const char *host, uint16_t port,
               struct kf_security *security)
{
    struct kf_cluster_options o = { .security = security, .timeout_ms = CALL_MS,
                                    .uses_only_bootstrap = true };

    *w = (struct work){ .with = with, .cluster = kf_cluster_new(&o), .until_ms = clock_mono_ms() + BEGIN_MS };
    kf_cluster_add_bootstrap(w->cluster, str_of(host), port);
}

void work_done(struct work *w)
{
    kf_cluster_free(w->cluster);
    json_decref(w->found);
    arena_done(&w->arena);
}

void work_run(struct work *w)
{
    static void (*const operations[ADMIN_OPERATIONS])(struct work * w) = {
        [ADMIN_LIST_ACLS] = work_list_acls,       [ADMIN_ADD_ACLS] = work_add_acls,
        [ADMIN_REMOVE_ACLS] = work_remove_acls,   [ADMIN_LIST_QUOTAS] = work_list_quotas,
        [ADMIN_SET_QUOTAS] = work_set_quotas,     [ADMIN_REMOVE_QUOTAS] = work_remove_quotas,
        [ADMIN_LIST_GROUPS] = work_list_groups,   [ADMIN_DESCRIBE_GROUP] = work_describe_group,
        [ADMIN_RESET_GROUP] = work_reset_group,   [ADMIN_DELETE_GROUP] = work_delete_group,
        [ADMIN_READ_RECORDS] = work_read_records, [ADMIN_LIST_LAGS] = work_list_lags,
        [ADMIN_SET_REPLICAS] = work_set_replicas,
        [ADMIN_READ_TOP] = work_read_top,
        [ADMIN_LIST_USERS] = work_list_users,
        [ADMIN_REMOVE_USER] = work_remove_user,
        [ADMIN_THROTTLE_REPLICAS] = work_throttle_replicas,
        [ADMIN_CHECK_STOP] = work_check_stop,
        [ADMIN_RESTORE_LEADERS] = work_restore_leaders,
        [ADMIN_SEARCH_RECORDS] = work_search_records,
        [ADMIN_PRODUCE_RECORD] = work_produce_record,
        [ADMIN_TOPIC_USAGE] = work_list_topic_usage,
        [ADMIN_DESCRIBE_TOPIC] = work_describe_topic,
    };
    enum admin_operation o = admin_operation_in(w->with);

    if (o == ADMIN_OPERATIONS)
        work_fail(w, "UNSUPPORTED_VERSION",
                  "the node's agent does not support the operation '%.40s'; upgrade klamm-agent",
                  json_get_text_or_empty(w->with, "operation"));
    else
        operations[o](w);
}

bool work_fail(struct work *w, const char *error, const char *format, ...)
{
    va_list ap;

    if (w->error)
        return false;
    w->error = error;
    va_start(ap, format);
    (void)vsnprintf(w->message.text, sizeof(w->message.text), format, ap);
    va_end(ap);
    return false;
}

bool work_fine(struct work *w, int16_t code, struct str message)
{
    if (!code)
        return true;
    if (!message.n)
        message = str_of(kf_error_name(code));
    return work_fail(w, kf_error_name(code), "%.*s", STR_ARG(message));
}

bool work_call(struct work *w, int32_t node, int16_t api_key, const void *msg, const void **ret)
{
    return work_call_old(w, node, api_key, -1, msg, ret);
}

bool work_has_time(const struct work *w)
{
    return clock_mono_ms() <= w->until_ms;
}

void work_pause(void)
{
    static const struct timespec pause = { 0, LOOK_AGAIN_NS };

    nanosleep(&pause, NULL);
}

bool work_call_old(struct work *w, int32_t node, int16_t api_key, int16_t version_max,
                   const void *msg, const void **ret)
{
    struct why reason = { "" };
    err_t e;

    if (w->error)
        return false;
    if (node != WORK_OWN && !kf_cluster_find_broker(w->cluster, node))
        return work_fail(w, "BROKER_NOT_AVAILABLE", "broker %d is not available", node);
    if (!work_has_time(w))
        return work_fail(w, "REQUEST_TIMED_OUT", "the brokers did not respond in time");
    e = kf_cluster_call(w->cluster, node, api_key, version_max, msg, &w->arena, ret, &reason);
    return !e || work_fail(w, e == ERR_TIMEOUT ? "REQUEST_TIMED_OUT" : ASK_UNREACHABLE, "%s",
                           reason.text[0] ? reason.text : err_text(e));
}

bool work_fetch_metadata(struct work *w, int32_t node, const struct str *topics, int32_t n,
                         const struct kf_metadata_response **ret)
{
    struct kf_metadata_request q = { .topics_n = n };

    q.topics = n > 0 ? arena_array(&w->arena, (size_t)n, sizeof(*q.topics)) : NULL;
    for (int32_t i = 0; i < n; i++)
        q.topics[i].name = topics[i];
    return work_call(w, node, KF_API_METADATA, &q, (const void **)ret);
}

bool work_learn(struct work *w, unsigned *ret_n)
{
    const struct kf_metadata_response *m;

    if (!work_fetch_metadata(w, WORK_OWN, NULL, 0, &m))
        return false;
    for (int32_t i = 0; i < m->brokers_n; i++)
        kf_cluster_add_broker(w->cluster, m->brokers[i].node_id, m->brokers[i].host, m->brokers[i].port);
    *ret_n = (unsigned)w->cluster->nodes_n - 1;
    return true;
}

void work_wait_for_all(struct work *w, bool (*seen)(struct work *w, int32_t node, const void *ctx),
                       const void *ctx)
{
    int64_t until_ms = clock_mono_ms() + SEEN_MS;
    unsigned n = 0;

    (void)work_learn(w, &n);
    for (unsigned i = 1; i <= n; i++) {
        struct work one = { .with = w->with, .cluster = w->cluster, .until_ms = until_ms };

        while (!seen(&one, w->cluster->nodes[i].id, ctx) && !one.error)
            work_pause();
        arena_done(&one.arena);
    }
    w->error = NULL; /* it is done, whatever the brokers say of it */
}

json_t *work_json(struct str s)
{
    OWNED_BUF text = { 0 };

    for (size_t at = 0; at < s.n;) {
        size_t from = at;
        uint32_t c = utf8_next(s, &at);

        if (!c || c == 0xfffd)
            buf_put_text(&text, "\xef\xbf\xbd");
        else
            buf_put(&text, s.p + from, at - from);
    }
    return json_stringn(text.n ? (const char *)text.p : "", text.n);
}

static int compare(const void *a, const void *b)
{
    return strcmp(((const struct work_item *)a)->key, ((const struct work_item *)b)->key);
}

struct work_item *work_page(struct work *w, struct work_item *items, size_t n, size_t *ret_n)
{
    const char *after = json_get_text_or_empty(w->with, "after");
    json_int_t max = json_integer_value(json_object_get(w->with, "max"));
    size_t begin = 0, most = max < 1 || max > ADMIN_TOLD_MAX ? ADMIN_TOLD_MAX : (size_t)max;

    qsort(items, n, sizeof(*items), compare);
    while (*after && begin < n && strcmp(items[begin].key, after) <= 0)
        begin++;
    *ret_n = n - begin < most ? n - begin : most;
    if (*ret_n)
        json_object_set_new(w->found, "last", work_json(str_of(items[begin + *ret_n - 1].key)));
    json_object_set_new(w->found, "more", json_boolean(begin + *ret_n < n));
    return items + begin;
}

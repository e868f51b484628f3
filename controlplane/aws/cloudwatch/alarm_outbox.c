#include "controlplane/aws/cloudwatch/alarm_outbox.h"

#include <curl/curl.h>
#include <stdlib.h>

#include "common/backoff.h"
#include "common/json.h"
#include "common/log.h"
#include "common/text.h"
#include "controlplane/aws/cloudwatch/alarm_store.h"
#include "controlplane/aws/cloudwatch/webhook_post.h"

#define NO_WEBHOOK "klamm cannot perform this action: no webhook in klammd.yaml answers to it."

enum { FIRST_DELAY_MS = 1000, DELAY_MS_MAX = 120000 };

struct queue {
    json_t
        *entries; /* oldest first: {key, queued_ms: on the monotonic clock, set by the next tick} */
    struct webhook_post *post;
    unsigned attempts; /* for the first entry */
    int64_t due_ms;
    struct why failure; /* of the latest request */
};

struct alarm_outbox {
    struct store *store;
    const struct config *config;
    struct queue queues[WEBHOOKS_MAX];
    json_t *orphans; /* keys of stored notifications whose webhook was removed from klammd.yaml */
    int64_t last_number;
};

static const json_t *find_document(const struct alarm_outbox *o, const char *key)
{
    return store_document(o->store, DOCUMENT_ALARM_NOTIFICATION, key);
}

/* {webhook name: why a notification was given up} */
static const json_t *find_failures(const struct alarm_outbox *o)
{
    return store_document(o->store, DOCUMENT_ALARM_FAILURES, "");
}

static struct queue *find_queue(struct alarm_outbox *o, const json_t *notification)
{
    const struct webhook *hook =
        webhooks_find(&o->config->webhooks, json_get_text(notification, "action"));

    return hook ? &o->queues[hook - o->config->webhooks.all] : NULL;
}

static void resume_notifications(struct alarm_outbox *o)
{
    json_t *all = store_documents(o->store, DOCUMENT_ALARM_NOTIFICATION), *document;
    OWNED_MEM const char **keys = mem_resize_array(NULL, json_object_size(all) + 1, sizeof(*keys));
    const char *key;
    size_t n = 0;

    json_object_foreach (all, key, document)
        keys[n++] = key;
    qsort((void *)keys, n, sizeof(*keys), text_compare);
    for (size_t i = 0; i < n; i++) {
        struct queue *q = find_queue(o, find_document(o, keys[i]));

        json_array_append_new(q ? q->entries : o->orphans, json_pack("{s:s}", "key", keys[i]));
        o->last_number = strtoll(keys[i], NULL, 10);
    }
}

struct alarm_outbox *alarm_outbox_new(struct store *s, const struct config *config)
{
    struct alarm_outbox *o = mem_new(struct alarm_outbox);

    o->store = s;
    o->config = config;
    o->orphans = json_array();
    for (unsigned i = 0; i < config->webhooks.n; i++) {
        const char *failure = json_get_text(find_failures(o), config->webhooks.all[i].name);

        o->queues[i].entries = json_array();
        why(&o->queues[i].failure, ERR_OK, "%s", failure ? failure : "");
    }
    if (config->webhooks.n)
        curl_global_init(CURL_GLOBAL_DEFAULT);
    resume_notifications(o);
    return o;
}

struct alarm_outbox *alarm_outbox_free(struct alarm_outbox *o)
{
    if (!o)
        return NULL;
    for (unsigned i = 0; i < o->config->webhooks.n; i++) {
        webhook_post_free(o->queues[i].post);
        json_decref(o->queues[i].entries);
    }
    json_decref(o->orphans);
    mem_free(o);
    return NULL;
}

/* The number is also the notification's ID. Deriving it from the time keeps it unique across
 * restarts. */
static void enqueue(struct alarm_outbox *o, struct queue *q, json_t *notification, int64_t now_ms)
{
    OWNED_MEM char *key = NULL;

    o->last_number = o->last_number < now_ms * 1000 ? now_ms * 1000 : o->last_number + 1;
    key = mem_printf("%019lld", (long long)o->last_number);
    store_put_document(o->store, DOCUMENT_ALARM_NOTIFICATION, key, json_incref(notification));
    json_array_append_new(q->entries, json_pack("{s:s}", "key", key));
}

void alarm_outbox_add(struct alarm_outbox *o, json_t *notifications, int64_t now_ms)
{
    json_t *notification;
    size_t i;

    json_array_foreach (notifications, i, notification) {
        struct queue *q = find_queue(o, notification);

        if (!q)
            alarm_record_action(o->store, notification, NO_WEBHOOK, now_ms);
        else if (json_array_size(q->entries) >= ALARM_QUEUE_MAX)
            alarm_record_action(o->store, notification,
                                "Too many notifications are waiting for the webhook.", now_ms);
        else
            enqueue(o, q, notification, now_ms);
    }
    json_decref(notifications);
}

/* Records the outcome of the first entry and removes it. */
static void conclude(struct alarm_outbox *o, json_t *entries, const char *failure, int64_t now_ms)
{
    const char *key = json_get_text(json_array_get(entries, 0), "key");

    alarm_record_action(o->store, find_document(o, key), failure, now_ms);
    store_put_document(o->store, DOCUMENT_ALARM_NOTIFICATION, key, NULL);
    json_array_remove(entries, 0);
}

static void store_failure(struct alarm_outbox *o, const char *name, const char *failure)
{
    const json_t *before = find_failures(o);
    json_t *after;

    if (!*failure && !json_object_get(before, name))
        return;
    after = before ? json_deep_copy(before) : json_object();
    if (*failure)
        json_object_set_new(after, name, json_string(failure));
    else
        json_object_del(after, name);
    store_put_document(o->store, DOCUMENT_ALARM_FAILURES, "", after);
}

static void take_result(struct alarm_outbox *o, const struct webhook *hook, struct queue *q,
                        int64_t now_ms, int64_t mono_ms)
{
    struct webhook_result result = *webhook_post_result(q->post);
    int64_t waited_ms = mono_ms - json_get_int(json_array_get(q->entries, 0), "queued_ms");
    OWNED_MEM char *failure = NULL;

    q->post = webhook_post_free(q->post);
    q->failure = result.failure;
    q->attempts++;
    if (*q->failure.text && !result.is_final && waited_ms < ALARM_RETRY_MS) {
        q->due_ms = mono_ms + backoff_nth_ms(q->attempts - 1, FIRST_DELAY_MS, DELAY_MS_MAX);
        log_event(LOG_WARN, "webhook_failed", "webhook=%s attempt=%u reason=\"%s\"", hook->name,
                  q->attempts, q->failure.text);
        return;
    }
    if (*q->failure.text)
        failure = mem_printf("Gave up on the webhook %s after attempt %u: %s.", hook->name,
                             q->attempts, q->failure.text);
    q->attempts = 0;
    store_begin(o->store);
    conclude(o, q->entries, failure, now_ms);
    store_failure(o, hook->name, q->failure.text);
    alarm_commit(o->store);
}

static void tick_queue(struct alarm_outbox *o, const struct webhook *hook, struct queue *q,
                       int64_t now_ms, int64_t mono_ms)
{
    const char *key;

    for (size_t i = json_array_size(q->entries); i > 0; i--) {
        json_t *entry = json_array_get(q->entries, i - 1);

        if (json_object_get(entry, "queued_ms"))
            break;
        json_object_set_new(entry, "queued_ms", json_integer(mono_ms));
    }
    if (q->post && webhook_post_result(q->post) && store_has_room(o->store))
        take_result(o, hook, q, now_ms, mono_ms);
    key = json_get_text(json_array_get(q->entries, 0), "key");
    if (key && !q->post && mono_ms >= q->due_ms)
        q->post = webhook_post_new(hook, key,
                                   json_object_get(find_document(o, key), "notice"));
}

bool alarm_outbox_tick(struct alarm_outbox *o, int64_t now_ms, int64_t mono_ms)
{
    bool is_busy = false;

    if (json_array_size(o->orphans) && store_has_room(o->store)) {
        store_begin(o->store);
        for (int i = 0; i < 100 && json_array_size(o->orphans); i++)
            conclude(o, o->orphans, NO_WEBHOOK, now_ms);
        alarm_commit(o->store);
    }
    for (unsigned i = 0; i < o->config->webhooks.n; i++) {
        struct queue *q = &o->queues[i];

        tick_queue(o, &o->config->webhooks.all[i], q, now_ms, mono_ms);
        is_busy |= q->post && !webhook_post_result(q->post);
    }
    return is_busy;
}

const char *alarm_outbox_failure(struct alarm_outbox *o, const struct webhook *hook,
                                 size_t *ret_waiting)
{
    const struct queue *q = &o->queues[hook - o->config->webhooks.all];

    *ret_waiting = json_array_size(q->entries);
    return *q->failure.text ? q->failure.text : NULL;
}

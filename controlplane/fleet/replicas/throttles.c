#include "controlplane/fleet/replicas/throttles.h"

#include "api/agent/admin.h"
#include "controlplane/reconcile/wish.h"

struct check {
    struct list node;
    char *arn;
    int64_t settled; /* when it was started */
    bool answered;
    json_t *finished;
};

static json_t *copy_document(struct store *s)
{
    const json_t *stored = store_document(s, DOCUMENT_THROTTLES, "");

    return stored ? json_deep_copy(stored) : json_object();
}

void throttles_add(struct store *s, const struct cluster *c, const char *topic)
{
    json_t *document = copy_document(s), *entry = json_object_get(document, c->arn);

    if (!entry) {
        entry = json_pack("{s:{}, s:{}}", "topics", "open");
        json_object_set_new(document, c->arn, entry);
    }
    json_object_set_new(json_object_get(entry, "topics"), topic, json_integer(store_next_revision(s)));
    json_object_set_new(json_object_get(entry, "open"), topic, json_integer(store_revision(s)));
    store_put_document(s, DOCUMENT_THROTTLES, "", document);
}

void throttles_end_request(struct store *s, const struct cluster *c, const char *topic, int64_t rate)
{
    json_t *document = copy_document(s), *entry = json_object_get(document, c->arn);

    json_object_del(json_object_get(entry, "open"), topic);
    if (rate >= 0)
        json_object_set_new(entry, "rate", json_integer(rate));
    store_put_document(s, DOCUMENT_THROTTLES, "", document);
}

static void free_check(struct check *k)
{
    list_remove(&k->node);
    json_decref(k->finished);
    mem_free(k->arn);
    mem_free(k);
}

void throttles_done(struct throttles *t)
{
    while (!list_empty(&t->checks))
        free_check(list_item(t->checks.next, struct check, node));
}

static void on_answer(void *ctx, const json_t *answer)
{
    struct check *k = ctx;

    k->answered = true;
    k->finished = json_deep_copy(json_object_get(answer, "finished"));
}

static void apply_answers(struct throttles *t, json_t *document)
{
    list_each(node, &t->checks) {
        struct check *k = list_item(node, struct check, node);
        json_t *topics = json_object_get(json_object_get(document, k->arn), "topics"), *name;
        size_t i;

        json_array_foreach (k->finished, i, name)
            if (json_is_string(name) &&
                json_integer_value(json_object_get(topics, json_string_value(name))) <= k->settled)
                json_object_del(topics, json_string_value(name));
        if (k->answered)
            free_check(k);
    }
}

static bool is_being_checked(struct throttles *t, const struct cluster *c)
{
    list_each(node, &t->checks)
        if (strcmp(list_item(node, struct check, node)->arn, c->arn) == 0)
            return true;
    return false;
}

/* A request that never ended, because klammd or its client went away, counts until it has settled. */
static bool has_open_request(const struct throttles *t, const json_t *entry)
{
    const char *name;
    json_t *revision;

    json_object_foreach (json_object_get(entry, "open"), name, revision)
        if (json_integer_value(revision) > t->settled)
            return true;
    return false;
}

static void start_check(struct throttles *t, struct cluster *c, const json_t *entry)
{
    json_t *names = json_array(), *revision;
    struct check *k = mem_new(struct check);
    struct ask a = { .action = ASK_ADMIN };
    const char *name;

    json_object_foreach (json_object_get(entry, "topics"), name, revision)
        json_array_append_new(names, json_string(name));
    a.with = json_pack("{s:s, s:o, s:I, s:i}", "operation", admin_operation_name(ADMIN_THROTTLE_REPLICAS),
                       "topics", names, "rate", json_integer_value(json_object_get(entry, "rate")), "brokers",
                       c->brokers_n);
    k->arn = mem_strdup(c->arn);
    k->settled = t->settled;
    list_push(&t->checks, &k->node);
    if (!t->ask(t->fleet, c, &a, on_answer, k))
        free_check(k);
    ask_done(&a);
}

/* Takes over `document`. */
static err_t commit_document(struct store *s, json_t *document, struct why *reterr)
{
    if (json_equal(document, store_document(s, DOCUMENT_THROTTLES, ""))) {
        json_decref(document);
        return ERR_OK;
    }
    store_begin(s);
    if (json_object_size(document)) {
        store_put_document(s, DOCUMENT_THROTTLES, "", document);
    } else {
        store_put_document(s, DOCUMENT_THROTTLES, "", NULL);
        json_decref(document);
    }
    return store_commit(s, reterr);
}

err_t throttles_check(struct throttles *t, int64_t now_ms, int64_t *ret_again_ms, struct why *reterr)
{
    json_t *document, *entry;
    const char *arn;
    void *next;

    *ret_again_ms = 0;
    if (!store_document(t->store, DOCUMENT_THROTTLES, ""))
        return ERR_OK;
    *ret_again_ms = now_ms < t->next_ms ? t->next_ms - now_ms : THROTTLES_CHECK_MS;
    if (now_ms < t->next_ms)
        return ERR_OK;
    t->next_ms = now_ms + THROTTLES_CHECK_MS;
    if (!t->mark_ms || now_ms - t->mark_ms >= THROTTLES_SETTLE_MS) {
        t->settled = t->mark;
        t->mark = store_revision(t->store);
        t->mark_ms = now_ms;
    }
    document = copy_document(t->store);
    apply_answers(t, document);
    json_object_foreach_safe (document, next, arn, entry) {
        struct cluster *c = store_cluster(t->store, str_of(arn));

        if (!c || !json_object_size(json_object_get(entry, "topics")))
            json_object_del(document, arn);
        else if (!rebalance_under_way(c) && !has_open_request(t, entry) && !is_being_checked(t, c))
            start_check(t, c, entry);
    }
    return commit_document(t->store, document, reterr);
}

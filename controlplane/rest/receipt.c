#include "controlplane/rest/receipt.h"

#include <stdlib.h>

#include "common/hex.h"
#include "common/log.h"
#include "controlplane/call/service.h"
#include "controlplane/store/replica.h"

struct receipt receipt_prepare(const uint8_t *key, const struct http_request *r, const struct call *c)
{
    const char *invocation = http_header(r, "amz-sdk-invocation-id"),
               *target = http_header(r, "X-Amz-Target");
    struct receipt t = { 0 };
    uint8_t digest[SEAL_KEY_BYTES];
    OWNED_BUF request = { 0 };

    /* A REST-JSON read never stores anything. Other reads can: DescribeKey creates AWS managed keys. */
    if (!key || !invocation || !*invocation || c->dry || c->service->has_no_receipts ||
        (c->operation->method && c->operation->effect == AWS_READS))
        return t;
    buf_printf(&request, "receipt\n%s\n%.*s\n%u\n%.*s %.*s?%.*s\n%s\n", invocation, STR_ARG(c->access_key),
               c->service->id, STR_ARG(r->method), STR_ARG(r->path), STR_ARG(r->query), target ? target : "");
    buf_put(&request, r->body.p, r->body.n);
    seal_derive(key, str_make((const char *)request.p, request.n), digest);
    hex_encode(digest, sizeof(digest), t.id);
    t.key = key;
    return t;
}

bool receipt_replay(const struct receipt *t, struct call *c, struct handing_mark *mark)
{
    OWNED_MEM char *sealed = t->key ? store_read_receipt(c->store, t->id) : NULL;
    const char *xml;
    OWNED_BUF text = { 0 };
    json_auto_t *o = NULL;

    if (!sealed || seal_break(t->key, t->id, sealed, &text))
        return false;
    o = json_loadb(buf_text(&text), text.n, JSON_ALLOW_NUL, NULL);
    if (!o)
        return false;
    xml = json_string_value(json_object_get(o, "xml"));
    c->status = (int)json_integer_value(json_object_get(o, "status"));
    c->answer = json_incref(json_object_get(o, "answer"));
    buf_put_text(&c->xml, xml ? xml : "");
    /* The retry waits for the brokers' confirmations, as the first attempt would have. */
    mark->revision = json_integer_value(json_object_get(o, "revision"));
    mark->wall_ms = json_integer_value(json_object_get(o, "timeMs"));
    mark->access -= json_is_true(json_object_get(o, "changedAccess"));
    mark->resources--;
    mark->identities--;
    log_event(LOG_INFO, "call_replayed", "receipt=%.16s", t->id);
    return true;
}

void receipt_begin(const struct receipt *t, struct call *c)
{
    if (t->key)
        store_begin_batch(c->store);
}

/* Only older releases read `action`. */
static void put_receipt(const struct receipt *t, struct call *c, const struct handing_mark *mark)
{
    json_auto_t *o = json_pack("{s:i, s:O*, s:s*, s:o*, s:I, s:I, s:b}", "status", c->status, "answer",
                               c->answer, "action", c->action, "xml", json_string(buf_text(&c->xml)),
                               "revision", (json_int_t)mark->revision, "timeMs", (json_int_t)mark->wall_ms,
                               "changedAccess", store_access_revision(c->store) != mark->access);
    OWNED_MEM char *text = json_dumps(o, JSON_COMPACT);
    OWNED_MEM char *sealed = text ? seal(t->key, t->id, slice_make(text, strlen(text))) : NULL;

    if (!sealed)
        return;
    explicit_bzero(text, strlen(text));
    store_put_receipt(c->store, t->id, sealed, c->now_ms, RECEIPT_MS);
}

void receipt_end(const struct receipt *t, struct call *c, const struct handing_mark *mark, bool is_final)
{
    struct why reason;

    if (!t->key)
        return;
    if (is_final && !call_refused(c) && store_batch_has_changes(c->store))
        put_receipt(t, c, mark);
    if (!store_end_batch(c->store, &reason))
        return;
    log_event(LOG_ERROR, "store_broken", "reason=\"%s\"", reason.text);
    exit(1);
}

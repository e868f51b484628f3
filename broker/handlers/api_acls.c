#include "api/kafka/msg/create_acls.h"
#include "api/kafka/msg/delete_acls.h"

#include "api/kafka/fields.h"
#include "broker/handlers/handlers.h"
#include "broker/handlers/shared/forward.h"
#include "broker/metadata/describe.h"
#include "broker/server/broker.h"

/* The broker tells what its image has; the controller makes and deletes. Zeroes name nothing: as
 * with Apache Kafka a request that has one counts as malformed. */

static void refuse_zero(struct request *r)
{
    request_close(r, "an ACL or ACL filter has a field with the value UNKNOWN");
}

void api_describe_acls(struct broker *b, struct request *r)
{
    struct kf_describe_acls_request *q = REQUEST_DECODE(r, kf_describe_acls_request);
    struct kf_describe_acls_response *m;

    if (!q)
        return;
    if (!q->resource_type_filter || !q->pattern_type_filter || !q->operation ||
        !q->permission_type) {
        refuse_zero(r);
        return;
    }
    m = MESSAGE_NEW(r->arena, kf_describe_acls_response);
    if (!b->authorizer) {
        m->error_code = KF_ERR_SECURITY_DISABLED;
        m->error_message = (struct str)STR_LIT("No Authorizer is configured on the broker");
    } else {
        describe_acls(b->image, r->arena, q, m);
    }
    request_reply(r, &kf_describe_acls_response_schema, m);
}

/* --- to the controller, whose the frame is then: it is read by a cursor of its own here --- */

static void *peek(struct request *r, const struct kf_schema *s)
{
    struct cursor at = r->body;
    void *q = request_decode(r, s, kf_schema_size(s));

    if (q)
        r->body = at;
    return q;
}

void api_create_acls(struct broker *b, struct request *r)
{
    const struct kf_create_acls_request *q = peek(r, &kf_create_acls_request_schema);

    if (!q)
        return;
    for (int32_t i = 0; i < q->creations_n; i++)
        if (!q->creations[i].resource_type || !q->creations[i].resource_pattern_type ||
            !q->creations[i].operation || !q->creations[i].permission_type) {
            refuse_zero(r);
            return;
        }
    api_forward(b, r);
}

void api_delete_acls(struct broker *b, struct request *r)
{
    const struct kf_delete_acls_request *q = peek(r, &kf_delete_acls_request_schema);

    if (!q)
        return;
    for (int32_t i = 0; i < q->filters_n; i++)
        if (!q->filters[i].resource_type_filter || !q->filters[i].pattern_type_filter ||
            !q->filters[i].operation || !q->filters[i].permission_type) {
            refuse_zero(r);
            return;
        }
    api_forward(b, r);
}

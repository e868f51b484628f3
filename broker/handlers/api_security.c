#include "api/kafka/fields.h"
#include "api/kafka/msg/sasl_authenticate.h"
#include "api/kafka/msg/sasl_handshake.h"
#include "broker/metadata/describe.h"
#include "broker/server/broker.h"
#include "broker/handlers/handlers.h"

/* Who may do what, and how much: what brokers tell of it. */

void api_describe_client_quotas(struct broker *b, struct request *r)
{
    struct kf_describe_client_quotas_request *q =
        REQUEST_DECODE(r, kf_describe_client_quotas_request);
    struct kf_describe_client_quotas_response *m;

    if (!q)
        return;
    m = MESSAGE_NEW(r->arena, kf_describe_client_quotas_response);
    describe_client_quotas(b->image, r->arena, q, m);
    request_reply(r, &kf_describe_client_quotas_response_schema, m);
}

void api_describe_user_scram_credentials(struct broker *b, struct request *r)
{
    struct kf_describe_user_scram_credentials_request *q =
        REQUEST_DECODE(r, kf_describe_user_scram_credentials_request);
    struct kf_describe_user_scram_credentials_response *m;

    if (!q)
        return;
    m = MESSAGE_NEW(r->arena, kf_describe_user_scram_credentials_response);
    describe_scram_credentials(b->image, r->arena, q, m);
    request_reply(r, &kf_describe_user_scram_credentials_response_schema, m);
}

/* Of a listener that asks nobody who he is; others greet (broker_greet). */

void api_sasl_handshake(struct broker *b, struct request *r)
{
    (void)b;
    if (REQUEST_DECODE(r, kf_sasl_handshake_request))
        request_reply_error(r, KF_ERR_ILLEGAL_SASL_STATE, NULL);
}

void api_sasl_authenticate(struct broker *b, struct request *r)
{
    (void)b;
    if (REQUEST_DECODE(r, kf_sasl_authenticate_request))
        request_reply_error(r, KF_ERR_ILLEGAL_SASL_STATE,
                            "SaslAuthenticate request received after successful authentication");
}

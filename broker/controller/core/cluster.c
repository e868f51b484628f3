/* The cluster as the controller endpoint tells it. */
#include "broker/controller/core/core.h"

#include "api/kafka/msg/describe_cluster.h"
#include "api/kafka/operations.h"

enum { ENDPOINT_CONTROLLERS = 2 };

/* NULL: it has no listener of that name, and who asks could not speak to another. */
static const struct endpoint *endpoint_for(const struct call *k, const struct controller_registration *c)
{
    const char *listener = k->who ? k->who->listener : NULL;

    for (int32_t i = 0; i < c->endpoints_n; i++)
        if (!listener || strcmp(c->endpoints[i].name, listener) == 0)
            return &c->endpoints[i];
    return NULL;
}

void decide_describe_cluster(struct call *k, const void *request, void *response)
{
    const struct kf_describe_cluster_request *r = request;
    struct kf_describe_cluster_response *res = response;
    const struct controller_registration *c;
    size_t at = 0;
    int32_t n = 0;

    if (k->version < 1 || r->endpoint_type != ENDPOINT_CONTROLLERS) {
        res->error_code = k->version < 1 || r->endpoint_type == 1
                              ? KF_ERR_MISMATCHED_ENDPOINT_TYPE
                              : KF_ERR_UNSUPPORTED_ENDPOINT_TYPE;
        res->error_message = str_of(
            r->endpoint_type == 1 ? "The request was sent to an endpoint of type CONTROLLER, but we "
                                    "wanted an endpoint of type BROKER"
                                  : core_text(k, "Unsupported endpoint type %d", r->endpoint_type));
        return;
    }
    res->endpoint_type = r->endpoint_type;
    res->cluster_id = str_of(k->c->cluster_id);
    if (r->include_cluster_authorized_operations)
        res->cluster_authorized_operations = CLUSTER_OPERATIONS;
    while (image_controller_next(k->c->image, &at))
        n++;
    res->controller_id = k->c->controller_id;
    res->brokers = arena_array(k->a, (size_t)n + 1, sizeof(*res->brokers));
    for (at = 0; (c = image_controller_next(k->c->image, &at));) {
        const struct endpoint *there = endpoint_for(k, c);

        if (there)
            res->brokers[res->brokers_n++] = (__typeof__(*res->brokers)){
                .broker_id = c->id, .host = str_of(there->host), .port = there->port
            };
    }
}

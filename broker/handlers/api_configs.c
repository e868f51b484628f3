#include "api/kafka/msg/list_config_resources.h"

#include "api/kafka/resource.h"
#include "broker/server/broker.h"
#include "broker/runtime/figures.h"
#include "broker/config/config_describe.h"
#include "broker/handlers/handlers.h"
#include "broker/handlers/shared/reply_stream.h"
#include "broker/handlers/top_report.h"
#include "common/log.h"

enum { TYPES_SINCE = 1, KEYS_MAX = 1000, RESPONSE_BYTES_MAX = 128 << 20 };

typedef struct kf_describe_configs_request_describe_configs_resource resource_in;
typedef struct kf_describe_configs_response_describe_configs_result result_out;

/* The broker's figures, for its agent: whoever asks for that one key alone gets them. */
static void put_figures(const struct broker *b, struct arena *a, const resource_in *in, result_out *out)
{
    struct figures f;
    json_t *o;
    char *text;

    if (in->resource_type != RESOURCE_BROKER || in->configuration_keys_n != 1 || out->error_code ||
        !in->resource_name.n || !str_is(in->configuration_keys[0], FIGURES_KEY))
        return;
    figures_of(b, &f);
    o = figures_encode(&f);
    text = json_dumps(o, JSON_COMPACT);
    out->configs = arena_array(a, 1, sizeof(*out->configs));
    out->configs[0].name = str_of(FIGURES_KEY);
    out->configs[0].value = arena_str(a, str_of(text));
    out->configs[0].read_only = true;
    out->configs_n = 1;
    mem_free(text);
    json_decref(o);
}

/* The report names topics, groups and clients regardless of ACLs, so client listeners do not offer it. It
 * may exceed the string length of versions that are not flexible. */
static void put_top_report(const struct broker *b, const struct request *r, struct arena *a,
                           const resource_in *in, result_out *out)
{
    if (!r->privileged || !r->flexible || in->resource_type != RESOURCE_BROKER || out->error_code ||
        !in->resource_name.n || in->configuration_keys_n != 1 || !str_is(in->configuration_keys[0], TOP_KEY))
        return;
    out->configs = arena_array(a, 1, sizeof(*out->configs));
    out->configs[0].name = str_of(TOP_KEY);
    out->configs[0].value = top_report_build(b, a);
    out->configs[0].read_only = true;
    out->configs_n = 1;
}

/* One DescribeConfigs request; in its arena. */
struct describing {
    struct broker *b;
    struct request *r;
    const struct kf_describe_configs_request *q;
    struct kf_describe_configs_response denied; /* by the authorizer; these results come last */
    struct reply_stream stream;
    int32_t next;
};

static const char *find_exceeded_limit(struct reply_stream *s, const resource_in *in)
{
    char *key = arena_text(&s->scratch, in->resource_name);

    key[in->resource_name.n] = (char)in->resource_type;
    if (!repeats_admit(&s->repeats, key, in->resource_name.n + 1, s->elements.bytes.n))
        return "The same resource appears too many times in the request.";
    if (in->configuration_keys_n > KEYS_MAX)
        return "A request can specify at most 1000 configuration keys per resource.";
    return s->elements.bytes.n > RESPONSE_BYTES_MAX ? "The response is too large. Request fewer resources."
                                                    : NULL;
}

static void describe_resource(struct describing *d, resource_in *in)
{
    struct config_levels l = config_levels(d->b->config, d->b->image);
    const char *exceeded = find_exceeded_limit(&d->stream, in);
    struct kf_describe_configs_request one = *d->q;
    struct kf_describe_configs_response m;

    if (exceeded) {
        reply_stream_put(&d->stream, &(result_out){ .error_code = KF_ERR_INVALID_REQUEST,
                                                    .error_message = str_of(exceeded),
                                                    .resource_type = in->resource_type,
                                                    .resource_name = in->resource_name });
        return;
    }
    one.resources = in;
    one.resources_n = 1;
    config_describe(&l, log_level_name(log_level_now()), &d->stream.scratch, &one, &m);
    put_figures(d->b, &d->stream.scratch, in, m.results);
    put_top_report(d->b, d->r, &d->stream.scratch, in, m.results);
    reply_stream_put(&d->stream, m.results);
}

static bool describe_next(struct reply_stream *s)
{
    struct describing *d = container_of(s, struct describing, stream);
    int32_t i = d->next++;

    if (i < d->q->resources_n)
        describe_resource(d, &d->q->resources[i]);
    else if (i - d->q->resources_n < d->denied.results_n)
        reply_stream_put(s, &d->denied.results[i - d->q->resources_n]);
    else
        return false;
    return true;
}

static const void *finish_described(struct reply_stream *s, struct kf_encoded *results)
{
    struct describing *d = container_of(s, struct describing, stream);
    struct kf_describe_configs_response *m = MESSAGE_NEW(d->r->arena, kf_describe_configs_response);

    KF_SET_ENCODED(m->results, results);
    return m;
}

void api_describe_configs(struct broker *b, struct request *r)
{
    struct kf_describe_configs_request *q = REQUEST_DECODE(r, kf_describe_configs_request);
    struct describing *d;

    if (!q)
        return;
    d = arena_new(r->arena, struct describing);
    *d = (struct describing){ .b = b, .r = r, .q = q };
    if (r->judge) /* it cannot add to an encoded array */
        d->denied = *(const struct kf_describe_configs_response *)r->judge->answering(r, &d->denied);
    r->judge = NULL;
    d->stream.element = &kf_describe_configs_response_describe_configs_result_schema;
    d->stream.step = describe_next;
    d->stream.finish = finish_described;
    reply_stream_run(&d->stream, b->loop, r);
}

/* Version 0 was ListClientMetricsResources. */
static bool type_wanted(const struct request *r, const struct kf_list_config_resources_request *q,
                        int8_t type)
{
    if (r->api_version < TYPES_SINCE)
        return type == RESOURCE_CLIENT_METRICS;
    if (q->resource_types_n <= 0)
        return true;
    for (int32_t i = 0; i < q->resource_types_n; i++)
        if (q->resource_types[i] == type)
            return true;
    return false;
}

static bool type_unknown(const struct kf_list_config_resources_request *q)
{
    static const int8_t known[] = { RESOURCE_TOPIC, RESOURCE_BROKER, RESOURCE_LOGGER,
                                    RESOURCE_CLIENT_METRICS, RESOURCE_GROUP };

    for (int32_t i = 0; i < q->resource_types_n; i++)
        if (!memchr(known, q->resource_types[i], sizeof(known)))
            return true;
    return false;
}

static void put_resource(struct kf_list_config_resources_response *m, int8_t type, const char *name)
{
    m->config_resources[m->config_resources_n].resource_type = type;
    m->config_resources[m->config_resources_n++].resource_name = str_of(name);
}

static size_t named_n(const struct broker *b, int8_t type)
{
    size_t at = 0, n = 0;

    while (image_config_resource_next(b->image, type, &at))
        n++;
    return n;
}

/* What has configs of its own. */
static void put_named(struct broker *b, int8_t type, struct kf_list_config_resources_response *m)
{
    const char *name;
    size_t at = 0;

    while ((name = image_config_resource_next(b->image, type, &at)))
        put_resource(m, type, name);
}

static void put_nodes(struct broker *b, struct request *r, int8_t type,
                      struct kf_list_config_resources_response *m)
{
    const struct broker_registration *reg;
    size_t at = 0;

    while ((reg = image_broker_next(b->image, &at)))
        if (broker_endpoint(reg, r->listener_name))
            put_resource(m, type, arena_printf(r->arena, "%d", reg->id));
}

static void put_resources(struct broker *b, struct request *r,
                          const struct kf_list_config_resources_request *q,
                          struct kf_list_config_resources_response *m)
{
    const struct topic_state *t;
    bool wants_topics = type_wanted(r, q, RESOURCE_TOPIC);
    size_t brokers = 0;

    for (size_t at = 0; image_broker_next(b->image, &at);)
        brokers++;
    m->config_resources = arena_array(r->arena, image_topics_n(b->image) + 2 * brokers +
                                      named_n(b, RESOURCE_GROUP) + named_n(b, RESOURCE_CLIENT_METRICS),
                                      sizeof(*m->config_resources));
    if (type_wanted(r, q, RESOURCE_GROUP))
        put_named(b, RESOURCE_GROUP, m);
    if (type_wanted(r, q, RESOURCE_CLIENT_METRICS))
        put_named(b, RESOURCE_CLIENT_METRICS, m);
    if (type_wanted(r, q, RESOURCE_LOGGER))
        put_nodes(b, r, RESOURCE_LOGGER, m);
    if (type_wanted(r, q, RESOURCE_BROKER))
        put_nodes(b, r, RESOURCE_BROKER, m);
    for (size_t at = 0; wants_topics && (t = image_topic_next(b->image, &at));)
        put_resource(m, RESOURCE_TOPIC, t->name);
}

void api_list_config_resources(struct broker *b, struct request *r)
{
    struct kf_list_config_resources_request *q = REQUEST_DECODE(r, kf_list_config_resources_request);
    struct kf_list_config_resources_response *m;

    if (!q)
        return;
    m = MESSAGE_NEW(r->arena, kf_list_config_resources_response);
    if (type_unknown(q))
        m->error_code = KF_ERR_UNSUPPORTED_VERSION;
    else
        put_resources(b, r, q, m);
    request_reply(r, &kf_list_config_resources_response_schema, m);
}

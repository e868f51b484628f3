/* Finds security settings that a client changed through the Kafka protocol while an older release
 * still allowed it. They stay in effect, and klammd does not know about them. */
#include "agent/doctor/parts.h"
#include "agent/supervise/handed.h"
#include "agent/supervise/wanted_file.h"
#include "api/config/config_managed.h"
#include "api/doctor/finding.h"
#include "api/kafka/client.h"
#include "api/kafka/msg/describe_configs.h"
#include "api/kafka/resource.h"

enum { ANSWER_MS = 1000, SOURCE_DYNAMIC_BROKER = 2, SOURCE_DYNAMIC_DEFAULT = 3 };

static void report(struct look *l, const struct wanted_process *w,
                   const struct kf_describe_configs_response *m)
{
    OWNED_MEM char *subject = look_subject(l, w);

    for (int32_t i = 0; m->results_n == 1 && i < m->results[0].configs_n; i++) {
        const struct kf_describe_configs_response_describe_configs_resource_result *c =
            &m->results[0].configs[i];
        OWNED_MEM char *name = mem_strndup(c->name.p, c->name.n);

        if ((c->config_source == SOURCE_DYNAMIC_BROKER ||
             c->config_source == SOURCE_DYNAMIC_DEFAULT) &&
            config_managed_owns(name))
            finding_add(
                l->findings, FINDING_WARNING, "overrides", subject,
                "%.255s was set through the Kafka protocol, so the security settings that klammd "
                "reports may not be in effect\n"
                "Delete the setting with `kafka-configs.sh --alter --entity-type brokers "
                "--delete-config`.",
                name);
    }
}

/* A broker that does not respond is reported by another check. */
static void examine_broker(struct look *l, const struct wanted_process *w,
                           const struct kf_security *s)
{
    struct kf_describe_configs_request_describe_configs_resource broker = {
        .resource_type = RESOURCE_BROKER, .configuration_keys_n = -1
    };
    struct kf_describe_configs_request q = { .resources = &broker, .resources_n = 1 };
    OWNED(kf_client) c = NULL;
    OWNED_ARENA a = { 0 };
    const void *response;
    struct why reason;

    broker.resource_name = str_of(arena_printf(&a, "%d", w->node_id));
    if (!kf_client_new_secure(w->address, w->port, s, ANSWER_MS, &c, &reason) &&
        !kf_client_call(c, KF_API_DESCRIBE_CONFIGS, -1, &q, &a, &response, &reason))
        report(l, w, response);
}

static void examine_process(void *ctx, struct wanted_process *w)
{
    struct kf_security *s = kf_security_new();
    struct why reason;

    if (!w->gone && !w->stopped && strcmp(w->kind, "broker") == 0 &&
        !handed_security(w->files, s, &reason))
        examine_broker(ctx, w, s);
    kf_security_free(s);
    wanted_done(w);
}

void look_at_overrides(struct look *l)
{
    struct why reason;

    if (l->of.exam)
        (void)wanted_file_load_all(l->of.data_dir, examine_process, l, &reason);
}

#include "controlplane/store/event_version.h"

#include "api/rest/configuration_removed.h"
#include "api/rest/kafka_version.h"
#include "common/buf.h"
#include "controlplane/store/event.h"

/* Leaves room in an event's message for the introduction, one more sentence and the count of the rest. */
enum { SENTENCES_BYTES = 550 };

static void report_removed(struct store *s, const struct cluster *c)
{
    const char *arn = cluster_get_spec(c)->configuration_arn;
    const struct configuration *k = store_configuration(s, str_of(arn));
    long number = cluster_get_spec(c)->configuration_revision;
    const struct configuration_revision *r = k ? store_configuration_revision(k, number) : NULL;
    OWNED_BUF text = { 0 };
    json_auto_t *sentences = NULL;
    size_t n = 0;

    if (!r)
        return;
    sentences = configuration_explain_removed(str_of(r->properties));
    while (n < json_array_size(sentences) && text.n < SENTENCES_BYTES)
        buf_printf(&text, " %s", json_string_value(json_array_get(sentences, n++)));
    if (n < json_array_size(sentences))
        buf_printf(&text, " `klamm config describe` lists %zu more.", json_array_size(sentences) - n);
    if (n)
        store_put_event(s, c->arn, "REMOVED_PROPERTIES",
                        json_pack("{s:s, s:i}", "configurationArn", arn, "configurationRevision", r->number),
                        "Revision %d of configuration %s sets properties that Kafka 4 removed.%s", r->number,
                        k->name, buf_text(&text));
}

void event_record_creation(struct store *s, const struct cluster *c)
{
    const char *version = cluster_get_spec(c)->kafka_version;
    OWNED_BUF note = { 0 };

    if (kafka_version_is_legacy(version))
        buf_printf(&note, " Version %s runs at the feature level of Kafka %s: %s.", version,
                   kafka_version_release(version), KAFKA_VERSION_LEGACY_LIMITS);
    store_put_event(s, c->arn, "CLUSTER_CREATED", NULL, "Cluster %s was created with %d brokers.%s", c->name,
                    c->brokers_n, buf_text(&note));
    report_removed(s, c);
}

void event_record_removed_properties(struct store *s, const struct operation *o)
{
    const struct cluster *c = store_cluster(s, str_of(o->cluster_arn));

    if (c && o->state == OPERATION_COMPLETE &&
        (json_object_get(o->target, "configurationInfo") || json_object_get(o->target, "kafkaVersion")))
        report_removed(s, c);
}

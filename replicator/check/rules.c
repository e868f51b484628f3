/* The rules about the clusters, the selection, and other replicators. */
#include "replicator/check/rules.h"

#include "api/doctor/finding.h"
#include "api/replicator/names.h"
#include "common/json.h"
#include "common/text.h"

enum { METADATA_WITH_TOPIC_IDS = 10 };

static void judge_connection(const struct cluster_facts *c, const char *side, json_t *out)
{
    const char *reason = c->reason.text[0] ? c->reason.text : err_text(c->error);

    if (c->error == ERR_UNAUTHENTICATED)
        finding_add(out, FINDING_ERROR, "login", side,
                    "The login fails: %s.\n"
                    "Check the authentication method and the CA; `klamm replicator secret NAME --replace` "
                    "changes a credential.",
                    reason);
    else if (c->error == ERR_INVALID && strstr(reason, "cluster's id"))
        finding_add(out, FINDING_ERROR, "cluster-id", side,
                    "The cluster ID is wrong: %s.\n"
                    "Correct --%s-id, or --%s-brokers if this is another cluster.",
                    reason, side, side);
    else
        finding_add(out, FINDING_ERROR, "connection", side,
                    "A broker cannot be reached: %s.\n"
                    "The nodes must reach every broker at its advertised address. Check the addresses, the "
                    "firewall, and whether the port uses TLS or SASL.",
                    reason);
}

/* Kafka 2.8 and later have none while inter.broker.protocol.version is older. */
static bool has_topic_ids(const struct cluster_facts *c)
{
    return c->metadata_version >= METADATA_WITH_TOPIC_IDS &&
           (c->metadata->topics_n < 1 || !uuid_is_zero(&c->metadata->topics[0].topic_id));
}

void rules_judge_clusters(const struct facts *f, json_t *out)
{
    for (enum replicator_side side = 0; side < REPLICATOR_SIDES; side++) {
        const struct cluster_facts *c = &f->clusters[side];

        if (c->error)
            judge_connection(c, rules_name_side(side), out);
        else if (c->offset_fetch_version < FIRST_VERSION_WITH_STABLE_OFFSETS)
            finding_add(
                out, FINDING_ERROR, "release", rules_name_side(side),
                "Its API versions are older than those of Apache Kafka 2.5, the oldest supported release.\n"
                "Upgrade the cluster first.");
        else if (!has_topic_ids(c))
            finding_add(out, FINDING_WARNING, "release", rules_name_side(side),
                        "It has no topic IDs, as before Apache Kafka 2.8, so only the cutover check notices "
                        "a recreated topic.\n"
                        "Do not delete and recreate topics while they are replicated.");
    }
}

static bool matches_any(const struct facts *f, const struct replicator_filter *filter, bool is_for_topics)
{
    const struct kf_metadata_response *m = f->clusters[REPLICATOR_SOURCE].metadata;

    for (int32_t i = 0; is_for_topics && i < m->topics_n; i++)
        if (!replicator_topic_is_internal(m->topics[i].name) &&
            replicator_filter_selects(filter, m->topics[i].name))
            return true;
    for (size_t i = 0; !is_for_topics && i < f->source_groups.n; i++)
        if (replicator_filter_selects(filter, f->source_groups.items[i].name))
            return true;
    return false;
}

static void judge_filter(const struct facts *f, const char *option, const json_t *expressions,
                         bool is_for_topics, json_t *out)
{
    for (size_t i = 0; i < json_array_size(expressions); i++) {
        const char *text = json_string_value(json_array_get(expressions, i));
        OWNED_MEM char *subject = mem_printf("--%s '%s'", option, text);
        json_auto_t *one = json_pack("[s]", text);
        struct replicator_filter *filter;

        if (strcmp(text, ".*") == 0 || replicator_filter_new(one, NULL, &filter, NULL))
            continue;
        if (!matches_any(f, filter, is_for_topics))
            finding_add(out, FINDING_WARNING, "filter", subject,
                        "It matches no %s at the source.\n"
                        "A filter is an RE2 expression for a whole name, such as 'orders.*'. For several "
                        "names, repeat the option or write 'a|b'.",
                        is_for_topics ? "topic" : "group");
        replicator_filter_free(filter);
    }
}

/* Kafka Streams names its internal topics after the application, whose ID is also that of its group. */
static bool is_streams_topic(struct str topic, struct str group)
{
    return topic.n > group.n && str_eq(str_make(topic.p, group.n), group) && topic.p[group.n] == '-' &&
           (str_has_suffix(topic, "-changelog") || str_has_suffix(topic, "-repartition"));
}

static void judge_group(const struct facts *f, const struct group_facts *g, json_t *out)
{
    const struct kf_metadata_response *m = f->clusters[REPLICATOR_SOURCE].metadata;
    size_t internal = 0, selected = 0;

    if (g->listed.kind == GROUP_SHARE)
        finding_add(out, FINDING_WARNING, "share-group", g->subject,
                    "The state of a share group is not copied.\n"
                    "Exclude it with --exclude-groups, and let it consume all records before the switch.");
    for (int32_t i = 0; i < m->topics_n; i++)
        internal += is_streams_topic(m->topics[i].name, g->listed.name);
    facts_each_topic (t, f)
        selected += is_streams_topic(str_of(t->sides[REPLICATOR_SOURCE].name), g->listed.name);
    if (internal || g->has_streams_member)
        finding_add(out, FINDING_WARNING, "streams", g->subject,
                    "This Kafka Streams application keeps offsets of the source in its local state.\n"
                    "Delete its state directories when it switches.%s",
                    selected < internal ? " Also select all of its changelog and repartition topics." : "");
}

void rules_judge_selection(const struct facts *f, json_t *out)
{
    judge_filter(f, "topics", f->spec->topics_included, true, out);
    judge_filter(f, "exclude-topics", f->spec->topics_excluded, true, out);
    if (!f->topics_n)
        finding_add(out, FINDING_WARNING, "filter", "topics",
                    "No topic is selected.\n"
                    "Unless the topics are created later, check the filters and the login's permissions.");
    if (f->excess_topics)
        finding_add(out, FINDING_ERROR, "filter", "topics",
                    "%zu topics exceed the limit of %d topics and %d partitions, and are neither examined "
                    "nor copied.\n"
                    "Divide the topics among several replicators.",
                    f->excess_topics, REPLICATOR_TOPICS_MAX, REPLICATOR_PARTITIONS_MAX);
    if (f->source_groups.error) {
        finding_add(out, FINDING_UNKNOWN, "filter", "groups",
                    "The list is incomplete: %s.\n"
                    "Check again later.",
                    f->source_groups.reason.text);
    } else if (f->spec->syncs_groups) {
        judge_filter(f, "groups", f->spec->groups_included, false, out);
        judge_filter(f, "exclude-groups", f->spec->groups_excluded, false, out);
    }
    for (size_t i = 0; i < f->groups_n; i++)
        judge_group(f, &f->groups[i], out);
}

/* Adds the subjects of the topics that both replicators select to `shared`. */
static void judge_other(const struct facts *f, const json_t *other, json_t *shared, json_t *out)
{
    const json_t *topics = json_object_get(other, "topicReplication");
    struct replicator_filter *filter;

    if (replicator_filter_new(json_object_get(topics, "topicsToReplicate"),
                              json_object_get(topics, "topicsToExclude"), &filter, NULL))
        return;
    facts_each_topic (t, f) {
        if (!replicator_filter_selects(filter, str_of(t->sides[REPLICATOR_SOURCE].name)))
            continue;
        json_object_set_new(shared, t->subject, json_true());
        finding_add(out, FINDING_ERROR, "duplicate", t->subject,
                    "The replicator %s copies it to the same target topic, so each record arrives twice.\n"
                    "Use only that replicator, or exclude the topic.",
                    json_get_text_or_empty(other, "name"));
    }
    replicator_filter_free(filter);
}

void rules_judge_duplicates(const struct facts *f, json_t *out)
{
    const json_t *others = json_object_get(f->request, "others"), *reason;
    json_auto_t *shared = json_object();
    const char *name;

    for (size_t i = 0; i < json_array_size(others); i++)
        judge_other(f, json_array_get(others, i), shared, out);
    facts_each_topic (t, f) {
        if (!t->earlier_state || json_object_get(shared, t->subject))
            continue;
        if (t->was_copied && f->spec->starts_at_earliest)
            finding_add(out, FINDING_ERROR, "duplicate", t->subject,
                        "Another replicator, with the state topic %s, has copied records that this one "
                        "copies again.\n"
                        "%s",
                        t->earlier_state,
                        f->spec->is_way_back || t->was_copied_back
                            ? "Do not delete the target topic. --start latest avoids duplicates, but skips "
                              "the records that were written since the other replicator stopped."
                            : "If the target topic has only copies, delete it before you start again.");
        else
            finding_add(out, FINDING_WARNING, "duplicate", t->subject,
                        "Another replicator, with the state topic %s, has replicated it from this source.\n"
                        "Make sure that it no longer does. This one does not resume at its position.",
                        t->earlier_state);
    }
    json_object_foreach (f->unread_states, name, reason)
        finding_add(out, FINDING_UNKNOWN, "duplicate", name,
                    "This state of another replicator cannot be read: %s.\n"
                    "Allow Read on the topic, and check again.",
                    json_string_value(reason));
}

/* The rules about existing topics, settings and sizes. */
#include "api/config/config_keys.h"
#include "api/doctor/finding.h"
#include "common/json.h"
#include "common/limits.h"
#include "common/text.h"
#include "replicator/check/rules.h"

#define NOTABLE_GROWTH 1.2
#define SAMPLE_TOLERANCE 1.02
#define MIB 1048576.0

static const char *get_setting(const struct seen_topic *t, enum replicator_side side, const char *name)
{
    const char *value = topic_config_find(&t->sides[side].config, name);

    return value ? value : "";
}

static const char *predict_setting(const struct facts *f, const struct seen_topic *t, const char *name)
{
    return get_setting(t, f->spec->copies_configs ? REPLICATOR_SOURCE : REPLICATOR_TARGET, name);
}

int64_t rules_predict_limit(const struct facts *f, const struct seen_topic *t, const char *name)
{
    const char *present = get_setting(t, REPLICATOR_TARGET, name);

    /* A running replicator has copied what it will, and an operator may have raised the limit since. */
    return config_parse_limit(f->spec->expects_state && *present ? present : predict_setting(f, t, name));
}

bool rules_predict_codec(const struct facts *f, const struct seen_topic *t, enum kf_codec *ret)
{
    static const char *const types[] = { "uncompressed", "gzip", "snappy", "lz4", "zstd" };

    for (size_t i = 0; i < ARRAY_LEN(types); i++)
        if (strcmp(predict_setting(f, t, "compression.type"), types[i]) == 0) {
            *ret = (enum kf_codec)i;
            return true;
        }
    *ret = f->spec->codec;
    return !f->spec->keeps_codec;
}

/* Whether the target topic should have the source's records already. */
static bool expects_records(const struct facts *f, const struct seen_topic *t)
{
    return f->spec->is_way_back || f->spec->expects_state || t->has_opposite;
}

static void judge_differences(const struct facts *f, const struct seen_topic *t, json_t *out)
{
    static const char *const names[] = { "cleanup.policy", "retention.ms", "retention.bytes",
                                         "delete.retention.ms", "max.message.bytes" };

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const char *source = get_setting(t, REPLICATOR_SOURCE, names[i]);
        const char *target = get_setting(t, REPLICATOR_TARGET, names[i]);
        bool keeps_less = i ? config_parse_limit(target) < config_parse_limit(source)
                            : config_list_has(target, "delete") > config_list_has(source, "delete") ||
                                  config_list_has(target, "compact") > config_list_has(source, "compact");

        if (*source && *target && strcmp(source, target) != 0)
            finding_add(out, keeps_less && !f->spec->is_way_back ? FINDING_ERROR : FINDING_WARNING,
                        "target-setting", t->subject,
                        "%s is %s at the source and %s at the target%s.\n"
                        "Unless that is intended, use the value that keeps more records on both sides.",
                        names[i], source, target, keeps_less ? ", which can drop or reject records" : "");
    }
    if (strcmp(get_setting(t, REPLICATOR_TARGET, "message.timestamp.type"), "LogAppendTime") == 0)
        finding_add(out, FINDING_WARNING, "target-setting", t->subject,
                    "The target topic has LogAppendTime, which replaces the timestamps of the copies.\n"
                    "If consumers need the original ones, set message.timestamp.type=CreateTime there.");
}

static void judge_existing(const struct facts *f, const struct seen_topic *t, json_t *out)
{
    const struct topic_side *source = &t->sides[REPLICATOR_SOURCE], *target = &t->sides[REPLICATOR_TARGET];

    if (target->offsets < 0 && !expects_records(f, t))
        finding_add(out, FINDING_UNKNOWN, "target-records", t->subject,
                    "The target topic exists, but its offsets cannot be read.\nCheck its leaders.");
    else if (target->offsets && !expects_records(f, t))
        finding_add(out, FINDING_ERROR, "target-records", t->subject,
                    "The target topic already has records, which consumers would read with the copies.\n"
                    "Unless both sites are active, use an empty topic or prefixed names. If clients are "
                    "leaving the target, specify --way-back on.");
    if (target->partitions > source->partitions)
        finding_add(out, FINDING_ERROR, "target-partitions", t->subject,
                    "It has %d partitions at the target but %d at the source, so keys change partitions when "
                    "producers switch.\n"
                    "If one topic has no records of its own, recreate it with the other's number.",
                    target->partitions, source->partitions);
    else if (target->partitions < source->partitions)
        finding_add(
            out, target->offsets ? FINDING_ERROR : FINDING_WARNING, "target-partitions", t->subject,
            "It has %d partitions at the source but %d at the target. Adding partitions moves keys, "
            "and cannot be undone.\n"
            "%s",
            source->partitions, target->partitions,
            f->spec->is_way_back
                ? "Leave the old cluster's topic as it is. If no client has switched, copy the topic again."
                : "If the target's clients allow it, add the partitions there; otherwise exclude the topic.");
    judge_differences(f, t, out);
}

static void judge_missing(const struct facts *f, const struct seen_topic *t, json_t *out)
{
    if (strlen(t->sides[REPLICATOR_TARGET].name) > TOPIC_NAME_MAX)
        finding_add(out, FINDING_ERROR, "target-missing", t->subject,
                    "Its name is too long with the prefix.\nUse --topic-names identical, or exclude it.");
    else if (f->spec->is_way_back)
        finding_add(out, FINDING_WARNING, "target-missing", t->subject,
                    "The target lacks it, and a way back creates topics only on request.\n"
                    "Create it there, approve it with `klamm replicator resolve`, or exclude it.");
    else if (!f->spec->copies_configs)
        finding_add(out, FINDING_UNKNOWN, "setting", t->subject,
                    "The copy gets the target's default retention, cleanup policy and record size.\n"
                    "Create the target topic first, or use --copy-configs on.");
}

/* Clients notice these values even if they are defaults of the source's brokers. */
static bool is_notable(const struct topic_setting *s)
{
    if (strcmp(s->name, "message.timestamp.type") == 0)
        return strcmp(s->value, "CreateTime") != 0;
    return s->is_override ||
           (strcmp(s->name, "min.insync.replicas") == 0 && config_parse_limit(s->value) > 2);
}

static void judge_uncopied(const struct facts *f, const struct seen_topic *t, json_t *out)
{
    const struct topic_config *source = &t->sides[REPLICATOR_SOURCE].config, none = { 0 };
    OWNED_ARENA a = { 0 };
    const struct topic_config planned = config_plan_creation(&(struct config_context){ .reference = &none },
                                                             f->spec->copies_configs ? source : &none, &a);

    for (size_t i = 0; i < source->n; i++) {
        const struct topic_setting *s = &source->items[i];

        if (is_notable(s) && !str_is(str_of(topic_config_find(&planned, s->name)), s->value) &&
            strcmp(get_setting(t, REPLICATOR_TARGET, s->name), s->value) != 0)
            finding_add(out, FINDING_WARNING, "setting", t->subject,
                        "%s=%.100s is not copied.\n"
                        "If it is needed, set it at the target%s.",
                        s->name, s->value,
                        strstr(s->name, "timestamp") ? " after the switch; see `klamm replicator finish`"
                                                     : "");
    }
}

static bool writes_old_format(const struct seen_topic *t, enum replicator_side side)
{
    struct str version = str_of(get_setting(t, side, "message.format.version"));

    return str_has_prefix(version, "0.") && !str_has_prefix(version, "0.11");
}

static void judge_records(const struct facts *f, const struct seen_topic *t, json_t *out)
{
    if (t->has_old_format || writes_old_format(t, REPLICATOR_SOURCE) ||
        writes_old_format(t, REPLICATOR_TARGET))
        finding_add(out, FINDING_ERROR, "format", t->subject,
                    "It uses a message format from before Apache Kafka 0.11, which cannot be copied.\n"
                    "Raise message.format.version, and let the older records expire or write them again.");
    if (t->has_keyless_record && config_list_has(predict_setting(f, t, "cleanup.policy"), "compact"))
        finding_add(out, FINDING_ERROR, "keyless", t->subject,
                    "It has records without a key, which a compacted target topic rejects.\n"
                    "Wait until the source's compaction has removed them.");
}

void rules_judge_topics(const struct facts *f, json_t *out)
{
    facts_each_topic (t, f) {
        for (enum replicator_side side = 0; side < REPLICATOR_SIDES; side++)
            if (t->sides[side].partitions && !t->sides[side].config.n)
                finding_add(out, FINDING_UNKNOWN, "setting", t->subject,
                            "Its settings and limits at the %s cannot be read.\nAllow DescribeConfigs there.",
                            rules_name_side(side));
        if (t->sides[REPLICATOR_TARGET].partitions)
            judge_existing(f, t, out);
        else
            judge_missing(f, t, out);
        judge_records(f, t, out);
        if (!f->spec->is_way_back && !t->has_opposite)
            judge_uncopied(f, t, out);
    }
}

static void judge_growth(const struct facts *f, const struct seen_topic *t, double growth, json_t *out)
{
    int64_t limit = rules_predict_limit(f, t, "retention.bytes");
    bool is_limited = limit < INT64_MAX && config_list_has(predict_setting(f, t, "cleanup.policy"), "delete");
    /* A full partition exceeds its limit at the source too, by up to a segment. */
    bool keeps_less =
        (double)limit * SAMPLE_TOLERANCE <
        growth * (double)config_parse_limit(get_setting(t, REPLICATOR_SOURCE, "retention.bytes"));
    const char *advice = f->spec->keeps_codec ? "" : ", or use --compression source";

    if (is_limited && keeps_less && f->spec->starts_at_earliest && !f->spec->is_way_back &&
        growth * (double)t->largest_partition_bytes > (double)limit)
        finding_add(out, FINDING_ERROR, "size", t->subject,
                    "The copy is about %.1f times as large, with %.0f bytes in a partition, so "
                    "retention.bytes=%lld deletes its oldest records.\n"
                    "Raise retention.bytes on both sides%s.",
                    growth, growth * (double)t->largest_partition_bytes, (long long)limit, advice);
    else if (is_limited && keeps_less && growth > 1)
        finding_add(out, FINDING_WARNING, "size", t->subject,
                    "The copy is about %.1f times as large, and reaches retention.bytes sooner.\n"
                    "Raise retention.bytes on both sides%s.",
                    growth, advice);
    else if (growth >= NOTABLE_GROWTH)
        finding_add(out, FINDING_WARNING, "size", t->subject,
                    "The copy is about %.1f times as large.\n"
                    "Allow for that in the target's storage%s.",
                    growth, advice);
}

static void judge_disk(const struct facts *f, double bytes, bool is_known, json_t *out)
{
    const struct cluster_facts *target = &f->clusters[REPLICATOR_TARGET];
    int32_t brokers = target->metadata->brokers_n;

    bytes *= brokers < PREFERRED_REPLICAS ? brokers : PREFERRED_REPLICAS;
    if (target->free_bytes >= 0 && bytes > (double)target->free_bytes)
        finding_add(out, FINDING_ERROR, "disk", "target",
                    "The replicas of the copies need about %.0f MiB, but the brokers have %.0f MiB free.\n"
                    "Add storage, or select fewer topics.",
                    bytes / MIB, (double)target->free_bytes / MIB);
    else if (!is_known || (bytes > 0 && target->free_bytes < 0))
        finding_add(out, FINDING_UNKNOWN, "disk", "target",
                    "%s unknown.\nMake sure that the target has room for the copies.",
                    is_known ? "The free space is" : "The sizes of some source topics are");
}

void rules_judge_sizes(const struct facts *f, json_t *out)
{
    bool is_known = true;
    double bytes = 0;

    facts_each_topic (t, f) {
        double growth = t->rebuilt_bytes ? (double)t->rebuilt_bytes / (double)t->sample_bytes : 1;

        if (!t->sides[REPLICATOR_SOURCE].offsets)
            continue;
        if (config_is_blocked(&t->sides[REPLICATOR_SOURCE].config) ||
            config_is_blocked(&t->sides[REPLICATOR_TARGET].config))
            finding_add(out, FINDING_UNKNOWN, "size", t->subject,
                        "A write block hides its size limit and its codec.\n"
                        "Check again after `klamm replicator unblock`.");
        else if (t->oversize)
            finding_add(out, FINDING_ERROR, "record-size", t->subject,
                        "The copy of a sampled record has %zu bytes, which exceeds max.message.bytes and "
                        "stops its partition.\n"
                        "Raise max.message.bytes at the target.",
                        t->oversize);
        else if (!t->rebuilt_bytes)
            finding_add(out, FINDING_UNKNOWN, "size", t->subject,
                        "No records could be sampled.\nIf the source allows Read, check fewer topics.");
        else
            judge_growth(f, t, growth, out);
        if (expects_records(f, t))
            continue;
        bytes += growth * (double)t->bytes;
        is_known &= t->bytes > 0 && f->clusters[REPLICATOR_SOURCE].has_listed_logs &&
                    strcmp(get_setting(t, REPLICATOR_SOURCE, "remote.storage.enable"), "true") != 0;
    }
    if (f->spec->starts_at_earliest && !json_get_bool(f->request, "isTargetTiered"))
        judge_disk(f, bytes, is_known, out);
}

#include "broker/backup/restore_plan.h"

#include <stdlib.h>

#include "api/kafka/msg/config_record.h"
#include "api/kafka/msg/partition_record.h"
#include "api/kafka/msg/producer_ids_record.h"
#include "api/kafka/msg/register_broker_record.h"
#include "api/kafka/msg/topic_record.h"
#include "api/kafka/resource.h"
#include "broker/point/point_format.h"
#include "broker/config/tiering_config.h"
#include "broker/metadata/record.h"
#include "broker/metadata/topic_name.h"
#include "common/invariant.h"
#include "common/mem.h"

static bool parse_broker(struct str item, struct restore_broker *ret)
{
    const char *colon = item.n ? memchr(item.p, ':', item.n) : NULL;
    size_t id_n = colon ? (size_t)(colon - item.p) : item.n;
    OWNED_MEM char *text = mem_strndup(item.p, id_n);
    int64_t id;

    if (!config_parse_int64(text, &id) || id < 0 || id > INT32_MAX)
        return false;
    *ret = (struct restore_broker){ .id = (int32_t)id, .rack = str_of("") };
    if (colon)
        ret->rack = config_trim(str_make(colon + 1, item.n - id_n - 1));
    return true;
}

/* Alternates between the racks. */
static int compare_brokers(const void *left, const void *right)
{
    const struct restore_broker *a = left, *b = right;

    if (a->rank != b->rank)
        return a->rank < b->rank ? -1 : 1;
    return str_cmp(a->rack, b->rack);
}

static err_t parse_brokers(const char *text, struct arena *a, struct restore_plan *ret, struct why *reterr)
{
    const struct restore_broker *end;
    struct str item;

    *ret = (struct restore_plan){ .brokers = arena_array(a, RESTORE_BROKERS_MAX, sizeof(*ret->brokers)) };
    while (config_next_item(&text, &item)) {
        if (ret->brokers_n == RESTORE_BROKERS_MAX)
            return why(reterr, ERR_INVALID, "--restore-brokers: at most %d brokers are allowed",
                       RESTORE_BROKERS_MAX);
        if (!parse_broker(item, &ret->brokers[ret->brokers_n++]))
            return why(reterr, ERR_INVALID, "--restore-brokers %.*s: each item must have the form ID[:RACK]",
                       STR_ARG(item));
    }
    if (ret->brokers_n < EXPRESS_REPLICAS)
        return why(reterr, ERR_INVALID, "--restore-brokers must name at least %d brokers", EXPRESS_REPLICAS);
    end = ret->brokers + ret->brokers_n;
    for (struct restore_broker *t = ret->brokers; t < end; t++) {
        for (const struct restore_broker *other = ret->brokers; other < end; other++) {
            if (other != t && other->id == t->id)
                return why(reterr, ERR_INVALID, "--restore-brokers names broker %d more than once", t->id);
            t->rank += other->id < t->id && !str_cmp(other->rack, t->rack);
        }
    }
    qsort(ret->brokers, ret->brokers_n, sizeof(*ret->brokers), compare_brokers);
    return ERR_OK;
}

/* Prefers racks that have no replica yet. `turn` varies the followers of a leader. */
static void choose_replicas(const struct restore_plan *plan, size_t first, size_t turn,
                            int32_t ret[EXPRESS_REPLICAS])
{
    const struct restore_broker *chosen[EXPRESS_REPLICAS] = { &plan->brokers[first] };
    int n = 1;

    for (size_t step = 0; n < EXPRESS_REPLICAS; step++) {
        const struct restore_broker *t = &plan->brokers[(first + turn + step) % plan->brokers_n];
        bool is_free = true;

        for (int i = 0; i < n; i++)
            is_free &= t != chosen[i] && (step >= plan->brokers_n || str_cmp(t->rack, chosen[i]->rack) != 0);
        if (is_free)
            chosen[n++] = t;
    }
    for (int i = 0; i < EXPRESS_REPLICAS; i++)
        ret[i] = chosen[i]->id;
}

struct source {
    int32_t id;
    size_t led_n;
};

static size_t find_source(struct source *sources, size_t *n, int32_t id)
{
    size_t i = 0;

    while (i < *n && sources[i].id != id)
        i++;
    if (i == *n)
        sources[(*n)++] = (struct source){ .id = id };
    return i;
}

/* The partitions of one old leader go to as few brokers as an even spread allows, because each of those has
 * to download all of that leader's packs. */
static void place_partitions(struct restore_plan *plan, struct arena *a)
{
    struct source *sources = arena_array(a, plan->partitions_n, sizeof(*sources));
    size_t *led_n = arena_array(a, plan->brokers_n, sizeof(*led_n)), sources_n = 0, before = 0;
    struct restore_partition *end = plan->partitions + plan->partitions_n;

    for (struct restore_partition *p = plan->partitions; p < end; p++)
        sources[find_source(sources, &sources_n, p->topic->partitions[p->index].leader)].led_n++;
    for (size_t i = 0; i < sources_n; i++) {
        size_t n = sources[i].led_n;

        sources[i].led_n = before; /* now the rank of its next partition among all */
        before += n;
    }
    for (struct restore_partition *p = plan->partitions; p < end; p++) {
        size_t source = find_source(sources, &sources_n, p->topic->partitions[p->index].leader);
        size_t first = sources[source].led_n++ * plan->brokers_n / plan->partitions_n;

        choose_replicas(plan, first, led_n[first]++, p->replicas);
    }
}

static err_t check_topics(const struct restore_source *s, struct why *reterr)
{
    const char *text = s->topics;
    struct str name;
    size_t n = 0;

    for (; config_next_item(&text, &name); n++)
        if (!image_topic(s->image, name))
            return why(reterr, ERR_INVALID, "--restore-topics: the restore point has no topic \"%.*s\"",
                       STR_ARG(name));
    return n ? ERR_OK : why(reterr, ERR_INVALID, "--restore-topics must name at least one topic");
}

static bool is_selected(const struct restore_source *s, struct str topic)
{
    const char *text = s->topics;
    struct str name;

    while (text && config_next_item(&text, &name))
        if (!str_cmp(name, topic))
            return true;
    return !s->topics || topic_is_internal(topic) || str_is(topic, TIERING_STORE_ID_TOPIC);
}

/* Every cluster between the point's and the new one has added one margin. */
static int64_t count_eras(const struct restore_source *s)
{
    return s->era - s->metadata_offset / POINT_OFFSET_MARGIN;
}

static err_t add_margins(struct restore_partition *p, int64_t n, struct why *reterr)
{
    int64_t epoch = p->epoch + n * RESTORE_EPOCH_MARGIN;

    if (!p->topic->partitions[p->index].directories || p->epoch < 0 ||
        epoch > INT32_MAX - RESTORE_EPOCH_MARGIN)
        return why(reterr, ERR_CORRUPT, "partition %s-%d has no usable leader epoch", p->topic->name,
                   p->index);
    p->epoch = (int32_t)epoch;
    return ERR_OK;
}

err_t restore_exceed_epoch(struct restore_partition *p, int32_t epoch, struct why *reterr)
{
    int64_t lacking = (int64_t)epoch + RESTORE_EPOCH_MARGIN * 3 / 4 - p->epoch;

    return lacking > 0 ? add_margins(p, lacking / RESTORE_EPOCH_MARGIN + 1, reterr) : ERR_OK;
}

err_t restore_make_plan(const struct restore_source *source, struct arena *a, struct restore_plan *ret,
                        struct why *reterr)
{
    const struct topic_state *t;
    err_t e = parse_brokers(source->brokers, a, ret, reterr);

    INVARIANT(count_eras(source) > 0);
    if (!e && source->topics)
        e = check_topics(source, reterr);
    ret->source = *source;
    ret->partitions = arena_array(a, image_partitions_n(source->image), sizeof(*ret->partitions));
    for (size_t at = 0; !e && (t = image_topic_next(source->image, &at));) {
        bool is_wanted = is_selected(source, str_of(t->name));

        ret->is_partial |= !is_wanted;
        for (int32_t i = 0; !e && is_wanted && i < t->partitions_n; i++) {
            struct restore_partition *p = &ret->partitions[ret->partitions_n++];

            *p = (struct restore_partition){ .topic = t, .index = i, .epoch = t->partitions[i].leader_epoch };
            e = add_margins(p, count_eras(source), reterr);
        }
    }
    if (!e)
        place_partitions(ret, a);
    return e;
}

/* --- the records --- */

struct emitter {
    const struct image *image;
    const struct restore_plan *plan;
    size_t next; /* partition of the plan */
    err_t (*emit)(void *ctx, struct slice record);
    void *ctx;
};

static err_t emit_record(const struct emitter *o, enum metadata_record type, int16_t version, const void *msg)
{
    OWNED_BUF record = { 0 };

    record_put(&record, type, version, msg);
    return o->emit(o->ctx, buf_slice(&record));
}

static err_t emit_broker(const struct emitter *o, const struct restore_broker *b)
{
    struct kf_register_broker_record_broker_feature features[] = { { str_of(TIERING_FEATURE), 0, 1 },
                                                                   { str_of(EXPRESS_FEATURE), 0,
                                                                     EXPRESS_VERSION_HISTORY } };
    struct kf_register_broker_record r;

    kf_init(&kf_register_broker_record_schema, &r);
    r.broker_id = b->id;
    r.broker_epoch = RESTORE_BROKER_EPOCH;
    r.rack = b->rack.n ? b->rack : (struct str){ 0 };
    r.fenced = true;
    r.features = features;
    r.features_n = ARRAY_LEN(features);
    return emit_record(o, RECORD_REGISTER_BROKER,
                       record_version_register_broker(image_feature(o->image, "metadata.version")), &r);
}

static err_t emit_partition(const struct emitter *o, struct restore_partition *p)
{
    int16_t level = image_feature(o->image, "metadata.version");
    struct uuid directories[EXPRESS_REPLICAS];
    struct kf_partition_record r;

    kf_init(&kf_partition_record_schema, &r);
    r.topic_id = p->topic->id;
    r.partition_id = p->index;
    r.replicas = r.isr = p->replicas;
    r.replicas_n = EXPRESS_REPLICAS;
    r.isr_n = 1;
    /* A broker whose first start has failed registers as after a crash, which removes it from the ISR. */
    if (image_feature(o->image, "eligible.leader.replicas.version") > 0) {
        r.last_known_elr = p->replicas;
        r.last_known_elr_n = 1;
    }
    r.leader_epoch = p->epoch;
    r.partition_epoch = 0;
    if (p->topic->partitions[p->index].leader_recovery == LEADER_RESTORING)
        r.leader_recovery_state = LEADER_RESTORING;
    for (int i = 0; i < EXPRESS_REPLICAS; i++)
        directories[i] = directory_unassigned;
    r.directories = directories;
    r.directories_n = level >= METADATA_VERSION_DIRECTORIES ? EXPRESS_REPLICAS : 0;
    return emit_record(o, RECORD_PARTITION, record_version_partition(level), &r);
}

static err_t emit_topic(struct emitter *o, struct slice record)
{
    struct kf_topic_record topic;
    OWNED_ARENA a = { 0 };
    err_t e;

    record_read(record, &a, &topic);
    e = is_selected(&o->plan->source, topic.name) ? o->emit(o->ctx, record) : ERR_OK;
    while (!e && o->next < o->plan->partitions_n &&
           uuid_eq(&o->plan->partitions[o->next].topic->id, &topic.topic_id))
        e = emit_partition(o, &o->plan->partitions[o->next++]);
    return e;
}

static err_t emit_number(const struct emitter *o, struct str topic, const char *key, int64_t value)
{
    OWNED_MEM char *text = mem_printf("%lld", (long long)value);

    return emit_record(o, RECORD_CONFIG, 0,
                       &(struct kf_config_record){ RESOURCE_TOPIC, topic, str_of(key), str_of(text) });
}

static int64_t find_generation_base(const struct restore_source *s)
{
    return s->metadata_offset + count_eras(s) * POINT_OFFSET_MARGIN;
}

/* Whether a value concerns the old cluster itself, its brokers, or a reassignment among them. */
static bool is_obsolete_config(const struct kf_config_record *r)
{
    return (r->resource_type == RESOURCE_BROKER && r->resource_name.n) || str_is(r->name, TIERING_OWNER_ID) ||
           str_is(r->name, TIERING_RESTORED_PARTLY) ||
           str_is(r->name, "leader.replication.throttled.replicas") ||
           str_is(r->name, "follower.replication.throttled.replicas");
}

/* A copy begins in a new folder, because the old one can reflect compaction after the point. */
static err_t emit_config(const struct emitter *o, struct slice record)
{
    struct kf_config_record r;
    OWNED_ARENA a = { 0 };

    record_read(record, &a, &r);
    if (is_obsolete_config(&r) ||
        (r.resource_type == RESOURCE_TOPIC && !is_selected(&o->plan->source, r.resource_name)))
        return ERR_OK;
    if (str_is(r.name, TIERING_GENERATION) && !tiering_is_topic_tiered(o->image, r.resource_name))
        return emit_number(o, r.resource_name, TIERING_GENERATION, find_generation_base(&o->plan->source));
    return o->emit(o->ctx, record);
}

static err_t filter_record(void *ctx, struct slice record)
{
    struct emitter *o = ctx;
    struct cursor c = cursor_over(record);
    enum metadata_record type;
    struct why reason;
    int16_t version;

    MUST(!record_open(&c, &type, &version, &reason));
    if (type == RECORD_TOPIC)
        return emit_topic(o, record);
    if (type == RECORD_CONFIG)
        return emit_config(o, record);
    if (type == RECORD_REGISTER_BROKER || type == RECORD_REGISTER_CONTROLLER || type == RECORD_PARTITION ||
        type == RECORD_PARTITION_CHANGE || type == RECORD_PRODUCER_IDS)
        return ERR_OK;
    return o->emit(o->ctx, record);
}

static err_t emit_era(const struct emitter *o)
{
    const struct restore_source *s = &o->plan->source;
    struct str topic = str_of(TIERING_STORE_ID_TOPIC);
    err_t e = emit_number(o, topic, TIERING_GENERATION_BASE, find_generation_base(s));

    if (!e)
        e = emit_number(o, topic, TIERING_POINT_BASE, s->era * POINT_NUMBER_MARGIN);
    if (!e && o->plan->is_partial)
        e = emit_number(o, topic, TIERING_RESTORED_PARTLY, 1);
    return e ? e : emit_number(o, topic, TIERING_RESTORED_POINT, s->number);
}

err_t restore_emit_records(const struct restore_plan *plan, err_t (*emit)(void *ctx, struct slice record),
                           void *ctx)
{
    struct emitter o = { plan->source.image, plan, 0, emit, ctx };
    /* Earlier clusters may have assigned producer IDs after the point. */
    struct kf_producer_ids_record ids = {
        -1, -1, image_next_producer_id(o.image) + count_eras(&plan->source) * POINT_OFFSET_MARGIN
    };
    err_t e = image_snapshot(o.image, filter_record, &o);

    for (size_t i = 0; !e && i < plan->brokers_n; i++)
        e = emit_broker(&o, &plan->brokers[i]);
    if (!e)
        e = emit_record(&o, RECORD_PRODUCER_IDS, 0, &ids);
    return e ? e : emit_era(&o);
}

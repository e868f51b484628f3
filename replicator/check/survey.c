#include "replicator/check/survey.h"

#include "api/kafka/acl_names.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/describe_groups.h"
#include "api/kafka/msg/describe_log_dirs.h"
#include "api/kafka/msg/end_txn.h"
#include "api/kafka/msg/heartbeat.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/text.h"
#include "replicator/check/rules.h"
#include "replicator/copy/rebuild.h"
#include "replicator/groups/ledger.h"
#include "replicator/topics/describe.h"

enum {
    OPERATIONS_VERSION_MIN = 8, /* of Metadata with the operations on the cluster */
    OPERATIONS_VERSION_MAX = 10,
    END_TXN_VERSION = 3,
    SAMPLE_OFFSETS = 10000,
    SAMPLE_BYTES = 256 << 10,
};

/* Leaves time for the later steps. */
static int64_t allot_time_ms(const struct survey *s)
{
    return (s->deadline_ms - clock_mono_ms()) / 3;
}

/* Returns NULL without a response. */
static const void *call_broker(struct survey *s, enum replicator_side side, int32_t node, int16_t api_key,
                               int16_t version_max, const void *request)
{
    const void *response;

    return kf_cluster_call(s->sessions[side], node, api_key, version_max, request, &s->arena, &response, NULL)
               ? NULL
               : response;
}

static bool connect_side(struct survey *s, enum replicator_side side)
{
    struct cluster_facts *c = &s->facts.clusters[side];
    struct kf_cluster *session = s->sessions[side];

    session->o.timeout_ms = allot_time_ms(s) + 1;
    c->error = kf_cluster_metadata(session, NULL, -1, &s->arena, &c->metadata, &c->reason);
    /* The advertised addresses can be unreachable although a bootstrap address is not. */
    for (int32_t i = 0; !c->error && i < c->metadata->brokers_n; i++)
        c->error = kf_cluster_call(session, c->metadata->brokers[i].node_id, KF_API_METADATA, -1,
                                   &(struct kf_metadata_request){ 0 }, &s->arena, &(const void *){ NULL },
                                   &c->reason);
    if (c->error)
        return false;
    c->metadata_version = kf_cluster_version(session, KF_ANY_BROKER, KF_API_METADATA);
    c->offset_fetch_version = kf_cluster_version(session, KF_ANY_BROKER, KF_API_OFFSET_FETCH);
    return true;
}

static bool selects_topic(const struct survey *s, struct str name)
{
    const char *target_id = s->facts.spec->clusters[REPLICATOR_TARGET].cluster_id;

    return !replicator_topic_is_internal(name) && replicator_filter_selects(s->settings->topics, name) &&
           !(target_id && replicator_topic_came_from(name, target_id));
}

/* Returns the list that topology_new takes. */
static json_t *select_topics(struct survey *s)
{
    const struct kf_metadata_response *m = s->facts.clusters[REPLICATOR_SOURCE].metadata;
    json_t *selected = json_array();
    int64_t partitions = 0;

    for (int32_t i = 0; i < m->topics_n; i++) {
        struct str name = m->topics[i].name;
        OWNED_MEM char *target = NULL;

        if (!name.n || !selects_topic(s, name))
            continue;
        target = replicator_target_topic(s->facts.spec, name);
        partitions += m->topics[i].partitions_n;
        if (json_array_size(selected) == REPLICATOR_TOPICS_MAX || partitions > REPLICATOR_PARTITIONS_MAX)
            s->facts.excess_topics++;
        else
            json_array_append_new(selected,
                                  json_pack("{s:s%, s:s}", "name", name.p, name.n, "targetName", target));
    }
    return selected;
}

void survey_connect(struct survey *s)
{
    struct cluster_facts *source = &s->facts.clusters[REPLICATOR_SOURCE];
    json_auto_t *selected = NULL;
    bool has_source;

    settings_configure_sessions(s->settings, NULL, s->sessions);
    has_source = connect_side(s, REPLICATOR_SOURCE);
    if (!connect_side(s, REPLICATOR_TARGET) || !has_source)
        return;
    selected = select_topics(s);
    source->error = topology_new(s->sessions, selected, NULL, &s->topology, &source->reason);
}

/* Finds the applications without internal topics, such as one that has only a GlobalKTable. */
static void find_streams_members(struct survey *s)
{
    int64_t until_ms = clock_mono_ms() + allot_time_ms(s) / 2;

    for (size_t i = 0; i < s->facts.groups_n && clock_mono_ms() < until_ms; i++) {
        struct group_facts *g = &s->facts.groups[i];
        const struct kf_describe_groups_request request = { .groups = &g->listed.name, .groups_n = 1 };
        const struct kf_describe_groups_response *r =
            g->listed.has_members ? call_broker(s, REPLICATOR_SOURCE, g->listed.coordinator,
                                                KF_API_DESCRIBE_GROUPS, -1, &request)
                                  : NULL;

        g->has_streams_member = r && r->groups_n == 1 && str_is(r->groups[0].protocol_data, "stream");
    }
}

void survey_select_names(struct survey *s)
{
    struct facts *f = &s->facts;
    struct arena *a = &s->arena;

    f->topics_n = s->topology->topics_n;
    f->topics = arena_array(a, f->topics_n + 1, sizeof(*f->topics));
    facts_each_topic (t, f) {
        for (enum replicator_side side = 0; side < REPLICATOR_SIDES; side++) {
            struct str name = s->topology->topics[t - f->topics].names[side];
            const __auto_type described = topology_describe(s->topology, side, name);

            t->sides[side] = (struct topic_side){ .name = arena_text(a, name),
                                                  .partitions = described ? described->partitions_n : 0,
                                                  .operations = OPERATIONS_UNKNOWN };
            (void)map_set(&s->topics[side], name.p, name.n, t);
        }
        t->subject = arena_printf(a, "topic %s", t->sides[REPLICATOR_SOURCE].name);
    }
    if (f->spec->syncs_groups)
        coordinator_list_groups(s->sessions[REPLICATOR_SOURCE], f->clusters[REPLICATOR_SOURCE].metadata, a,
                                &f->source_groups);
    f->groups = arena_array(a, f->source_groups.n + 1, sizeof(*f->groups));
    for (size_t i = 0; i < f->source_groups.n; i++) {
        const struct listed_group *g = &f->source_groups.items[i];

        if (g->kind != GROUP_OTHER && replicator_filter_selects(s->settings->groups, g->name))
            f->groups[f->groups_n++] =
                (struct group_facts){ .subject = arena_printf(a, "group %.250s", arena_text(a, g->name)),
                                      .listed = *g };
    }
    find_streams_members(s);
}

/* --- other replicators --- */

/* Whether the state's owner copies from the other side to `side`, with the same names as this replicator. */
static bool is_related(const struct survey *s, enum replicator_side side, const struct ledger *l)
{
    OWNED_MEM char *prefix = replicator_target_topic(s->facts.spec, str_of(""));

    return str_eq(json_get_str(l->owner, "sourceClusterId"), s->facts.clusters[!side].metadata->cluster_id) &&
           strcmp(json_get_text_or_empty(l->owner, "prefix"), prefix) == 0;
}

static bool has_copies(const struct replicated_topic *topic, const struct seen_topic *t,
                       const struct mapping *m)
{
    int64_t start = topic->partitions[m->partition].sides[REPLICATOR_TARGET].offsets[OFFSET_START];

    return t->sides[REPLICATOR_TARGET].partitions && m->position->open.target_end > (start > 0 ? start : 0) &&
           topic_ids_match(&m->position->target_topic_id, &topic->ids[REPLICATOR_TARGET]) &&
           topic_ids_match(&m->position->source_topic_id, &topic->ids[REPLICATOR_SOURCE]);
}

static void note_positions(struct survey *s, enum replicator_side side, struct ledger *l)
{
    const char *name = arena_text(&s->arena, str_of(l->topic));
    struct mapping m;

    facts_each_topic (t, &s->facts)
        for (int32_t i = 0; i < t->sides[REPLICATOR_SOURCE].partitions; i++) {
            if (!ledger_get_mapping(l, str_of(t->sides[REPLICATOR_SOURCE].name), i, &m))
                continue;
            if (side == REPLICATOR_SOURCE) {
                t->has_opposite = true;
                t->was_copied_back |= m.position->open.target_end > 0;
            } else if (!t->was_copied) {
                t->earlier_state = name;
                t->was_copied = has_copies(&s->topology->topics[t - s->facts.topics], t, &m);
            }
        }
}

static void read_state(struct survey *s, enum replicator_side side,
                       const struct kf_metadata_response_metadata_response_topic *topic, int64_t until_ms)
{
    struct ledger *l = ledger_new(s->sessions[side], topic->name, s->data_dir);
    struct why reason = { "it takes too long" };
    err_t e = clock_mono_ms() < until_ms ? ledger_locate(l, topic, &reason) : ERR_TIMEOUT;

    for (bool has_more = !e; has_more;) {
        e = ledger_refresh(l, STATE_POSITIONS + 1, &reason);
        has_more = e && l->is_behind && clock_mono_ms() < until_ms && (!l->owner || is_related(s, side, l));
    }
    if (is_related(s, side, l))
        note_positions(s, side, l);
    if (e && (!l->owner || is_related(s, side, l)))
        json_object_set_new(s->facts.unread_states, l->topic, json_string(reason.text));
    ledger_discard(l);
}

void survey_read_states(struct survey *s)
{
    s->facts.unread_states = json_object();
    for (enum replicator_side side = 0; side < REPLICATOR_SIDES; side++) {
        const struct kf_metadata_response *m = s->facts.clusters[side].metadata;
        int64_t until_ms = clock_mono_ms() + allot_time_ms(s);

        if (side == REPLICATOR_SOURCE && !s->facts.spec->has_identical_names)
            continue;
        for (int32_t i = 0; i < m->topics_n; i++) {
            struct str name = m->topics[i].name;

            /* The name becomes that of a file. */
            if (str_has_prefix(name, REPLICATOR_STATE_TOPIC_PREFIX) && !memchr(name.p, '/', name.n) &&
                !str_is(name, s->settings->state_topic))
                read_state(s, side, &m->topics[i], until_ms);
        }
    }
}

/* --- topics --- */

static void read_configs(struct survey *s, enum replicator_side side)
{
    struct topic_table table = { .sessions = { s->sessions[0], s->sessions[1] } };
    size_t n = s->facts.topics_n;
    struct synced_topic **all = (struct synced_topic **)arena_array(&s->arena, n + 1, sizeof(void *));
    const struct description *described;

    for (size_t i = 0; i < n; i++) {
        all[i] = arena_new(&s->arena, struct synced_topic);
        all[i]->name = arena_printf(&s->arena, "%s", s->facts.topics[i].sides[side].name);
        all[i]->target_name = all[i]->name;
    }
    described = describe_topics(&table, side, all, n, NULL, &s->arena);
    for (size_t i = 0; described && i < n; i++)
        s->facts.topics[i].sides[side].config = described[i].config;
}

/* Returns -1 if it is unknown. */
static int64_t count_offsets(const struct replicated_partition *p, enum replicator_side side)
{
    const int64_t *at = p->sides[side].offsets;

    return at[OFFSET_START] < 0 || at[OFFSET_END] < at[OFFSET_START] ? -1 : at[OFFSET_END] - at[OFFSET_START];
}

/* The sum is unknown, which is -1, if a term is. */
static void add_amount(int64_t *sum, int64_t amount)
{
    if (*sum < 0 || amount < 0 || __builtin_add_overflow(*sum, amount, sum))
        *sum = -1;
}

void survey_describe_topics(struct survey *s)
{
    for (enum replicator_side side = 0; side < REPLICATOR_SIDES; side++) {
        read_configs(s, side);
        topology_list_offsets(s->topology, side, OFFSET_END);
        for (const struct replicated_partition *p = NULL; (p = topology_next(s->topology, p));) {
            struct topic_side *t = &s->facts.topics[p->topic - s->topology->topics].sides[side];

            if (p->index < t->partitions)
                add_amount(&t->offsets, count_offsets(p, side));
        }
    }
}

/* --- permissions --- */

static void read_operations(struct survey *s, enum replicator_side side)
{
    struct kf_metadata_request request = { .include_cluster_authorized_operations = true,
                                           .include_topic_authorized_operations = true };
    const struct kf_metadata_response *m;

    request.topics = arena_array(&s->arena, s->facts.topics_n + 1, sizeof(*request.topics));
    facts_each_topic (t, &s->facts)
        request.topics[request.topics_n++].name = str_of(t->sides[side].name);
    if (side == REPLICATOR_TARGET)
        request.topics[request.topics_n++].name = str_of(s->settings->state_topic);
    /* The oldest versions would create the missing topics. */
    m = s->facts.clusters[side].metadata_version < OPERATIONS_VERSION_MIN
            ? NULL
            : call_broker(s, side, KF_ANY_BROKER, KF_API_METADATA, OPERATIONS_VERSION_MAX, &request);
    s->facts.clusters[side].operations = m ? m->cluster_authorized_operations : OPERATIONS_UNKNOWN;
    s->facts.state_operations = OPERATIONS_UNKNOWN;
    for (int32_t i = 0; m && i < m->topics_n; i++) {
        struct seen_topic *t = map_get_str(&s->topics[side], m->topics[i].name);
        bool is_denied = m->topics[i].error_code == KF_ERR_TOPIC_AUTHORIZATION_FAILED;

        *(t ? &t->sides[side].operations : &s->facts.state_operations) =
            is_denied ? 0 : m->topics[i].topic_authorized_operations;
    }
}

static void note_logs(struct survey *s, enum replicator_side side, int32_t node,
                      const struct kf_describe_log_dirs_response_describe_log_dirs_topic *logs)
{
    bool is_source = side == REPLICATOR_SOURCE;
    struct seen_topic *t = is_source ? map_get_str(&s->topics[side], logs->name) : NULL;

    if (!topology_describe(s->topology, side, logs->name) &&
        (str_has_prefix(logs->name, REPLICATOR_STATE_TOPIC_PREFIX) ||
         (is_source && selects_topic(s, logs->name))))
        json_object_setn_new(s->facts.clusters[side].hidden_topics, logs->name.p, logs->name.n, json_true());
    for (int32_t i = 0; t && i < logs->partitions_n; i++) {
        const __auto_type log = &logs->partitions[i];
        const struct replicated_partition *p = topology_find(s->topology, logs->name, log->partition_index);

        if (!p || p->sides[side].leader != node || log->is_future_key)
            continue;
        add_amount(&t->bytes, log->partition_size);
        if (log->partition_size > t->largest_partition_bytes)
            t->largest_partition_bytes = log->partition_size;
    }
}

/* The log directories also reveal the topics that the login may not describe. */
static void read_log_dirs(struct survey *s, enum replicator_side side)
{
    struct cluster_facts *c = &s->facts.clusters[side];

    c->hidden_topics = json_object();
    c->has_listed_logs = true;
    for (int32_t i = 0; i < c->metadata->brokers_n; i++) {
        int32_t node = c->metadata->brokers[i].node_id;
        const struct kf_describe_log_dirs_request all = { .topics_n = -1 };
        const struct kf_describe_log_dirs_response *r =
            call_broker(s, side, node, KF_API_DESCRIBE_LOG_DIRS, -1, &all);

        c->has_listed_logs &= r && r->results_n > 0;
        for (int32_t d = 0; r && d < r->results_n; d++) {
            add_amount(&c->free_bytes, r->results[d].usable_bytes);
            for (int32_t k = 0; k < r->results[d].topics_n; k++)
                note_logs(s, side, node, &r->results[d].topics[k]);
        }
    }
    if (!c->has_listed_logs)
        c->free_bytes = -1;
}

/* Any broker authorizes a heartbeat like a commit, before it finds that there is no such member. */
static enum access probe_commit(struct survey *s, struct str group)
{
    const struct kf_heartbeat_request request = { .group_id = group,
                                                  .generation_id = -1,
                                                  .member_id = str_of("klamm-replicator-check") };
    const struct kf_heartbeat_response *r =
        call_broker(s, REPLICATOR_TARGET, KF_ANY_BROKER, KF_API_HEARTBEAT, -1, &request);

    if (!r)
        return ACCESS_UNKNOWN;
    return r->error_code == KF_ERR_GROUP_AUTHORIZATION_FAILED ? ACCESS_DENIED : ACCESS_ALLOWED;
}

/* Likewise for the end of a transaction, with an ID that no producer has. */
static enum access probe_transactions(struct survey *s)
{
    OWNED_MEM char *id = mem_printf(REPLICATOR_TRANSACTIONAL_ID_PREFIX "%s-check", s->facts.spec->id);
    const struct kf_end_txn_request request = { .transactional_id = str_of(id), .producer_id = -1 };
    const struct kf_end_txn_response *r =
        call_broker(s, REPLICATOR_TARGET, KF_ANY_BROKER, KF_API_END_TXN, END_TXN_VERSION, &request);

    if (!r)
        return ACCESS_UNKNOWN;
    return r->error_code == KF_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED ? ACCESS_DENIED : ACCESS_ALLOWED;
}

static void probe_groups(struct survey *s)
{
    int64_t until_ms = clock_mono_ms() + allot_time_ms(s);

    for (size_t i = 0; i < s->facts.groups_n && clock_mono_ms() < until_ms; i++) {
        struct group_facts *g = &s->facts.groups[i];
        struct group_offsets offsets = { .group = g->listed.name, .coordinator = g->listed.coordinator };
        OWNED_ARENA a = { 0 };

        coordinator_fetch_offsets(s->sessions[REPLICATOR_SOURCE], &offsets, 1, false, &a);
        if (!offsets.error || offsets.error == ERR_FORBIDDEN)
            g->access[REPLICATOR_SOURCE] = offsets.error ? ACCESS_DENIED : ACCESS_ALLOWED;
        g->access[REPLICATOR_TARGET] = probe_commit(s, g->listed.name);
    }
}

void survey_probe_access(struct survey *s)
{
    const struct kf_describe_acls_request all = { .resource_type_filter = ACL_PART_ANY,
                                                  .pattern_type_filter = ACL_PART_ANY,
                                                  .operation = ACL_PART_ANY,
                                                  .permission_type = ACL_PART_ANY };

    for (enum replicator_side side = 0; side < REPLICATOR_SIDES; side++) {
        read_operations(s, side);
        read_log_dirs(s, side);
        s->facts.clusters[side].acls = call_broker(s, side, KF_ANY_BROKER, KF_API_DESCRIBE_ACLS, -1, &all);
    }
    s->facts.transactions = probe_transactions(s);
    probe_groups(s);
}

/* --- sizes --- */

static void rebuild_sample(const struct facts *f, struct seen_topic *t,
                           const struct kf_fetch_response_partition_data *data)
{
    OWNED_MEM char *origin =
        mem_printf("%.*s:%s", STR_ARG(f->clusters[REPLICATOR_SOURCE].metadata->cluster_id),
                   t->sides[REPLICATOR_SOURCE].name);
    int64_t limit = rules_predict_limit(f, t, "max.message.bytes");
    struct rebuild_memory memory = { 0 };
    struct list batches;
    struct rebuild r = { .memory = &memory,
                         .batches = &batches,
                         .message_bytes_max = limit < INT32_MAX ? (size_t)limit : INT32_MAX };
    struct committed_walk walk;
    struct kf_batch batch;
    bool has_data;
    err_t e = ERR_OK;

    if (f->spec->has_identical_names)
        r.origin = slice_make(origin, strlen(origin));
    r.keeps_codec = !rules_predict_codec(f, t, &r.codec);
    list_init(&batches);
    committed_begin(&walk, data);
    while (!e && r.bytes < REBUILD_OUTPUT_BYTES_MAX / 2 && !committed_next(&walk, &batch, &has_data)) {
        if (!has_data)
            continue;
        e = rebuild_add(&r, &batch);
        t->sample_bytes += (int64_t)batch.bytes.n;
    }
    rebuild_end(&r);
    t->rebuilt_bytes = e ? 0 : (int64_t)r.bytes;
    t->oversize = e == ERR_TOO_LARGE ? r.oversize : 0;
    while (!list_empty(&batches))
        rebuilt_free(list_item(batches.next, struct rebuilt, node));
    rebuild_memory_done(&memory);
    committed_done(&walk);
}

/* Notes records that the source accepted under earlier settings, and that cannot be copied. */
static void inspect_oldest(struct seen_topic *t, const struct kf_fetch_response_partition_data *data)
{
    OWNED_BUF scratch = { 0 };
    struct committed_walk walk;
    struct kf_records records;
    struct kf_record record;
    struct kf_batch batch;
    bool has_data;
    err_t e;

    committed_begin(&walk, data);
    while (!(e = committed_next(&walk, &batch, &has_data)))
        if (has_data && !kf_records_open(&batch, &scratch, REBUILD_OUTPUT_BYTES_MAX, &records))
            while (!kf_records_next(&records, &record))
                t->has_keyless_record |= !record.key.p;
    t->has_old_format = e == ERR_UNSUPPORTED;
    committed_done(&walk);
}

/* Reads both ends of the longest partition, unless its older records can be in an object store. */
static void sample_topic(struct survey *s, const struct replicated_topic *topic, struct seen_topic *t)
{
    const struct replicated_partition *p = topic->partitions;
    const struct kf_fetch_response_partition_data *data;
    struct partition_address address;
    OWNED_ARENA a = { 0 };
    int64_t n, offset;

    for (int32_t i = 1; i < topic->partitions_n; i++)
        if (count_offsets(&topic->partitions[i], REPLICATOR_SOURCE) > count_offsets(p, REPLICATOR_SOURCE))
            p = &topic->partitions[i];
    n = count_offsets(p, REPLICATOR_SOURCE);
    if (n <= 0)
        return;
    address = topology_get_address(s->topology, p, REPLICATOR_SOURCE);
    offset = p->sides[REPLICATOR_SOURCE].offsets[OFFSET_END] - (n < SAMPLE_OFFSETS ? n : SAMPLE_OFFSETS);
    if (!partition_fetch(&address, offset, SAMPLE_BYTES, 0, &a, &data, NULL))
        rebuild_sample(&s->facts, t, data);
    if (s->facts.spec->starts_at_earliest &&
        !str_is(str_of(topic_config_find(&t->sides[REPLICATOR_SOURCE].config, "remote.storage.enable")),
                "true") &&
        !partition_fetch(&address, p->sides[REPLICATOR_SOURCE].offsets[OFFSET_START], SAMPLE_BYTES / 4, 0, &a,
                         &data, NULL))
        inspect_oldest(t, data);
}

void survey_sample_batches(struct survey *s)
{
    for (size_t i = 0; i < s->facts.topics_n && clock_mono_ms() < s->deadline_ms; i++)
        sample_topic(s, &s->topology->topics[i], &s->facts.topics[i]);
}

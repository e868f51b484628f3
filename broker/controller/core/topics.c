/* Topics come and go: CreateTopics, DeleteTopics, CreatePartitions. */
#include "broker/controller/core/core.h"

#include <stdlib.h>

#include "api/kafka/msg/config_record.h"
#include "api/kafka/msg/create_partitions.h"
#include "api/kafka/msg/create_topics.h"
#include "api/kafka/msg/delete_topics.h"
#include "api/kafka/msg/remove_topic_record.h"
#include "api/kafka/msg/topic_record.h"
#include "broker/controller/core/config_checks.h"
#include "broker/controller/core/express_rules.h"
#include "broker/controller/core/placement.h"
#include "broker/controller/core/restored_topics.h"
#include "broker/controller/core/throttle.h"
#include "broker/config/topic_config.h"
#include "broker/controller/core/tiered_topics.h"
#include "broker/metadata/topic_name.h"
#include "common/invariant.h"
#include "common/limits.h"
#include "common/mem.h"

enum { CREATE_STRICT_SINCE = 6, DELETE_STRICT_SINCE = 5, PARTITIONS_STRICT_SINCE = 3 }; /* KIP-599 */
enum { REPLICA_BYTES = 24 }; /* in a PartitionRecord: replicas, ISR and directories */

typedef struct kf_create_topics_request_creatable_topic creatable;
typedef struct kf_create_topics_response_creatable_topic_result created;
typedef struct kf_create_topics_response_creatable_topic_configs one_config;

/* One request's work: names already taken in it, and where partitions go. */
struct creating {
    struct call *k;
    struct placement placement;
    struct map taken;  /* names of this request */
    struct map folded; /* by a requested name with '.' as '_': the topic that has it, or `no_topic` */
    struct mutation_quota quota;
    one_config *inherited; /* the configs of a topic that has none of its own; NULL until needed */
    int32_t inherited_n;
    int32_t restored_epoch; /* of the topic that is being created */
};

static const struct refusal fine;
static char no_topic[] = "";

/* Names it, as the controllers of Apache Kafka do. */
static const char *bad_name(const struct call *k, struct str name)
{
    switch (topic_name_judge(name)) {
    case TOPIC_NAME_LEGAL:
        break;
    case TOPIC_NAME_EMPTY:
        return topic_name_fault(name);
    case TOPIC_NAME_DOTS:
        return core_text(k, "Topic name is invalid: '%.*s' is not allowed", STR_ARG(name));
    case TOPIC_NAME_LONG:
        return core_text(k,
                         "Topic name is invalid: the length of '%.*s' is longer than the max "
                         "allowed length %d",
                         STR_ARG(name), TOPIC_NAME_MAX);
    case TOPIC_NAME_CHARACTER:
        return core_text(k,
                         "Topic name is invalid: '%.*s' contains one or more characters other than "
                         "ASCII alphanumerics, '.', '_' and '-'",
                         STR_ARG(name));
    }
    return NULL;
}

/* '.' and '_' are the same in metric names: topics may not differ in them alone. */
static struct str fold(struct str name, char ret[TOPIC_NAME_MAX])
{
    INVARIANT(name.n <= TOPIC_NAME_MAX);
    for (size_t i = 0; i < name.n; i++)
        ret[i] = name.p[i] == '.' ? '_' : name.p[i];
    return str_make(ret, name.n);
}

static bool can_collide(struct str name)
{
    return name.n && name.n <= TOPIC_NAME_MAX && (memchr(name.p, '.', name.n) || memchr(name.p, '_', name.n));
}

static void set_folded(struct creating *x, struct str name, char *holder)
{
    char text[TOPIC_NAME_MAX];
    struct str folded = fold(name, text);

    (void)map_set(&x->folded, folded.p, folded.n, holder);
}

static const char *get_folded(const struct creating *x, struct str name)
{
    char text[TOPIC_NAME_MAX];

    return can_collide(name) ? map_get_str(&x->folded, fold(name, text)) : NULL;
}

/* One pass over the existing topics serves the whole request. */
static void find_collisions(struct creating *x, const struct kf_create_topics_request *r)
{
    const struct topic_state *t;
    size_t at = 0;

    for (int32_t n = 0; n < r->topics_n && n < RECORDS_PER_CALL_MAX; n++)
        if (can_collide(r->topics[n].name))
            set_folded(x, r->topics[n].name, no_topic);
    while (x->folded.n && (t = image_topic_next(x->k->c->image, &at)))
        if (get_folded(x, str_of(t->name)) == no_topic)
            set_folded(x, str_of(t->name), t->name);
}

static struct refusal check_name(struct creating *x, const creatable *t)
{
    const char *message = bad_name(x->k, t->name);

    if (str_is(t->name, METADATA_TOPIC))
        return (struct refusal){ KF_ERR_INVALID_REQUEST,
                                 "Creation of internal topic " METADATA_TOPIC " is prohibited." };
    if (message)
        return (struct refusal){ KF_ERR_INVALID_TOPIC_EXCEPTION, message };
    if (image_topic(x->k->c->image, t->name))
        return (
            struct refusal){ KF_ERR_TOPIC_ALREADY_EXISTS,
                             core_text(x->k, "Topic '%.*s' already exists.", STR_ARG(t->name)) };
    if (map_get_str(&x->taken, t->name))
        return (struct refusal){ KF_ERR_INVALID_REQUEST, "Duplicate topic name." };
    message = get_folded(x, t->name);
    if (message && message != no_topic)
        return (struct refusal){ KF_ERR_INVALID_TOPIC_EXCEPTION,
                                 core_text(x->k, "Topic '%.*s' collides with existing topic: %s",
                                           STR_ARG(t->name), message) };
    return fine;
}

static struct refusal check_configs(const struct call *k, const creatable *t, struct config_set *ret)
{
    struct refusal f;

    *ret = config_set_of(k->c->image, k->a, RESOURCE_TOPIC, str_of(""), t->configs_n);
    if (t->configs_n > CONFIG_KEYS_MAX)
        return (struct refusal){ KF_ERR_INVALID_REQUEST, "The topic has too many configs." };

    for (int32_t n = 0; n < t->configs_n; n++) {
        if (!t->configs[n].value.p)
            return (struct refusal){ KF_ERR_INVALID_CONFIG,
                                     core_text(k,
                                               "Null value not supported for topic configs: %.*s",
                                               STR_ARG(t->configs[n].name)) };
        config_set_put(ret, t->configs[n].name, t->configs[n].value);
    }
    f = config_set_refusal(k, RESOURCE_TOPIC, ret);
    if (!f.error)
        f = restored_check_topic(k, t->name, ret);
    if (!f.error)
        f = express_check_topic(k, t->name, ret);
    return f.error ? f : tiered_check_topic(k, t->name, ret);
}

/* `factor` is what the partitions before have, 0 when this is the first. */
static struct refusal check_assignment(const struct call *k, int32_t partition, const int32_t *ids,
                                       int32_t n, int32_t factor)
{
    struct refusal f = assignment_refusal(k, ids, n);
    bool active = false;

    if (f.error)
        return f;
    for (int32_t i = 0; i < n; i++)
        active |= partition_replica_active(k, ids[i]);
    if (factor && n != factor)
        return (struct refusal){
            KF_ERR_INVALID_REPLICA_ASSIGNMENT,
            core_text(k,
                      "The manual partition assignment includes a partition with %d replica(s), but "
                      "this is not consistent with previous partitions, which have %d replica(s).",
                      n, factor)
        };
    if (!active)
        return (struct refusal){
            KF_ERR_INVALID_REPLICA_ASSIGNMENT,
            core_text(k,
                      "All brokers specified in the manual partition assignment for partition "
                      "%d are fenced or in controlled shutdown.",
                      partition)
        };
    return fine;
}

/* Whether `factor` replicas can be placed. */
static struct refusal check_factor(const struct creating *x, int32_t factor)
{
    if (factor > x->placement.n)
        return (struct refusal){
            KF_ERR_INVALID_REPLICATION_FACTOR,
            core_text(x->k,
                      "Unable to replicate the partition %d time(s): The target replication factor "
                      "of %d cannot be reached because only %d broker(s) are registered or some "
                      "brokers have all their log directories cordoned.",
                      factor, factor, x->placement.n)
        };
    if (!x->placement.unfenced_n)
        return (struct refusal){
            KF_ERR_INVALID_REPLICATION_FACTOR,
            core_text(x->k,
                      "Unable to replicate the partition %d time(s): All brokers are currently fenced.",
                      factor)
        };
    return fine;
}

static struct refusal check_assignments(const struct call *k, const creatable *t)
{
    bool *seen = arena_array(k->a, (size_t)t->assignments_n + 1, sizeof(*seen));

    if (t->replication_factor != -1)
        return (struct refusal){ KF_ERR_INVALID_REQUEST,
                                 "A manual partition assignment was specified, but replication "
                                 "factor was not set to -1." };
    if (t->num_partitions != -1)
        return (struct refusal){ KF_ERR_INVALID_REQUEST,
                                 "A manual partition assignment was specified, but numPartitions "
                                 "was not set to -1." };
    for (int32_t n = 0; n < t->assignments_n; n++) {
        int32_t p = t->assignments[n].partition_index;
        struct refusal f =
            check_assignment(k, p, t->assignments[n].broker_ids, t->assignments[n].broker_ids_n,
                             n ? t->assignments[0].broker_ids_n : 0);

        if (f.error)
            return f;
        if (p < 0 || p >= t->assignments_n || seen[p])
            return (
                struct refusal){ KF_ERR_INVALID_REPLICA_ASSIGNMENT,
                                 "partitions should be a consecutive 0-based integer sequence" };
        seen[p] = true;
    }
    return fine;
}

static struct refusal check_counts(struct creating *x, const creatable *t, int32_t *ret_partitions,
                                   int32_t *ret_factor)
{
    const struct call *k = x->k;
    int32_t partitions = t->num_partitions, factor = t->replication_factor;

    if (partitions == -1)
        partitions = (int32_t)core_config_int(k->c, "num.partitions", 1);
    if (factor == -1)
        factor = (int32_t)core_config_int(k->c, "default.replication.factor", 1);
    *ret_partitions = partitions;
    *ret_factor = factor;
    if (partitions <= 0)
        return (struct refusal){
            KF_ERR_INVALID_PARTITIONS,
            core_text(k, "Number of partitions was set to an invalid non-positive value %d.",
                      partitions)
        };
    if (factor <= 0 || factor > INT16_MAX)
        return (struct refusal){
            KF_ERR_INVALID_REPLICATION_FACTOR,
            core_text(k,
                      "Replication factor must be larger than 0, or -1 to use the default "
                      "value; it is %d.",
                      factor)
        };
    return check_factor(x, factor);
}

static int by_config_name(const void *a, const void *b)
{
    return str_cmp(((const one_config *)a)->name, ((const one_config *)b)->name);
}

/* A key's value where the topic has none of its own: the node's by its synonyms, else the default. */
static void put_inherited(struct call *k, const struct config_key *c, one_config *ret)
{
    struct config_entry chain[CONFIG_CHAIN_MAX];

    chain[0] = (struct config_entry){ .value = c->value, .source = SOURCE_DEFAULT, .factor = 1 };
    if (k->c->node) {
        struct config_levels l = config_levels(k->c->node, k->c->image);

        topic_config_chain(&l, str_of(""), c, k->a, chain, ARRAY_LEN(chain));
    }
    ret->value = str_of(config_key_text(c, config_entry_text(&chain[0], k->a), k->a));
    ret->config_source = (int8_t)chain[0].source;
}

/* Sorted by name. */
static void list_inherited(struct creating *x)
{
    x->inherited = arena_array(x->k->a, config_topic_keys_n + 1, sizeof(*x->inherited));
    for (size_t n = 0; n < config_topic_keys_n; n++) {
        const struct config_key *c = &config_topic_keys[n];

        if (c->flags & CONFIG_INTERNAL)
            continue;
        put_inherited(x->k, c, &x->inherited[x->inherited_n]);
        x->inherited[x->inherited_n++].name = str_of(c->name);
    }
    qsort(x->inherited, (size_t)x->inherited_n, sizeof(*x->inherited), by_config_name);
}

/* The defaults are looked up once for a request. */
static void put_configs(struct creating *x, const creatable *t, created *ret)
{
    if (!x->inherited)
        list_inherited(x);
    ret->configs = x->inherited;
    ret->configs_n = x->inherited_n;
    if (!t->configs_n)
        return;
    ret->configs = arena_array(x->k->a, config_topic_keys_n + 1, sizeof(*ret->configs));
    memcpy(ret->configs, x->inherited, (size_t)x->inherited_n * sizeof(*ret->configs));
    for (int32_t n = 0; n < t->configs_n; n++) {
        one_config own = { .name = t->configs[n].name, .value = t->configs[n].value,
                           .config_source = SOURCE_TOPIC };
        int32_t at = 0;

        while (at < ret->configs_n && by_config_name(&ret->configs[at], &own) < 0)
            at++;
        if (at == ret->configs_n || by_config_name(&ret->configs[at], &own)) { /* an internal key */
            INVARIANT((size_t)ret->configs_n < config_topic_keys_n);
            memmove(&ret->configs[at + 1], &ret->configs[at], (size_t)(ret->configs_n++ - at) * sizeof(own));
        }
        ret->configs[at] = own;
    }
}

/* The manual assignment of a partition, else where the next one goes. */
static void put_new_partition(struct creating *x, const struct uuid *topic, int32_t partition,
                              const int32_t *manual, int32_t factor)
{
    int32_t *replicas = arena_array(x->k->a, (size_t)factor, sizeof(*replicas));

    INVARIANT(factor > 0);
    if (manual)
        memcpy(replicas, manual, (size_t)factor * sizeof(*replicas));
    else
        placement_next(x->k, &x->placement, factor, replicas);
    partition_put(x->k, topic, partition, replicas, factor, x->restored_epoch);
}

static int64_t estimate_bytes(const creatable *t, int32_t partitions, int32_t factor)
{
    int64_t bytes = (int64_t)t->name.n + (int64_t)partitions * factor * REPLICA_BYTES;

    for (int32_t n = 0; n < t->configs_n; n++)
        bytes += (int64_t)(t->name.n + t->configs[n].name.n + t->configs[n].value.n);
    return bytes;
}

static const struct refusal too_many_partitions = {
    KF_ERR_POLICY_VIOLATION,
    "Excessively large number of partitions per request: "
    "one request can write at most 10000 metadata records and 4 MB."
};

static void put_topic_records(struct creating *x, const creatable *t, int32_t partitions,
                              int32_t factor, created *ret)
{
    struct call *k = x->k;
    const int32_t **manual = arena_array(k->a, (size_t)t->assignments_n + 1, sizeof(*manual));

    for (int32_t n = 0; n < t->assignments_n; n++)
        manual[t->assignments[n].partition_index] = t->assignments[n].broker_ids;
    ret->topic_id = core_new_id(k->c);
    records_put(k->out, RECORD_TOPIC, 0, &(struct kf_topic_record){ t->name, ret->topic_id });
    for (int32_t n = 0; n < t->configs_n; n++)
        records_put(k->out, RECORD_CONFIG, 0,
                    &(struct kf_config_record){ RESOURCE_TOPIC, t->name, t->configs[n].name,
                                                t->configs[n].value });
    for (int32_t p = 0; p < partitions; p++)
        put_new_partition(x, &ret->topic_id, p, t->assignments_n ? manual[p] : NULL, factor);
}

static struct refusal check_topic(struct creating *x, const creatable *t, int32_t *ret_partitions,
                                  int32_t *ret_factor, struct config_set *ret_configs)
{
    struct refusal f = check_name(x, t);

    if (!f.error)
        f = check_configs(x->k, t, ret_configs);
    if (!f.error && t->assignments_n) {
        *ret_partitions = t->assignments_n;
        *ret_factor = t->assignments[0].broker_ids_n;
        f = check_assignments(x->k, t);
    } else if (!f.error) {
        f = check_counts(x, t, ret_partitions, ret_factor);
    }
    if (!f.error && core_reserve(x->k,
                                 1 + t->configs_n + (int64_t)*ret_partitions +
                                     tiered_count_records(x->k, t->name, ret_configs),
                                 estimate_bytes(t, *ret_partitions, *ret_factor)).error)
        f = too_many_partitions;
    return f;
}

static creatable complete_topic(const struct call *k, creatable t)
{
    express_complete_topic(k, &t);
    return t;
}

static void create_topic(struct creating *x, const struct kf_create_topics_request *r, int32_t index,
                         created *ret)
{
    bool is_examined = index < RECORDS_PER_CALL_MAX; /* else earlier refusals have given the reason */
    const creatable completed = is_examined ? complete_topic(x->k, r->topics[index]) : r->topics[index];
    const creatable *t = &completed;
    int32_t partitions = 0, factor = 0;
    struct config_set configs = { 0 };
    struct refusal f = is_examined ? check_topic(x, t, &partitions, &factor, &configs)
                                   : (struct refusal){ too_many_partitions.error, NULL };
    int before = x->k->out->n;

    if (!f.error && !r->validate_only)
        f = mutation_quota_charge_creation(&x->quota, t->name, partitions);
    ret->name = t->name;
    ret->num_partitions = ret->replication_factor = -1;
    ret->configs_n = 0;
    ret->error_code = f.error;
    ret->error_message = str_of(f.message);
    if (f.error)
        return;
    map_set(&x->taken, t->name.p, t->name.n, x);
    if (can_collide(t->name))
        set_folded(x, t->name, arena_text(x->k->a, t->name));
    x->restored_epoch = restored_find_epoch(&configs);
    put_topic_records(x, t, partitions, factor, ret);
    INVARIANT(x->k->out->n == before + 1 + t->configs_n + partitions); /* as check_topic counted */
    if (!r->validate_only)
        tiered_put_records(x->k, t->name, &configs);
    INVARIANT(x->k->out->n <= RECORDS_PER_CALL_MAX);
    if (r->validate_only)
        records_cut(x->k->out, before);
    ret->num_partitions = partitions;
    ret->replication_factor = (int16_t)factor;
    put_configs(x, t, ret);
}

void decide_create_topics(struct call *k, const void *request, void *response)
{
    const struct kf_create_topics_request *r = request;
    struct kf_create_topics_response *res = response;
    struct creating x = { .k = k, .quota = mutation_quota_begin(k, CREATE_STRICT_SINCE) };

    placement_init(k, &x.placement);
    find_collisions(&x, r);
    res->topics = arena_array(k->a, (size_t)r->topics_n + 1, sizeof(*res->topics));
    for (int32_t n = 0; n < r->topics_n; n++)
        create_topic(&x, r, n, &res->topics[res->topics_n++]);
    res->throttle_time_ms = x.quota.throttle_ms;
    map_done(&x.taken);
    map_done(&x.folded);
}

struct deleting {
    struct call *k;
    bool enabled;    /* delete.topic.enable */
    struct map seen; /* ids of the topics that go */
    struct mutation_quota quota;
};

static struct refusal delete_refusal(const struct deleting *x, struct str name, const struct uuid *id)
{
    if (name.p && !uuid_is_zero(id))
        return (struct refusal){ KF_ERR_INVALID_REQUEST,
                                 "You may not specify both topic name and topic id." };
    if (!name.p && uuid_is_zero(id))
        return (struct refusal){ KF_ERR_INVALID_REQUEST,
                                 "Neither topic name nor id were specified." };
    if (!x->enabled)
        return (
            struct refusal){ x->k->version < 3 ? KF_ERR_INVALID_REQUEST : KF_ERR_TOPIC_DELETION_DISABLED,
                             "Topic deletion is disabled: delete.topic.enable is false on the controller." };
    return fine;
}

static struct refusal remove_topic(struct deleting *x, const struct topic_state *t)
{
    struct refusal f;

    if (map_get(&x->seen, t->id.b, sizeof(t->id.b)))
        return (struct refusal){ KF_ERR_INVALID_REQUEST, "Duplicate topic." };
    f = core_reserve(x->k, 1, 0);
    if (!f.error)
        f = mutation_quota_charge(&x->quota, t->partitions_n);
    if (f.error)
        return f;
    (void)map_set(&x->seen, t->id.b, sizeof(t->id.b), x);
    records_put(x->k->out, RECORD_REMOVE_TOPIC, 0, &(struct kf_remove_topic_record){ t->id });
    return fine;
}

static void delete_one(struct deleting *x, struct str name, const struct uuid *id,
                       struct kf_delete_topics_response_deletable_topic_result *ret)
{
    const struct image *image = x->k->c->image;
    const struct topic_state *t = name.p ? image_topic(image, name) : image_topic_by_id(image, id);
    struct refusal f = delete_refusal(x, name, id);

    if (!f.error && !t)
        f = name.p ? (struct refusal){ KF_ERR_UNKNOWN_TOPIC_OR_PARTITION,
                                       "This server does not host this topic-partition." }
                   : (struct refusal){ KF_ERR_UNKNOWN_TOPIC_ID, "This server does not host this topic ID." };
    else if (!f.error)
        f = remove_topic(x, t);
    ret->name = f.error ? name : str_of(arena_text(x->k->a, str_of(t->name)));
    ret->topic_id = f.error ? *id : t->id;
    ret->error_code = f.error;
    ret->error_message = str_of(f.message);
}

void decide_delete_topics(struct call *k, const void *request, void *response)
{
    static const struct uuid none;
    const struct kf_delete_topics_request *r = request;
    struct kf_delete_topics_response *res = response;
    struct deleting x = { .k = k, .enabled = core_config_bool(k->c, "delete.topic.enable", true),
                          .quota = mutation_quota_begin(k, DELETE_STRICT_SINCE) };
    int before = k->out->n;

    res->responses = arena_array(k->a, (size_t)r->topics_n + (size_t)r->topic_names_n + 1,
                                 sizeof(*res->responses));
    for (int32_t n = 0; n < r->topics_n; n++)
        delete_one(&x, r->topics[n].name, &r->topics[n].topic_id, &res->responses[res->responses_n++]);
    for (int32_t n = 0; n < r->topic_names_n; n++)
        delete_one(&x, r->topic_names[n], &none, &res->responses[res->responses_n++]);
    INVARIANT((size_t)(k->out->n - before) == x.seen.n); /* each topic goes once */
    res->throttle_time_ms = x.quota.throttle_ms;
    map_done(&x.seen);
}

static bool moving(const struct topic_state *t)
{
    for (int32_t id = 0; id < t->partitions_n; id++) {
        const struct partition_state *p = core_partition(t, id);

        if (p && (p->adding_n || p->removing_n))
            return true;
    }
    return false;
}

static struct refusal check_more(
    struct creating *x, const struct kf_create_partitions_request_create_partitions_topic *q)
{
    const struct topic_state *t = image_topic(x->k->c->image, q->name);

    if (!t)
        return (struct refusal){ KF_ERR_UNKNOWN_TOPIC_OR_PARTITION,
                                 "This server does not host this topic-partition." };
    if (map_set(&x->taken, q->name.p, q->name.n, x))
        return (struct refusal){ KF_ERR_INVALID_REQUEST, "Duplicate topic name." };
    if (moving(t))
        return (struct refusal){ KF_ERR_REASSIGNMENT_IN_PROGRESS,
                                 core_text(x->k, "A partition reassignment is in progress for the topic %s.",
                                           t->name) };
    if (q->count == t->partitions_n)
        return (struct refusal){ KF_ERR_INVALID_PARTITIONS,
                                 core_text(x->k, "Topic already has %d partition(s).",
                                           t->partitions_n) };
    if (q->count < t->partitions_n)
        return (struct refusal){
            KF_ERR_INVALID_PARTITIONS,
            core_text(x->k,
                      "The topic %s currently has %d partition(s); %d would not be an "
                      "increase.",
                      t->name, t->partitions_n, q->count)
        };
    if ((int64_t)q->count - t->partitions_n > RECORDS_PER_CALL_MAX - x->k->reserved_records)
        return (struct refusal){ KF_ERR_POLICY_VIOLATION,
                                 core_text(x->k, "At most %d partitions can be created at once.",
                                           RECORDS_PER_CALL_MAX) };
    if (q->assignments_n >= 0 && q->assignments_n != q->count - t->partitions_n)
        return (struct refusal){
            KF_ERR_INVALID_REPLICA_ASSIGNMENT,
            core_text(x->k,
                      "Attempted to add %d additional partition(s), but only %d assignment(s) "
                      "were specified.",
                      q->count - t->partitions_n, q->assignments_n)
        };
    for (int32_t n = 0; n < q->assignments_n; n++) {
        struct refusal f = check_assignment(x->k, t->partitions_n + n, q->assignments[n].broker_ids,
                                            q->assignments[n].broker_ids_n,
                                            t->partitions[0].replicas_n);

        if (f.error)
            return f;
    }
    return q->assignments_n < 0 ? check_factor(x, t->partitions[0].replicas_n) : fine;
}

static struct refusal reserve_more(struct creating *x, const struct topic_state *t, int32_t count,
                                   bool validate_only)
{
    int32_t more = count - t->partitions_n;
    struct refusal f = core_reserve(x->k, more, (int64_t)more * t->partitions[0].replicas_n * REPLICA_BYTES);

    return f.error || validate_only ? f : mutation_quota_charge(&x->quota, more);
}

void decide_create_partitions(struct call *k, const void *request, void *response)
{
    const struct kf_create_partitions_request *r = request;
    struct kf_create_partitions_response *res = response;
    struct creating x = { .k = k, .quota = mutation_quota_begin(k, PARTITIONS_STRICT_SINCE) };

    placement_init(k, &x.placement);
    res->results = arena_array(k->a, (size_t)r->topics_n + 1, sizeof(*res->results));
    for (int32_t n = 0; n < r->topics_n; n++) {
        __typeof__(&r->topics[0]) q = &r->topics[n];
        struct refusal f = check_more(&x, q);
        const struct topic_state *t = image_topic(k->c->image, q->name);

        if (!f.error)
            f = reserve_more(&x, t, q->count, r->validate_only);
        res->results[res->results_n++] =
            (__typeof__(*res->results)){ q->name, f.error, str_of(f.message) };
        if (f.error)
            continue;
        INVARIANT(q->count > t->partitions_n);
        for (int32_t p = t->partitions_n; p < q->count && !r->validate_only; p++)
            put_new_partition(&x, &t->id, p,
                              q->assignments_n >= 0 ? q->assignments[p - t->partitions_n].broker_ids
                                                    : NULL,
                              t->partitions[0].replicas_n);
        INVARIANT(k->out->n <= RECORDS_PER_CALL_MAX); /* as check_more counted */
    }
    res->throttle_time_ms = x.quota.throttle_ms;
    map_done(&x.taken);
}

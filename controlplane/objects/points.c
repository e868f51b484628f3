#include "controlplane/objects/points.h"

#include "api/config/config_keys.h"
#include "api/kafka/resource.h"
#include "api/objects/subfolder.h"
#include "api/rest/restore.h"
#include "broker/point/point_copy.h"
#include "common/json.h"
#include "controlplane/objects/folder.h"

/* A running cluster deletes a point and its packs within a minute. Later attempts have less to do. */
enum { CHECK_ATTEMPTS = 3, COPY_ATTEMPTS = 10 };

#define NO_HISTORY " The cluster has kept no older points; see klamm.express.history.retention.ms."

/* The points of one store ID. */
struct history {
    struct point_place place;
    struct point_entry *points;
    size_t points_n;
};

static struct object_store *open_folder(struct object_store *s, const char *folder)
{
    OWNED_MEM char *path = mem_printf(FOLDER_ROOT "%s/", folder);

    return object_open_subfolder(s, path);
}

static json_t *describe_point(const struct history *h, size_t index)
{
    const struct point_name *name = &h->points[index].name;
    struct remote_key key = point_print_key(&h->place.store_id, name);

    return json_pack("{s:s, s:s, s:I}", "storeId", uuid_print(&h->place.store_id).text, "name",
                     strrchr(key.text, '/') + 1, "timeMs", (json_int_t)name->time_ms);
}

/* --- listings --- */

static bool add_store_id(void *arg, struct str name, int64_t bytes)
{
    struct uuid id;

    if (bytes < 0 && uuid_parse(name, &id))
        buf_put(arg, &id, sizeof(id));
    return true;
}

static err_t list_store_ids(struct object_store *folder, struct buf *ret, struct why *reterr)
{
    return object_list(folder, &(struct object_listing){ "v1/", NULL, add_store_id, ret }, reterr);
}

static err_t load_history(struct history *h, struct why *reterr)
{
    mem_free(h->points);
    return point_list(&h->place, &h->points, &h->points_n, reterr);
}

static void release_history(struct history *h)
{
    mem_free(h->points);
    object_store_free(h->place.store);
}

err_t points_list(struct object_store *s, const char *folder, json_t *to, struct why *reterr)
{
    struct history h = { .place.store = open_folder(s, folder) };
    OWNED_BUF ids = { 0 };
    err_t e = list_store_ids(h.place.store, &ids, reterr);

    for (size_t at = 0; !e && at < ids.n; at += sizeof(struct uuid)) {
        json_auto_t *points = json_array();

        memcpy(&h.place.store_id, ids.p + at, sizeof(struct uuid));
        e = load_history(&h, reterr);
        for (size_t i = 0; i < h.points_n; i++)
            json_array_append_new(points, describe_point(&h, i));
        if (h.points_n)
            json_array_append(to, points);
    }
    release_history(&h);
    return e;
}

/* Without a store ID in the query, it uses the one with the newest point. */
static err_t open_history(struct object_store *s, const json_t *query, const uint8_t *key,
                          struct history *ret, struct why *reterr)
{
    const char *id = json_get_text_or_empty(query, "storeId");
    json_auto_t *all = json_array();
    err_t e = *id ? ERR_OK : points_list(s, json_get_text_or_empty(query, "folder"), all, reterr);
    json_int_t newest_ms = -1;

    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *point = json_array_get(json_array_get(all, i), 0);

        if (json_get_int(point, "timeMs") > newest_ms) {
            newest_ms = json_get_int(point, "timeMs");
            id = json_get_text_or_empty(point, "storeId");
        }
    }
    *ret = (struct history){ .place = { open_folder(s, json_get_text_or_empty(query, "folder")), key } };
    if (!e && uuid_parse(str_of(id), &ret->place.store_id))
        e = load_history(ret, reterr);
    return e;
}

static bool has_name(const struct history *h, size_t index, const char *name)
{
    struct remote_key key = point_print_key(&h->place.store_id, &h->points[index].name);

    return strcmp(strrchr(key.text, '/') + 1, name) == 0;
}

/* Returns h->points_n if no point matches. */
static size_t select_point(const struct history *h, const json_t *query)
{
    const json_t *at = json_object_get(query, "atMs");
    const char *name = json_get_text_or_empty(query, "name");
    size_t i = 0;

    while (i < h->points_n &&
           ((*name && !has_name(h, i, name)) || (at && h->points[i].name.time_ms > json_integer_value(at))))
        i++;
    return i;
}

static const char *explain_no_match(const json_t *query)
{
    if (json_object_get(query, "name"))
        return "The restore point no longer exists.";
    return json_object_get(query, "atMs") ? "The cluster has no restore point from that time or earlier."
                                          : "The cluster has no restore point.";
}

static struct point_scope read_scope(const json_t *query)
{
    return (struct point_scope){ json_get_text(query, "topics"), json_get_bool(query, "isSingleTopic") };
}

/* --- checks --- */

static json_t *describe_gaps(const struct point_verdict *v)
{
    json_t *gaps = json_array();

    for (const struct point_gap *g = v->gaps; g < v->gaps + v->gaps_n && g < v->gaps + POINTS_GAPS_MAX; g++) {
        json_t *o = json_pack("{s:s, s:i, s:I, s:s}", "topicName", g->partition->topic->name, "partition",
                              g->partition->index, "firstOffset", (json_int_t)g->from, "reason",
                              g->cause.text);

        if (g->to >= 0)
            json_object_set_new(o, "lastOffset", json_integer(g->to - 1));
        json_array_append_new(gaps, o);
    }
    return gaps;
}

static json_t *describe_topic(const struct image *image, const char *name, int64_t oldest_ms)
{
    const struct topic_state *t = image_topic(image, str_of(name));
    json_t *configs = json_object();
    const char *key, *value;
    int32_t epoch = 0;

    for (size_t at = 0; image_config_next(image, RESOURCE_TOPIC, str_of(name), &at, &key, &value);)
        json_object_set_new(configs, key, json_string(value));
    for (int32_t i = 0; i < t->partitions_n; i++)
        epoch = t->partitions[i].leader_epoch > epoch ? t->partitions[i].leader_epoch : epoch;
    return json_pack("{s:s, s:i, s:i, s:I, s:I, s:o}", "id", uuid_print(&t->id).text, "partitions",
                     t->partitions_n, "replicas", t->partitions[0].replicas_n - t->partitions[0].adding_n,
                     "epoch", (json_int_t)epoch + 1, "oldestMs", (json_int_t)oldest_ms, "configs", configs);
}

/* Returns the first of the comma-separated topics that the point lacks, or a null string. A topic that
 * was still being restored has no records in the point. */
static struct str find_unknown_topic(const struct point_reader *r, const char *topics)
{
    struct str name;

    while (topics && config_next_item(&topics, &name)) {
        const struct topic_state *t = image_topic(r->image, name);

        if (!t || !t->partitions_n || topic_is_restoring(t))
            return name;
    }
    return (struct str){ 0 };
}

/* Returns the next topic that was still being restored, or NULL. `at` starts at 0. */
static const struct topic_state *find_restoring_topic(const struct point_reader *r, size_t *at)
{
    while (*at < r->partitions_n) {
        const struct point_partition *p = &r->partitions[(*at)++];

        if (!p->index && topic_is_restoring(p->topic))
            return p->topic;
    }
    return NULL;
}

/* ERR_NOT_FOUND if the point that fills the topic is gone. */
static err_t check_topic_source(const struct point_reader *r, const char *topic, struct why *reterr)
{
    const char *name, *value, *source = "";
    OWNED_MEM char *key = NULL;
    uint8_t byte;

    for (size_t at = 0; image_config_next(r->image, RESOURCE_TOPIC, str_of(topic), &at, &name, &value);)
        if (strcmp(name, RESTORE_FROM_PROPERTY) == 0)
            source = value;
    key = mem_printf("%s%.*s", point_print_folder(&r->place.store_id).text, (int)strcspn(source, "/"),
                     source);
    return *source ? object_get(r->place.store, key, 0, &byte, 1, reterr) : ERR_NOT_FOUND;
}

/* A restored cluster continues the restores of topics, and does not become active before they end. */
static err_t check_restoring_topics(const struct point_reader *r, json_t *verdict, struct why *reterr)
{
    const struct topic_state *t = NULL;
    err_t e = ERR_OK;

    for (size_t at = 0; !e && (t = find_restoring_topic(r, &at));) {
        json_object_set_new(verdict, "restoringTopic", json_string(t->name));
        e = check_topic_source(r, t->name, reterr);
    }
    if (e != ERR_NOT_FOUND)
        return e;
    json_object_set_new(verdict, "problem",
                        json_sprintf("The topic %s was being restored from a point that no longer exists. "
                                     "Use another point, or select the other topics with --topics.",
                                     t->name));
    return ERR_OK;
}

static json_int_t count_user_topics(const struct point_reader *r)
{
    const struct point_scope users = { .omits_internal = true };
    json_int_t n = 0;

    for (size_t i = 0; i < r->partitions_n; i++)
        n += !r->partitions[i].index && point_scope_has(&users, r->partitions[i].topic->name);
    return n;
}

static err_t check_open_point(struct point_reader *r, const struct point_scope *scope, struct map *verified,
                              json_t *verdict, struct why *reterr)
{
    struct str unknown = find_unknown_topic(r, scope->topics);
    struct point_verdict v;
    err_t e;

    if (unknown.p) {
        json_object_set_new(verdict, "lacksTopic", json_true());
        json_object_set_new(verdict, "problem",
                            json_sprintf("The restore point has no topic '%.*s'.", STR_ARG(unknown)));
        return ERR_OK;
    }
    json_object_set_new(verdict, "topicCount", json_integer(count_user_topics(r)));
    e = point_check(r, scope, verified, &v, reterr);
    json_object_update_new(verdict, json_pack("{s:I, s:o, s:I}", "gapCount", (json_int_t)v.gaps_n, "gaps",
                                              describe_gaps(&v), "bytes", (json_int_t)v.bytes));
    if (scope->omits_internal)
        json_object_update_new(verdict, json_pack("{s:o, s:b}", "topic",
                                                  describe_topic(r->image, scope->topics, v.oldest_ms),
                                                  "isTransient", !r->is_kept));
    point_verdict_done(&v);
    return e || scope->topics ? e : check_restoring_topics(r, verdict, reterr);
}

/* Replaces `*verdict`. */
static err_t check_point(const struct history *h, size_t index, const struct point_scope *scope,
                         struct map *verified, json_t **verdict, struct why *reterr)
{
    struct point_reader *r;
    err_t e = point_open(&h->place, &h->points[index].name, h->points[index].bytes, &r, reterr);

    json_decref(*verdict);
    *verdict = json_pack("{s:o}", "point", describe_point(h, index));
    if (!e)
        e = check_open_point(r, scope, verified, *verdict, reterr);
    point_close(r);
    if (!tier_is_damage(e) && e != ERR_UNSUPPORTED)
        return e;
    json_object_set_new(*verdict, "problem",
                        json_sprintf("The restore point cannot be read: %s.", reterr->text));
    return ERR_OK;
}

bool points_is_complete(const json_t *verdict)
{
    return json_object_get(verdict, "gapCount") && !json_get_int(verdict, "gapCount") &&
           !json_object_get(verdict, "problem");
}

static err_t find_alternative(const struct history *h, size_t index, const struct point_scope *scope,
                              struct map *verified, json_t *verdict, struct why *reterr)
{
    json_auto_t *other = NULL;
    err_t e = ERR_OK;

    while (!e && !points_is_complete(other) && ++index < h->points_n)
        e = check_point(h, index, scope, verified, &other, reterr);
    if (!e && points_is_complete(other)) {
        json_object_set(json_object_get(other, "point"), "topicCount", json_object_get(other, "topicCount"));
        json_object_set(verdict, "alternative", json_object_get(other, "point"));
    }
    return e;
}

/* Whether the query leaves the choice of the point open. */
static bool takes_newest(const json_t *query)
{
    return !json_object_get(query, "name") && !json_object_get(query, "atMs");
}

/* Sets `*ret` to NULL if the point cannot be read. */
static err_t open_if_readable(const struct history *h, size_t index, struct point_reader **ret,
                              struct why *reterr)
{
    err_t e = point_open(&h->place, &h->points[index].name, h->points[index].bytes, ret, reterr);

    return tier_is_damage(e) || e == ERR_UNSUPPORTED ? ERR_OK : e;
}

static err_t find_holder(const struct history *h, const char *topics, json_t *verdict, struct why *reterr)
{
    err_t e = ERR_OK;

    for (size_t i = 0; !e && i < h->points_n && !json_object_get(verdict, "holder"); i++) {
        struct point_reader *r;

        e = open_if_readable(h, i, &r, reterr);
        if (r && !find_unknown_topic(r, topics).p)
            json_object_set_new(verdict, "holder", describe_point(h, i));
        point_close(r);
    }
    return e;
}

/* `ids` has the first ID that was seen for each name. Returns a topic that has another one, or NULL. */
static const char *find_other_id(const struct point_reader *r, const char *topics, json_t *ids)
{
    struct str name;

    while (config_next_item(&topics, &name)) {
        const struct topic_state *t = image_topic(r->image, name);

        if (!t || topic_is_restoring(t))
            continue;
        if (!json_object_get(ids, t->name))
            json_object_set_new(ids, t->name, json_string(uuid_print(&t->id).text));
        if (strcmp(json_get_text_or_empty(ids, t->name), uuid_print(&t->id).text) != 0)
            return t->name;
    }
    return NULL;
}

static err_t find_namesake(const struct history *h, const char *topics, json_t **ret, struct why *reterr)
{
    json_auto_t *ids = json_object();
    err_t e = ERR_OK;

    for (size_t i = 0; !e && i < h->points_n && !*ret; i++) {
        struct point_reader *r;
        const char *name;

        e = open_if_readable(h, i, &r, reterr);
        if (r && (name = find_other_id(r, topics, ids)))
            *ret = json_pack("{s:s, s:o}", "topicName", name, "point", describe_point(h, i));
        point_close(r);
    }
    return e;
}

static err_t check_selection(const struct history *h, const json_t *query, struct map *verified,
                             json_t **verdict, struct why *reterr)
{
    struct point_scope scope = read_scope(query);
    bool searches = scope.omits_internal && takes_newest(query);
    size_t first = select_point(h, query), i = first;
    err_t e;

    if (i == h->points_n) {
        json_decref(*verdict);
        *verdict = json_pack("{s:s, s:o*}", "problem", explain_no_match(query), "oldest",
                             i ? describe_point(h, i - 1) : NULL);
        return ERR_OK;
    }
    do
        e = check_point(h, i, &scope, verified, verdict, reterr);
    while (!e && searches && json_object_get(*verdict, "lacksTopic") && ++i < h->points_n);
    if (i == h->points_n)
        json_object_set_new(*verdict, "problem",
                            json_sprintf("No restore point of the cluster has a topic '%s'.%s", scope.topics,
                                         h->points[i - 1].is_kept ? "" : NO_HISTORY));
    if (!e && !searches && json_object_get(*verdict, "lacksTopic"))
        return find_holder(h, scope.topics, *verdict, reterr);
    if (e || first || points_is_complete(*verdict) || json_object_get(*verdict, "lacksTopic"))
        return e;
    return find_alternative(h, i, &scope, verified, *verdict, reterr);
}

/* Whether the cluster has replaced the point, which can be the reason why objects are missing. */
static bool is_outdated(const struct history *h, const json_t *verdict)
{
    const json_t *point = json_object_get(verdict, "point");

    return point && !json_object_get(verdict, "lacksTopic") && select_point(h, point) == h->points_n;
}

err_t points_check(struct object_store *s, const json_t *query, const uint8_t *key, json_t **ret,
                   struct why *reterr)
{
    struct map verified = { 0 };
    const char *topics = read_scope(query).topics;
    json_auto_t *verdict = NULL, *namesake = NULL;
    struct history h;
    err_t e = open_history(s, query, key, &h, reterr);

    /* This comes first, so that a transient point does not age meanwhile. */
    if (!e && topics && takes_newest(query))
        e = find_namesake(&h, topics, &namesake, reterr);
    for (int attempt = 0; !e && attempt < CHECK_ATTEMPTS && (!verdict || is_outdated(&h, verdict));
         attempt++) {
        e = check_selection(&h, query, &verified, &verdict, reterr);
        if (!e && h.points_n && (!points_is_complete(verdict) || json_get_bool(verdict, "isTransient")))
            e = load_history(&h, reterr);
    }
    json_object_set(verdict, "namesake", namesake);
    *ret = e ? NULL : json_incref(verdict);
    map_done(&verified);
    release_history(&h);
    return e;
}

/* --- copies --- */

static err_t copy_selection(struct history *h, const json_t *query, const struct point_copy *o, json_t **ret,
                            struct why *reterr)
{
    size_t i = select_point(h, query);
    struct point_reader *r;
    err_t e;

    if (i == h->points_n)
        return why(reterr, ERR_STALE, "the restore point no longer exists");
    e = point_open(&h->place, &h->points[i].name, h->points[i].bytes, &r, reterr);
    if (!e && find_unknown_topic(r, o->scope.topics).p)
        e = why(reterr, ERR_STALE, "a selected topic has been deleted meanwhile");
    if (!e && !o->scope.topics && find_restoring_topic(r, &(size_t){ 0 }))
        e = why(reterr, ERR_STALE, "the restore of a topic has begun meanwhile");
    if (!e)
        e = point_copy(r, h->points[i].bytes, o, reterr);
    if (!e)
        *ret = describe_point(h, i);
    point_close(r);
    return e;
}

err_t points_copy(struct object_store *s, const json_t *query, const uint8_t *key,
                  const struct points_destination *to, json_t **ret, struct why *reterr)
{
    OWNED_MEM char *source = mem_printf(FOLDER_ROOT "%s/", json_get_text_or_empty(query, "folder"));
    OWNED_MEM char *destination = mem_printf(FOLDER_ROOT "%s/", to->folder);
    struct point_copy o = { s, source, destination, read_scope(query), to->is_partial, to->is_cancelled };
    struct history h;
    err_t e = open_history(s, query, key, &h, reterr);

    for (int attempt = 1; !e; attempt++) {
        e = copy_selection(&h, query, &o, ret, reterr);
        if (!tier_is_damage(e) || attempt == COPY_ATTEMPTS)
            break;
        e = load_history(&h, reterr);
    }
    release_history(&h);
    return e;
}

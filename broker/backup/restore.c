/* Reads a restore point and its metadata. */
#include "broker/backup/restore_internal.h"

#include <openssl/crypto.h>
#include <stdio.h>

#include "broker/config/tiering_config.h"
#include "broker/point/point_fence.h"
#include "broker/point/point_history.h"
#include "broker/tier/data_key.h"

enum { RETRY_MS = 5 * 60 * 1000 };

static err_t open_store(struct restore *r, struct why *reterr)
{
    struct object_store_options options = tiering_read_options(r->config);
    const char *key_file = config_text(r->config, "klamm.remote.key.file");
    err_t e = ERR_OK;

    if (!tiering_is_express(r->config) || !tiering_is_configured(r->config))
        return why(reterr, ERR_INVALID, "--restore requires klamm.express=true, "
                   "remote.log.storage.system.enable=true and klamm.remote.endpoint, also on controllers");
    if (key_file && *key_file) {
        e = data_key_read(key_file, r->key, reterr);
        r->place.data_key = r->key;
    }
    options.retry_ms = RETRY_MS;
    return e ? e : object_store_new(&options, &r->place.store, reterr);
}

/* `ret` has the number 0 if `text` names only the store. */
static err_t parse_point(struct restore *r, const char *text, struct point_name *ret, struct why *reterr)
{
    const char *slash = strchr(text, '/');

    *ret = (struct point_name){ 0 };
    if (!uuid_parse(str_make(text, slash ? (size_t)(slash - text) : strlen(text)), &r->place.store_id) ||
        (slash && !point_parse_name(str_of(slash + 1), ret)))
        return why(reterr, ERR_INVALID, "--restore %s: the value must have the form STORE_ID[/NAME.point]",
                   text);
    return ERR_OK;
}

/* The folder as all nodes of the new cluster find it. */
struct survey {
    struct point_listing listing;
    const struct point_entry *wanted; /* NULL if it is not listed */
    struct point_reader *later;       /* the newest readable point after it, or NULL */
};

static err_t survey_folder(const struct restore *r, const struct point_name *wanted, struct survey *s,
                           struct why *reterr)
{
    err_t e = point_scan(&r->place, &s->listing, reterr);

    for (size_t i = 0; !e && i < s->listing.n; i++) {
        const struct point_entry *x = &s->listing.v[i];

        if (wanted->number && point_is_newer(wanted, &x->name))
            break;
        if (!wanted->number || !point_is_newer(&x->name, wanted)) {
            s->wanted = x;
            break;
        }
        if (!s->later)
            e = point_open(&r->place, &x->name, x->bytes, &s->later, reterr);
        e = tier_is_damage(e) ? ERR_OK : e;
    }
    return e;
}

/* A cluster that an earlier release has restored has no fence. */
static err_t check_unclaimed(const struct restore *r, const struct restore_request *q, int64_t number,
                             const struct survey *s, struct why *reterr)
{
    struct point_owner o = { .source_number = number, .cluster_id = q->cluster_id };
    bool is_claimed = !s->wanted && s->later && tiering_find_restored_point(s->later->image) == number;
    err_t e = s->listing.fence_era ? point_is_claimed_for(&r->place, &s->listing, &o, &is_claimed, reterr)
                                   : ERR_OK;

    return e || !is_claimed ? e
                            : why(reterr, ERR_EXISTS, "cluster %s has already been restored from this point",
                                  q->cluster_id);
}

static err_t load_point(struct restore *r, const struct restore_request *q, struct survey *s,
                        struct why *reterr)
{
    struct point_name wanted;
    err_t e = parse_point(r, q->point, &wanted, reterr);

    if (!e)
        e = survey_folder(r, &wanted, s, reterr);
    if (!e && wanted.number)
        e = check_unclaimed(r, q, wanted.number, s, reterr);
    if (e)
        return e;
    if (s->wanted)
        return point_open(&r->place, &s->wanted->name, s->wanted->bytes, &r->reader, reterr);
    if (!s->listing.n || point_is_newer(&wanted, &s->listing.v[0].name))
        return why(reterr, ERR_NOT_FOUND, "the object store has no restore point %s", q->point);
    return why(reterr, ERR_CONFLICT,
               "only the newest restore point and the kept ones can be restored; the newest is %s",
               point_print_key(&r->place.store_id, &s->listing.v[0].name).text);
}

static int64_t find_next_era(const struct restore *r, const struct survey *s)
{
    int64_t era = (s->later ? s->later : r->reader)->point.metadata_offset / POINT_OFFSET_MARGIN;
    int64_t numbered = s->listing.v[0].name.number / POINT_NUMBER_MARGIN;

    if (era < r->reader->point.metadata_offset / POINT_OFFSET_MARGIN)
        era = r->reader->point.metadata_offset / POINT_OFFSET_MARGIN;
    if (era < numbered)
        era = numbered;
    return 1 + (era > s->listing.fence_era ? era : s->listing.fence_era);
}

/* The elections since an old point can exceed the margin. */
static err_t exceed_later_epochs(struct restore *r, const struct survey *s, struct why *reterr)
{
    struct point_history h;
    err_t e = point_load_history(&r->place, &s->listing, &(struct point_history){ 0 }, &h, reterr);

    for (size_t i = 0; !e && i < r->plan.partitions_n; i++) {
        struct restore_partition *p = &r->plan.partitions[i];
        const struct point_partition *later = point_find_partition(s->later, &p->topic->id, p->index);
        int32_t epoch = later ? later->topic->partitions[p->index].leader_epoch : 0;

        for (size_t j = 0; j < h.n; j++) {
            const struct keep_range *x = point_find_range(h.v[j], &p->topic->id, p->index);

            if (x && x->leader_epoch > epoch)
                epoch = x->leader_epoch;
        }
        e = restore_exceed_epoch(p, epoch, reterr);
    }
    point_history_done(&h);
    return e;
}

static err_t make_plan(struct restore *r, const struct restore_request *q, const struct survey *s,
                       struct why *reterr)
{
    struct restore_source source = { .image = r->reader->image, .number = r->reader->name.number,
                                     .metadata_offset = r->reader->point.metadata_offset,
                                     .era = find_next_era(r, s), .brokers = q->brokers, .topics = q->topics };
    err_t e = restore_make_plan(&source, &r->arena, &r->plan, reterr);

    r->plan.is_partial |= q->is_partial;
    return e || !s->later ? e : exceed_later_epochs(r, s, reterr);
}

static bool is_planned(const struct restore *r)
{
    for (size_t i = 0; i < r->plan.brokers_n; i++)
        if (r->plan.brokers[i].id == r->config->node_id)
            return true;
    return false;
}

err_t restore_open(const struct config *config, const struct restore_request *q, struct restore **ret,
                   struct why *reterr)
{
    struct restore *r = mem_new(struct restore);
    struct survey s = { 0 };
    err_t e;

    r->config = config;
    e = open_store(r, reterr);
    if (!e)
        e = load_point(r, q, &s, reterr);
    if (!e)
        e = make_plan(r, q, &s, reterr);
    point_close(s.later);
    point_listing_done(&s.listing);
    if (!e && config->broker && !is_planned(r))
        e = why(reterr, ERR_INVALID, "--restore-brokers does not name this broker, %d", config->node_id);
    if (!e)
        e = restore_emit_records(&r->plan, pack_put_record, &r->records);
    *ret = e ? restore_free(r) : r;
    return e;
}

struct restore *restore_free(struct restore *r)
{
    if (!r)
        return NULL;
    object_store_free(r->place.store);
    OPENSSL_cleanse(r->key, sizeof(r->key));
    point_close(r->reader);
    buf_done(&r->records);
    arena_done(&r->arena);
    mem_free(r);
    return NULL;
}

void restore_print_point(const struct restore *r)
{
    printf("Restoring the cluster as of %s from %s.\n", point_print_time(&r->reader->name).text,
           point_print_key(&r->place.store_id, &r->reader->name).text);
    (void)fflush(stdout); /* an agent reports the last line of the log, which must be the error */
}

int16_t restore_get_metadata_version(const struct restore *r)
{
    return image_feature(r->reader->image, "metadata.version");
}

struct slice restore_get_records(const struct restore *r)
{
    return buf_slice(&r->records);
}

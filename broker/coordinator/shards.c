#include "broker/coordinator/shards.h"

#include "broker/coordinator/internal_topics.h"
#include "broker/server/broker.h"
#include "broker/server/leadership.h"
#include "common/clock.h"
#include "common/invariant.h"
#include "common/log.h"

static struct shard *shard_at(const struct shards *s, int32_t index)
{
    return index >= 0 && index < s->n ? s->of[index] : NULL;
}

struct shard *shards_of(const struct shards *s, const struct partition *p)
{
    return strcmp(p->topic->name, s->kind->topic) == 0 ? shard_at(s, p->index) : NULL;
}

int16_t shards_find(const struct shards *s, struct str key, struct shard **ret)
{
    const struct topic_state *t = image_topic(s->b->image, str_of(s->kind->topic));

    *ret = t ? shard_at(s, coordinator_partition(key, t->partitions_n)) : NULL;
    if (!*ret || partition_error(s->b, (*ret)->p))
        return KF_ERR_NOT_COORDINATOR;
    return (*ret)->active ? KF_ERR_NONE : KF_ERR_COORDINATOR_LOAD_IN_PROGRESS;
}

int16_t shards_find_current(const struct shards *s, struct str key, struct shard **ret)
{
    int16_t error = shards_find(s, key, ret);

    return error || !leadership_error(s->b, (*ret)->p) ? error : KF_ERR_NOT_COORDINATOR;
}

bool shards_any_unready(const struct shards *s)
{
    for (int32_t i = 0; i < s->n; i++)
        if (s->of[i] && (!s->of[i]->active || leadership_error(s->b, s->of[i]->p)))
            return true;
    return false;
}

struct shard *shards_next(const struct shards *s, int32_t *at)
{
    for (; *at < s->n; (*at)++)
        if (s->of[*at] && s->of[*at]->active)
            return s->of[*at];
    return NULL;
}

static void load_record(struct log_load *load, const struct kf_record *r)
{
    struct shard *sh = container_of(load, struct shard, load);
    const struct shard_kind *k = sh->all->kind;
    err_t e = r->key.p ? k->record(sh, r) : ERR_CORRUPT;

    if (e)
        log_event(e == ERR_CORRUPT ? LOG_ERROR : LOG_WARN, k->skipped,
                  "partition=%d offset=%lld error=%s", sh->p->index, (long long)r->offset,
                  err_name(e));
}

static void load_control(struct log_load *load)
{
    struct shard *sh = container_of(load, struct shard, load);

    sh->all->kind->control(sh);
}

static void serve(struct shard *sh)
{
    sh->active = true;
    if (sh->all->kind->serve)
        sh->all->kind->serve(sh);
}

/* With an error its lead is lost. */
static void takes_appends(struct append_wait *w, int16_t error)
{
    if (!error)
        serve(container_of(w, struct shard, made));
}

static void load_ended(struct log_load *load, err_t e)
{
    struct shard *sh = container_of(load, struct shard, load);
    const struct shard_kind *k = sh->all->kind;

    if (e) {
        log_event(LOG_ERROR, k->not_loaded, "partition=%d offset=%lld error=%s", sh->p->index,
                  (long long)load->at, err_name(e));
        return;
    }
    if (load->records_n)
        log_event(LOG_INFO, k->loaded, "partition=%d records=%lld %s=%zu ms=%lld", sh->p->index,
                  (long long)load->records_n, k->items, k->count(sh),
                  (long long)(clock_mono_ms() - load->begun_ms));
    if (!blocked_wait_begin(sh->p, &sh->made, takes_appends))
        serve(sh);
}

static void room_for(struct shards *s, int32_t index)
{
    if (index < s->n)
        return;
    s->of = mem_resize_array(s->of, (size_t)index + 1, sizeof(struct shard *));
    while (s->n <= index)
        s->of[s->n++] = NULL;
}

void shards_lead(struct shards *s, struct partition *p)
{
    struct shard *sh;

    if (strcmp(p->topic->name, s->kind->topic) != 0 || shard_at(s, p->index))
        return;
    sh = s->kind->make(s->b);
    sh->all = s;
    sh->p = p;
    sh->load.record = load_record;
    sh->load.control = s->kind->control ? load_control : NULL;
    sh->load.ended = load_ended;
    list_init(&sh->made.by_partition);
    room_for(s, p->index);
    s->of[p->index] = sh;
    log_loader_begin(&s->loader, &sh->load, &p->log);
}

void shards_stop(struct shards *s, const struct partition *p)
{
    struct shard *sh = shards_of(s, p);

    if (!sh)
        return;
    s->of[p->index] = NULL;
    log_loader_stop(&sh->load);
    append_wait_cancel(&sh->made);
    buf_done(&sh->batch);
    s->kind->drop(sh);
}

void shards_init(struct shards *s, struct broker *b, const struct shard_kind *k)
{
    *s = (struct shards){ .b = b, .kind = k };
    log_loader_init(&s->loader, b->loop, b->preload);
}

void shards_done(struct shards *s)
{
    for (int32_t i = 0; i < s->n; i++)
        INVARIANT(!s->of[i]);
    log_loader_done(&s->loader);
    mem_free(s->of);
    s->of = NULL;
    s->n = 0;
}

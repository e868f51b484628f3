/* Derives a position from a partition's segment objects, where no restore point gives one. */
#include "broker/point/point_reader.h"

enum { KEY_ATTEMPTS = 8 };

/* The newest lineage of a tiered log has the highest epoch. The objects of a copy span epochs. */
static bool reaches_further(const struct point_partition *p, const struct remote_segment *s,
                            const struct pack_position *x)
{
    return p->is_tiered && s->epoch != x->floor_epoch ? s->epoch > x->floor_epoch : s->end > x->end;
}

/* Under a wrong key, every object would count as damaged. */
static err_t prove_key(const struct remote_place *at, const struct catalog *objects, struct why *reterr)
{
    int attempts = 0;

    for (size_t i = objects->n; i > 0 && attempts < KEY_ATTEMPTS; i--) {
        struct remote_index x;
        err_t e;

        if (remote_is_marker(&objects->v[i - 1]))
            continue;
        e = remote_load_index(at, &objects->v[i - 1], &x, reterr);
        remote_index_done(&x);
        if (!tier_is_damage(e))
            return e;
        attempts++;
    }
    return attempts ? why(reterr, ERR_INVALID,
                          "the last objects under %s cannot be decrypted; check klamm.remote.key.file, or "
                          "move them away if they are damaged",
                          at->folder.text)
                    : ERR_OK;
}

err_t point_guess_position(const struct point_reader *r, struct point_partition *p, struct why *reterr)
{
    struct remote_place at = point_find_place(r, p);
    int64_t marked = 0;
    struct pack_position x = { .topic_id = p->topic->id, .partition = p->index, .floor_epoch = -1,
                               .start = INT64_MAX };
    struct catalog objects = { 0 };
    err_t e = remote_list(&at, -1, &objects, reterr);

    for (const struct remote_segment *s = objects.v; s < objects.v + objects.n; s++) {
        if (s->writer_epoch > x.leader_epoch)
            x.leader_epoch = s->writer_epoch;
        if (remote_is_marker(s)) {
            marked = s->end;
            continue;
        }
        if (s->base < x.start)
            x.start = s->base;
        if (reaches_further(p, s, &x)) {
            x.end = s->end;
            x.floor_epoch = s->epoch;
        }
    }
    if (x.start > x.end) /* retention has deleted all objects, or there never was one */
        x.start = x.end = marked;
    x.floor = x.stable = x.end;
    p->position = x;
    if (!e && at.data_key && !r->name.number)
        e = prove_key(&at, &objects, reterr);
    catalog_done(&objects);
    return e;
}

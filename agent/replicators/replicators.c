#include "agent/replicators/replicators.h"

#include <string.h>

#include "agent/replicators/folder.h"
#include "agent/replicators/status_file.h"
#include "common/fs.h"
#include "common/json.h"
#include "common/log.h"

struct replicators {
    struct replicator_options o;
    struct replicator *items[AGENT_REPLICATORS_MAX];
    size_t n;
    size_t turn; /* rotates the order in reports, so that every status gets room */
    struct loop_timer tick;
};

char *replicators_locate_program(const char *broker_program)
{
    const char *slash = strrchr(broker_program, '/');

    return mem_printf("%.*sklamm-replicator", slash ? (int)(slash + 1 - broker_program) : 0, broker_program);
}

static void on_tick(struct loop_timer *t)
{
    struct replicators *all = container_of(t, struct replicators, tick);

    for (size_t i = all->n; i-- > 0;) {
        replicator_tick(all->items[i]);
        if (!replicator_is_removed(all->items[i]))
            continue;
        replicator_free(all->items[i]);
        all->items[i] = all->items[--all->n];
    }
    all->turn++;
    if (all->n)
        loop_timer_in(all->o.shared->loop, t, REPLICATOR_TICK_MS);
}

/* Returns NULL if the node has too many. */
static struct replicator *find_or_add(struct replicators *all, const char *id)
{
    for (size_t i = 0; i < all->n; i++)
        if (strcmp(replicator_id(all->items[i]), id) == 0)
            return all->items[i];
    if (all->n == AGENT_REPLICATORS_MAX) {
        log_event(LOG_ERROR, "process_refused", "id=%s reason=\"a node can run at most %d replicators\"", id,
                  AGENT_REPLICATORS_MAX);
        return NULL;
    }
    if (!all->n)
        loop_timer_in(all->o.shared->loop, &all->tick, REPLICATOR_TICK_MS);
    all->items[all->n] = replicator_new(&all->o, id);
    return all->items[all->n++];
}

struct replicators *replicators_new(const struct replicator_options *o)
{
    struct replicators *all = mem_new(struct replicators);
    OWNED_MEM char *root = mem_printf("%s/processes", o->data_dir), *ids = NULL;

    all->o = *o;
    all->tick.fire = on_tick;
    for (const char *id = fs_list(root, &ids) ? "" : ids; *id; id += strlen(id) + 1) {
        OWNED_MEM char *dir = folder_path(o->data_dir, id);

        if (replicator_id_is_valid(id) && fs_exists(dir))
            (void)find_or_add(all, id);
    }
    return all;
}

struct replicators *replicators_free(struct replicators *all)
{
    if (!all)
        return NULL;
    for (size_t i = 0; i < all->n; i++)
        replicator_free(all->items[i]);
    loop_timer_clear(all->o.shared->loop, &all->tick);
    mem_free(all);
    return NULL;
}

void replicators_start(struct replicators *all)
{
    for (size_t i = 0; i < all->n; i++)
        replicator_start(all->items[i]);
}

/* An item that cannot be decoded still protects its replicator from removal. */
static bool is_listed(const json_t *wanted, const char *id)
{
    for (size_t i = 0; i < json_array_size(wanted); i++)
        if (strcmp(json_get_text_or_empty(json_array_get(wanted, i), "id"), id) == 0)
            return true;
    return false;
}

void replicators_want(struct replicators *all, const json_t *wanted)
{
    if (!json_is_array(wanted))
        return;
    for (size_t i = 0; i < all->n; i++)
        if (!is_listed(wanted, replicator_id(all->items[i])))
            replicator_retire(all->items[i]);
    for (size_t i = 0; i < json_array_size(wanted); i++) {
        struct wanted_replicator w;
        struct replicator *r = NULL;
        struct why reason;

        if (wanted_replicator_decode(json_array_get(wanted, i), &w, &reason))
            log_event(LOG_ERROR, "wanted_refused", "reason=\"replicators[%zu].%s\"", i, reason.text);
        else
            r = find_or_add(all, w.id);
        if (r)
            replicator_want(r, &w);
    }
}

json_t *replicators_report(struct replicators *all)
{
    json_t *seen = json_array();
    size_t room = STATUS_REPORT_BYTES;

    for (size_t i = 0; i < all->n; i++)
        json_array_append_new(seen, replicator_report(all->items[(all->turn + i) % all->n], &room));
    return seen;
}

void replicators_shutdown(struct replicators *all)
{
    for (size_t i = 0; i < all->n; i++)
        replicator_shutdown(all->items[i]);
}

bool replicators_are_down(const struct replicators *all)
{
    for (size_t i = 0; i < all->n; i++)
        if (!replicator_is_down(all->items[i]))
            return false;
    return true;
}

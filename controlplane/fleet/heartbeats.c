#include "controlplane/fleet/heartbeats.h"

#include "api/agent/cluster_view.h"
#include "api/agent/fields.h"
#include "api/agent/messages.h"
#include "common/backoff.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/rng.h"
#include "controlplane/fleet/act.h"
#include "controlplane/store/marks.h"
#include "controlplane/store/placement.h"

enum { STEP_MS = 1000 / HEARTBEATS_POLLS_PER_S, BURST_MS = HEARTBEATS_POLLS_BURST * STEP_MS };

void heartbeats_offer(struct node *n, json_t *answer, int64_t revocations)
{
    uint64_t random;

    rng_system(&random, sizeof(random));
    n->heartbeat.tag = 1 + (int64_t)(random % (uint64_t)AGENT_BYTES_MAX);
    n->heartbeat.until_ms =
        clock_mono_ms() + HEARTBEATS_FULL_MS - n->heartbeat.tag % (HEARTBEATS_FULL_MS / 3);
    n->heartbeat.revision = json_get_int(answer, "revision");
    n->heartbeat.revocations = revocations;
    n->heartbeat.is_poll_due = false;
    json_object_set_new(answer, "heartbeat", json_integer(n->heartbeat.tag));
}

void heartbeats_end(struct node *n)
{
    n->heartbeat.until_ms = 0;
}

bool heartbeats_claim_poll(const struct node *n, int64_t *paced_ms)
{
    int64_t now_ms = clock_mono_ms();

    if (now_ms < n->heartbeat.until_ms || *paced_ms - now_ms >= BURST_MS)
        return false;
    *paced_ms = backoff_add_cost(*paced_ms, now_ms, STEP_MS);
    return true;
}

void heartbeats_note_arrival(int64_t *paced_ms)
{
    int64_t now_ms = clock_mono_ms();

    if (*paced_ms - now_ms < 2 * BURST_MS)
        *paced_ms = backoff_add_cost(*paced_ms, now_ms, 4 * (int64_t)STEP_MS);
}

/* A member that is absent or invalid keeps its value. */
static void update_process(struct process *p, const json_t *changes)
{
    const json_t *figures = json_object_get(changes, "figures");
    struct seen_process seen = { .total_bytes = p->total_bytes, .replicas = p->replicas };
    int64_t age_ms;

    if (p->view && changes && !field_number(changes, "ageMs", 0, INT32_MAX, &age_ms, NULL))
        p->view->observed_ms = clock_mono_ms() - age_ms;
    if (!changes || field_number(changes, "usedBytes", 0, AGENT_BYTES_MAX, &seen.used_bytes, NULL))
        seen.used_bytes = p->used_bytes;
    if (figures && figures_decode(figures, &seen.figures, NULL))
        seen.figures.at_ms = 0;
    if (seen.figures.uploads.is_known)
        p->cluster->health_due_ms = 0;
    if (act_note_usage(p, &seen))
        marks_add_cluster(p->cluster);
}

bool heartbeats_take(struct store *s, struct node *n, const json_t *heartbeat)
{
    if (!n->heartbeat.tag || json_get_int(heartbeat, "tag") != n->heartbeat.tag)
        return false;
    n->reported_ms = clock_mono_ms();
    n->has_hung_up = false;
    for (struct process *p = placement_first_on(s, n->name); p; p = p->next_on_host) {
        OWNED_MEM char *id = store_process_id(p);

        update_process(p, json_object_get(json_object_get(heartbeat, "processes"), id));
    }
    return true;
}

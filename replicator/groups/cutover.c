#include "replicator/groups/cutover.h"

struct cutover cutover_begin(int64_t id, int64_t quiet_ms)
{
    return (struct cutover){ .id = id,
                             .quiet_ms = quiet_ms,
                             .message = { "Reading the source's end offsets." },
                             .written_ms = -1,
                             .committed_ms = -1,
                             .verdict = CUTOVER_VERIFYING };
}

static bool wait_for_obstacle(struct cutover *c, enum cutover_phase phase, const struct why *obstacle)
{
    if (!obstacle->text[0])
        return false;
    c->phase = phase;
    (void)why(&c->message, ERR_AGAIN, "Waiting because %s.", obstacle->text);
    return true;
}

static bool wait_for_quiet(struct cutover *c, enum cutover_phase phase, int64_t quiet_for_ms,
                           const struct why *last_change)
{
    if (quiet_for_ms >= c->quiet_ms)
        return false;
    c->phase = phase;
    (void)why(&c->message, ERR_AGAIN, "Waiting until the source has been quiet for %g s%s%s.",
              (double)c->quiet_ms / 1000, last_change->text[0] ? ": " : "", last_change->text);
    return true;
}

static bool must_wait(struct cutover *c, const struct cutover_observation *o)
{
    const enum cutover_phase producers = CUTOVER_WAITING_FOR_PRODUCERS;
    const enum cutover_phase consumers = CUTOVER_WAITING_FOR_CONSUMERS;

    return wait_for_obstacle(c, producers, &o->unknown) ||
           wait_for_obstacle(c, producers, &o->obstacles[producers]) ||
           wait_for_quiet(c, producers, o->now_ms - c->written_ms, &c->written) ||
           wait_for_obstacle(c, CUTOVER_WAITING_FOR_LAG, &o->obstacles[CUTOVER_WAITING_FOR_LAG]) ||
           wait_for_obstacle(c, consumers, &o->obstacles[consumers]) ||
           (c->committed_ms >= 0 &&
            wait_for_quiet(c, consumers, o->now_ms - c->committed_ms, &c->committed)) ||
           wait_for_obstacle(c, CUTOVER_SYNCING_OFFSETS, &o->obstacles[CUTOVER_SYNCING_OFFSETS]);
}

bool cutover_observe(struct cutover *c, const struct cutover_observation *o)
{
    if (!o->unknown.text[0] && (o->written.text[0] || c->written_ms < 0)) {
        c->written_ms = o->now_ms;
        c->written = o->written;
    }
    if (o->committed.text[0]) {
        c->committed_ms = o->now_ms;
        c->committed = o->committed;
    }
    if (o->fingerprint != c->fingerprint || o->written.text[0] || o->committed.text[0])
        c->verdict = CUTOVER_VERIFYING;
    c->fingerprint = o->fingerprint;
    if (must_wait(c, o)) {
        c->verdict = CUTOVER_VERIFYING;
        return false;
    }
    c->phase = c->verdict;
    return c->verdict == CUTOVER_VERIFYING ||
           (c->verdict == CUTOVER_FAILED && o->now_ms - c->verified_ms >= CUTOVER_RETRY_MS);
}

void cutover_record_verdict(struct cutover *c, bool is_ready, int64_t now_ms)
{
    c->verdict = is_ready ? CUTOVER_READY : CUTOVER_FAILED;
    c->verified_ms = now_ms;
}

const char *cutover_phase_name(enum cutover_phase phase)
{
    static const char *const names[] = { "WAITING_FOR_PRODUCERS", "WAITING_FOR_LAG", "WAITING_FOR_CONSUMERS",
                                         "SYNCING_OFFSETS", "VERIFYING", "READY", "FAILED" };

    return names[phase];
}

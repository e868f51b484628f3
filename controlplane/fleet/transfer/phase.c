#include "controlplane/fleet/transfer/phase.h"

static enum transfer_action because(enum transfer_action action, const char *reason, struct why *ret)
{
    (void)why(ret, ERR_AGAIN, "%s", reason);
    return action;
}

static enum transfer_action while_waiting(const struct transfer_view *v, struct why *ret)
{
    if (v->source.absent_ms || v->target.absent_ms)
        return because(TRANSFER_NOTHING, "waiting for the agents of both nodes to connect", ret);
    if (!v->running || !v->others_running)
        return because(TRANSFER_NOTHING, "waiting for all controllers of the cluster to run", ret);
    if (v->target.has_leftover)
        return because(TRANSFER_NOTHING, "waiting for the target node to delete an earlier copy", ret);
    return TRANSFER_ADVANCE;
}

/* The controller is stopping or stopped, so an obstacle ends the attempt instead of prolonging it. */
static enum transfer_action while_down(const struct transfer_view *v, struct why *ret)
{
    if (v->source.absent_ms >= TRANSFER_ABSENT_MS_MAX || v->target.absent_ms >= TRANSFER_ABSENT_MS_MAX)
        return because(TRANSFER_RETRY, "the agent of one of the two nodes disconnected", ret);
    if (v->phase == PHASE_COPY && v->copied)
        return TRANSFER_ADVANCE;
    if (!v->others_running)
        return because(TRANSFER_RETRY, "another controller of the cluster stopped running", ret);
    if (v->phase == PHASE_STOP)
        return v->stopped ? TRANSFER_ADVANCE : because(TRANSFER_NOTHING, "stopping the controller", ret);
    if (v->copy_error)
        return because(v->failures + 1 < TRANSFER_FAILURES_MAX ? TRANSFER_RETRY : TRANSFER_FAIL,
                       v->copy_error, ret);
    return because(TRANSFER_NOTHING, "copying the metadata log", ret);
}

enum transfer_action transfer_decide(const struct transfer_view *v, struct why *ret)
{
    ret->text[0] = '\0';
    if (v->restored)
        return because(TRANSFER_FORGET, "klammd was restored from a backup", ret);
    if (v->deleted)
        return TRANSFER_DISCARD;
    if (v->phase == PHASE_FAILED)
        return TRANSFER_NOTHING;
    if (v->phase == PHASE_START)
        return v->running ? TRANSFER_ADVANCE : because(TRANSFER_NOTHING, "starting the controller", ret);
    if (v->phase == PHASE_CLEAN)
        return v->source.has_leftover ? because(TRANSFER_NOTHING, "deleting the old volume", ret)
                                      : TRANSFER_ADVANCE;
    if (v->cancelled)
        return because(TRANSFER_FAIL, "the move was cancelled", ret);
    if (v->source.removed || v->target.removed)
        return because(TRANSFER_FAIL, v->source.removed ? "the source node was removed"
                                                        : "the target node was removed", ret);
    return v->phase == PHASE_WAIT ? while_waiting(v, ret) : while_down(v, ret);
}

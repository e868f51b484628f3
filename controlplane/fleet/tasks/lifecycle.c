#include "controlplane/fleet/tasks/lifecycle.h"

static bool cannot_confirm(const struct lifecycle_view *v)
{
    return v->host == HOST_NONE || v->host == HOST_REMOVED || v->host == HOST_INCAPABLE ||
           v->silent_ms >= LIFECYCLE_SILENCE_MS;
}

enum lifecycle_change lifecycle_decide_state(const struct lifecycle_view *v)
{
    switch (v->state) {
    case OWNER_CREATING:
        if (v->is_running)
            return LIFECYCLE_RUN;
        return v->has_fatal_problem || v->troubled_ms >= LIFECYCLE_CREATION_MS ? LIFECYCLE_FAIL
                                                                               : LIFECYCLE_KEEP;
    case OWNER_UPDATING:
        return v->has_revision ? LIFECYCLE_RUN : LIFECYCLE_KEEP;
    case OWNER_DELETING:
        return v->is_stopped || cannot_confirm(v) ? LIFECYCLE_FORGET : LIFECYCLE_KEEP;
    default:
        return LIFECYCLE_KEEP;
    }
}

static const char *find_reason_to_move(const struct lifecycle_view *v)
{
    if (v->host == HOST_DRAINING)
        return "is being drained";
    if (v->host == HOST_IN_MAINTENANCE)
        return "is in maintenance";
    if (v->silent_ms >= LIFECYCLE_SILENCE_MS && v->in_touch_ms >= LIFECYCLE_SILENCE_MS)
        return "is unreachable";
    if (v->failing_ms >= LIFECYCLE_FAILING_MS && v->silent_ms < LIFECYCLE_SILENCE_MS)
        return "cannot start the process";
    return NULL;
}

enum lifecycle_move lifecycle_decide_move(const struct lifecycle_view *v, const char **ret_reason)
{
    *ret_reason = NULL;
    if (v->state == OWNER_DELETING)
        return LIFECYCLE_STAY;
    if (v->state == OWNER_FAILED || !v->has_spec)
        return v->host == HOST_NONE ? LIFECYCLE_STAY : LIFECYCLE_STOP;
    if (v->host == HOST_NONE)
        return LIFECYCLE_MOVE;
    if (v->host == HOST_REMOVED || v->host == HOST_INCAPABLE) {
        *ret_reason = v->host == HOST_REMOVED ? "was removed" : "can no longer run";
        return LIFECYCLE_EVICT;
    }
    if (v->is_superseded && v->assigned_ms >= LIFECYCLE_REASSIGN_MS)
        return LIFECYCLE_REASSIGN;
    *ret_reason = find_reason_to_move(v);
    return *ret_reason ? LIFECYCLE_MOVE : LIFECYCLE_STAY;
}

bool lifecycle_is_cut_off(unsigned reachable, unsigned silent)
{
    return !reachable || silent > reachable;
}

#include "controlplane/objects/phase.h"

#include <string.h>

#include "common/mem.h"

static const char *const names[] = {
    [FOLDER_CHECKING] = "checking",   [FOLDER_ACTIVE] = "active",         [FOLDER_CLAIMING] = "claiming",
    [FOLDER_RESTORING] = "restoring", [FOLDER_SUPERSEDED] = "superseded", [FOLDER_KEPT] = "kept",
    [FOLDER_DELETING] = "deleting",   [FOLDER_FORGOTTEN] = "forgotten",   [FOLDER_COPYING] = "copying",
    [FOLDER_DOWNLOADING] = "downloading", [FOLDER_WATCHING] = "watching",
};

enum folder_phase folder_choose_phase(enum folder_phase phase, enum folder_cluster cluster,
                                      enum folder_use use)
{
    bool is_owner = phase == FOLDER_CHECKING || phase == FOLDER_ACTIVE;

    if (cluster != FOLDER_CLUSTER_GONE)
        return phase == FOLDER_RESTORING && cluster == FOLDER_CLUSTER_SERVING ? FOLDER_ACTIVE : phase;
    if (is_owner)
        return use == FOLDER_USE_SOURCE ? FOLDER_KEPT : FOLDER_DELETING;
    if (use == FOLDER_USE_COPY && (folder_is_pending(phase) || phase == FOLDER_RESTORING))
        return FOLDER_DELETING;
    if (phase == FOLDER_RESTORING)
        return FOLDER_KEPT;
    return folder_is_pending(phase) || phase == FOLDER_SUPERSEDED ? FOLDER_FORGOTTEN : phase;
}

bool folder_is_pending(enum folder_phase phase)
{
    return phase == FOLDER_WATCHING || phase == FOLDER_COPYING || phase == FOLDER_DOWNLOADING ||
           phase == FOLDER_CLAIMING;
}

bool folder_is_usable(enum folder_phase phase)
{
    return phase == FOLDER_ACTIVE || phase == FOLDER_RESTORING;
}

int64_t folder_choose_sweep_pause_ms(int64_t age_ms)
{
    if (age_ms >= FOLDER_SWEEP_END_MS)
        return 0;
    return age_ms > FOLDER_SWEEP_MS_MIN ? age_ms : FOLDER_SWEEP_MS_MIN;
}

const char *folder_phase_name(enum folder_phase phase)
{
    return names[phase];
}

enum folder_phase folder_phase_parse(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (strcmp(names[i], name) == 0)
            return (enum folder_phase)i;
    return FOLDER_KEPT;
}

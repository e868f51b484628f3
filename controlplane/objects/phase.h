/* phase - the life cycle of a cluster's claim to a folder in the object store. Pure.
 *
 *   CHECKING -> ACTIVE -> DELETING -> FORGOTTEN      a cluster that was created
 *   ACTIVE -> CHECKING                               klammd was restored from a backup
 *   WATCHING -> DOWNLOADING                          a cluster that is restored into another's folder
 *   COPYING -> DOWNLOADING                           one that is restored into a folder of its own
 *   DOWNLOADING -> CLAIMING -> RESTORING -> ACTIVE   both continue like this
 *   WATCHING to CLAIMING -> FORGOTTEN                it was deleted before it took the folder over
 *   RESTORING -> KEPT                                it was deleted before it ever served
 *   CHECKING, ACTIVE -> KEPT                         a source was deleted, but a restore needs its objects
 *   COPYING to RESTORING -> DELETING                 a copy was deleted
 *   any -> SUPERSEDED -> FORGOTTEN                   another cluster has taken the folder over
 *
 * Objects are deleted only in DELETING, which begins when the cluster and all its processes are gone. */
#ifndef KLAMM_CONTROLPLANE_OBJECTS_PHASE_H
#define KLAMM_CONTROLPLANE_OBJECTS_PHASE_H

#include <stdbool.h>
#include <stdint.h>

enum folder_phase {
    FOLDER_CHECKING, /* the folder may already have a data key, or another owner */
    FOLDER_ACTIVE,
    FOLDER_WATCHING, /* for a sign that the source still runs */
    FOLDER_COPYING,
    FOLDER_DOWNLOADING, /* agents format the volumes, but start no process */
    FOLDER_CLAIMING,    /* the description is being rewritten */
    FOLDER_RESTORING,   /* the processes start */
    FOLDER_SUPERSEDED,
    FOLDER_KEPT,
    FOLDER_DELETING,
    FOLDER_FORGOTTEN,
};

enum folder_cluster {
    FOLDER_CLUSTER_GONE,
    FOLDER_CLUSTER_SERVING,
    FOLDER_CLUSTER_OTHER, /* it is being created or deleted, or has failed */
};

enum folder_use {
    FOLDER_USE_ORDINARY,
    FOLDER_USE_COPY,   /* a restore fills the folder with copies */
    FOLDER_USE_SOURCE, /* a restore from it has been requested, and its cluster has not run since */
};

enum { FOLDER_SWEEP_MS_MIN = 5000, FOLDER_SWEEP_END_MS = 24 * 3600 * 1000 };

enum folder_phase folder_choose_phase(enum folder_phase phase, enum folder_cluster cluster,
                                      enum folder_use use);
/* Whether a restore has not taken the folder over yet, so that its cluster has never run. */
bool folder_is_pending(enum folder_phase phase);
/* Whether the cluster's processes may use the folder. */
bool folder_is_usable(enum folder_phase phase);
/* An upload can land after its broker has died, so an emptied folder is swept again. Returns the pause after
 * a sweep that began `age_ms` after the deletion, or 0 if that sweep was the last. */
int64_t folder_choose_sweep_pause_ms(int64_t age_ms);

const char *folder_phase_name(enum folder_phase phase);
/* An unknown name gives FOLDER_KEPT, in which nothing happens. */
enum folder_phase folder_phase_parse(const char *name);

#endif

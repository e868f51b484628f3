/* process_volume - the steps of a process's life cycle that concern its volume. Private to process*.c.
 *
 * An encrypted volume can make a launch wait: for a key from klammd, for e2fsck, or for the end of a
 * conversion (process_volume_convert.h). Waiting is not a failure, and has no time limit. */
#ifndef KLAMM_AGENT_SUPERVISE_PROCESS_VOLUME_H
#define KLAMM_AGENT_SUPERVISE_PROCESS_VOLUME_H

#include "agent/volume/conversion.h"
#include "api/agent/messages.h"
#include "common/loop.h"

struct process;

enum convert_phase {
    CONVERT_IDLE,
    CONVERT_COPYING,
    CONVERT_READY, /* for the restart */
    CONVERT_FINISHING,
    CONVERT_DELETING,
};

/* Part of struct process; initially zero. */
struct process_volume {
    bool limited; /* the volume has the desired size limit */
    bool exists;  /* `marker` was read */
    struct volume_marker marker;
    struct loop_timer timer;
    void (*resume)(struct process *p);
    bool is_waiting;    /* the last process_volume_up returned ERR_AGAIN */
    bool lacks_key;     /* of the volume, or of the target of its conversion */
    unsigned failures;  /* consecutive attempts to use a key, or to clean up */
    int64_t retry_ms;   /* no such attempt is made before this time; 0: none has failed */
    struct why reason;  /* why it lacks the key, or why conversion or growth failed */
    enum convert_phase phase;
    struct conversion *conversion; /* NULL in CONVERT_IDLE */
    int64_t failed_revision;       /* of the desired state whose conversion failed */
    int64_t reported_ms;           /* when progress was last reported */
};

/* `resume` runs on the loop when a launch or a restart that had to wait may proceed. */
void process_volume_begin(struct process *p, void (*resume)(struct process *p));
void process_volume_end(struct process *p);

bool process_volume_is_formatted(const struct process *p);
/* Creates, mounts and unlocks the volume, before a launch or other use of data/. ERR_AGAIN: it must wait. */
err_t process_volume_up(struct process *p, struct why *reterr);
/* A running process was found on the volume. */
void process_volume_adopt(struct process *p);
/* Applies the desired state and sets `limited`. Called again periodically after a failure. */
void process_volume_limit(struct process *p);
/* Waits until no other thread of the agent uses the volume, as an unmount requires. */
void process_volume_leave(struct process *p);
/* Unmounts the volume of a stopped process and keeps its data. An encrypted volume would lose its key, so it
 * stays mounted unless the agent is shutting down. */
void process_volume_release(struct process *p);
/* Deletes the volume and the process's directory. Call process_volume_leave first. */
err_t process_volume_remove(struct process *p, struct why *reterr);

/* Whether a running process must restart. A conversion requires a restart, but first postpones it. */
bool process_volume_needs_restart(const struct process *p);
/* Sets `encryption`. Replaces the state and the reason if the volume determines them. */
void process_volume_report(const struct process *p, struct seen_process *seen);

#endif

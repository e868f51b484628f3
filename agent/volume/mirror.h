/* mirror - makes one directory tree equal to another that may still be changing, in repeated passes.
 *
 * A pass compares the files, reading the copy from its disk, and writes only what differs. So a pass that
 * changes nothing has verified the copy, and a copy that was interrupted needs no state to resume. What an
 * earlier pass has verified is skipped if the source file has not changed since. Owners, modes and
 * modification times are preserved.
 *
 * The source may belong to another user: no symbolic link in it is followed. One thread runs the passes. */
#ifndef KLAMM_AGENT_VOLUME_MIRROR_H
#define KLAMM_AGENT_VOLUME_MIRROR_H

#include <jansson.h>
#include <stdatomic.h>
#include <stdint.h>

#include "common/err.h"

struct mirror {
    const char *source, *target;
    const char *disk;   /* a directory on the disk that holds a sparse target; may be NULL */
    int64_t disk_margin; /* so many bytes must stay free there */
    /* Any thread may use these. */
    atomic_bool is_cancelled;
    _Atomic int64_t done_bytes; /* compared or copied so far, in all passes */
    /* private; initially NULL */
    json_t *verified;
};

/* Sets the size of the source. ERR_NO_SPACE: the part that is not yet copied does not fit. */
err_t mirror_check_space(const struct mirror *m, int64_t *ret_bytes, struct why *reterr);
/* `is_source_idle`: nothing changes the source during this pass. `ret_changed` is the number of bytes
 * written, plus one for each other change. The target is on disk afterwards. ERR_AGAIN: cancelled. */
err_t mirror_run_pass(struct mirror *m, bool is_source_idle, int64_t *ret_changed, struct why *reterr);
void mirror_done(struct mirror *m);

#endif

/* space - decides whether brokers may write to the sparse volumes that share a node's disk.
 *
 * The file system in a volume accepts writes that the disk cannot hold, and loses them at writeback. So the
 * writes are stopped while the disk still has room for everything that has been accepted. Pure. */
#ifndef KLAMM_AGENT_VOLUME_SPACE_H
#define KLAMM_AGENT_VOLUME_SPACE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    SPACE_RESERVE_BYTES = 128 << 20, /* once for the node, and once for each volume's writes between checks */
    SPACE_RESUME_BYTES = 128 << 20,  /* more than the reserve, so that writes do not stop again at once */
    SPACE_WINDOW_MS = 60000,         /* the kernel writes a dirty page within this time */
};

/* An upper bound of a volume's dirty pages: its growth in the last one or two windows. */
struct space_growth {
    int64_t used_bytes;
    int64_t window_ms; /* when the current window began; 0 before the first sample */
    int64_t current, previous;
};

struct space_view {
    int64_t free_bytes;    /* of the disk */
    int64_t hole_bytes;    /* that the volumes can still allocate from it */
    int64_t growth_bytes;  /* the sum of space_recent_growth */
    int64_t dirty_bytes;   /* of the whole machine; INT64_MAX if unknown */
    unsigned volume_count; /* of those with holes */
};

/* Freed blocks are not subtracted: they count once the disk has them back. */
void space_note_usage(struct space_growth *g, int64_t used_bytes, int64_t now_ms);
/* The volume has no dirty pages. */
void space_note_synced(struct space_growth *g);
int64_t space_recent_growth(const struct space_growth *g);

/* The disk's free bytes after all dirty pages of the volumes are written; may be negative. */
int64_t space_left(const struct space_view *v);
bool space_must_stop(const struct space_view *v, bool is_stopped);

#endif

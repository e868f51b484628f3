/* upload_figures - the state of a broker's tiered storage: the member "uploads" of figures.h.
 *
 * The member is absent if the broker has no object store, or if it or its agent is of an older release. */
#ifndef KLAMM_API_AGENT_UPLOAD_FIGURES_H
#define KLAMM_API_AGENT_UPLOAD_FIGURES_H

#include <jansson.h>
#include <stdint.h>

#include "common/err.h"

struct upload_figures {
    bool is_known;
    int64_t failing;         /* replicas whose last listing or upload has failed */
    int64_t lag_bytes;       /* that the broker has yet to upload as a leader */
    int64_t remote_bytes;    /* of records in the store, of the partitions that it leads */
    bool has_unlisted;       /* one of those is not listed yet, so that sum can be too low */
    int64_t held_bytes;      /* of local segments that cannot be deleted until they are uploaded */
    int64_t releasable_bytes; /* of local segments that are uploaded */
    bool awaits_store;        /* since the start, no request has succeeded; Express: no point is known */
    bool has_restore_point;
    int64_t restore_point_age_ms;
    struct why failure;         /* of the replicas in `failing`, or empty */
    struct why restore_failure; /* why the last restore point was not stored, or empty */
};

/* Returns NULL unless `is_known`. */
json_t *upload_figures_encode(const struct upload_figures *f);
/* A missing or malformed object gives unknown figures. */
struct upload_figures upload_figures_decode(const json_t *o);

#endif

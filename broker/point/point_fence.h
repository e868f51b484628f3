/* point_fence - decides which of the clusters that know a folder may change it.
 *
 * A restored cluster creates the *fence* of its era (point_format.h) before it writes anything else. The
 * highest fence names the folder's owner. A folder without a fence belongs to any cluster that has its ID.
 *
 * Every function blocks, and runs on any thread. */
#ifndef KLAMM_BROKER_POINT_POINT_FENCE_H
#define KLAMM_BROKER_POINT_POINT_FENCE_H

#include "broker/point/point_io.h"

#define POINT_SUPERSEDED "another cluster has been restored from this cluster's objects; stop this one"

/* A cluster's claim to the folder. */
struct point_owner {
    int64_t era;
    struct uuid id;         /* random; zero if the cluster creates no fence */
    int64_t source_number;  /* of the point from which it was restored */
    const char *cluster_id; /* borrowed */
};

/* Lists the points into `ret`. ERR_CONFLICT if the folder belongs to another cluster. */
err_t point_check_fence(const struct point_place *at, const struct point_owner *o, struct point_listing *ret,
                        struct why *reterr);
/* The same, but first creates the fence of `o` if it is missing. */
err_t point_claim_folder(const struct point_place *at, const struct point_owner *o, struct point_listing *ret,
                         struct why *reterr);
/* Whether the highest fence in `l` has the cluster ID and the source of `o`. */
err_t point_is_claimed_for(const struct point_place *at, const struct point_listing *l,
                           const struct point_owner *o, bool *ret, struct why *reterr);

#endif

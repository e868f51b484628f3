/* run_internal - the connections of a run, and the requests it makes. */
#ifndef KLAMM_AGENT_REBALANCE_RUN_INTERNAL_H
#define KLAMM_AGENT_REBALANCE_RUN_INTERNAL_H

#include "agent/rebalance/run.h"
#include "api/kafka/cluster.h"

struct run {
    const struct run_options *o;
    struct execute *x;
    struct survey survey;
    struct kf_cluster *cluster; /* remembers every broker that the run has seen */
    int64_t short_since_ms; /* a broker that was there, or is in the bootstrap list, is not; 0: all are */
    int backoff_ms;         /* the last pause of the current wait; 0: none yet */
};

/* One request to `broker`, or with -1 to any that accepts a connection. */
static inline err_t run_call(struct run *r, int32_t broker, int16_t api_key, const void *msg, struct arena *a,
                             const void **ret, struct why *reterr)
{
    return kf_cluster_call(r->cluster, broker, api_key, -1, msg, a, ret, reterr);
}

/* What `broker` knows of the cluster; -1: any. */
err_t run_metadata(struct run *r, int32_t broker, struct survey *ret, struct why *reterr);
/* Who is there and what it holds, into the survey; its brokers are nodes from then on. */
err_t run_look(struct run *r, struct why *reterr);

/* Those that go (run_retire.c); ERR_AGAIN: not so yet. Directories are cordoned, or no longer; a broker says
 * itself that it holds nothing; the cluster forgets those that are stopped; ERR_INVALID: something has
 * come to be on one of them since. */
err_t run_cordon(struct run *r, struct why *reterr);
err_t run_uncordon(struct run *r, struct why *reterr);
/* Finds the broker that receives a handover. Returns ERR_AGAIN if it is unavailable, or is still cordoned
 * from an earlier handover. */
err_t run_find_successor(struct run *r, struct why *reterr);
err_t run_uncordon_successor(struct run *r, struct why *reterr);
err_t run_confirm_empty(struct run *r, int32_t broker, struct why *reterr);
err_t run_unregister(struct run *r, struct why *reterr);

/* The level of a feature of the cluster; 0: it is off. */
err_t run_feature(struct run *r, const char *name, int16_t *ret, struct why *reterr);
/* Features of the cluster that are below those of r->o->release are raised; ERR_OK: none is. ERR_INVALID: the
 * cluster refuses. */
err_t run_release(struct run *r, struct why *reterr);

/* The requests. Errors are of the whole request; refusals of single targets go to execute_refused.
 * run_submit returns ERR_AGAIN if the controller finds that a move was planned from outdated metadata. */
err_t run_throttle(struct run *r, struct why *reterr);
err_t run_submit(struct run *r, struct why *reterr);
err_t run_elect(struct run *r, struct why *reterr);
err_t run_take_back(struct run *r, struct why *reterr);
err_t run_untie(struct run *r, struct why *reterr);

#endif

/* serverless - clusters that are asked for without a size, as MSK Serverless has them.
 *
 * klamm chooses the size: a broker in each subnet, and volumes that grow by themselves. In all else
 * it is a cluster like any other, and DescribeClusterV2 tells of it in both ways: `serverless` as
 * it was asked for, `provisioned` as it is. */
#ifndef KLAMM_CONTROLPLANE_MSK_SERVERLESS_H
#define KLAMM_CONTROLPLANE_MSK_SERVERLESS_H

#include "controlplane/call/call.h"

/* In the spec of such a cluster: the request's `serverless`, with what it may leave out. */
#define SERVERLESS "serverless"

/* The `provisioned` that makes what `in` asks for; `ret_kept` is for the spec. Both are new; NULL:
 * refused. */
json_t *serverless_provisioned(struct call *c, const json_t *in, json_t **ret_kept);

#endif

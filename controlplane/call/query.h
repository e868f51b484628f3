/* query - EC2, STS and IAM, as far as whoever calls MSK needs them, in AWS's query protocol.
 *
 * A form `Action=DescribeSubnets&SubnetId.1=...` comes in, XML goes out. Which service is meant
 * says the signature's scope, so one endpoint serves all three. EC2's VPC is that of klammd.yaml;
 * security groups and tags can be made. IAM: iam.h; STS: sts.h. Every other action is refused with
 * InvalidAction. */
#ifndef KLAMM_CONTROLPLANE_CALL_QUERY_H
#define KLAMM_CONTROLPLANE_CALL_QUERY_H

#include "controlplane/call/call.h"

/* What goes on the wire: c->xml with its envelope, or the refusal in the service's own form. */
void query_print(const struct call *c, const char *request_id, struct buf *ret);

#endif

/* cloudwatch - the operations of CloudWatch (signing name "monitoring").
 *
 * A handler does not know the wire protocol. c->body has been validated against the operation's input shape,
 * and c->answer is printed by its output shape (shape.h). A handler refuses with target_refuse and an error
 * code of the query protocol, such as "InvalidParameterValue"; wire.h derives the status and other names.
 *
 * A large result can be encoded on a worker thread, with wire_print_result and c->wire. The handler then
 * moves those bytes to c->xml instead of setting c->answer. */
#ifndef KLAMM_CONTROLPLANE_AWS_CLOUDWATCH_CLOUDWATCH_H
#define KLAMM_CONTROLPLANE_AWS_CLOUDWATCH_CLOUDWATCH_H

#include "controlplane/call/target.h"

extern const struct aws_operation cloudwatch_operations[];

void cloudwatch_list_metrics(struct call *c);
void cloudwatch_get_metric_data(struct call *c);
void cloudwatch_get_metric_statistics(struct call *c);

#endif

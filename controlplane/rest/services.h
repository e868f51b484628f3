/* services - the AWS services that klammd implements. Each NAME_service is defined in services/NAME.c. */
#ifndef KLAMM_CONTROLPLANE_REST_SERVICES_H
#define KLAMM_CONTROLPLANE_REST_SERVICES_H

#include "controlplane/call/service.h"

#define AWS_SERVICES(X) \
    X(kafka) X(ec2) X(sts) X(scaling) X(iam) X(kms) X(secrets) X(pca) X(cloudwatch) X(logs)

#define DECLARE_SERVICE(name) extern const struct aws_service name##_service;
AWS_SERVICES(DECLARE_SERVICE)

/* Ends with NULL. */
extern const struct aws_service *const aws_services[];

/* Returns NULL if klamm lacks the service. A request without a signing name counts as one for MSK. */
const struct aws_service *services_find(struct str signing_name);
/* Whether a value of X-Amz-Target names a service that klamm implements. */
bool services_have_target(const char *target);

#endif

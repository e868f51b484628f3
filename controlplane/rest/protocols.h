/* protocols - the wire protocols of the AWS services. One endpoint serves them all; the signing name selects
 * the service, and with it the protocol. */
#ifndef KLAMM_CONTROLPLANE_REST_PROTOCOLS_H
#define KLAMM_CONTROLPLANE_REST_PROTOCOLS_H

#include "controlplane/call/service.h"
#include "controlplane/http/http.h"

/* REST-JSON: the method and the path select the operation. The first route that matches counts. */
extern const struct aws_protocol path_protocol;
/* JSON 1.1: the header X-Amz-Target names the operation (controlplane/call/target.h). */
extern const struct aws_protocol target_protocol;
/* A form such as Action=GetUser&UserName=a, answered in XML. Handlers set c->answer, or for EC2 c->xml. */
extern const struct aws_protocol query_protocol, ec2_protocol;
/* Query, JSON or CBOR, as the client chooses (controlplane/aws/cloudwatch/wire.h). */
extern const struct aws_protocol cloudwatch_protocol;

/* The members of struct aws_errors that several protocols share. */
#define JSON_AUTHENTICATION_ERRORS                                                                    \
    .missing_signature = "MissingAuthenticationTokenException",                                       \
    .incomplete_signature = "IncompleteSignatureException", .expired_token = "ExpiredTokenException", \
    .wrong_signature = "InvalidSignatureException", .unknown_key = { 403, "UnrecognizedClientException", "" }
#define QUERY_ERRORS                                                                                  \
    .missing_signature = "MissingAuthenticationToken", .incomplete_signature = "IncompleteSignature", \
    .wrong_signature = "SignatureDoesNotMatch", .invalid_request = "ValidationException",             \
    .no_dry_run = "InvalidParameterCombination"

#endif

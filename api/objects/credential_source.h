/* credential_source - the services that issue temporary credentials: how to ask them, and what they answer.
 *
 * The environment selects the service, with the variables of the AWS SDKs:
 *
 *   STS        AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN; optionally AWS_ROLE_SESSION_NAME, and
 *              AWS_ENDPOINT_URL_STS or AWS_ENDPOINT_URL
 *   container  AWS_CONTAINER_CREDENTIALS_RELATIVE_URI or AWS_CONTAINER_CREDENTIALS_FULL_URI; optionally
 *              AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE or AWS_CONTAINER_AUTHORIZATION_TOKEN
 *
 * Nothing here uses the network. No message contains a token or a key. */
#ifndef KLAMM_API_OBJECTS_CREDENTIAL_SOURCE_H
#define KLAMM_API_OBJECTS_CREDENTIAL_SOURCE_H

#include "api/aws/credentials.h"
#include "api/objects/s3_response.h"

/* The zero struct is empty. */
struct credential_request {
    bool is_sts; /* a POST with `body`; otherwise a GET that must not pass through a proxy */
    char *url;
    struct buf token, headers, body; /* `headers` as in struct s3_http_request */
};

/* Whether the environment names a service, even an invalid one. */
bool credential_source_exists(void);

/* Reads the token file, which is rotated, so call it for each request. `region` selects the default endpoint
 * of STS. ERR_UNAUTHENTICATED names the variable or the file. Release `ret` even after a failure. */
err_t credential_request_init(struct credential_request *ret, const char *region, struct why *reterr);
void credential_request_done(struct credential_request *r);

/* `*ret_expiry_ms` is a wall-clock time, or 0 if the service gives none. */
struct s3_verdict credential_parse_response(const struct credential_request *request, int status,
                                            struct slice body, struct credentials **ret,
                                            int64_t *ret_expiry_ms, struct why *reterr);

/* Whether `text`, which can be NULL, has only visible ASCII characters. */
bool credential_is_header_safe(const char *text);

#endif

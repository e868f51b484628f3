/* s3_credentials - supplies the credentials for a store's next request. Any thread.
 *
 * The environment names at most one source of temporary credentials, so all stores of a process share one
 * cache. The request that finds a refresh due performs it. */
#ifndef KLAMM_API_OBJECTS_S3_CREDENTIALS_H
#define KLAMM_API_OBJECTS_S3_CREDENTIALS_H

#include "api/aws/credentials.h"
#include "api/objects/s3_request.h"

/* The caller frees `*ret`, even after a failure. */
struct s3_verdict s3_credentials_load(const struct s3_store *s, struct credentials **ret, struct why *reterr);
/* Returns the error of the last refresh of temporary credentials, or ERR_OK. */
err_t s3_credentials_check_refresh(struct why *reterr);
/* Reports that the server has rejected `c`. */
void s3_credentials_reject(const struct credentials *c);
/* Empties the cache. No call of any store may be running. */
void s3_credentials_forget(void);

#endif

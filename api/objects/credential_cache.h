/* credential_cache - keeps temporary credentials, and decides when to replace them. Pure.
 *
 * Credentials are refreshed after half of their lifetime, which leaves the other half to outlast an outage of
 * their service, or of the klammd that hands them out. They stay in use while a refresh runs or fails, until
 * they expire. Times are from the wall clock, which also advances while the machine is suspended. */
#ifndef KLAMM_API_OBJECTS_CREDENTIAL_CACHE_H
#define KLAMM_API_OBJECTS_CREDENTIAL_CACHE_H

#include "api/objects/credential_source.h"

/* The zero struct is empty. */
struct credential_cache {
    struct credentials *credentials;
    int64_t expiry_ms;
    int64_t attempted_ms, refresh_ms; /* the last refresh, and the next */
    bool is_refreshing;
    struct s3_verdict failure; /* of the last refresh */
    struct why cause;
};

enum credential_step {
    CREDENTIAL_USE,     /* `credentials` */
    CREDENTIAL_REFRESH, /* the caller must call one of the next two functions */
    CREDENTIAL_WAIT,    /* for another caller's refresh */
    CREDENTIAL_FAIL,    /* with `failure` and `cause` */
};

enum credential_step credential_cache_decide(struct credential_cache *c, int64_t now_ms);
/* `credentials` is moved. `expiry_ms` is 0 if unknown. */
void credential_cache_store(struct credential_cache *c, struct credentials *credentials, int64_t expiry_ms,
                            int64_t now_ms);
/* After ERR_CLOSED, the next caller refreshes at once. */
void credential_cache_fail(struct credential_cache *c, struct s3_verdict failure, const char *cause,
                           int64_t now_ms);
/* Brings the next refresh forward, because the store has rejected the credentials. */
void credential_cache_reject(struct credential_cache *c);

#endif

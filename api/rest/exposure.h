/* exposure - describes in plain words which clients a cluster accepts without authentication or
 * encryption. Pure. console/exposure.js applies the same rules. */
#ifndef KLAMM_API_REST_EXPOSURE_H
#define KLAMM_API_REST_EXPOSURE_H

#include <jansson.h>

/* `spec` has the members clientAuthentication and encryptionInfo. Returns a clause that starts with
 * "accepts", or NULL if every client must authenticate over TLS. */
const char *exposure_problem(const json_t *spec);

/* Returns the sentence that says how to close the cluster `name`. The caller frees it. */
char *exposure_remedy(const json_t *spec, const char *name);

#endif

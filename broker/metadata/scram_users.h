/* scram_users - the users of SCRAM, for sasl_scram.h: those of the metadata log and of a file with a
 * password, and the owners of delegation tokens. */
#ifndef KLAMM_BROKER_METADATA_SCRAM_USERS_H
#define KLAMM_BROKER_METADATA_SCRAM_USERS_H

#include "broker/metadata/image.h"
#include "broker/metadata/token_keys.h"
#include "broker/security/sasl_scram.h"
#include "broker/security/scram_file.h"

struct scram_users {
    struct image **image;      /* where the current one stands */
    struct token_keys *tokens; /* NULL: nobody logs in by a token */
    struct scram_file *file;   /* its users go before those of the image; NULL: none */
    uint64_t edition, image_edition, file_edition; /* private to scram_users_refresh */
};

/* A struct sasl_scram's `find`; its ctx is a struct scram_users. */
bool scram_users_find(void *users, enum scram_hash h, struct str name, bool token, struct arena *a,
                      struct scram_credential *ret);
/* Reloads the file. `ret_edition` grows whenever a credential may have changed. Errors are those of
 * scram_file_refresh. */
err_t scram_users_refresh(void *users, uint64_t *ret_edition);

#endif

/* certificate - what private certificate authorities have issued.
 *
 * There may be any number of them and nobody needs them all: they stay on disk and are read when
 * they are asked for. What a fork (store_fork) puts is put nowhere; it reads what its store has. */
#ifndef KLAMM_CONTROLPLANE_STORE_CERTIFICATE_H
#define KLAMM_CONTROLPLANE_STORE_CERTIFICATE_H

#include "controlplane/store/store.h"

struct certificate {
    const char *arn;
    const char *authority; /* the ARN of the issuer */
    const char *request;   /* what is the same when a call is sent again, or NULL */
    const char *pem;
    int64_t issued_ms;
};

/* In a transaction. */
void store_put_certificate(struct store *s, const struct certificate *c);
void store_revoke_certificate(struct store *s, const char *arn, int64_t now_ms, const char *reason);
/* The certificate with exactly this PEM text, if there is one and it is not yet revoked. */
void store_revoke_certificate_by_text(struct store *s, const char *pem, int64_t now_ms, const char *reason);
/* After a restore. Of a certificate that was issued after the backup, only the revocation is stored:
 * store_revoked_serials lists it, and store_certificate does not find it. */
void store_repeat_certificate_revocation(struct store *s, const char *arn, const char *authority,
                                         int64_t now_ms);
/* All that an authority has issued. */
void store_remove_certificates(struct store *s, const char *authority);

/* Its PEM text, the caller's; when it was revoked, 0: never. ERR_NOT_FOUND, or as store_error. */
err_t store_certificate(struct store *s, const char *arn, char **ret_pem, int64_t *ret_revoked_ms);
/* The ARN, the caller's, of what the authority issued for the same request since then; errors as
 * above. */
err_t store_certificate_requested(struct store *s, const char *authority, const char *request,
                                  int64_t since_ms, char **ret_arn);
/* A new array with the hexadecimal serial numbers of the authority's revoked certificates. Errors are those
 * of store_error, and leave `ret` unchanged. */
err_t store_revoked_serials(struct store *s, const char *authority, json_t **ret);

#endif

/* ca_files - the keys and certificates of klammd's CA on disk. Private to ca.c.
 *
 *   pki/ca.key   the sealing key, once a CA has been retired (controlplane/store/seal.h)
 *                the key of the next CA, during a rotation
 *                the key of the current CA
 *   pki/ca.crt   the certificate of the current CA, and of the next one during a rotation
 *
 * ca.key is replaced atomically and alone decides which CAs exist. It is always written first, and
 * ca_files_open repairs a ca.crt that a crash has left behind. The current key comes last, so that a
 * truncated file is never mistaken for a complete one. */
#ifndef KLAMM_CONTROLPLANE_FLEET_SECURITY_CA_FILES_H
#define KLAMM_CONTROLPLANE_FLEET_SECURITY_CA_FILES_H

#include <openssl/x509.h>

#include "common/err.h"

struct ca_pair {
    EVP_PKEY *key;
    X509 *certificate;
};

struct ca_files {
    char *dir;
    struct ca_pair current, next; /* `next` is empty unless a rotation is in progress */
    char *sealing_block;          /* PEM; NULL while `current` is the installation's first CA */
};

/* Loads the files in f->dir, creates what is missing, and renews certificates that have expired. A file that
 * exists but is unusable is an error and is never replaced. */
err_t ca_files_open(struct ca_files *f, struct why *reterr);
/* Loads only ca.crt. */
err_t ca_files_open_certificates(struct ca_files *f, struct why *reterr);
void ca_files_done(struct ca_files *f);

/* Both change only the disk; open the files again afterwards, also after an error. */
err_t ca_files_add_next(const struct ca_files *f, struct why *reterr);
err_t ca_files_promote_next(const struct ca_files *f, struct why *reterr);

/* Returns the certificates as PEM; the caller frees. */
char *ca_files_print_bundle(const struct ca_files *f);
/* Returns a certificate of the next CA that the current CA has signed; the caller frees. */
X509 *ca_files_cross_sign(const struct ca_files *f);

/* Single files in f->dir. ERR_NOT_FOUND: there is no such file; ERR_CORRUPT: its content is unusable. */
err_t ca_files_load_key(const struct ca_files *f, const char *name, EVP_PKEY **ret, struct why *reterr);
/* Loads the first two certificates; `*ret_second` is NULL if there is only one. */
err_t ca_files_load_chain(const struct ca_files *f, const char *name, X509 **ret_first, X509 **ret_second,
                          struct why *reterr);
err_t ca_files_save(const struct ca_files *f, const char *name, const char *text, struct why *reterr);

#endif

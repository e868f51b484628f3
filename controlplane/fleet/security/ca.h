/* ca - klammd's own certificate authority: ECDSA P-256, one for the server and the agents.
 *
 *   <data_dir>/pki/ca.key ca.crt server.key server.crt     keys are 0600
 *
 * The server's certificate names 127.0.0.1, localhost and what ca_open is told. An agent's
 * certificate bears its node's name as common name and is good for client authentication alone.
 *
 * Clocks are set. The authority holds from 2020 on, a server's certificate from a year ago, an
 * agent's from a tenth of its life ago; and an agent's that is not valid yet is taken, since nobody
 * else can have signed it.
 *
 * During a rotation (rotation.h) there are two CAs, the current one and the next one, and agents of both are
 * accepted. Once the next CA signs, every certificate comes with a cross-certificate from the current CA, so
 * a peer may trust either. The next CA never certifies the current one: such a certificate would keep the old
 * key usable after its retirement. */
#ifndef KLAMM_CONTROLPLANE_FLEET_SECURITY_CA_H
#define KLAMM_CONTROLPLANE_FLEET_SECURITY_CA_H

#include <openssl/ssl.h>

#include "common/err.h"
#include "common/mem.h"
#include "common/slice.h"

struct ca;

/* Loads what is there, makes what is missing. `names` are further names and IPv4 addresses of the
 * server, up to NULL. ERR_CORRUPT, or as fs_read_all: a file is there and of no use; nothing is put
 * in its place. */
err_t ca_open(const char *data_dir, const char *const *names, struct ca **ret, struct why *reterr);
/* When ca_open has failed for want of the authority's key: what it made before is shown as it is, and
 * nothing can be signed. Errors as above, when that is missing too. */
err_t ca_open_without_key(const char *data_dir, struct ca **ret, struct why *reterr);
/* ca_sign and ca_certify are for one that has. NULL (a simulation's) has. */
bool ca_has_key(const struct ca *c);
/* From time to time: makes the server's certificate anew, for connections from then on, when two
 * thirds of it are over, the clock has left it, or the server's names are others. A CA certificate that
 * has expired is issued again for the same key, as in ca_open. */
err_t ca_refresh(struct ca *c, const char *const *names, struct why *reterr);
struct ca *ca_free(struct ca *c);
DEFINE_OWNED(ca)

/* TLS 1.2 and up with the server's certificate; `clients`: a client's certificate is asked for and,
 * when given, must be of this authority. The caller frees by SSL_CTX_free. */
err_t ca_server_context(struct ca *c, bool clients, SSL_CTX **ret, struct why *reterr);
/* Signs a PEM request as `name`, whatever name it asks for, for so long from now on, and a
 * tenth of that back. The caller frees the PEM text. */
err_t ca_sign(struct ca *c, const char *csr_pem, const char *name, int64_t lifetime_s, char **ret_certificate,
              struct why *reterr);
/* A new key and a certificate of a server for so long, with names as OpenSSL writes subjectAltName: PEM texts
 * of the caller. */
void ca_certify(const struct ca *c, const char *name, const char *names, int64_t lifetime_s, char **ret_key,
                char **ret_certificate);
/* SHA-256 of the request's public key as hex; ERR_INVALID as ca_sign. */
err_t ca_request_key(const char *csr_pem, char ret[65], struct why *reterr);
/* The current CA's certificate as PEM, borrowed. */
const char *ca_certificate(const struct ca *c);
/* SHA-256 of that certificate (DER) as hex, as `openssl x509 -fingerprint -sha256` shows it with colons. */
void ca_fingerprint(const struct ca *c, char ret[65]);

/* The certificates of the current and the next CA as PEM, as in pki/ca.crt. All of these are borrowed until
 * the next call that changes `c`. */
const char *ca_bundle(const struct ca *c);
const X509 *ca_current(const struct ca *c);
/* NULL unless a rotation is in progress. */
const X509 *ca_next(const struct ca *c);
bool ca_next_signs(const struct ca *c);
/* Whether the current CA has replaced an earlier one. */
bool ca_was_rotated(const struct ca *c);
/* A text that changes whenever ca_certify starts to use another CA or chain. It is empty for the
 * installation's first CA, and if `c` is NULL. */
const char *ca_issuer_id(const struct ca *c);

/* The steps of a rotation. The first and the last are durable, and can be repeated after an error. */
err_t ca_create_next(struct ca *c, struct why *reterr);
/* Changes only memory and server.crt; repeat it after ca_open. It takes effect even if it fails. */
err_t ca_sign_with_next(struct ca *c, struct why *reterr);
/* Deletes the current CA's key; the next CA becomes the current one. */
err_t ca_retire_current(struct ca *c, struct why *reterr);

/* The directory pki/, borrowed. */
const char *ca_directory(const struct ca *c);
/* For a standby: adopts the files that the leader's rotation has produced (shared_ca.h). */
err_t ca_follow(struct ca *c, bool next_signs, struct why *reterr);

#endif

/* credentials - which access key signs, found where AWS's own tools look.
 *
 * In this order, the first that is there wins:
 *   1. `file` (--credentials or KLAMM_CREDENTIALS_FILE), section `profile`
 *   2. AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY (AWS_SESSION_TOKEN), when no profile is asked
 * for
 *   3. AWS_SHARED_CREDENTIALS_FILE or ~/.aws/credentials, section `profile`
 *   4. AWS_CONFIG_FILE or ~/.aws/config, section [profile `profile`] or [default]
 * The file is AWS's: sections in brackets, `aws_access_key_id = ...`, `aws_secret_access_key`,
 * `aws_session_token`, in any case, with '=' or ':'; '#' and ';' begin comment lines. What stands in
 * [DEFAULT] holds for every section. A value can be in single or double quotes, and a space and a comment can
 * follow it. terraform/internal/client/keys.go has the same rules. */
#ifndef KLAMM_API_AWS_CREDENTIALS_H
#define KLAMM_API_AWS_CREDENTIALS_H

#include "common/buf.h"
#include "common/err.h"
#include "common/mem.h"
#include "common/slice.h"

enum { CREDENTIALS_BYTES_MAX = 1 << 20 };

struct credentials {
    char *access_key, *secret, *session_token; /* the last may be NULL */
};

/* `file` and `profile` may be NULL (none; AWS_DEFAULT_PROFILE, AWS_PROFILE or "default").
 * ERR_NOT_FOUND when there is no key anywhere, ERR_MALFORMED, ERR_IO, ERR_INVALID (half a key):
 * `reterr` says where was looked. */
err_t credentials_find(const char *file, const char *profile, struct credentials **ret, struct why *reterr);

/* Section `profile` of a file's text. ERR_NOT_FOUND, ERR_MALFORMED with the line's number. */
err_t credentials_parse(struct str text, const char *profile, struct credentials **ret, struct why *reterr);

/* Appends a file whose section [default] has these keys. */
void credentials_format(const struct credentials *c, struct buf *out);

/* Copies the strings. `session_token` can be NULL. */
struct credentials *credentials_new(const char *access_key, const char *secret, const char *session_token);

/* NULL is fine; the secret is wiped. */
struct credentials *credentials_free(struct credentials *c);
DEFINE_OWNED(credentials)

#endif

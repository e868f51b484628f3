#include "agent/volume/fscrypt.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fscrypt.h>
#include <linux/keyctl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "common/hex.h"
#include "common/invariant.h"
#include "common/mem.h"

#define SPARE_TYPE "fscrypt-provisioning"

enum { FINGERPRINT_DIGITS = 2 * FSCRYPT_KEY_IDENTIFIER_SIZE };

/* HKDF-SHA512 without a salt, as the kernel derives the identifier. Knowing it beforehand keeps a wrong key
 * out of the kernel. */
void fscrypt_compute_fingerprint(const uint8_t key[VOLUME_KEY_BYTES], char ret[KEY_FINGERPRINT_MAX])
{
    static const uint8_t salt[SHA512_DIGEST_LENGTH] = { 0 };
    static const uint8_t info[] = { 'f', 's', 'c', 'r', 'y', 'p', 't', 0, 1 /* context */, 1 /* block */ };
    uint8_t secret[SHA512_DIGEST_LENGTH] = { 0 }, block[SHA512_DIGEST_LENGTH] = { 0 };
    bool is_derived = HMAC(EVP_sha512(), salt, sizeof(salt), key, VOLUME_KEY_BYTES, secret, NULL) &&
                      HMAC(EVP_sha512(), secret, sizeof(secret), info, sizeof(info), block, NULL);

    explicit_bzero(secret, sizeof(secret));
    INVARIANT(is_derived);
    hex_encode(block, FSCRYPT_KEY_IDENTIFIER_SIZE, ret);
}

bool fscrypt_is_fingerprint(const char *text)
{
    return hex_is_lowercase(str_of(text), FINGERPRINT_DIGITS);
}

static void parse_fingerprint(const char *text, uint8_t ret[FSCRYPT_KEY_IDENTIFIER_SIZE])
{
    for (size_t i = 0; i < FSCRYPT_KEY_IDENTIFIER_SIZE; i++) {
        const char digits[] = { text[2 * i], text[2 * i + 1], '\0' };

        ret[i] = (uint8_t)strtoul(digits, NULL, 16);
    }
}

static struct fscrypt_key_specifier specify_key(const char *fingerprint)
{
    struct fscrypt_key_specifier spec = { .type = FSCRYPT_KEY_SPEC_TYPE_IDENTIFIER };

    parse_fingerprint(fingerprint, spec.u.identifier);
    return spec;
}

/* Returns 0 or an errno value. */
static int call_ioctl(const char *dir, unsigned long request, void *arg)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    int error = fd < 0 || ioctl(fd, request, arg) < 0 ? errno : 0;

    if (fd >= 0)
        close(fd);
    return error;
}

static err_t explain_error(int error, const char *dir, const char *action, struct why *reterr)
{
    if (error == EOPNOTSUPP || error == ENOTTY)
        return why(reterr, ERR_UNSUPPORTED, "the file system does not have encryption (fscrypt) enabled");
    return error ? why(reterr, err_from_errno(error), "%s: cannot %s: %s", dir, action, strerror(error))
                 : ERR_OK;
}

err_t fscrypt_add_key(const char *dir, const uint8_t key[VOLUME_KEY_BYTES], struct why *reterr)
{
    const size_t size = sizeof(struct fscrypt_add_key_arg) + VOLUME_KEY_BYTES;
    struct fscrypt_add_key_arg *arg = mem_zero(size);
    int error;

    arg->key_spec.type = FSCRYPT_KEY_SPEC_TYPE_IDENTIFIER;
    arg->raw_size = VOLUME_KEY_BYTES;
    memcpy(arg->raw, key, VOLUME_KEY_BYTES);
    error = call_ioctl(dir, FS_IOC_ADD_ENCRYPTION_KEY, arg);
    explicit_bzero(arg, size);
    mem_free(arg);
    return explain_error(error, dir, "add the encryption key", reterr);
}

err_t fscrypt_has_key(const char *dir, const char *fingerprint, bool *ret, struct why *reterr)
{
    struct fscrypt_get_key_status_arg arg = { .key_spec = specify_key(fingerprint) };
    int error = call_ioctl(dir, FS_IOC_GET_ENCRYPTION_KEY_STATUS, &arg);

    *ret = !error && arg.status == FSCRYPT_KEY_STATUS_PRESENT;
    return explain_error(error, dir, "read the status of the encryption key", reterr);
}

err_t fscrypt_remove_key(const char *dir, const char *fingerprint, struct why *reterr)
{
    struct fscrypt_remove_key_arg arg = { .key_spec = specify_key(fingerprint) };
    int error = call_ioctl(dir, FS_IOC_REMOVE_ENCRYPTION_KEY, &arg);

    return error == ENOKEY ? ERR_OK : explain_error(error, dir, "remove the encryption key", reterr);
}

err_t fscrypt_set_policy(const char *dir, const char *fingerprint, struct why *reterr)
{
    struct fscrypt_policy_v2 policy = { .version = FSCRYPT_POLICY_V2,
                                        .contents_encryption_mode = FSCRYPT_MODE_AES_256_XTS,
                                        .filenames_encryption_mode = FSCRYPT_MODE_AES_256_CTS,
                                        .flags = FSCRYPT_POLICY_FLAGS_PAD_32 };

    parse_fingerprint(fingerprint, policy.master_key_identifier);
    return explain_error(call_ioctl(dir, FS_IOC_SET_ENCRYPTION_POLICY, &policy), dir,
                         "set the encryption policy", reterr);
}

err_t fscrypt_check_policy(const char *dir, const char *fingerprint, struct why *reterr)
{
    struct fscrypt_get_policy_ex_arg arg = { .policy_size = sizeof(arg.policy) };
    const struct fscrypt_key_specifier key = specify_key(fingerprint);
    int error = call_ioctl(dir, FS_IOC_GET_ENCRYPTION_POLICY_EX, &arg);

    if (error && error != ENOENT && error != ENODATA)
        return explain_error(error, dir, "read the encryption policy", reterr);
    if (error || arg.policy.version != FSCRYPT_POLICY_V2 ||
        memcmp(arg.policy.v2.master_key_identifier, key.u.identifier, FSCRYPT_KEY_IDENTIFIER_SIZE) != 0)
        return why(reterr, ERR_INVALID,
                   "%s: the volume's encrypted directory is missing or has another key, and the agent will "
                   "not replace it with an empty one",
                   dir);
    return ERR_OK;
}

/* Spares are in the user's keyring. A thread may only use the keys that its own keyrings lead to, and the
 * session keyring of a systemd service does not lead there. Child processes do not inherit this link. */
static void link_user_keyring(void)
{
    (void)syscall(SYS_keyctl, KEYCTL_LINK, KEY_SPEC_USER_KEYRING, KEY_SPEC_THREAD_KEYRING);
}

static long find_spare(const char *name)
{
    link_user_keyring();
    return syscall(SYS_keyctl, KEYCTL_SEARCH, KEY_SPEC_USER_KEYRING, SPARE_TYPE, name, 0);
}

err_t fscrypt_keep_spare(const char *name, const uint8_t key[VOLUME_KEY_BYTES], struct why *reterr)
{
    const size_t size = sizeof(struct fscrypt_provisioning_key_payload) + VOLUME_KEY_BYTES;
    struct fscrypt_provisioning_key_payload *payload = mem_zero(size);
    int error;

    payload->type = FSCRYPT_KEY_SPEC_TYPE_IDENTIFIER;
    memcpy(payload->raw, key, VOLUME_KEY_BYTES);
    error = syscall(SYS_add_key, SPARE_TYPE, name, payload, size, KEY_SPEC_USER_KEYRING) < 0 ? errno : 0;
    explicit_bzero(payload, size);
    mem_free(payload);
    return error ? why(reterr, ERR_IO, "add_key: %s", strerror(error)) : ERR_OK;
}

bool fscrypt_add_spare(const char *name, const char *dir)
{
    long spare = find_spare(name);
    struct fscrypt_add_key_arg arg = { .key_spec.type = FSCRYPT_KEY_SPEC_TYPE_IDENTIFIER,
                                       .key_id = (uint32_t)spare };

    return spare > 0 && call_ioctl(dir, FS_IOC_ADD_ENCRYPTION_KEY, &arg) == 0;
}

void fscrypt_drop_spare(const char *name)
{
    long spare = find_spare(name);

    if (spare > 0)
        (void)syscall(SYS_keyctl, KEYCTL_INVALIDATE, spare);
}

/* `klammd etcd snapshot`. A snapshot is etcd's database, followed by its SHA-256. */
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base64.h"
#include "common/fs.h"
#include "common/invariant.h"
#include "common/json.h"
#include "controlplane/ha/setup/setup.h"

enum { READ_BYTES = 1 << 16 };

struct download {
    const char *path; /* the final one, for messages */
    int fd;
    int64_t size;
};

static err_t explain_file_error(const struct download *d, err_t e, struct why *reterr)
{
    return e ? why(reterr, e, "%s: %s", d->path, fs_error_text(e)) : ERR_OK;
}

static err_t append_piece(void *ctx, const json_t *result, struct why *reterr)
{
    struct download *d = ctx;
    OWNED_BUF bytes = { 0 };
    err_t e;

    if (!base64_read(str_of(json_get_text_or_empty(result, "blob")), &bytes))
        return why(reterr, ERR_MALFORMED, "etcd sent a piece of the snapshot that is not base64");
    e = fs_pwrite(fs_posix(), d->fd, bytes.p, bytes.n, d->size);
    d->size += (int64_t)bytes.n;
    return explain_file_error(d, e, reterr);
}

static err_t digest_file(int fd, int64_t size, uint8_t ret[SHA256_DIGEST_LENGTH])
{
    EVP_MD_CTX *digest = EVP_MD_CTX_new();
    OWNED_BUF block = { 0 };
    uint8_t *bytes = buf_reserve(&block, READ_BYTES);
    bool is_ok = digest && EVP_DigestInit_ex(digest, EVP_sha256(), NULL);
    err_t e = ERR_OK;

    for (int64_t at = 0; is_ok && !e && at < size; at += READ_BYTES) {
        size_t n = size - at < READ_BYTES ? (size_t)(size - at) : READ_BYTES;

        e = fs_pread(fs_posix(), fd, bytes, n, at);
        is_ok = e || EVP_DigestUpdate(digest, bytes, n);
    }
    is_ok = is_ok && EVP_DigestFinal_ex(digest, ret, NULL);
    EVP_MD_CTX_free(digest);
    INVARIANT(is_ok);
    return e;
}

static err_t verify_checksum(const struct download *d, struct why *reterr)
{
    uint8_t expected[SHA256_DIGEST_LENGTH], actual[SHA256_DIGEST_LENGTH];
    int64_t size = d->size - SHA256_DIGEST_LENGTH;
    err_t e;

    if (size <= 0)
        return why(reterr, ERR_CORRUPT, "etcd sent an empty snapshot");
    e = digest_file(d->fd, size, actual);
    if (!e)
        e = fs_pread(fs_posix(), d->fd, expected, sizeof(expected), size);
    if (!e && memcmp(expected, actual, sizeof(actual)) != 0)
        return why(reterr, ERR_CORRUPT, "the snapshot is incomplete or damaged: its checksum does not match");
    return explain_file_error(d, e, reterr);
}

static err_t download_snapshot(const struct etcd_survey *s, struct download *d, struct why *reterr)
{
    struct etcd_config config = etcd_make_server_config(s, s->best);
    OWNED(etcd) client = etcd_new(&config);
    err_t e = etcd_stream_endpoint(client, 0, "/v3/maintenance/snapshot", append_piece, d, reterr);

    if (!e)
        e = explain_file_error(d, fs_sync(fs_posix(), d->fd, false), reterr);
    return e ? e : verify_checksum(d, reterr);
}

err_t setup_save_snapshot(const struct setup_options *o, struct etcd_survey *s, struct why *reterr)
{
    OWNED_MEM char *temporary = mem_printf("%s.tmp-XXXXXX", o->operand);
    OWNED_MEM char *dir = config_path_from(o->operand, ".");
    struct download d = { .path = o->operand };
    struct stat old;
    err_t e;

    if (!*d.path || strcmp(d.path, "-") == 0 || (!lstat(d.path, &old) && !S_ISREG(old.st_mode)))
        return why(reterr, ERR_INVALID, "'%s' is not a regular file", d.path);
    if (!s->best)
        return etcd_check_quorum(s, reterr);
    d.fd = mkostemp(temporary, O_CLOEXEC); /* with mode 0600 */
    if (d.fd < 0)
        return explain_file_error(&d, err_from_errno(errno), reterr);
    e = download_snapshot(s, &d, reterr);
    (void)fs_close(fs_posix(), d.fd);
    if (!e)
        e = explain_file_error(&d, fs_rename(fs_posix(), temporary, d.path), reterr);
    if (e) {
        fs_remove_temporary(fs_posix(), temporary);
        return e;
    }
    e = explain_file_error(&d, fs_sync_dir(fs_posix(), dir), reterr);
    if (e)
        return e;
    printf("wrote %s: %lld bytes from %s, checksum verified\n", d.path, (long long)d.size,
           etcd_name_server(s->best));
    if (!s->best->has_quorum)
        printf("note: that member has no quorum, so the snapshot may lack the newest changes\n");
    return ERR_OK;
}

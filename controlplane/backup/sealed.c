#include "controlplane/backup/sealed.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "common/crc32c.h"
#include "common/endian.h"
#include "common/invariant.h"
#include "common/rng.h"

enum {
    MAGIC_BYTES = 12,
    MAC_AT = 48,
    CRC_AT = 80,
    MAC_BYTES = 32,
    KEY_BYTES = 32,
    NONCE_BYTES = 12,
    SCRYPT_R = 8,
};
static const char magic[MAGIC_BYTES + 1] = "klamm backup";

struct keys {
    uint8_t seal[KEY_BYTES], header[KEY_BYTES];
};

static err_t derive(const struct sealed_header *h, struct str passphrase, struct keys *ret,
                    struct why *reterr)
{
    uint64_t n = (uint64_t)1 << h->log_n, memory = 128 * SCRYPT_R * n + ((uint64_t)1 << 20);

    _Static_assert(sizeof(struct keys) == 2 * KEY_BYTES, "scrypt fills both keys at once");
    if (EVP_PBE_scrypt(passphrase.p, passphrase.n, h->salt, sizeof(h->salt), n, SCRYPT_R, 1, memory,
                       (uint8_t *)ret, sizeof(*ret)) == 1)
        return ERR_OK;
    return why(reterr, ERR_NOMEM,
               "cannot derive the encryption key from the passphrase: scrypt needs %llu MiB of memory",
               (unsigned long long)(memory >> 20));
}

static void authenticate(const struct keys *k, const uint8_t *header, uint8_t ret[MAC_BYTES])
{
    unsigned n = 0;

    MUST(HMAC(EVP_sha256(), k->header, KEY_BYTES, header, MAC_AT, ret, &n) && n == MAC_BYTES);
}

/* Encrypts or decrypts `n` bytes in place. The tag is written, or must be right. */
static bool crypt_chunk(const struct keys *k, int64_t number, uint8_t *p, size_t n, uint8_t *tag,
                        bool encrypts)
{
    EVP_CIPHER_CTX *x = EVP_CIPHER_CTX_new();
    uint8_t nonce[NONCE_BYTES] = { 0 };
    int done = 0;
    bool good;

    be64_put(nonce + NONCE_BYTES - 8, (uint64_t)number);
    good = EVP_CipherInit_ex2(x, EVP_aes_256_gcm(), k->seal, nonce, encrypts, NULL) &&
           EVP_CipherUpdate(x, p, &done, p, (int)n) &&
           (encrypts || EVP_CIPHER_CTX_ctrl(x, EVP_CTRL_GCM_SET_TAG, SEALED_TAG_BYTES, tag)) &&
           EVP_CipherFinal_ex(x, p + n, &done) > 0 &&
           (!encrypts || EVP_CIPHER_CTX_ctrl(x, EVP_CTRL_GCM_GET_TAG, SEALED_TAG_BYTES, tag));
    EVP_CIPHER_CTX_free(x);
    return good;
}

static int64_t file_bytes_of(int64_t content_bytes)
{
    int64_t chunks = (content_bytes + SEALED_CHUNK_BYTES - 1) / SEALED_CHUNK_BYTES;

    return SEALED_HEADER_BYTES + content_bytes + chunks * SEALED_TAG_BYTES;
}

err_t sealed_parse(struct slice begin, int64_t file_bytes, struct sealed_header *ret, struct why *reterr)
{
    const uint8_t *p = begin.p;

    if (begin.n < MAGIC_BYTES || memcmp(p, magic, MAGIC_BYTES) != 0)
        return why(reterr, ERR_INVALID, "not a file created by `klammd backup`");
    if (begin.n < SEALED_HEADER_BYTES)
        return why(reterr, ERR_CORRUPT, "the backup is truncated: it is shorter than its %d-byte header",
                   SEALED_HEADER_BYTES);
    *ret = (struct sealed_header){ .version = be16_get(p + 12),
                                   .log_n = p[14],
                                   .content_bytes = (int64_t)be64_get(p + 32),
                                   .made_ms = (int64_t)be64_get(p + 40) };
    memcpy(ret->salt, p + 16, sizeof(ret->salt));
    if (crc32c(0, p, CRC_AT) != be32_get(p + CRC_AT))
        return why(reterr, ERR_CORRUPT, "the backup is damaged: the checksum of its header does not match");
    if (ret->version != SEALED_VERSION)
        return why(reterr, ERR_UNSUPPORTED,
                   "the backup has format %u, but this klammd supports format %d; use the klammd version "
                   "that created it, or a newer one",
                   ret->version, SEALED_VERSION);
    if (ret->log_n < SEALED_LOG_N_MIN || ret->log_n > SEALED_LOG_N_MAX || ret->content_bytes < 0 ||
        ret->content_bytes > INT64_MAX / 2)
        return why(reterr, ERR_CORRUPT, "the backup is damaged: its header contains invalid values");
    if (file_bytes < file_bytes_of(ret->content_bytes))
        return why(reterr, ERR_CORRUPT, "the backup is truncated: it has %lld of %lld bytes",
                   (long long)file_bytes, (long long)file_bytes_of(ret->content_bytes));
    if (file_bytes > file_bytes_of(ret->content_bytes))
        return why(reterr, ERR_CORRUPT, "the backup is damaged: it has %lld bytes instead of %lld",
                   (long long)file_bytes, (long long)file_bytes_of(ret->content_bytes));
    return ERR_OK;
}

/* --- reading --- */

struct sealed_reader {
    char *path;
    int fd;
    struct sealed_header header;
    uint8_t begin[SEALED_HEADER_BYTES];
    struct keys keys;
    uint8_t chunk[SEALED_CHUNK_BYTES + SEALED_TAG_BYTES];
    size_t n, taken; /* bytes of content in it, and those that were read */
    int64_t chunks, left;
};

static err_t read_header(struct sealed_reader *r, struct why *reterr)
{
    struct stat st;
    struct why reason;
    size_t n;
    err_t e = fs_open(fs_posix(), r->path, O_RDONLY, 0, &r->fd);

    if (e)
        return why(reterr, e, "%s: %s", r->path, err_text(e));
    if (fstat(r->fd, &st) || !S_ISREG(st.st_mode))
        return why(reterr, ERR_INVALID, "%s: not a file", r->path);
    n = st.st_size < SEALED_HEADER_BYTES ? (size_t)st.st_size : SEALED_HEADER_BYTES;
    e = fs_pread(fs_posix(), r->fd, r->begin, n, 0);
    if (e)
        return why(reterr, e, "%s: %s", r->path, err_text(e));
    e = sealed_parse(slice_make(r->begin, n), st.st_size, &r->header, &reason);
    r->left = r->header.content_bytes;
    return e ? why(reterr, e, "%s: %s", r->path, reason.text) : ERR_OK;
}

err_t sealed_open(const char *path, struct sealed_reader **ret, struct why *reterr)
{
    OWNED(sealed_reader) r = mem_new(struct sealed_reader);
    err_t e;

    r->path = mem_strdup(path);
    r->fd = -1;
    e = read_header(r, reterr);
    if (e)
        return e;
    *ret = r;
    r = NULL;
    return ERR_OK;
}

const struct sealed_header *sealed_header_of(const struct sealed_reader *r)
{
    return &r->header;
}

err_t sealed_unlock(struct sealed_reader *r, struct str passphrase, struct why *reterr)
{
    uint8_t mac[MAC_BYTES];
    err_t e = derive(&r->header, passphrase, &r->keys, reterr);

    if (e)
        return e;
    authenticate(&r->keys, r->begin, mac);
    if (CRYPTO_memcmp(mac, r->begin + MAC_AT, MAC_BYTES) == 0)
        return ERR_OK;
    return why(reterr, ERR_UNAUTHENTICATED, "%s: wrong passphrase", r->path);
}

static err_t next_chunk(struct sealed_reader *r, struct why *reterr)
{
    int64_t at = SEALED_HEADER_BYTES + r->chunks * (SEALED_CHUNK_BYTES + SEALED_TAG_BYTES);
    size_t n = r->left < SEALED_CHUNK_BYTES ? (size_t)r->left : SEALED_CHUNK_BYTES;
    err_t e = n ? fs_pread(fs_posix(), r->fd, r->chunk, n + SEALED_TAG_BYTES, at) : ERR_CORRUPT;

    if (e)
        return why(reterr, e, "%s: %s", r->path,
                   n ? err_text(e) : "the backup is truncated: its content is incomplete");
    if (!crypt_chunk(&r->keys, r->chunks, r->chunk, n, r->chunk + n, false))
        return why(reterr, ERR_CORRUPT, "%s: the backup is damaged in the %zu bytes starting at offset %lld",
                   r->path, n, (long long)at);
    r->chunks++;
    r->n = n;
    r->taken = 0;
    return ERR_OK;
}

err_t sealed_read(struct sealed_reader *r, void *p, size_t n, struct why *reterr)
{
    uint8_t *to = p;
    err_t e = ERR_OK;

    while (n && !e) {
        size_t there = r->n - r->taken, part = n < there ? n : there;

        memcpy(to, r->chunk + r->taken, part);
        r->taken += part;
        r->left -= (int64_t)part;
        to += part;
        n -= part;
        if (n)
            e = next_chunk(r, reterr);
    }
    return e;
}

int64_t sealed_left(const struct sealed_reader *r)
{
    return r->left;
}

struct sealed_reader *sealed_reader_free(struct sealed_reader *r)
{
    if (!r)
        return NULL;
    (void)fs_close(fs_posix(), r->fd);
    OPENSSL_cleanse(&r->keys, sizeof(r->keys));
    OPENSSL_cleanse(r->chunk, sizeof(r->chunk));
    mem_free(r->path);
    mem_free(r);
    return NULL;
}

/* --- writing --- */

struct sealed_writer {
    struct fs *fs;
    char *path, *draft;
    int fd;
    bool made; /* the draft is this writer's own */
    struct sealed_header header;
    struct keys keys;
    uint8_t chunk[SEALED_CHUNK_BYTES + SEALED_TAG_BYTES];
    size_t n; /* bytes of it */
    int64_t chunks, at;
    err_t failed;
};

/* Somebody's file is not given up for a slip of the hand. */
static err_t check_target(const char *path, struct why *reterr)
{
    char begin[MAGIC_BYTES] = "";
    struct stat st;
    int fd;
    ssize_t n;

    if (stat(path, &st))
        return ERR_OK;
    if (!S_ISREG(st.st_mode))
        return why(reterr, ERR_INVALID, "%s: not a file", path);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    n = fd < 0 ? -1 : read(fd, begin, sizeof(begin));
    if (fd >= 0)
        close(fd);
    if (st.st_size && (n != MAGIC_BYTES || memcmp(begin, magic, MAGIC_BYTES) != 0))
        return why(reterr, ERR_EXISTS, "%s: the file exists and is not a klammd backup; choose another name",
                   path);
    return ERR_OK;
}

/* Another writer may have renamed the file before it released the lock. */
static bool lock_draft(const struct sealed_writer *w)
{
    struct stat opened, named;

    return !flock(w->fd, LOCK_EX | LOCK_NB) && !fstat(w->fd, &opened) && !stat(w->draft, &named) &&
           opened.st_ino == named.st_ino;
}

static err_t open_draft(struct sealed_writer *w, struct why *reterr)
{
    err_t e = fs_open(w->fs, w->draft, O_RDWR | O_CREAT, 0600, &w->fd);

    if (e)
        return why(reterr, e, "%s: %s", w->draft, err_text(e));
    if (!lock_draft(w))
        return why(reterr, ERR_BUSY, "%s: another backup is being written to this file", w->draft);
    w->made = true;
    e = fchmod(w->fd, 0600) < 0 ? ERR_IO : fs_truncate(w->fs, w->fd, 0);
    return e ? why(reterr, e, "%s: %s", w->draft, err_text(e)) : ERR_OK;
}

err_t sealed_create(struct fs *fs, const char *path, const char *writer, struct str passphrase,
                    int64_t made_ms, uint8_t log_n, struct sealed_writer **ret, struct why *reterr)
{
    OWNED(sealed_writer) w = mem_new(struct sealed_writer);
    err_t e = check_target(path, reterr);

    w->fs = fs;
    w->fd = -1;
    w->path = mem_strdup(path);
    w->draft = writer ? mem_printf("%s.%s.draft", path, writer) : mem_printf("%s.draft", path);
    w->header = (struct sealed_header){ .version = SEALED_VERSION, .log_n = log_n, .made_ms = made_ms };
    rng_system(w->header.salt, sizeof(w->header.salt));
    w->at = SEALED_HEADER_BYTES;
    if (!e)
        e = open_draft(w, reterr);
    if (!e)
        e = derive(&w->header, passphrase, &w->keys, reterr);
    if (e)
        return e;
    *ret = w;
    w = NULL;
    return ERR_OK;
}

static void put_chunk(struct sealed_writer *w)
{
    size_t n = w->n;

    w->n = 0;
    if (w->failed || !n)
        return;
    MUST(crypt_chunk(&w->keys, w->chunks++, w->chunk, n, w->chunk + n, true));
    w->failed = fs_pwrite(w->fs, w->fd, w->chunk, n + SEALED_TAG_BYTES, w->at);
    w->at += (int64_t)n + SEALED_TAG_BYTES;
}

void sealed_put(struct sealed_writer *w, const void *p, size_t n)
{
    const uint8_t *from = p;

    w->header.content_bytes += (int64_t)n;
    while (n) {
        size_t room = SEALED_CHUNK_BYTES - w->n, part = n < room ? n : room;

        memcpy(w->chunk + w->n, from, part);
        w->n += part;
        from += part;
        n -= part;
        if (w->n == SEALED_CHUNK_BYTES)
            put_chunk(w);
    }
}

static void encode_header(const struct sealed_writer *w, uint8_t ret[SEALED_HEADER_BYTES])
{
    const struct sealed_header *h = &w->header;

    memcpy(ret, magic, MAGIC_BYTES);
    be16_put(ret + 12, h->version);
    ret[14] = h->log_n;
    ret[15] = 0;
    memcpy(ret + 16, h->salt, sizeof(h->salt));
    be64_put(ret + 32, (uint64_t)h->content_bytes);
    be64_put(ret + 40, (uint64_t)h->made_ms);
    authenticate(&w->keys, ret, ret + MAC_AT);
    be32_put(ret + CRC_AT, crc32c(0, ret, CRC_AT));
}

static err_t sync_parent(struct fs *fs, const char *path)
{
    OWNED_MEM char *dir = mem_strdup(path);
    char *slash = strrchr(dir, '/');

    if (slash)
        slash[slash == dir] = '\0';
    return fs_sync_dir(fs, slash ? dir : ".");
}

/* As a restore would, and from the disk. */
static err_t check_written(const struct sealed_writer *w, struct why *reterr)
{
    OWNED(sealed_reader) r = NULL;
    uint8_t skipped[4096];
    err_t e = sealed_open(w->draft, &r, reterr);

    if (e)
        return e;
    (void)posix_fadvise(r->fd, 0, 0, POSIX_FADV_DONTNEED);
    r->keys = w->keys;
    while (!e && r->left)
        e = sealed_read(r, skipped, r->left < (int64_t)sizeof(skipped) ? (size_t)r->left : sizeof(skipped),
                        reterr);
    return e;
}

err_t sealed_finish(struct sealed_writer *w, struct why *reterr)
{
    uint8_t header[SEALED_HEADER_BYTES];
    err_t e;

    put_chunk(w);
    encode_header(w, header);
    e = w->failed ? w->failed : fs_pwrite(w->fs, w->fd, header, sizeof(header), 0);
    if (!e)
        e = fs_sync(w->fs, w->fd, false);
    if (e)
        return why(reterr, e, "%s: %s", w->draft, err_text(e));
    e = check_written(w, reterr);
    if (e)
        return e;
    e = fs_rename(w->fs, w->draft, w->path);
    w->made = e != ERR_OK;
    if (!e)
        e = sync_parent(w->fs, w->path);
    return e ? why(reterr, e, "%s: %s", w->path, err_text(e)) : ERR_OK;
}

struct sealed_writer *sealed_writer_free(struct sealed_writer *w)
{
    if (!w)
        return NULL;
    if (w->made)
        (void)fs_unlink(w->fs, w->draft);
    (void)fs_close(w->fs, w->fd);
    OPENSSL_cleanse(&w->keys, sizeof(w->keys));
    OPENSSL_cleanse(w->chunk, sizeof(w->chunk));
    mem_free(w->path);
    mem_free(w->draft);
    mem_free(w);
    return NULL;
}

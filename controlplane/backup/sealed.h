/* sealed - a file that opens with a passphrase alone.
 *
 *   offset size
 *   0      12   "klamm backup"
 *   12     2    the format's version, 1 (numbers are big-endian)
 *   14     1    log2 of scrypt's N; r is 8, p is 1
 *   15     1    0
 *   16     16   scrypt's salt
 *   32     8    bytes of content
 *   40     8    when it was made, milliseconds since 1970
 *   48     32   HMAC-SHA-256 of all before, by the second half of what scrypt makes
 *   80     4    CRC-32C of all before
 *   84          the content in chunks of 64 KiB, the last one shorter: AES-256-GCM by the first half, the
 *               chunk's number as nonce, and 16 bytes of tag behind each
 *
 * So a file that was cut, one that was changed and a wrong passphrase are told apart. No byte of content
 * is given out before its tag was checked. */
#ifndef KLAMM_CONTROLPLANE_BACKUP_SEALED_H
#define KLAMM_CONTROLPLANE_BACKUP_SEALED_H

#include <stdint.h>

#include "common/err.h"
#include "common/fs.h"
#include "common/mem.h"
#include "common/slice.h"

enum {
    SEALED_VERSION = 1,
    SEALED_HEADER_BYTES = 84,
    SEALED_CHUNK_BYTES = 64 * 1024,
    SEALED_TAG_BYTES = 16,
    SEALED_LOG_N = 16, /* 64 MiB of memory, a fifth of a second */
    SEALED_LOG_N_MIN = 10,
    SEALED_LOG_N_MAX = 20,
};

struct sealed_header {
    uint16_t version;
    uint8_t log_n;
    uint8_t salt[16];
    int64_t content_bytes, made_ms;
};

/* Of a file of `file_bytes` that begins with these bytes. ERR_INVALID: it is none of klamm's backups;
 * ERR_UNSUPPORTED: of a newer klamm; ERR_CORRUPT: changed, or cut. */
err_t sealed_parse(struct slice begin, int64_t file_bytes, struct sealed_header *ret, struct why *reterr);

/* --- writing --- */

struct sealed_writer;

/* Writes beside `path`, which is what it was until sealed_finish. ERR_EXISTS: `path` is there and no
 * backup; ERR_BUSY: another one writes it. `fs` is kept. `log_n`: SEALED_LOG_N, or less in a test.
 * `writer` (may be NULL) is part of the temporary name, because locks may not work between machines. */
err_t sealed_create(struct fs *fs, const char *path, const char *writer, struct str passphrase,
                    int64_t made_ms, uint8_t log_n, struct sealed_writer **ret, struct why *reterr);
/* The first failure stays, and sealed_finish tells it. */
void sealed_put(struct sealed_writer *w, const void *p, size_t n);
/* All is on disk, has been read back from it, and is under `path`, when this is ERR_OK. */
err_t sealed_finish(struct sealed_writer *w, struct why *reterr);
/* Removes what was not finished. NULL is fine. */
struct sealed_writer *sealed_writer_free(struct sealed_writer *w);
DEFINE_OWNED(sealed_writer)

/* --- reading --- */

struct sealed_reader;

/* As sealed_parse, and as fs_open. */
err_t sealed_open(const char *path, struct sealed_reader **ret, struct why *reterr);
const struct sealed_header *sealed_header_of(const struct sealed_reader *r);
/* Before anything is read. ERR_UNAUTHENTICATED: it is another passphrase. */
err_t sealed_unlock(struct sealed_reader *r, struct str passphrase, struct why *reterr);
/* Exactly `n` bytes. ERR_CORRUPT: changed, or the content ends before. */
err_t sealed_read(struct sealed_reader *r, void *p, size_t n, struct why *reterr);
int64_t sealed_left(const struct sealed_reader *r);
struct sealed_reader *sealed_reader_free(struct sealed_reader *r);
DEFINE_OWNED(sealed_reader)

#endif

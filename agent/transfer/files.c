#include "agent/transfer/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/evp.h>

#include "api/agent/transfer.h"
#include "common/base64.h"
#include "common/invariant.h"
#include "common/mem.h"

enum { OPEN_DIR = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC };

static err_t failed(const char *path, struct why *reterr)
{
    return why(reterr, ERR_IO, "%.200s: %s", path, strerror(errno));
}

/* Opens the directory `name` in `parent`, and closes `parent`. */
static int descend(int parent, const char *name, bool create)
{
    int fd = -1, error;

    if (!create || mkdirat(parent, name, 0700) == 0 || errno == EEXIST)
        fd = openat(parent, name, OPEN_DIR);
    error = errno;
    close(parent);
    errno = error;
    return fd;
}

static err_t open_file(int dir, const char *path, int flags, int *ret, struct why *reterr)
{
    OWNED_MEM char *copy = mem_strdup(path), *wrapped = mem_printf("/%s/", path);
    char *name = copy, *slash;
    struct stat st;
    int parent;
    err_t e = ERR_OK;

    if (strstr(wrapped, "/../") || strstr(wrapped, "//"))
        return why(reterr, ERR_INVALID, "'%.200s' is not a path in the data directory", path);
    parent = openat(dir, ".", OPEN_DIR);
    for (; parent >= 0 && (slash = strchr(name, '/')); name = slash + 1) {
        *slash = '\0';
        parent = descend(parent, name, flags & O_CREAT);
    }
    if (parent < 0)
        return failed(path, reterr);
    *ret = openat(parent, name, flags | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
    if (*ret < 0) {
        e = failed(path, reterr);
    } else if (fstat(*ret, &st) < 0 || !S_ISREG(st.st_mode)) {
        close(*ret);
        e = why(reterr, ERR_INVALID, "%.200s: not a regular file", path);
    }
    close(parent);
    return e;
}

static err_t describe(int fd, const char *path, json_t *files, struct why *reterr)
{
    OWNED_MEM uint8_t *chunk = mem_resize_array(NULL, TRANSFER_CHUNK_BYTES, 1);
    OWNED_BUF text = { 0 };
    EVP_MD_CTX *digest = EVP_MD_CTX_new();
    uint8_t sum[EVP_MAX_MD_SIZE];
    unsigned sum_n = 0;
    json_int_t bytes = 0;
    ssize_t n;
    err_t e;

    INVARIANT(digest && EVP_DigestInit_ex(digest, EVP_sha256(), NULL));
    for (; (n = read(fd, chunk, TRANSFER_CHUNK_BYTES)) > 0; bytes += n)
        INVARIANT(EVP_DigestUpdate(digest, chunk, (size_t)n));
    e = n < 0 || fsync(fd) < 0 ? failed(path, reterr) : ERR_OK;
    INVARIANT(EVP_DigestFinal_ex(digest, sum, &sum_n));
    EVP_MD_CTX_free(digest);
    base64_put(&text, (struct slice){ sum, sum_n });
    if (!e && json_array_append_new(files, json_pack("{s:s, s:I, s:s%}", "path", path, "bytes", bytes,
                                                     "sha256", (const char *)text.p, text.n)))
        e = why(reterr, ERR_INVALID, "the data directory has a file whose name is not UTF-8");
    return e;
}

/* A walk lists the files in `files`, or removes everything if that is NULL. */
struct walk {
    json_t *files;
    int64_t bytes; /* of the files so far */
    struct why *reterr;
};

static err_t walk(struct walk *w, int dir, const char *prefix, int depth);

/* NOLINTNEXTLINE(misc-no-recursion): TRANSFER_DEPTH_MAX bounds the depth. */
static err_t visit(struct walk *w, int dir, const char *prefix, const char *name, int depth)
{
    OWNED_MEM char *path = mem_printf("%s%s", prefix, name), *below = mem_printf("%s/", path);
    int fd = openat(dir, name, OPEN_DIR);
    bool is_dir = fd >= 0;
    off_t bytes;
    err_t e = ERR_OK;

    if (is_dir) {
        e = walk(w, fd, below, depth + 1);
        close(fd);
    }
    if (!e && !w->files)
        return unlinkat(dir, name, is_dir ? AT_REMOVEDIR : 0) < 0 ? failed(path, w->reterr) : ERR_OK;
    if (e || is_dir)
        return e;
    if (json_array_size(w->files) == TRANSFER_FILES_MAX)
        return why(w->reterr, ERR_INVALID, "the data directory has more than %d files", TRANSFER_FILES_MAX);
    e = open_file(dir, name, O_RDONLY, &fd, w->reterr);
    if (e)
        return e;
    bytes = lseek(fd, 0, SEEK_END);
    if (bytes < 0 || lseek(fd, 0, SEEK_SET) < 0)
        e = failed(path, w->reterr);
    else if (bytes > ((int64_t)TRANSFER_GIB_MAX << 30) - w->bytes)
        e = why(w->reterr, ERR_INVALID, "the data directory holds more than %d GiB", TRANSFER_GIB_MAX);
    else
        e = describe(fd, path, w->files, w->reterr);
    w->bytes += e ? 0 : bytes;
    close(fd);
    return e;
}

static int is_entry(const struct dirent *d)
{
    return strcmp(d->d_name, ".") != 0 && strcmp(d->d_name, "..") != 0 &&
           strcmp(d->d_name, "lost+found") != 0;
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static err_t walk(struct walk *w, int dir, const char *prefix, int depth)
{
    struct dirent **entries = NULL;
    err_t e = ERR_OK;
    int n;

    if (depth > TRANSFER_DEPTH_MAX)
        return why(w->reterr, ERR_INVALID, "%.200s: directories are nested too deeply", prefix);
    n = scandirat(dir, ".", &entries, is_entry, alphasort);
    for (int i = 0; i < n; i++) {
        if (!e)
            e = visit(w, dir, prefix, entries[i]->d_name, depth);
        free(entries[i]);
    }
    free((void *)entries);
    if (!e && (n < 0 || fsync(dir) < 0))
        return failed(*prefix ? prefix : "the data directory", w->reterr);
    return e;
}

static err_t read_chunk(int dir, const char *path, off_t offset, json_t *answer, struct why *reterr)
{
    OWNED_MEM uint8_t *chunk = mem_resize_array(NULL, TRANSFER_CHUNK_BYTES, 1);
    OWNED_BUF text = { 0 };
    int fd = -1;
    ssize_t n;
    err_t e = open_file(dir, path, O_RDONLY, &fd, reterr);

    if (e)
        return e;
    n = pread(fd, chunk, TRANSFER_CHUNK_BYTES, offset);
    e = n < 0 ? failed(path, reterr) : ERR_OK;
    close(fd);
    if (e)
        return e;
    base64_put(&text, (struct slice){ chunk, (size_t)n });
    json_object_set_new(answer, "data", json_stringn_nocheck(text.n ? (const char *)text.p : "", text.n));
    return ERR_OK;
}

static err_t write_chunk(int dir, const char *path, off_t offset, const char *text, struct why *reterr)
{
    OWNED_BUF data = { 0 };
    int fd = -1;
    err_t e;

    if (!text || !base64_read(str_of(text), &data))
        return why(reterr, ERR_INVALID, "data: must be base64");
    e = open_file(dir, path, O_WRONLY | O_CREAT, &fd, reterr);
    if (e)
        return e;
    for (size_t done = 0; !e && done < data.n;) {
        ssize_t n = pwrite(fd, data.p + done, data.n - done, offset + (off_t)done);

        if (n <= 0)
            e = failed(path, reterr);
        else
            done += (size_t)n;
    }
    close(fd);
    return e;
}

err_t transfer_files_step(int dir, const json_t *with, json_t *answer, struct why *reterr)
{
    const char *step = "", *path = "", *data = NULL;
    struct walk w = { .reterr = reterr };
    json_int_t offset = 0;

    if (json_unpack((json_t *)(uintptr_t)with, "{s:s, s?s, s?I, s?s}", "step", &step, "path", &path, "offset",
                    &offset, "data", &data) ||
        offset < 0 || offset > INT64_MAX / 2)
        return why(reterr, ERR_INVALID, "the transfer request is malformed");
    if (strcmp(step, "read") == 0)
        return read_chunk(dir, path, offset, answer, reterr);
    if (strcmp(step, "write") == 0)
        return write_chunk(dir, path, offset, data, reterr);
    if (strcmp(step, "list") == 0) {
        w.files = json_array();
        json_object_set_new(answer, "files", w.files);
    } else if (strcmp(step, "clear") != 0) {
        return why(reterr, ERR_INVALID, "step: '%.32s' is not a known step", step);
    }
    return walk(&w, dir, "", 0);
}

#include "controlplane/backup/contents.h"

#include <stdio.h>
#include <string.h>

#include <openssl/crypto.h>

#include "common/endian.h"
#include "common/mem.h"

void contents_put_head(struct buf *b, const char *name, int64_t bytes)
{
    buf_put_be16(b, (uint16_t)strlen(name));
    buf_put_be64(b, (uint64_t)bytes);
    buf_put_text(b, name);
}

/* What follows `folder`, when it is a plain name. */
static bool is_in(const char *name, const char *folder, const char *letters)
{
    size_t n = strlen(folder);

    return strncmp(name, folder, n) == 0 && name[n] && name[n] != '.' &&
           !name[n + strspn(name + n, letters)];
}

static bool is_known(const char *name)
{
    return strcmp(name, CONTENTS_ABOUT) == 0 || strcmp(name, CONTENTS_CONFIG) == 0 ||
           strcmp(name, CONTENTS_STORE) == 0 || is_in(name, "secret/", "0123456789") ||
           is_in(name, "pki/", "abcdefghijklmnopqrstuvwxyz0123456789.-");
}

struct contents_file *contents_add(struct contents *c, const char *name)
{
    struct contents_file *f;

    c->files = mem_resize_array(c->files, c->files_n + 1, sizeof(*c->files));
    f = &c->files[c->files_n++];
    *f = (struct contents_file){ 0 };
    (void)snprintf(f->name, sizeof(f->name), "%s", name);
    return f;
}

static err_t take(struct contents_source *s, void *p, size_t n, struct why *reterr)
{
    if ((int64_t)n > s->left)
        return why(reterr, ERR_CORRUPT, "the backup is truncated in the middle of a file");
    s->left -= (int64_t)n;
    return s->read(s->ctx, p, n, reterr);
}

static err_t read_head(struct contents_source *s, char ret_name[CONTENTS_NAME_MAX + 1], int64_t *ret_bytes,
                       struct why *reterr)
{
    uint8_t head[CONTENTS_HEAD_BYTES];
    err_t e = take(s, head, sizeof(head), reterr);
    size_t n = e ? 0 : be16_get(head);

    if (e)
        return e;
    if (!n || n > CONTENTS_NAME_MAX)
        return why(reterr, ERR_CORRUPT, "the backup is damaged: it contains a file name of %zu bytes", n);
    ret_name[n] = '\0';
    e = take(s, ret_name, n, reterr);
    if (e)
        return e;
    *ret_bytes = (int64_t)be64_get(head + 2);
    if (strlen(ret_name) != n || !is_known(ret_name))
        return why(reterr, ERR_CORRUPT,
                   "the backup contains an unexpected file that is not part of the klammd backup format");
    if (*ret_bytes < 0 || *ret_bytes > s->left)
        return why(reterr, ERR_CORRUPT, "the backup is truncated: %s is incomplete", ret_name);
    return ERR_OK;
}

static err_t read_file(struct contents_source *s, struct contents *c, const char *name, int64_t bytes,
                       struct why *reterr)
{
    struct contents_file *f;
    err_t e;

    if (bytes > CONTENTS_FILE_BYTES_MAX || c->files_n == CONTENTS_FILES_MAX)
        return why(reterr, ERR_CORRUPT,
                   "cannot read %s from the backup: the file is too large, or the backup has too many files",
                   name);
    if (contents_find(c, name))
        return why(reterr, ERR_CORRUPT, "the backup contains %s twice", name);
    f = contents_add(c, name);
    e = take(s, buf_reserve(&f->text, (size_t)bytes + 1), (size_t)bytes, reterr);
    if (!e)
        f->text.n = (size_t)bytes;
    return e;
}

err_t contents_read(struct contents_source *s, struct contents *ret, struct why *reterr)
{
    char name[CONTENTS_NAME_MAX + 1];
    int64_t bytes = 0;
    err_t e;

    *ret = (struct contents){ 0 };
    while (!(e = read_head(s, name, &bytes, reterr)) && strcmp(name, CONTENTS_STORE) != 0)
        if ((e = read_file(s, ret, name, bytes, reterr)))
            return e;
    if (!e && bytes != s->left)
        e = why(reterr, ERR_CORRUPT, "the backup contains unexpected data after the database");
    ret->store_bytes = e ? 0 : bytes;
    return e;
}

struct contents_file *contents_find(const struct contents *c, const char *name)
{
    for (unsigned i = 0; i < c->files_n; i++)
        if (strcmp(c->files[i].name, name) == 0)
            return &c->files[i];
    return NULL;
}

void contents_done(struct contents *c)
{
    for (unsigned i = 0; i < c->files_n; i++) {
        OPENSSL_cleanse(c->files[i].text.p, c->files[i].text.capacity);
        buf_done(&c->files[i].text);
    }
    mem_free(c->files);
    *c = (struct contents){ 0 };
}

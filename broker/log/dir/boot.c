#include "broker/log/dir/boot.h"

#include <fcntl.h>
#include <stdio.h>

#include "broker/log/files/checkpoint.h"
#include "broker/log/files/names.h"
#include "common/mem.h"

#define BOOT_FILE ".boot_id"
#define KERNEL_BOOT_ID "/proc/sys/kernel/random/boot_id"
#define NO_BOOT_ID "00000000-0000-0000-0000-000000000000"

enum { BOOT_ID_BYTES = 36, BOOT_FILE_BYTES_MAX = 4096 };

/* The file as it is; a line that is missing or damaged says nothing. */
struct boot {
    char id[BOOT_ID_BYTES];
    struct boot_run run;
};

/* A file of /proc has no size: fs_read_all would take it for empty. */
static err_t kernel_id(struct fs *fs, char *ret)
{
    err_t e;
    int fd = -1;

    e = fs_open(fs, KERNEL_BOOT_ID, O_RDONLY, 0, &fd);
    if (e)
        return e;
    e = fs_pread(fs, fd, ret, BOOT_ID_BYTES, 0);
    (void)fs_close(fs, fd);
    return e;
}

static struct boot read_boot(struct fs *fs, const char *dir)
{
    struct path p = path_in(dir, BOOT_FILE);
    struct boot b = { .id = NO_BOOT_ID, .run = { .epoch = -1 } };
    OWNED_BUF text = { 0 };
    char uuid[UUID_TEXT + 1];
    long long epoch;

    if (fs_read_all(fs, p.text, BOOT_FILE_BYTES_MAX, &text) || text.n < BOOT_ID_BYTES)
        return b;
    memcpy(b.id, text.p, BOOT_ID_BYTES);
    if (sscanf(buf_text(&text) + BOOT_ID_BYTES, "%lld %22s", &epoch, uuid) == 2 &&
        uuid_parse(str_of(uuid), &b.run.asking))
        b.run.epoch = epoch;
    return b;
}

static void print_boot(const struct boot *b, struct buf *ret)
{
    buf_put(ret, b->id, BOOT_ID_BYTES);
    buf_printf(ret, "\n%lld %s\n", (long long)b->run.epoch, uuid_print(&b->run.asking).text);
}

bool boot_changed(struct fs *fs, const char *dir)
{
    struct boot b = read_boot(fs, dir);
    char id[BOOT_ID_BYTES];

    return kernel_id(fs, id) || memcmp(b.id, id, BOOT_ID_BYTES) != 0;
}

err_t boot_note(struct fs *fs, const char *dir)
{
    struct path p = path_in(dir, BOOT_FILE);
    struct boot b = read_boot(fs, dir);
    char id[BOOT_ID_BYTES];
    OWNED_BUF text = { 0 };
    err_t e;

    e = kernel_id(fs, id);
    if (e || !memcmp(b.id, id, BOOT_ID_BYTES))
        return e;
    memcpy(b.id, id, BOOT_ID_BYTES);
    print_boot(&b, &text);
    return fs_replace(fs, p.text, buf_slice(&text), 0644);
}

err_t boot_forget(struct fs *fs, const char *dir)
{
    struct path p = path_in(dir, BOOT_FILE);
    err_t e = fs_unlink(fs, p.text);

    return e == ERR_NOT_FOUND ? ERR_OK : e;
}

struct boot_run boot_run_read(struct fs *fs, const char *dir)
{
    return read_boot(fs, dir).run;
}

err_t boot_run_write(struct fs *fs, const char *dir, const struct boot_run *run)
{
    struct path p = path_in(dir, BOOT_FILE);
    struct boot b = read_boot(fs, dir);
    OWNED_BUF text = { 0 };

    b.run = *run;
    print_boot(&b, &text);
    return checkpoint_replace_soft(fs, p.text, buf_slice(&text));
}

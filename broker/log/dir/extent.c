#include "broker/log/dir/extent.h"

#include <fcntl.h>

#include "broker/log/files/epochs.h"
#include "broker/log/files/names.h"
#include "broker/log/files/scan.h"
#include "common/mem.h"

/* Returns -1 if the directory has no segment. */
static int64_t find_newest_segment(const char *dir)
{
    OWNED_MEM char *names = NULL;
    int64_t newest = -1, base;
    enum file_state state;
    enum file_kind kind;

    if (fs_list(dir, &names))
        return -1;
    for (const char *name = names; *name; name += strlen(name) + 1)
        if (file_name_parse(name, &base, &kind, &state) && kind == FILE_LOG && state == FILE_LIVE)
            newest = base;
    return newest;
}

/* Raises `extent` over every valid batch, including those that follow damaged bytes. */
static void scan_valid_batches(struct scan *scan, int64_t base, struct log_extent *extent)
{
    struct head h;

    while (scan->pos >= 0) {
        int64_t next = -1;
        err_t e = scan_next(scan, &h);

        if (!e)
            e = scan_check_crc(scan, &h);
        if (!e && h.last >= extent->end - 1)
            *extent = (struct log_extent){ h.last + 1, h.epoch };
        if (!e)
            next = scan->pos + h.size;
        else if (e != ERR_CORRUPT || scan_find_good(scan, scan->pos, base, &next))
            return;
        scan->pos = next;
    }
}

static void scan_segment(struct fs *fs, const char *dir, int64_t base, struct log_extent *extent)
{
    struct path path = path_of(dir, base, FILE_LOG, FILE_LIVE);
    OWNED_MEM uint8_t *buffer = mem_zero(SCAN_HEAP_BYTES);
    struct scan scan;
    int fd = -1;

    if (fs_open(fs, path.text, O_RDONLY, 0, &fd))
        return;
    scan_init(&scan, fs, fd, 0, fs_size_of(fd), buffer, SCAN_HEAP_BYTES);
    scan_valid_batches(&scan, base, extent);
    (void)fs_close(fs, fd);
}

static int32_t read_epoch_of(struct fs *fs, const char *dir, int64_t offset)
{
    struct path path = path_in(dir, CHECKPOINT_EPOCHS);
    struct epochs epochs = { 0 };
    OWNED_BUF text = { 0 };
    int32_t epoch = -1;

    if (!fs_read_all(fs, path.text, CHECKPOINT_BYTES_MAX, &text) &&
        !epoch_checkpoint_parse(str_make(buf_text(&text), text.n), &epochs.entries, &epochs.n, NULL))
        epoch = epochs_of(&epochs, offset);
    epochs_done(&epochs);
    return epoch;
}

struct log_extent log_find_extent(struct fs *fs, const char *dir, int64_t checkpointed_end,
                                  bool counts_batches)
{
    int64_t base = counts_batches ? find_newest_segment(dir) : -1;
    struct log_extent extent = { base > checkpointed_end ? base : checkpointed_end, -1 };

    if (base >= 0)
        scan_segment(fs, dir, base, &extent);
    if (extent.epoch < 0)
        extent.epoch = read_epoch_of(fs, dir, extent.end - 1);
    return extent;
}

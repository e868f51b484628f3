#include "broker/log/chores.h"

#include <fcntl.h>

#include "broker/log/files/checkpoint.h"
#include "broker/log/log_internal.h"
#include "broker/log/files/names.h"
#include "broker/log/prepared.h"
#include "broker/log/files/txn_index.h"
#include "common/clock.h"
#include "common/invariant.h"

struct chore {
    struct list node;          /* of log.chores or chores.todo */
    err_t (*run)(struct chore *c);
    void (*done)(struct log *l, struct chore *c); /* on the owner's thread; NULL is fine */
    struct fs *fs;
    char *dir;                 /* the log's */
    int64_t base;              /* of the segment it is about, */
    struct segment *segment;   /* referenced, or NULL */
    struct aborted_txn txn;    /* chore_note_aborted */
    int64_t txn_bytes;         /* of the index of aborted transactions afterwards; -1 unknown */
    struct log *log;           /* chore_lower, which hands it on */
    err_t (*call)(void *arg);  /* log_do_first */
    void *arg;
    int64_t offset, size;
    uint32_t offsets, times;   /* entries of its indexes */
    bool sync;
    bool first;                /* nothing is appended, and no other chore done, before it is */
    bool dir_made;             /* by chore_make */
    struct log_trash *trash;
    int64_t due_ms;            /* the trash's */
    char *name;                /* chore_replace, */
    uint32_t turn;             /* which of them is newer */
    struct buf content;
    bool holds;                /* it uses the descriptor of `segment` */
    bool keeps_fd;             /* the cache has room for `fd` */
    int fd;                    /* what chore_prepare or chore_create has made; else -1 */
};

enum { READ_IN_BYTES = 4096 };

struct chores {
    struct list todo, over;
    struct list refused;       /* for want of space or descriptors */
};

static struct chore *chore_new(struct log *l, err_t (*run)(struct chore *c), struct segment *s)
{
    struct chore *c = mem_new(struct chore);

    c->run = run;
    c->fs = l->fs;
    c->dir = mem_strdup(l->dir);
    c->base = s ? s->base : -1;
    c->segment = s ? segment_ref(s) : NULL;
    c->fd = -1;
    list_init(&c->node);
    return c;
}

static void chore_free(struct chore *c)
{
    list_remove(&c->node);
    if (c->holds)
        segment_release(c->segment);
    segment_unref(c->segment);
    (void)fs_close(c->fs, c->fd);
    buf_done(&c->content);
    mem_free(c->name);
    mem_free(c->dir);
    mem_free(c);
}

static void hold_segment(struct chore *c)
{
    c->holds = true;
    (void)segment_hold(c->segment);
}

/* Thousands of files can be made before the owner takes them over, so each needs a reservation. */
static void reserve_fd(struct log *l, struct chore *c)
{
    c->keeps_fd = file_cache_reserve(l->cache);
    l->reserved += c->keeps_fd;
}

static void unreserve_fd(struct log *l)
{
    l->reserved--;
    file_cache_unreserve(l->cache, 1);
}

/* On the owner's thread: `c` was done, and is freed. */
static void take_over(struct log *l, struct chore *c)
{
    if (c->done)
        c->done(l, c);
    chore_free(c);
}

/* Those that make files of a segment. */
static void made(struct log *l, struct chore *c)
{
    (void)l;
    c->segment->unnamed = c->segment->index.unmade = c->segment->index.cold = false;
}

static void named(struct log *l, struct chore *c)
{
    made(l, c);
    log_set_rolling(l, false);
}

static void prepared(struct log *l, struct chore *c)
{
    made(l, c);
    l->prepared_fd = c->fd;
    l->prepared = LOG_PREPARED;
    c->fd = -1;
}

/* Its indexes are made when something is in them. */
static void created(struct log *l, struct chore *c)
{
    c->segment->unnamed = false;
    c->segment->index.unmade = l->flusher != NULL;
    if (!c->keeps_fd)
        return;
    unreserve_fd(l);
    if (c->segment->fd >= 0)
        return;
    c->segment->fd = c->fd;
    c->fd = -1;
    c->segment->expects_appends = true;
    file_cache_note_open(c->segment, c->segment->fd);
}

/* With the last one the file says all. */
static void aborted_done(struct log *l, struct chore *c)
{
    struct segment *s = c->segment;

    (void)l;
    INVARIANT(s->aborted.chores);
    if (--s->aborted.chores)
        return;
    s->txn_bytes = c->txn_bytes;
    buf_done(&s->aborted.entries);
}

/* `c` will change the index of aborted transactions of its segment: what that says of markers from
 * `offset` on does not count any more. */
static void aborted_waits(struct chore *c, int64_t offset)
{
    struct segment *s = c->segment;
    struct aborted_wait *w = &s->aborted;
    struct aborted_txn t;
    size_t n = 0;

    if (!w->chores++)
        w->from = s->txn_bytes ? offset : s->base; /* there is none: nobody need look */
    else if (offset < w->from)
        w->from = offset;
    while (txn_entry_get(buf_slice(&w->entries), n, &t) && t.last_offset < offset)
        n++;
    w->entries.n = n * TXN_ENTRY;
    c->done = aborted_done;
    c->txn_bytes = -1;
}

static void arrived(struct log *l, struct chore *c)
{
    c->segment->index.arriving = false;
    aborted_done(l, c);
    log_flusher_note(l); /* the names are to last, though nothing was appended */
}

/* Moves `c`. */
static err_t put(struct log *l, struct chore *c)
{
    err_t e = ERR_OK;

    if (l->flusher) {
        list_push(&l->chores, &c->node);
        log_flusher_note(l);
        return ERR_OK;
    }
    e = c->run(c);
    if (e && c->keeps_fd)
        unreserve_fd(l);
    if (e && c->done == aborted_done)
        aborted_done(l, c);
    if (e)
        chore_free(c);
    else
        take_over(l, c);
    return e;
}

static err_t put_first(struct log *l, struct chore *c)
{
    c->first = true;
    l->cutting |= l->flusher != NULL;
    return put(l, c);
}

/* --- what they do --- */

static err_t replace(struct chore *c)
{
    struct path p = path_in(c->dir, c->name);

    return c->sync ? fs_replace(c->fs, p.text, buf_slice(&c->content), 0644)
                   : checkpoint_replace_soft(c->fs, p.text, buf_slice(&c->content));
}

static err_t remove_files(struct chore *c)
{
    return segment_remove(c->fs, c->dir, c->base, c->trash, c->due_ms);
}

/* `content` has where those begin that go. */
static err_t swap(struct chore *c)
{
    err_t e = segment_rename(c->fs, c->dir, c->base, FILE_CLEANED, FILE_SWAP);
    int64_t base;

    for (size_t at = 0; !e && at < c->content.n; at += sizeof(base)) {
        memcpy(&base, c->content.p + at, sizeof(base));
        e = segment_remove(c->fs, c->dir, base, c->trash, c->due_ms);
    }
    if (!e)
        e = segment_rename(c->fs, c->dir, c->base, FILE_SWAP, FILE_LIVE);
    return e ? ERR_IO : ERR_OK;
}

static err_t trim(struct chore *c)
{
    return fs_truncate(c->fs, c->segment->fd, c->size);
}

static err_t call(struct chore *c)
{
    return c->call(c->arg);
}

static err_t lower(struct chore *c)
{
    return c->log->lowered(c->log->arg, c->log, c->offset);
}

static int64_t txn_size(const struct chore *c)
{
    int64_t size = fs_size(path_of(c->dir, c->base, FILE_TXNINDEX, FILE_LIVE).text);

    return size < 0 ? 0 : size;
}

/* The indexes first: they must never point behind the end of the batches. */
static err_t cut(struct chore *c)
{
    err_t e = txn_index_truncate(c->fs, c->dir, c->base, c->offset);

    c->txn_bytes = txn_size(c);
    if (!e)
        e = index_shorten(c->fs, c->dir, c->base, c->offsets, c->times);
    if (!e)
        e = fs_truncate(c->fs, c->segment->fd, c->size);
    return !e && c->sync ? fs_sync(c->fs, c->segment->fd, false) : e;
}

static err_t note_aborted(struct chore *c)
{
    err_t e = txn_index_append(c->fs, c->dir, c->base, txn_size(c), &c->txn);

    c->txn_bytes = txn_size(c);
    return e;
}

static err_t forget_aborted(struct chore *c)
{
    err_t e;

    if (c->base < c->offset)
        e = txn_index_truncate(c->fs, c->dir, c->base, c->offset);
    else
        e = fs_unlink(c->fs, path_of(c->dir, c->base, FILE_TXNINDEX, FILE_LIVE).text);
    c->txn_bytes = txn_size(c);
    return e == ERR_NOT_FOUND ? ERR_OK : e;
}

static err_t prune(struct chore *c)
{
    OWNED_MEM char *names = NULL;
    enum file_state state;
    enum file_kind kind;
    int64_t base;
    err_t e = fs_list(c->dir, &names);

    for (const char *s = names; !e && *s; s += strlen(s) + 1)
        if (file_name_parse(s, &base, &kind, &state) && kind == FILE_SNAPSHOT &&
            state == FILE_LIVE && base > c->offset)
            e = fs_unlink(c->fs, path_in(c->dir, s).text);
    return e;
}

static err_t make_file(struct chore *c, enum file_kind kind)
{
    struct path p = path_of(c->dir, c->base, kind, FILE_LIVE);
    int fd = -1;
    err_t e = fs_open(c->fs, p.text, O_RDWR | O_CREAT, 0644, &fd);

    (void)fs_close(c->fs, fd);
    return e;
}

/* There may be some already, with entries. */
static err_t make_indexes(struct chore *c)
{
    err_t e = make_file(c, FILE_INDEX);

    return e ? e : make_file(c, FILE_TIMEINDEX);
}

/* Passes on `e`, the result of opening c->fd. */
static err_t close_unreserved(struct chore *c, err_t e)
{
    if (!c->keeps_fd) {
        (void)fs_close(c->fs, c->fd);
        c->fd = -1;
    }
    return e;
}

static err_t prepare(struct chore *c)
{
    struct path p = prepared_path(c->dir);
    err_t e = make_indexes(c);

    return e ? e : close_unreserved(c, fs_open(c->fs, p.text, O_RDWR | O_CREAT | O_TRUNC, 0644, &c->fd));
}

static err_t create(struct chore *c)
{
    return close_unreserved(c, segment_create(c->fs, c->dir, c->base, &c->fd));
}

/* No partition that is known here: not ours to touch. */
static err_t set_stray_aside(struct chore *c)
{
    const char *slash = strrchr(c->dir, '/');
    struct dir_name_text name;
    struct dir_name parsed;
    bool ok = slash && dir_name_parse(str_of(slash + 1), &parsed);
    OWNED_MEM char *to = NULL;

    INVARIANT(ok);
    name = dir_name_print(parsed.topic, parsed.partition, DIR_STRAY);
    to = mem_printf("%.*s/%s", (int)(slash - c->dir), c->dir, name.text);
    return fs_rename(c->fs, c->dir, to);
}

static err_t make_dir(struct chore *c)
{
    err_t e = fs_mkdir(c->fs, c->dir, 0755);

    if (e != ERR_EXISTS)
        return e;
    e = set_stray_aside(c);
    return e ? e : fs_mkdir(c->fs, c->dir, 0755);
}

static err_t make(struct chore *c)
{
    struct path p = path_of(c->dir, c->base, FILE_LOG, FILE_LIVE);
    err_t e = c->dir_made ? ERR_OK : make_dir(c);

    c->dir_made |= !e;
    return e ? e : close_unreserved(c, fs_open(c->fs, p.text, O_RDWR | O_CREAT | O_EXCL, 0644, &c->fd));
}

/* A second try finds that it has its name. */
static err_t give_name(struct chore *c)
{
    struct path from = prepared_path(c->dir), to = path_of(c->dir, c->base, FILE_LOG, FILE_LIVE);
    err_t e = fs_rename(c->fs, from.text, to.text);

    if (e == ERR_NOT_FOUND && fs_exists(to.text))
        e = ERR_OK;
    return e ? e : make_indexes(c);
}

/* The begin and the end of each file. Whoever needs what cannot be read hears of it. */
static err_t read_in(struct chore *c)
{
    uint8_t page[READ_IN_BYTES];

    for (int kind = FILE_LOG; kind <= FILE_TIMEINDEX; kind++) {
        struct path p = path_of(c->dir, c->base, (enum file_kind)kind, FILE_LIVE);
        int64_t size = fs_size(p.text), end = size - READ_IN_BYTES;
        int fd = -1;

        if (size <= 0 || fs_open(c->fs, p.text, O_RDWR, 0, &fd))
            continue;
        (void)fs_pread(c->fs, fd, page, (size_t)(end < 0 ? size : READ_IN_BYTES), 0);
        (void)fs_pread(c->fs, fd, page, (size_t)(end < 0 ? size : READ_IN_BYTES), end < 0 ? 0 : end);
        (void)fs_close(c->fs, fd);
    }
    return ERR_OK;
}

/* --- what is asked for --- */

static struct chore *replacer(struct log *l, const char *name, struct slice content)
{
    struct chore *c = chore_new(l, replace, NULL);

    c->name = mem_strdup(name);
    c->turn = l->chores_turn++;
    buf_put(&c->content, content.p, content.n);
    return c;
}

err_t chore_replace(struct log *l, const char *name, struct slice content)
{
    return put(l, replacer(l, name, content));
}

err_t chore_replace_durably(struct log *l, const char *name, struct slice content)
{
    struct chore *c = replacer(l, name, content);

    c->sync = true;
    return put(l, c);
}

err_t chore_replace_first(struct log *l, const char *name, struct slice content)
{
    return put_first(l, replacer(l, name, content));
}

static struct chore *remover(struct log *l, err_t (*run)(struct chore *c), struct segment *s)
{
    struct chore *c = chore_new(l, run, s);

    c->trash = l->trash;
    c->due_ms = clock_after_ms(clock_mono_ms(), l->config.file_delete_delay_ms);
    return c;
}

err_t chore_remove(struct log *l, const struct segment *s)
{
    struct chore *c = remover(l, remove_files, NULL);

    c->base = s->base;
    return put(l, c);
}

err_t chore_swap(struct log *l, struct segment *s, const struct segment *const *old, uint32_t n)
{
    struct chore *c = remover(l, swap, s);

    for (uint32_t i = 0; i < n; i++)
        buf_put(&c->content, &old[i]->base, sizeof(old[i]->base));
    s->index.arriving = true;
    s->aborted.chores = 1;
    s->aborted.from = s->base;
    c->txn_bytes = (int64_t)s->aborted.entries.n;
    c->done = arrived;
    return put(l, c);
}

err_t chore_trim(struct log *l, struct segment *s)
{
    struct chore *c;

    if (s->room <= s->size || segment_open(s))
        return ERR_OK;
    s->room = 0;
    c = chore_new(l, trim, s);
    hold_segment(c);
    c->size = s->size;
    return put(l, c);
}

err_t chore_lower(struct log *l, int64_t recovery_point)
{
    struct chore *c = chore_new(l, lower, NULL);

    c->log = l;
    c->offset = recovery_point;
    return put_first(l, c);
}

err_t log_do_first(struct log *l, err_t (*run)(void *arg), void *arg)
{
    struct chore *c = chore_new(l, call, NULL);

    c->call = run;
    c->arg = arg;
    return put_first(l, c);
}

err_t chore_cut(struct log *l, struct segment *s, int64_t offset, bool sync)
{
    struct chore *c = chore_new(l, cut, s);

    hold_segment(c);
    aborted_waits(c, offset);
    c->offset = offset;
    c->size = s->size;
    c->offsets = s->index.offset.filed;
    c->times = s->index.time.filed;
    c->sync = sync;
    return put_first(l, c);
}

err_t chore_note_aborted(struct log *l, struct segment *s, const struct aborted_txn *t)
{
    struct chore *c = chore_new(l, note_aborted, s);

    c->txn = *t;
    aborted_waits(c, t->last_offset);
    txn_entry_put(&s->aborted.entries, t);
    return put(l, c);
}

err_t chore_forget_aborted(struct log *l, struct segment *s, int64_t offset)
{
    struct chore *c = chore_new(l, forget_aborted, s);

    c->offset = offset;
    aborted_waits(c, offset);
    return put(l, c);
}

err_t chore_prune(struct log *l, int64_t offset)
{
    struct chore *c = chore_new(l, prune, NULL);

    c->offset = offset;
    return put(l, c);
}

static struct chore *maker(struct log *l, err_t (*run)(struct chore *c), struct segment *s)
{
    struct chore *c = chore_new(l, run, s);

    c->done = made;
    return c;
}

static err_t put_maker(struct log *l, err_t (*run)(struct chore *c), struct segment *s)
{
    struct chore *c = chore_new(l, run, s);

    s->unnamed = s->index.unmade = true;
    s->txn_bytes = 0;
    c->done = created;
    reserve_fd(l, c);
    return put_first(l, c);
}

err_t chore_create(struct log *l, struct segment *s)
{
    return put_maker(l, create, s);
}

err_t chore_make(struct log *l, struct segment *s)
{
    return put_maker(l, make, s);
}

static void is_read_in(struct log *l, struct chore *c)
{
    (void)c;
    l->woken = true;
}

err_t chore_wake(struct log *l, struct segment *s)
{
    struct chore *c = chore_new(l, read_in, s);

    c->done = is_read_in;
    return put_first(l, c);
}

err_t chore_make_indexes(struct log *l, struct segment *s)
{
    return put(l, maker(l, make_indexes, s));
}

void chore_prepare(struct log *l)
{
    struct chore *c;

    if (!l->flusher || l->prepared != LOG_UNPREPARED)
        return;
    l->prepared = LOG_PREPARES;
    c = chore_new(l, prepare, log_active(l));
    c->done = prepared;
    reserve_fd(l, c);
    (void)put(l, c);
}

/* It is closed if the log fell silent or the cache had no room for it. */
bool chore_take_prepared(struct log *l, struct segment *s)
{
    struct chore *c;

    if (l->prepared != LOG_PREPARED)
        return false;
    s->fd = l->prepared_fd;
    if (s->fd >= 0)
        unreserve_fd(l);
    else if (prepared_open(l, &s->fd))
        return false;
    s->index_loaded = s->unnamed = s->index.unmade = true;
    l->prepared_fd = -1;
    l->prepared_again = false;
    l->prepared = LOG_UNPREPARED;
    c = chore_new(l, give_name, s);
    c->done = named;
    hold_segment(c); /* without its name it could not be opened again */
    log_set_rolling(l, true);
    l->broken |= put(l, c) != ERR_OK;
    return true;
}

/* --- begin, run, end --- */

static void move_all(struct list *from, struct list *to)
{
    list_each(node, from) {
        list_remove(node);
        list_push(to, node);
    }
}

bool chores_wait(const struct log *l)
{
    return !l->doing && !list_empty(&l->chores);
}

struct chores *chores_begin(struct log *l)
{
    struct chores *c = mem_new(struct chores);

    INVARIANT(chores_wait(l));
    l->chores_refused = false;
    list_init(&c->todo);
    list_init(&c->over);
    list_init(&c->refused);
    move_all(&l->chores, &c->todo);
    l->doing = c;
    return c;
}

/* Entries of one index of aborted transactions go in in their order. */
static bool is_behind(const struct chore *c, const struct list *refused)
{
    list_each_item (o, refused, const struct chore, node)
        if (c->done == aborted_done && o->done == aborted_done && o->base == c->base)
            return true;
    return false;
}

err_t chores_run(struct chores *c)
{
    err_t shortage = ERR_OK;

    while (!list_empty(&c->todo)) {
        struct chore *one = list_item(c->todo.next, struct chore, node);
        err_t e = is_behind(one, &c->refused) ? shortage : one->run(one);

        if (e && (e != ERR_NO_SPACE || one->first)) /* only a full disk is helped by those behind it */
            return e;
        shortage = e ? e : shortage;
        list_remove(&one->node);
        list_push(e ? &c->refused : &c->over, &one->node);
    }
    return shortage;
}

static void free_all(struct list *chores)
{
    while (!list_empty(chores))
        chore_free(list_item(chores->next, struct chore, node));
}

/* One of `others` is to replace the same file, or has, by something newer. */
static bool is_outdated(const struct chore *c, const struct list *others)
{
    list_each_item (o, others, const struct chore, node)
        if (c->name && o->name && !strcmp(c->name, o->name) && (int32_t)(o->turn - c->turn) > 0)
            return true;
    return false;
}

static bool is_to_be_cut(const struct log *l)
{
    list_each(node, &l->chores)
        if (list_item(node, struct chore, node)->first)
            return true;
    return false;
}

/* Before what was asked for since. */
static void put_back(struct log *l, struct chores *c)
{
    list_each(node, &c->refused)
        if (is_outdated(list_item(node, struct chore, node), &c->over) ||
            is_outdated(list_item(node, struct chore, node), &l->chores))
            chore_free(list_item(node, struct chore, node));
    move_all(&c->todo, &c->refused);
    move_all(&l->chores, &c->refused);
    move_all(&c->refused, &l->chores);
}

err_t chores_end(struct log *l, struct chores *c, err_t run)
{
    INVARIANT(l->doing == c);
    l->doing = NULL;
    l->names_dirty = true;
    l->chores_refused = err_is_shortage(run);
    if (l->chores_refused)
        put_back(l, c);
    else if (run)
        l->broken = true;
    list_each(node, &c->over)
        take_over(l, list_item(node, struct chore, node));
    l->cutting = is_to_be_cut(l);
    if (list_empty(&l->chores))
        l->settled_start = log_start_offset(l);
    free_all(&c->todo);
    free_all(&c->refused);
    mem_free(c);
    return run;
}

err_t chores_do_all(struct log *l)
{
    err_t e = ERR_OK;

    while (!e && chores_wait(l)) {
        struct chores *c = chores_begin(l);

        e = chores_end(l, c, chores_run(c));
    }
    return e;
}

void chores_unreserve_all(struct log *l)
{
    prepared_close(l);
    list_each(node, &l->chores)
        list_item(node, struct chore, node)->keeps_fd = false;
    file_cache_unreserve(l->cache, l->reserved);
    l->reserved = 0;
}

void chores_done(struct log *l, bool clean)
{
    struct path p = prepared_path(l->dir);

    INVARIANT(!l->doing);
    free_all(&l->chores);
    (void)fs_close(l->fs, l->prepared_fd);
    if (clean && l->prepared == LOG_PREPARED)
        (void)fs_unlink(l->fs, p.text);
}

#include "broker/log/files/preload.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/fs.h"
#include "common/fs_memory.h"
#include "common/invariant.h"

enum { CHUNK_BYTES = 64 * 1024 };
enum { AHEAD_FEW = 16, AHEAD_MANY = 128, MANY_FILES = 4096 };

struct preload_job {
    struct list node;          /* of queued, running or over */
    struct preload_wait *wait; /* the loop's thread alone; NULL: forgotten */
    struct preload_part part;
    int fd;
    char *path;                /* of a file to be opened first; NULL: `fd` is to be read */
    err_t error;               /* of the device */
};

struct preload {
    struct loop *loop;
    struct loop_watch done;
    pthread_t threads[PRELOAD_THREADS];
    int threads_n;             /* the loop's thread alone */
    int ahead_max;             /* reads ahead for one device at a time: each has a descriptor */

    pthread_mutex_t lock;      /* guards what follows */
    pthread_cond_t changed;
    struct list queued, running, over;
    int idle;
    bool stop;
};

/* A file that is shorter by now: whoever reads it next is told. */
static err_t read_in(int fd, const struct preload_part *part)
{
    char chunk[CHUNK_BYTES];

    for (size_t at = 0; at < part->n;) {
        size_t n = part->n - at < sizeof(chunk) ? part->n - at : sizeof(chunk);
        ssize_t got = pread(fd, chunk, n, part->offset + (int64_t)at);

        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0 && !at)
            return err_from_errno(errno);
        if (got <= 0)
            return ERR_OK;
        at += (size_t)got;
    }
    return ERR_OK;
}

/* Its name and inode are known then, and its begin, which is most of a small file; of a directory all names.
 * One that is not there is known not to be. */
static err_t open_and_read_in(const struct preload_job *j)
{
    int fd = open(fs_local(j->path), O_RDONLY | O_CLOEXEC);
    OWNED_MEM char *names = NULL;
    struct stat st;
    err_t e;

    if (fd < 0)
        return errno == ENOENT ? ERR_OK : err_from_errno(errno);
    e = !fstat(fd, &st) && S_ISDIR(st.st_mode) ? fs_list(j->path, &names) : read_in(fd, &j->part);
    close(fd);
    return e;
}

static int readers_of(const struct preload *p, dev_t device)
{
    int n = 0;

    list_each(node, &p->running)
        n += list_item(node, struct preload_job, node)->part.device == device;
    return n;
}

/* The oldest one whose device has a reader to spare. */
static struct preload_job *take(struct preload *p)
{
    list_each_item (j, &p->queued, struct preload_job, node) {
        if (readers_of(p, j->part.device) < PRELOAD_THREADS / 2) {
            list_remove(&j->node);
            list_push(&p->running, &j->node);
            return j;
        }
    }
    return NULL;
}

static void *read_some(void *arg)
{
    struct preload *p = arg;
    struct preload_job *j;

    pthread_mutex_lock(&p->lock);
    while (!p->stop) {
        j = take(p);
        if (!j) {
            p->idle++;
            pthread_cond_wait(&p->changed, &p->lock);
            p->idle--;
            continue;
        }
        pthread_mutex_unlock(&p->lock);
        j->error = j->path ? open_and_read_in(j) : read_in(j->fd, &j->part);
        pthread_mutex_lock(&p->lock);
        list_remove(&j->node);
        list_push(&p->over, &j->node);
        (void)eventfd_write(p->done.fd, 1);
    }
    pthread_mutex_unlock(&p->lock);
    return NULL;
}

static void job_free(struct preload_job *j)
{
    list_remove(&j->node);
    close(j->fd);
    mem_free(j->path);
    mem_free(j);
}

static void tell(struct loop_watch *w, uint32_t events)
{
    struct preload *p = container_of(w, struct preload, done);
    eventfd_t count;

    (void)events;
    (void)eventfd_read(w->fd, &count);
    for (;;) {
        struct preload_wait *wait;
        struct preload_job *j = NULL;

        pthread_mutex_lock(&p->lock);
        if (!list_empty(&p->over)) {
            j = list_item(p->over.next, struct preload_job, node);
            list_remove(&j->node);
        }
        pthread_mutex_unlock(&p->lock);
        if (!j)
            return;
        wait = j->wait;
        if (wait) {
            wait->job = NULL;
            wait->error = j->error;
            wait->failed = j->part;
            wait->opened = j->path ? j->part.file : 0;
        }
        job_free(j);
        if (!wait)
            continue;
        if (wait->ready)
            wait->ready(wait);
    }
}

static err_t open_done(struct preload *p)
{
    if (p->done.fd >= 0)
        return ERR_OK;
    p->done.fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (p->done.fd >= 0 && !loop_watch(p->loop, &p->done))
        return ERR_OK;
    (void)fs_close(fs_posix(), p->done.fd);
    p->done.fd = -1;
    return ERR_BUSY;
}

/* One more when all are at work; with none at all nothing would be read. */
static err_t want_thread(struct preload *p)
{
    pthread_attr_t small;
    bool idle;

    if (open_done(p))
        return ERR_BUSY;
    pthread_mutex_lock(&p->lock);
    idle = p->idle && list_empty(&p->queued);
    pthread_mutex_unlock(&p->lock);
    if (idle || p->threads_n == PRELOAD_THREADS)
        return ERR_OK;
    pthread_attr_init(&small);
    (void)pthread_attr_setstacksize(&small, 4 * CHUNK_BYTES);
    if (!pthread_create(&p->threads[p->threads_n], &small, read_some, p))
        p->threads_n++;
    pthread_attr_destroy(&small);
    return p->threads_n ? ERR_OK : ERR_BUSY;
}

static struct preload_part part_of(const struct fs_miss *m)
{
    struct stat st = { 0 };

    (void)fstat(m->fd, &st);
    return (struct preload_part){ st.st_dev, m->path ? fs_memory_path(m->path) : st.st_ino, m->offset,
                                  m->n };
}

/* The descriptor of `m` is the job's. */
static struct preload_job *job_new(struct fs_miss *m)
{
    struct preload_job *j;

    if (m->fd < 0)
        return NULL;
    j = mem_new(struct preload_job);
    j->fd = m->fd;
    j->part = part_of(m);
    if (j->part.n < PRELOAD_BYTES_MIN)
        j->part.n = PRELOAD_BYTES_MIN;
    if (j->part.n > PRELOAD_BYTES_MAX)
        j->part.n = PRELOAD_BYTES_MAX;
    list_init(&j->node);
    j->path = m->path;
    m->fd = -1;
    m->path = NULL;
    return j;
}

static void enqueue(struct preload *p, struct preload_job *j)
{
    list_push(&p->queued, &j->node);
    pthread_cond_signal(&p->changed);
}

static bool covers(const struct preload_part *a, const struct preload_part *b)
{
    return a->file == b->file && a->device == b->device && a->offset <= b->offset &&
           a->offset + (int64_t)a->n > b->offset;
}

void preload_look(struct preload_wait *w)
{
    w->miss = (struct fs_miss){ .fd = -1 };
    if (w->misses < PRELOAD_MISSES_MAX)
        fs_memory_only(&w->miss, w->opened);
}

/* Whether the device was asked for just that, and failed. */
static bool has_failed(struct preload_wait *w)
{
    struct preload_part part;

    if (!w->error || w->miss.fd < 0)
        return false;
    part = part_of(&w->miss);
    return covers(&w->failed, &part);
}

/* False when there is no descriptor or no thread to be had. */
static bool begin(struct preload *p, struct preload_wait *w)
{
    struct preload_job *j;

    if (w->miss.n < w->least)
        w->miss.n = w->least;
    j = want_thread(p) ? NULL : job_new(&w->miss);
    fs_miss_done(&w->miss);
    w->misses = j ? w->misses + 1 : PRELOAD_MISSES_MAX;
    if (!j)
        return false;
    j->wait = w;
    w->job = j;
    pthread_mutex_lock(&p->lock);
    enqueue(p, j);
    pthread_mutex_unlock(&p->lock);
    return true;
}

static bool has(const struct list *jobs, const struct preload_job *like)
{
    list_each(node, jobs)
        if (covers(&list_item(node, struct preload_job, node)->part, &like->part))
            return true;
    return false;
}

static int count_ahead(const struct list *jobs, dev_t device)
{
    int n = 0;

    list_each_item (j, jobs, const struct preload_job, node)
        n += !j->wait && j->part.device == device;
    return n;
}

/* For nobody in particular. Does nothing if it is being read, or if the device has many such reads. */
static void read_ahead(struct preload *p, struct fs_miss *m)
{
    struct preload_job *j = want_thread(p) ? NULL : job_new(m);
    bool wanted;

    if (!j)
        return;
    pthread_mutex_lock(&p->lock);
    wanted = count_ahead(&p->queued, j->part.device) + count_ahead(&p->over, j->part.device) < p->ahead_max &&
             !has(&p->queued, j) && !has(&p->running, j);
    if (wanted)
        enqueue(p, j);
    pthread_mutex_unlock(&p->lock);
    if (!wanted)
        job_free(j);
}

bool preload_looked(struct preload *p, struct preload_wait *w, err_t *e)
{
    bool missed = *e == ERR_BUSY && w->miss.n;

    fs_memory_end();
    if (missed && !w->job && !has_failed(w))
        return begin(p, w);
    if (missed && !w->job) {
        *e = w->error;
        w->error = ERR_OK; /* who asks again has the device asked again */
    } else if (missed) { /* a fetch of many partitions would otherwise need one look for each */
        read_ahead(p, &w->miss);
    }
    fs_miss_done(&w->miss);
    return true;
}

void preload_ahead(struct preload *p, int fd, int64_t offset)
{
    struct fs_miss next;

    if (fs_memory_span(fd, offset, 1)) {
        offset += PRELOAD_BYTES_MAX;
        if (fs_memory_span(fd, offset, 1))
            return;
    }
    next = (struct fs_miss){ .fd = fcntl(fd, F_DUPFD_CLOEXEC, 0), .offset = offset, .n = PRELOAD_BYTES_MAX };
    read_ahead(p, &next);
    fs_miss_done(&next);
}

void preload_forget(struct preload_wait *w)
{
    if (w->job)
        w->job->wait = NULL;
    w->job = NULL;
}

struct preload *preload_new(struct loop *loop)
{
    struct preload *p = mem_new(struct preload);
    struct rlimit files;

    p->loop = loop;
    p->ahead_max = !getrlimit(RLIMIT_NOFILE, &files) && files.rlim_cur >= MANY_FILES ? AHEAD_MANY : AHEAD_FEW;
    p->done = (struct loop_watch){ -1, EPOLLIN, tell };
    list_init(&p->queued);
    list_init(&p->running);
    list_init(&p->over);
    pthread_mutex_init(&p->lock, NULL);
    pthread_cond_init(&p->changed, NULL);
    return p;
}

static void drop_all(struct list *jobs)
{
    while (!list_empty(jobs)) {
        struct preload_job *j = list_item(jobs->next, struct preload_job, node);

        if (j->wait)
            j->wait->job = NULL;
        job_free(j);
    }
}

struct preload *preload_free(struct preload *p)
{
    if (!p)
        return NULL;
    pthread_mutex_lock(&p->lock);
    p->stop = true;
    pthread_cond_broadcast(&p->changed);
    pthread_mutex_unlock(&p->lock);
    for (int i = 0; i < p->threads_n; i++)
        pthread_join(p->threads[i], NULL);
    drop_all(&p->queued);
    drop_all(&p->over);
    if (p->done.fd >= 0) {
        loop_unwatch(p->loop, &p->done);
        close(p->done.fd);
    }
    pthread_cond_destroy(&p->changed);
    pthread_mutex_destroy(&p->lock);
    mem_free(p);
    return NULL;
}

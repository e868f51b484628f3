/* The definitions here take the place of the library's, so the seed controls threads, time and faults. */
#include "broker/server/directories_failure.h"
#include "tests/sim/append.h"

#include "broker/server/housekeeping.h"
#include "broker/server/leading.h"

enum { TORN_BYTES_MAX = 1500 };

static const int64_t WALL_START_MS = 1700000000000;

/* --- common/clock.h --- */

int64_t clock_wall_ms(void)
{
    return WALL_START_MS + sim_ms(&world.s);
}

int64_t clock_mono_ms(void)
{
    return sim_ms(&world.s);
}

int64_t clock_mono_ns(void)
{
    return world.s.now_us * 1000;
}

/* --- common/threads/jobs.h: all pools share world.jobs --- */

struct jobs *jobs_new(struct loop *loop, const char *name)
{
    (void)loop, (void)name;
    return NULL;
}

struct jobs *jobs_free(struct jobs *p)
{
    (void)p;
    while (world.jobs_n)
        advance_job();
    return NULL;
}

void jobs_set_limit(struct jobs *p, unsigned n)
{
    (void)p, (void)n;
}

void job_submit(struct jobs *p, struct job *j)
{
    (void)p;
    CHECK(j->state == JOB_IDLE, "a job is submitted twice");
    j->state = JOB_WAITING;
    list_push(&world.jobs, &j->node);
    world.jobs_n++;
    append_totals.writes += j == world.p.write;
}

static void remove_job(struct job *j)
{
    list_remove(&j->node);
    world.jobs_n--;
    j->state = JOB_IDLE;
}

bool job_withdraw(struct job *j)
{
    CHECK(j->state != JOB_IDLE, "a job that is not submitted is withdrawn");
    if (j->state != JOB_WAITING)
        return false;
    remove_job(j);
    return true;
}

void job_finish(struct job *j)
{
    CHECK(j->state != JOB_IDLE, "a job that is not submitted is finished");
    TRACE("the reactor finishes the write");
    if (j->state != JOB_ENDED)
        j->run(j);
    remove_job(j);
    j->done(j);
    append_totals.forced_writes++;
}

void advance_job(void)
{
    struct list *node = world.jobs.next;
    struct job *j;

    if (!world.jobs_n)
        return;
    for (int i = draw_chance(500) ? 0 : draw_between(0, world.jobs_n - 1); i > 0; i--)
        node = node->next;
    j = list_item(node, struct job, node);
    if (j->state == JOB_WAITING && draw_chance(200)) {
        j->state = JOB_RUNNING;
        return;
    }
    if (j->state != JOB_ENDED) {
        TRACE("a %s runs", j == world.p.write ? "write" : "check");
        j->run(j);
        j->state = JOB_ENDED;
        if (draw_chance(500))
            return;
    }
    TRACE("a %s is reported", j == world.p.write ? "write" : "check");
    remove_job(j);
    j->done(j);
}

/* --- faults --- */

static const struct fs_ops *faulty_ops;

/* A broker's flusher repeats the creation of a transaction index until it succeeds. A log without a flusher
 * tries once, and then expects the file to exist. */
static err_t open_file(struct fs *fs, const char *path, int flags, mode_t mode, int *ret_fd)
{
    return strstr(path, ".txnindex") ? fs_open(fs_posix(), path, flags, mode, ret_fd)
                                     : faulty_ops->open(fs, path, flags, mode, ret_fd);
}

void init_files(void)
{
    static struct fs_ops ops;

    fault_fs_init(&world.files);
    faulty_ops = world.files.fs.ops;
    ops = *faulty_ops;
    ops.open = open_file;
    world.files.fs.ops = &ops;
}

void arm_fault(void)
{
    struct fault_fs *f = &world.files;

    if (!draw_chance(world.fault_rate))
        return;
    f->fail_at = f->calls + (draw_chance(700) ? 1 : draw_between(2, 6));
    f->error = draw_chance(500) ? ERR_NO_SPACE : ERR_IO;
    f->torn = draw_chance(300) ? 0 : draw_between(1, TORN_BYTES_MAX);
    f->dead = draw_chance(150);
}

void disarm_fault(void)
{
    struct fault_fs *f = &world.files;

    if (f->failed)
        TRACE("%s failed with %s", f->dead ? "all file operations" : "a file operation", err_name(f->error));
    world.faults += f->failed;
    append_totals.faults += f->failed;
    f->fail_at = 0;
    f->failed = f->dead = false;
}

/* --- the rest of the broker --- */

bool sim_roll_pending(struct log *l, int64_t bytes) __asm__("__wrap_log_roll_pending");

/* Without a flusher, the real function never asks a batch to wait. */
bool sim_roll_pending(struct log *l, int64_t bytes)
{
    int64_t room = log_segment_room(l);

    return world.is_roll_late && room >= 0 && bytes > room && !log_may_append(l);
}

void leading_grew(struct broker *b, struct partition *p)
{
    (void)b;
    CHECK(!p->producers_ready || p->producers.next_offset == log_end_offset(p->log),
          "batches are announced before the producer state has them");
    world.announced_end = log_end_offset(p->log);
}

void house_appended(struct housekeeping *h, size_t n)
{
    (void)h, (void)n;
}

void house_refused(struct housekeeping *h, err_t e)
{
    (void)h, (void)e;
}

/* A real broker would take the directory offline. The log stays in use here, which demands more of it. */
void directories_suspect(struct broker *b, const struct partition *p, err_t e)
{
    (void)b, (void)p, (void)e;
}

int16_t directories_read_error(struct broker *b, struct partition *p, int64_t offset, err_t e)
{
    (void)b, (void)p;
    CHECK(world.files.failed || log_broken(p->log), "the producer state cannot be read from offset %lld: %s",
          (long long)offset, err_name(e));
    return KF_ERR_KAFKA_STORAGE_ERROR;
}

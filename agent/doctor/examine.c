#include "agent/doctor/examine.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <time.h>

#include "agent/doctor/parts.h"
#include "api/agent/ask.h"
#include "api/doctor/disk.h"
#include "api/doctor/finding.h"
#include "common/buf.h"
#include "common/mem.h"

static void look_at_disk(struct look *l)
{
    const struct disk d = { l->subject, l->of.data_dir, "the node's brokers cannot store records" };

    disk_look(&d, l->findings);
}

static const struct part {
    void (*look)(struct look *l);
    const char *check, *hangs, *remedy;
    enum finding_severity severity; /* of hanging */
} parts[] = {
    { look_at_disk, "disk", "a test write to the agent's data directory did not finish",
      "Check `dmesg` for device errors. Brokers on this disk cannot store records until it responds.",
      FINDING_ERROR },
    { look_at_names, "names", "DNS lookups of broker names did not finish",
      "Check /etc/resolv.conf on the node, and check that its name servers respond.", FINDING_ERROR },
    { look_at_others, "reach", "connection tests to brokers on other nodes did not finish",
      "Run `klamm doctor` again.", FINDING_UNKNOWN },
    { look_at_machine, "node", "the checks of resource limits, memory and networks did not finish",
      "The disk that holds the agent's data directory may be unresponsive. Check `dmesg`.", FINDING_UNKNOWN },
    { look_at_processes, "process", "the files of the node's brokers and controllers could not be read",
      "The disk that holds the agent's data directory may be unresponsive. Check `dmesg`.", FINDING_UNKNOWN },
    { look_at_partitions, "partitions", "the node's brokers did not report the state of their partitions",
      "Run `klamm doctor` again. `klamm topic list CLUSTER` also shows out-of-sync replicas.",
      FINDING_UNKNOWN },
    { look_at_overrides, "overrides", "the node's brokers did not report their dynamic configuration",
      "Run `klamm doctor` again.", FINDING_UNKNOWN },
    { look_at_object_stores, "object-store", "a test of the object store did not finish",
      "Check the node's DNS settings, its network path to the store, and the store's load.", FINDING_ERROR },
    { look_at_klammd, "klammd", "klammd did not respond to the node's agent",
      "Run `klamm doctor --host` on the klammd host.", FINDING_ERROR },
    { look_at_answers, "process", "some of the node's brokers and controllers did not respond",
      "Run `klamm doctor` again.", FINDING_UNKNOWN },
};

enum { PARTS = sizeof(parts) / sizeof(parts[0]), THREADS_MAX = 16 * PARTS };

/* Those that hang are few, however often somebody asks. */
static atomic_int threads;

/* Lives until the last thread that looks has ended. */
struct examination {
    atomic_int users;
    struct examined of; /* copies */
    char *subject;
    pthread_mutex_t lock; /* guards what follows */
    pthread_cond_t changed;
    json_t *findings;
    bool done[PARTS];
    int open;
};

struct thread {
    struct examination *x;
    unsigned part;
};

static void let_go(struct examination *x)
{
    if (atomic_fetch_sub(&x->users, 1) != 1)
        return;
    mem_free((char *)(uintptr_t)x->of.name);
    mem_free((char *)(uintptr_t)x->of.data_dir);
    mem_free((char *)(uintptr_t)x->of.limits);
    mem_free((char *)(uintptr_t)x->of.server);
    json_decref((json_t *)(uintptr_t)x->of.exam);
    mem_free(x->subject);
    json_decref(x->findings);
    pthread_mutex_destroy(&x->lock);
    pthread_cond_destroy(&x->changed);
    mem_free(x);
}

static void *look(void *ctx)
{
    struct thread *t = ctx;
    struct examination *x = t->x;
    struct look l = { x->of, x->subject, json_array() };

    parts[t->part].look(&l);
    pthread_mutex_lock(&x->lock);
    findings_take(x->findings, l.findings);
    x->done[t->part] = true;
    x->open--;
    pthread_cond_broadcast(&x->changed);
    pthread_mutex_unlock(&x->lock);
    json_decref(l.findings);
    mem_free(t);
    atomic_fetch_sub(&threads, 1);
    let_go(x);
    return NULL;
}

/* A part without a thread counts as one that hangs. */
static void begin(struct examination *x, unsigned part)
{
    struct thread *t = mem_new(struct thread);
    pthread_t id;

    *t = (struct thread){ x, part };
    atomic_fetch_add(&x->users, 1);
    if (atomic_fetch_add(&threads, 1) < THREADS_MAX && !pthread_create(&id, NULL, look, t)) {
        pthread_detach(id);
        return;
    }
    atomic_fetch_sub(&threads, 1);
    atomic_fetch_sub(&x->users, 1);
    mem_free(t);
}

static struct examination *examination_new(const struct examined *of)
{
    struct examination *x = mem_new(struct examination);

    x->of = (struct examined){ mem_strdup(of->name),   mem_strdup(of->data_dir),
                               mem_strdup(of->limits), of->agent,
                               mem_strdup(of->server), json_deep_copy(of->exam) };
    x->subject = mem_printf("node %s", of->name);
    x->findings = json_array();
    x->open = PARTS;
    atomic_init(&x->users, 1);
    pthread_mutex_init(&x->lock, NULL);
    pthread_cond_init(&x->changed, NULL);
    return x;
}

/* The lock is held. */
static void wait_for_all(struct examination *x)
{
    struct timespec until;

    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += EXAM_NODE_MS / 1000;
    while (x->open && !pthread_cond_clockwait(&x->changed, &x->lock, CLOCK_MONOTONIC, &until))
        ;
}

json_t *examine_node(const struct examined *of)
{
    struct examination *x = examination_new(of);
    json_t *ret = json_array();

    for (unsigned i = 0; i < PARTS; i++)
        begin(x, i);
    pthread_mutex_lock(&x->lock);
    wait_for_all(x);
    findings_take(ret, x->findings);
    for (unsigned i = 0; i < PARTS; i++)
        if (!x->done[i])
            finding_add(ret, parts[i].severity, parts[i].check, x->subject,
                        "%s within %d seconds\n%s", parts[i].hangs, EXAM_NODE_MS / 1000,
                        parts[i].remedy);
    pthread_mutex_unlock(&x->lock);
    let_go(x);
    return ret;
}

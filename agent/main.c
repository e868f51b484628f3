/* klamm-agent - one per node: launches, adopts and supervises what klammd wants here.
 *
 *   klamm-agent --data-dir DIR --name NAME --zone ZONE --server https://HOST:PORT[,...] --ca-file FILE
 *               --broker-program PATH [--token-file FILE] [--stop-brokers-on-exit]
 *               [--cpus N] [--memory-gib N] [--storage-gib N] [--storage-throughput-mib N]
 *               [--volume-driver auto|directory|loop|lvm] [--volume-group NAME] [--volume-reserve]
 *               [--interface NAME] [--address ADDRESS] [--advertise NAME] [--metrics 127.0.0.1:PORT]
 *
 *   klamm-agent join TOKEN --zone ZONE (agent/join/command.h): from then on --data-dir is enough
 *   klamm-agent rebalance --bootstrap HOST:PORT,... (agent/rebalance/command.h)
 *   klamm-agent doctor                      (agent/doctor/command.h)
 *   klamm-agent release-cgroups   after an agent's end, for the service (agent/supervise/cgroup.h)
 *
 * --cpus and the two after it say what of the node klammd may place on it; without them the agent
 * measures. Processes get their addresses on --interface (agent/network/addresses.h). The driver is that of
 * volumes made from now on (docs/guides/storage.md); auto is loop where a try succeeds, else directory.
 * At --metrics, a loopback address, Prometheus is answered (docs/guides/monitoring.md).
 * SIGTERM and SIGINT end the agent; its processes run on and are adopted by the next one, unless
 * --stop-brokers-on-exit asks to stop them first. SIGPWR stops them too: the machine goes down. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <curl/curl.h>

#include "agent/agent.h"
#include "agent/doctor/command.h"
#include "agent/join/command.h"
#include "agent/network/firewall.h"
#include "agent/network/interfaces.h"
#include "agent/rebalance/command.h"
#include "agent/report/facts.h"
#include "agent/report/http.h"
#include "agent/report/identity.h"
#include "agent/supervise/cgroup_io.h"
#include "agent/supervise/graves.h"
#include "agent/supervise/wanted_file.h"
#include "agent/volume/encryption_probe.h"
#include "api/agent/replicas.h"
#include "common/clock.h"
#include "common/fs.h"
#include "common/java_options.h"
#include "common/log.h"
#include "common/version.h"

/* The brokers of other nodes may be stopping as well, and hand over to controllers of this one. */
enum { PROCESSES_MAX = AGENT_PROCESSES_MAX, CONTROLLERS_STAY_MS = 200 };
/* How long a starting agent waits for klammd's access files before it launches processes with its own. */
enum { HOLD_MS = 5000, HOLD_CHECK_MS = 20 };

static struct process *find(struct agent *a, const char *id)
{
    for (unsigned i = 0; i < a->processes_n; i++)
        if (strcmp(process_id(a->processes[i]), id) == 0)
            return a->processes[i];
    return NULL;
}

static bool is_active(void *ctx, const char *id)
{
    struct agent *a = ctx;
    const struct process *p = find(a, id);
    struct seen_process s;
    bool active;

    if (!p)
        return tasks_contain(a->tasks, id);
    process_seen(p, &s);
    active = strcmp(s.state, "stopped") != 0 && strcmp(s.state, "gone") != 0;
    seen_done(&s);
    return active;
}

static void add(void *ctx, struct wanted_process *w)
{
    struct agent *a = ctx;
    struct why reason;

    graves_look(a->data_dir, w);
    if (a->processes_n == PROCESSES_MAX || a->stopping)
        log_event(LOG_ERROR, "process_refused", "id=%s reason=\"a node can run at most %d processes\"", w->id,
                  PROCESSES_MAX);
    else if (process_new(&a->process_options, w, &a->processes[a->processes_n], &reason))
        log_event(LOG_ERROR, "process_refused", "id=%s reason=\"%s\"", w->id, reason.text);
    else
        a->processes_n++;
    wanted_done(w);
}

/* What is gone, and klammd has seen it gone and no longer lists it, is forgotten. */
static void forget_gone(struct agent *a, const json_t *processes)
{
    for (unsigned i = 0; i < a->processes_n;) {
        bool listed = false;

        for (size_t j = 0; j < json_array_size(processes); j++) {
            const char *id = json_string_value(json_object_get(json_array_get(processes, j), "id"));

            listed |= id && strcmp(id, process_id(a->processes[i])) == 0;
        }
        if (listed || !process_is_gone(a->processes[i])) {
            i++;
            continue;
        }
        process_free(a->processes[i]);
        a->processes[i] = a->processes[--a->processes_n];
    }
}

static void forget(struct agent *a, struct process *p)
{
    for (unsigned i = 0; i < a->processes_n; i++)
        if (a->processes[i] == p)
            a->processes[i] = a->processes[--a->processes_n];
    process_free(p);
}

static void take_keys(void *ctx, const json_t *response)
{
    struct agent *a = ctx;

    for (unsigned i = 0; i < a->processes_n; i++)
        process_take_key(a->processes[i], json_object_get(response, "keys"));
    volume_keys_wipe(json_object_get(response, "keys"));
    for (unsigned i = 0; i < a->processes_n; i++)
        process_take_objects(a->processes[i], response);
    volume_keys_wipe(json_object_get(response, "objectKeys"));
}

static void on_wanted(void *ctx, const json_t *wanted)
{
    struct agent *a = ctx;
    const json_t *processes = json_object_get(wanted, "processes");
    struct wanted_process w;
    struct why reason;

    a->self.answered_ms = clock_wall_ms();
    firewall_want(a->firewall, json_object_get(wanted, "firewall"));
    for (size_t i = 0; i < json_array_size(processes) && !a->stopping; i++) {
        struct process *p;

        if (wanted_decode(json_array_get(processes, i), &w, &reason)) {
            log_event(LOG_ERROR, "wanted_refused", "reason=\"%s\"", reason.text);
            continue;
        }
        p = find(a, w.id);
        if (p && process_is_wanted_anew(p, &w)) {
            forget(a, p);
            p = NULL;
        }
        if (p)
            process_want(p, &w);
        else
            add(a, &w);
        wanted_done(&w);
    }
    if (!a->stopping)
        forget_gone(a, processes);
    for (unsigned i = 0; i < a->processes_n; i++)
        process_want_replicas(a->processes[i], json_object_get(wanted, "replicas"));
    take_keys(a, wanted);
    tasks_want(a->tasks, a->stopping ? NULL : wanted);
    jobs_want(&a->rebalances, a->stopping ? NULL : json_object_get(wanted, "rebalances"));
    topics_want(&a->topics, a->stopping ? NULL : json_object_get(wanted, "asks"));
    exams_want(&a->exams, a->stopping ? NULL : json_object_get(wanted, "asks"));
    admins_want(&a->admins, a->stopping ? NULL : json_object_get(wanted, "asks"));
    transfers_want(&a->transfers, a->stopping ? NULL : json_object_get(wanted, "asks"));
    safe_stop_take_answer(&a->safe_stop, wanted);
    /* klammd may have missed what was said to another life of it. */
    loop_defer(a->loop, &a->report);
}

static void on_unchanged(void *ctx)
{
    struct agent *a = ctx;

    a->self.answered_ms = clock_wall_ms();
    loop_defer(a->loop, &a->report);
}

static bool all_down(const struct agent *a, bool controllers)
{
    for (unsigned i = 0; i < a->processes_n; i++)
        if (process_is_controller(a->processes[i]) == controllers && !process_is_down(a->processes[i]))
            return false;
    return controllers || tasks_are_down(a->tasks);
}

/* Tasks stop together with the brokers. */
static void shut_down(struct agent *a, bool controllers)
{
    if (!controllers)
        tasks_shutdown(a->tasks);
    for (unsigned i = 0; i < a->processes_n; i++)
        if (process_is_controller(a->processes[i]) == controllers)
            process_shutdown(a->processes[i]);
}

static void check_stopped(struct agent *a);

static void stop_controllers(struct loop_timer *t)
{
    struct agent *a = container_of(t, struct agent, controllers_stay);

    a->controllers_stopping = true;
    shut_down(a, true);
    check_stopped(a);
}

/* Brokers first: they hand over to a controller that still listens. */
static void check_stopped(struct agent *a)
{
    if (!a->stopping || !all_down(a, false))
        return;
    if (all_down(a, true))
        loop_stop(a->loop);
    else if (!a->controllers_stopping && !a->controllers_stay.slot)
        loop_timer_in(a->loop, &a->controllers_stay, CONTROLLERS_STAY_MS);
}

static void on_changed(void *ctx)
{
    struct agent *a = ctx;

    loop_defer(a->loop, &a->report);
}

static const char *address(void *ctx, const char *id, uint16_t *ret_port,
                           const struct kf_security **ret_security)
{
    struct agent *a = ctx;
    const struct process *p = find(a, id);

    return p ? process_address(p, ret_port, ret_security) : NULL;
}

/* The same for one who may outlive the process. */
static const char *address_for_long(void *ctx, const char *id, uint16_t *ret_port,
                                    struct kf_security **ret_security)
{
    const struct kf_security *now;
    struct agent *a = ctx;
    const struct process *p = find(a, id);

    if (!p)
        return NULL;
    *ret_security = process_cluster_security(p, NULL);
    return process_address(p, ret_port, &now);
}

static err_t open_data(void *ctx, const char *id, int64_t revision, int *ret_dir, struct why *reterr)
{
    struct process *p = find(ctx, id);

    return p ? process_open_data(p, revision, ret_dir, reterr)
             : why(reterr, ERR_NOT_FOUND, "the controller is not on this node");
}

static struct kf_security *security(void *ctx, const char *cluster_id)
{
    const struct agent *a = ctx;
    struct kf_security *s = NULL;

    for (unsigned i = 0; i < a->processes_n && !s; i++)
        s = process_cluster_security(a->processes[i], cluster_id);
    return s;
}

static bool is_allocated(void *ctx, const char *text)
{
    const struct agent *a = ctx;

    for (unsigned i = 0; i < a->processes_n; i++)
        if (process_owns_address(a->processes[i], text))
            return true;
    return false;
}

static void on_address_checked(void *ctx, const char *text, bool is_superseded)
{
    struct agent *a = ctx;

    a->process_options.is_node_address_superseded = is_superseded;
    if (strcmp(a->join.facts.address, text) != 0) {
        (void)snprintf(a->join.facts.address, sizeof(a->join.facts.address), "%s", text);
        on_changed(a);
    }
    for (unsigned i = 0; i < a->processes_n; i++)
        process_follow_address(a->processes[i]);
}

static json_t *facts(struct agent *a)
{
    json_t *o = json_object();

    encryption_probe_again(&a->volumes);
    a->join.facts.encryption = a->volumes.encryption.node;
    (void)snprintf(a->join.facts.volumes, sizeof(a->join.facts.volumes), "%s",
                   volume_driver_name(a->volumes.driver));
    facts_encode(&a->join.facts, o);
    json_object_set_new(o, "isolation", isolation_report_encode(&a->process_options.isolation.node));
    json_object_set_new(o, "version", json_string(version_text()));
    return o;
}

static json_t *list_legacy(const struct agent *a)
{
    json_t *ids = json_array();

    for (unsigned i = 0; i < a->processes_n; i++) {
        struct seen_process s;

        process_seen(a->processes[i], &s);
        if (!s.confirms)
            json_array_append_new(ids, json_string(s.id));
        seen_done(&s);
    }
    return ids;
}

static bool needs_identities(const struct agent *a)
{
    for (unsigned i = 0; i < a->processes_n; i++)
        if (process_shares_identities(a->processes[i]))
            return true;
    return false;
}

static void check_hold(struct loop_timer *t)
{
    struct agent *a = container_of(t, struct agent, hold);

    if (!a->hold_until_ms)
        a->hold_until_ms = loop_now_ms(a->loop) + HOLD_MS;
    if (loop_now_ms(a->loop) < a->hold_until_ms && !link_is_failing(a->link)) {
        loop_timer_in(a->loop, t, HOLD_CHECK_MS);
        return;
    }
    for (unsigned i = 0; i < a->processes_n; i++)
        process_hold(a->processes[i], false);
    tasks_start(a->tasks);
}

/* Access may have been revoked while the agent was down, so klammd is asked before anything is launched. */
static err_t start_link(struct agent *a, struct link_options *o, struct why *reterr)
{
    for (unsigned i = 0; i < a->processes_n; i++)
        process_hold(a->processes[i], true);
    a->hold.fire = check_hold;
    loop_timer_in(a->loop, &a->hold, HOLD_CHECK_MS);
    a->process_options.node_address = a->join.facts.address;
    a->node_address = node_address_new(&(struct node_address_options){
        a->loop, a->data_dir, a->join.server, a->configured_address, is_allocated, on_address_checked, a });
    a->tasks = tasks_new(&(struct task_options){ &a->process_options, a->data_dir, a->installation });
    o->broker_program = a->process_options.broker_program;
    o->data_dir = a->data_dir;
    o->legacy = list_legacy(a);
    o->needs_identities = needs_identities(a);
    return link_start(o, &a->link, reterr);
}

static void send_report(struct loop_task *t)
{
    struct agent *a = container_of(t, struct agent, report);
    json_t *all = json_array(), *answers = topics_answers(&a->topics);
    size_t event_budget = REPLICA_EVENTS_PER_REPORT;

    exams_answer(&a->exams, answers);
    admins_answer(&a->admins, answers);
    transfers_answer(&a->transfers, answers);
    for (unsigned i = 0; i < a->processes_n; i++) {
        struct seen_process s;

        process_seen(a->processes[i], &s);
        json_array_append_new(all, seen_encode(&s));
        process_tell_place(a->processes[i], json_array_get(all, i));
        process_report_replicas(a->processes[i], json_array_get(all, i), &event_budget);
        seen_done(&s);
    }
    if (a->link)
        link_describe(a->link, list_legacy(a), needs_identities(a));
    if (a->link && !a->stopping) { /* a stop for now is no news: the next agent starts them again */
        json_t *report = json_pack("{s:o, s:o, s:o, s:O, s:o, s:o}", "processes", all, "node", facts(a),
                                   "rebalances", jobs_seen(&a->rebalances), "answers", answers, "firewall",
                                   firewall_report(a->firewall), "networks",
                                   interfaces_report(AGENT_NETWORKS_MAX));

        tasks_report(a->tasks, report);
        safe_stop_report(&a->safe_stop, report);
        link_report(a->link, report);
    } else {
        json_decref(all);
    }
    json_decref(answers);
    check_stopped(a);
}

static void stop_processes(void *ctx)
{
    struct agent *a = ctx;

    safe_stop_cancel(&a->safe_stop);
    if (!a->stopping) {
        a->stopping = true;
        shut_down(a, false);
    }
    check_stopped(a);
}

static bool ask_to_stop(struct agent *a)
{
    a->safe_stop.loop = a->loop;
    a->safe_stop.link = a->link;
    a->safe_stop.ended = stop_processes;
    a->safe_stop.ctx = a;
    on_changed(a); /* the next report has the request */
    return safe_stop_begin(&a->safe_stop);
}

static void on_signal(struct loop_watch *w, uint32_t events)
{
    struct agent *a = container_of(w, struct agent, signals);
    struct signalfd_siginfo info;

    (void)events;
    if (read(w->fd, &info, sizeof(info)) != sizeof(info))
        return;
    a->stop_brokers |= info.ssi_signo == SIGPWR;
    log_event(LOG_INFO, "agent_stopping", "signal=%u brokers=%s", info.ssi_signo,
              a->stop_brokers ? "stop" : "stay");
    if (!a->stop_brokers || a->stopping)
        loop_stop(a->loop);
    else if (info.ssi_signo == SIGINT || !ask_to_stop(a))
        stop_processes(a);
}

/* What ran here runs elsewhere, under the same ids. The volumes stay. */
static void on_removed(void *ctx, const char *message)
{
    struct agent *a = ctx;
    struct why reason;

    log_event(LOG_ERROR, "node_removed", "reason=\"%s\"", message);
    if (identity_removed(a->data_dir, message, &reason)) /* the next start will be told again */
        log_event(LOG_ERROR, "removal_not_kept", "reason=\"%s\"", reason.text);
    a->removed = true;
    stop_processes(a);
}

static err_t watch_signals(struct agent *a, struct why *reterr)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGPWR);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    a->signals = (struct loop_watch){ signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK), EPOLLIN, on_signal };
    return loop_watch(a->loop, &a->signals) ? why(reterr, ERR_IO, "signalfd: %s", strerror(errno)) : ERR_OK;
}

static unsigned count(void *ctx, bool controllers, const char *state)
{
    const struct agent *a = ctx;
    unsigned n = 0;

    for (unsigned i = 0; i < a->processes_n; i++) {
        struct seen_process s;

        process_seen(a->processes[i], &s);
        n += process_is_controller(a->processes[i]) == controllers && strcmp(s.state, state) == 0;
        seen_done(&s);
    }
    return n;
}

/* One agent per data directory: two would each believe the processes to be theirs. A record lock: a
 * child on its way from fork to exec does not hold it when the agent dies, as it would with flock. */
static err_t lock(const struct agent *a, struct why *reterr)
{
    struct flock whole = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
    OWNED_MEM char *path = mem_printf("%s/.lock", a->data_dir);
    err_t e = fs_mkdirs(fs_posix(), a->data_dir, 0700);
    int fd = e ? -1 : open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0)
        return why(reterr, ERR_IO, "%s: %s", path, strerror(errno));
    if (fcntl(fd, F_SETLK, &whole) < 0)
        return why(reterr, ERR_BUSY, "%s: another klamm-agent is using this data directory", path);
    return ERR_OK; /* held until the process ends */
}

/* A driver that was asked for and cannot be had ends the agent; auto takes what there is, and says why. */
static err_t choose_driver(struct agent *a, struct why *reterr)
{
    struct volumes *v = &a->volumes;
    struct why reason = { "" };

    if (a->driver_given) {
        err_t e = volume_probe(v, v->driver, &reason);

        if (e)
            return why(reterr, e, "volume driver %s: %.300s", volume_driver_name(v->driver), reason.text);
    } else {
        v->driver = volume_probe(v, VOLUME_LOOP, &reason) ? VOLUME_DIRECTORY : VOLUME_LOOP;
    }
    (void)snprintf(a->join.facts.volumes, sizeof(a->join.facts.volumes), "%s", volume_driver_name(v->driver));
    log_event(LOG_INFO, "volume_driver", "driver=%s chosen=%s reason=\"%s\"", volume_driver_name(v->driver),
              a->driver_given ? "asked" : "auto", reason.text);
    v->is_driver_auto = !a->driver_given;
    encryption_probe(v, &v->encryption);
    a->join.facts.encryption = v->encryption.node;
    log_event(LOG_INFO, "volume_encryption", "supported=%s reason=\"%s\"",
              v->encryption.node.supported == ENCRYPTED_YES ? "yes" : "no", v->encryption.node.reason);
    return ERR_OK;
}

static void find_limits(struct agent *a)
{
    struct node_facts *facts = &a->join.facts;

    cgroups_find(&a->cgroups);
    cgroup_io_probe(&a->cgroups, a->volumes.driver == VOLUME_DIRECTORY ? a->data_dir : NULL,
                    &facts->throughput);
    if (a->cgroups.version)
        (void)snprintf(facts->limits, sizeof(facts->limits), "cgroup version %d", a->cgroups.version);
    else
        (void)snprintf(facts->limits, sizeof(facts->limits), "none: %.180s", a->cgroups.reason.text);
    log_event(a->cgroups.version ? LOG_INFO : LOG_WARN, "limits", "of=\"CPU and memory\" by=\"%s\"",
              facts->limits);
}

static err_t start(struct agent *a, struct why *reterr)
{
    struct link_options link = { .server = a->join.server,
                                 .identity_dir = a->identity_dir,
                                 .name = a->join.name,
                                 .zone = a->join.zone,
                                 .installation = a->installation,
                                 .wanted = on_wanted,
                                 .unchanged = on_unchanged,
                                 .removed = on_removed,
                                 .keys = take_keys,
                                 .ctx = a };
    err_t e = lock(a, reterr);

    if (!e)
        e = identity_claim(a->data_dir, a->join.name, reterr);
    if (!e)
        e = identity_installation(a->data_dir, a->installation, reterr);
    if (!e)
        e = loop_new(&a->loop);
    a->process_options.loop = link.loop = a->loop;
    a->process_options.space_guard = space_guard_new(a->loop, a->data_dir, on_changed, a);
    a->rebalances = (struct jobs){ .loop = a->loop, .changed = on_changed, .security = security,
                                    .ctx = a };
    list_init(&a->rebalances.all);
    a->topics = (struct topics){ .loop = a->loop, .address = address, .changed = on_changed,
                                 .ctx = a };
    list_init(&a->topics.all);
    a->exams = (struct exams){ .loop = a->loop, .changed = on_changed, .ctx = a };
    a->exams.of = (struct examined){ a->join.name, a->data_dir, a->join.facts.limits, getpid(), "", NULL };
    list_init(&a->exams.all);
    a->admins = (struct admins){ .loop = a->loop, .address = address_for_long, .changed = on_changed,
                                 .ctx = a };
    list_init(&a->admins.all);
    a->transfers = (struct transfers){ .open = open_data, .ctx = a };
    a->self.data_dir = a->data_dir;
    a->self.count = count;
    a->self.ctx = a;
    if (!e)
        e = self_open(&a->self, a->loop, reterr);
    if (!e && volume_empty_trash(fs_posix(), a->data_dir, reterr)) /* a broker decided its content */
        log_event(LOG_ERROR, "trash_not_emptied", "reason=\"%s\"", reterr->text);
    if (!e)
        e = choose_driver(a, reterr);
    if (!e)
        find_limits(a);
    if (!e)
        e = isolation_open(&a->process_options.isolation, a->data_dir, a->process_options.broker_program,
                           reterr);
    if (!e)
        a->process_options.firewall = a->firewall = firewall_new(
            &(struct firewall_options){ a->loop, a->data_dir, a->join.name, is_active, on_changed, a });
    if (!e) /* with or without klammd: what was wanted is wanted */
        e = wanted_file_load_all(a->data_dir, add, a, reterr);
    if (!e)
        e = link_join(&a->join, reterr);
    if (!e)
        e = watch_signals(a, reterr);
    if (!e)
        e = start_link(a, &link, reterr);
    if (!e)
        a->collector = collector_start(a->loop, a->link, a->processes, &a->processes_n);
    if (!e)
        a->log_shipper = log_shipper_start(a->link, a->data_dir);
    return e;
}

/* Brokers get directories below it by log.dirs, which is a list with commas and has no way to write
 * one; a backslash or a control character reads as something else there. */
static bool is_plain(const char *path)
{
    for (; *path; path++)
        if (*path == ',' || *path == '\\' || (uint8_t)*path < ' ')
            return false;
    return true;
}

static struct node_facts measure(const struct agent *a)
{
    struct cgroups own;
    int64_t cpus, memory_bytes;

    cgroups_read(&own);
    cgroups_room(&own, &cpus, &memory_bytes);
    return facts_of_node(a->data_dir, &a->join.facts, cpus, memory_bytes);
}

static int release_cgroups(void)
{
    struct why reason;

    if (!cgroups_release(&reason))
        return 0;
    fprintf(stderr, "klamm-agent: %s\n", reason.text);
    return 1;
}

int main(int argc, char **argv)
{
    static struct agent a;
    struct why reason = { "" };
    err_t e;

    if (argc > 1 && strcmp(argv[1], "join") == 0)
        return join_command(argc - 1, argv + 1);
    if (argc > 1 && strcmp(argv[1], "rebalance") == 0)
        return rebalance_command(argc - 1, argv + 1);
    if (argc > 1 && strcmp(argv[1], "doctor") == 0)
        return doctor_command(argc - 1, argv + 1);
    if (argc == 2 && strcmp(argv[1], "release-cgroups") == 0)
        return release_cgroups();
    if (argc == 2 && strcmp(argv[1], "--help") == 0)
        return agent_print_usage(stdout);
    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return version_print("klamm-agent");
    if (!agent_parse_options(argc, argv, &a))
        return agent_print_usage(stderr);
    if (!is_plain(a.data_dir)) {
        fprintf(stderr,
                "klamm-agent: --data-dir: '%s' must have no comma, backslash or control character in its "
                "path, because the brokers' log.dirs setting cannot contain them\n",
                a.data_dir);
        return 1;
    }
    (void)log_format_from_environment();
    java_options_unset(); /* managed brokers must not inherit a JAAS file */
    signal(SIGPIPE, SIG_IGN);
    umask(077);
    curl_global_init(CURL_GLOBAL_DEFAULT);
    http_wipe_freed_json();
    a.identity_dir = mem_printf("%s/identity", a.data_dir);
    a.join.identity_dir = a.identity_dir;
    a.join.facts = measure(&a);
    a.volumes.fs = fs_posix();
    a.volumes.host = host_linux();
    a.volumes.data_dir = a.data_dir;
    a.process_options.volumes = &a.volumes;
    a.process_options.cgroups = &a.cgroups;
    a.process_options.changed = on_changed;
    a.process_options.ctx = &a;
    a.report.run = send_report;
    a.controllers_stay.fire = stop_controllers;
    e = start(&a, &reason);
    if (e) {
        fprintf(stderr, "klamm-agent: %s\n", reason.text[0] ? reason.text : err_text(e));
        return 1;
    }
    log_event(LOG_INFO, "agent_ready", "name=%s zone=%s server=%s", a.join.name, a.join.zone, a.join.server);
    e = loop_run(a.loop);
    node_address_free(a.node_address);
    collector_stop(a.collector);
    log_shipper_stop(a.log_shipper);
    link_stop(a.link);
    firewall_free(a.firewall, a.stopping && all_down(&a, false) && all_down(&a, true));
    tasks_free(a.tasks);
    self_close(&a.self);
    log_event(LOG_INFO, "agent_stopped", "processes=%u", a.processes_n);
    return e || a.removed ? 1 : 0;
}

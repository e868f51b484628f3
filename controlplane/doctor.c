#include "controlplane/doctor.h"

#include <curl/curl.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "api/doctor/disk.h"
#include "api/doctor/finding.h"
#include "api/doctor/port.h"
#include "api/doctor/program.h"
#include "api/rest/client.h"
#include "common/clock.h"
#include "common/fs.h"
#include "controlplane/config/config.h"
#include "controlplane/config/edit.h"
#include "controlplane/ha/control.h"

#define SERVICE_CONFIG "/etc/klamm/klammd.yaml"

static const char subject[] = "klammd";

enum { ANSWER_MS = 2000 };

/* Who runs holds the lock of the data directory. */
static bool runs(const struct config *c, json_t *findings)
{
    OWNED_MEM char *path = mem_printf("%s/.lock", c->data_dir);
    int fd = open(path, O_RDONLY | O_CLOEXEC), error = errno;
    bool ret = fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) && errno == EWOULDBLOCK;

    if (fd >= 0)
        close(fd);
    else if (error == EACCES)
        finding_add(findings, FINDING_UNKNOWN, "klammd", subject,
                    "klammd's data directory %s is not readable by this user\n"
                    "Run the check as root: `sudo klamm doctor --host`.",
                    c->data_dir);
    return ret;
}

static void look_at_port(const struct address *a, const char *key, json_t *findings)
{
    OWNED_MEM char *owner = NULL;
    pid_t pid;

    if (!a->port || !port_is_taken(a->host, a->port))
        return;
    owner = port_owner(a->host, a->port, &pid);
    finding_add(findings, FINDING_ERROR, "port", subject,
                "klammd cannot start: %s is already using %s:%d\n"
                "Stop that process, or change `%s` in klammd.yaml.",
                owner, a->host, a->port, key);
}

static void look_at_ports(const struct config *c, json_t *findings)
{
    look_at_port(&c->rest, "rest.listen", findings);
    look_at_port(&c->rest_http, "rest.loopback_http", findings);
    look_at_port(&c->agents, "agents.listen", findings);
}

static bool check_address(const struct address *a, const char *key, json_t *findings)
{
    struct address any_port = *a;
    struct why reason;

    any_port.port = 0;
    if (!config_check_listener(&any_port, &reason) || !strstr(reason.text, strerror(EADDRNOTAVAIL)))
        return true;
    finding_add(findings, FINDING_ERROR, "port", subject,
                "this machine does not have the address %s, which `%s` names\n"
                "Give the machine that address again, or change klammd.yaml and restart klammd.",
                a->host, key);
    return false;
}

/* As a tool on this machine would ask it. */
static void look_at_answer(const struct config *c, json_t *findings)
{
    const char *host = strcmp(c->rest.host, "0.0.0.0") == 0 ? "127.0.0.1" : c->rest.host;
    OWNED_MEM char *endpoint = mem_printf("https://%s:%u", host, c->rest.port);
    OWNED_MEM char *ca = mem_printf("%s/pki/ca.crt", c->data_dir);
    const struct credentials nobody = { .access_key = c->keys[0].id, .secret = c->keys[0].secret };
    const struct rest_client_config config = { endpoint, c->region, ca, &nobody, ANSWER_MS };
    OWNED(rest_client) client = NULL;
    struct rest_refusal refusal;
    struct why reason;

    if (rest_client_new(&config, &client, &reason))
        return;
    if (rest_client_call(client, "GET", "/health", NULL, NULL, &refusal))
        finding_add(
            findings, FINDING_ERROR, "klammd", subject,
            "klammd is running but not responding: %s\n"
            "Restart it with `systemctl restart klammd`. The restart does not affect brokers.",
            refusal.why.text);
}

/* klammd responds to /health without etcd too. */
static void check_etcd(const struct config *c, json_t *findings)
{
    OWNED(etcd) etcd = c->etcd.endpoints_n ? etcd_new(&c->etcd) : NULL;
    struct control control;
    struct why reason;

    if (etcd && control_read(etcd, clock_mono_ms() + ANSWER_MS, &control, &reason))
        finding_add(findings, FINDING_ERROR, "etcd", subject,
                    "klammd cannot read from etcd: %s\n"
                    "Run `klammd etcd status`, and `journalctl -u etcd` on etcd's machines.",
                    reason.text);
}

static void say_stopped(json_t *findings)
{
    OWNED_MEM char *words = program_last_words("klammd.service");

    finding_add(findings, FINDING_ERROR, "klammd", subject,
                "klammd is not running, so it cannot change clusters, replace failed nodes or unlock "
                "encrypted volumes%s\n"
                "Start it with `systemctl start klammd`. For its log, run `journalctl -u klammd`.",
                words);
}

static void look(const char *path, json_t *findings)
{
    OWNED(config) c = NULL;
    struct why reason;
    struct disk disk = { subject, NULL, "clusters cannot be changed" };

    if (config_load(path, &c, &reason)) {
        finding_add(findings, FINDING_ERROR, "config", subject,
                    "klammd's configuration is invalid: %s\n"
                    "Correct that setting. klammd.yaml(5) describes all settings.",
                    reason.text);
        return;
    }
    if (!check_address(&c->rest, "rest.listen", findings) ||
        !check_address(&c->agents, "agents.listen", findings))
        return;
    if (runs(c, findings)) {
        look_at_answer(c, findings);
        check_etcd(c, findings);
    } else {
        say_stopped(findings);
        look_at_ports(c, findings);
    }
    disk.directory = c->data_dir;
    if (fs_exists(c->data_dir))
        disk_look(&disk, findings);
}

int doctor_command(int argc, char **argv)
{
    const char *path = argc == 3 ? argv[2] : SERVICE_CONFIG;
    json_t *findings = json_array(), *o;
    bool there = argc == 3 || fs_exists(path);

    if (argc != 1 && (argc != 3 || strcmp(argv[1], "--config") != 0))
        return 2;
    (void)signal(SIGPIPE, SIG_IGN);
    (void)curl_global_init(CURL_GLOBAL_DEFAULT);
    if (there)
        look(path, findings);
    o = json_pack("{s:s?, s:o}", "config", there ? path : NULL, "findings", findings);
    json_dumpf(o, stdout, JSON_COMPACT);
    putchar('\n');
    json_decref(o);
    return 0;
}

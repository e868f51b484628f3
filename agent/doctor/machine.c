#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <linux/capability.h>

#include "agent/doctor/parts.h"
#include "agent/network/interfaces.h"
#include "agent/report/pki.h"
#include "agent/supervise/wanted_file.h"
#include "api/doctor/finding.h"
#include "common/cidr.h"
#include "common/clock.h"
#include "common/fs.h"
#include "common/mem.h"

enum { FILES_MIN = 10000, PROC_BYTES_MAX = 1 << 20, SCARCE_PERCENT = 5 };

/* The text behind `key` in a file of the kernel's, "" without one; in `text`. */
static const char *value_of(const char *path, const char *key, struct buf *text)
{
    const char *at;

    buf_clear(text);
    if (fs_read_proc(path, PROC_BYTES_MAX, text))
        return "";
    at = strstr(buf_text(text), key);
    return at ? at + strlen(key) : "";
}

/* --- limits and memory --- */

static void look_at_files(struct look *l)
{
    OWNED_MEM char *path = mem_printf("/proc/%d/limits", l->of.agent);
    OWNED_BUF text = { 0 };
    long long soft, hard;

    if (l->of.agent &&
        sscanf(value_of(path, "Max open files", &text), "%lld %lld", &soft, &hard) == 2 &&
        hard < FILES_MIN)
        finding_add(l->findings, FINDING_WARNING, "limits", l->subject,
                    "the node's brokers are limited to %lld open files each, too few for large numbers of "
                    "partitions and clients\n"
                    "Raise the limit with `LimitNOFILE=1048576` in the agent's systemd unit (or `ulimit "
                    "-n`), then restart the agent.",
                    hard);
}

static void look_at_memory(struct look *l)
{
    OWNED_BUF text = { 0 };
    long long all = strtoll(value_of("/proc/meminfo", "MemTotal:", &text), NULL, 10);
    long long left = strtoll(value_of("/proc/meminfo", "MemAvailable:", &text), NULL, 10);

    if (all > 0 && left * 100 / all < SCARCE_PERCENT)
        finding_add(l->findings, FINDING_WARNING, "memory", l->subject,
                    "only %lld of %lld MiB of memory is available\n"
                    "Find the largest processes with `ps --sort=-rss aux | head`, or move brokers to other "
                    "nodes.",
                    left / 1024, all / 1024);
}

struct counted {
    unsigned brokers;
    bool addressed; /* a process has an address that the agent has to add */
};

static void count(void *ctx, struct wanted_process *w)
{
    struct counted *c = ctx;

    c->brokers += !w->gone && strcmp(w->kind, "broker") == 0;
    /* With `host`, the process listens on its node's own address. */
    c->addressed |= !w->gone && !w->host && strncmp(w->address, "127.", 4) != 0;
    wanted_done(w);
}

/* Limits protect brokers from each other. */
static void look_at_limits(struct look *l, const struct counted *c)
{
    if (strncmp(l->of.limits, "none", 4) == 0 && c->brokers > 1)
        finding_add(l->findings, FINDING_WARNING, "limits", l->subject,
                    "the node's %u brokers run without CPU and memory limits (%s)\n"
                    "Run the agent as root, with `Delegate=yes` in its systemd unit. On Kubernetes, size "
                    "each pod for one broker.",
                    c->brokers, l->of.limits);
}

/* --- addresses --- */

static void look_at_capabilities(struct look *l)
{
    static const uint64_t needed = 1ull << CAP_NET_ADMIN | 1ull << CAP_NET_RAW;
    OWNED_MEM char *path = mem_printf("/proc/%d/status", l->of.agent);
    OWNED_BUF text = { 0 };
    const char *has = value_of(path, "CapEff:", &text);

    if (l->of.agent && *has && (strtoull(has, NULL, 16) & needed) != needed)
        finding_add(l->findings, FINDING_ERROR, "capabilities", l->subject,
                    "the node's agent cannot assign IP addresses to brokers because it lacks CAP_NET_ADMIN "
                    "or CAP_NET_RAW\n"
                    "Run the agent as root, or with `AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW` in its "
                    "systemd unit.");
}

static void look_at_subnets(struct look *l, const json_t *subnets)
{
    struct ifaddrs *all = NULL;
    OWNED_BUF has = { 0 }, want = { 0 };
    bool found = false;

    if (!json_array_size(subnets) || getifaddrs(&all))
        return;
    for (size_t i = 0; i < json_array_size(subnets); i++) {
        const char *text = json_string_value(json_array_get(subnets, i));
        struct cidr c;

        if (!text || !cidr_parse(str_of(text), &c))
            continue;
        buf_printf(&want, "%s%s", want.n ? ", " : "", text);
        found |= interfaces_choose(all, (struct in_addr){ htonl(c.network + 1) }) != NULL;
    }
    interfaces_list(all, &has);
    freeifaddrs(all);
    if (!found)
        finding_add(l->findings, FINDING_ERROR, "subnet", l->subject,
                    "the node has no address in the subnet of its zone (%s), only %s, so its brokers would "
                    "be unreachable\n"
                    "Add an address in that subnet to a network interface, or set `vpc.subnets` in "
                    "klammd.yaml to the node's network.",
                    buf_text(&want), has.n ? buf_text(&has) : "loopback");
}

/* --- the agent's certificate --- */

/* It is renewed after two thirds of its life; half of the rest is over. */
static void look_at_certificate(struct look *l)
{
    OWNED_MEM char *identity = mem_printf("%s/identity", l->of.data_dir);
    int64_t now_s = clock_wall_ms() / 1000;
    struct pki_validity v;
    struct why reason;

    if (pki_validity(identity, &v, &reason))
        return;
    if (now_s >= v.not_after_s) {
        OWNED_MEM char *span = finding_span((now_s - v.not_after_s) * 1000);

        finding_add(l->findings, FINDING_ERROR, "certificate", l->subject,
                    "the agent's certificate expired %s ago, so klammd rejects the agent\n"
                    "Join the node again under the same name: run `klamm node token`, then `klamm-agent join "
                    "TOKEN --zone ZONE` on the node.",
                    span);
    } else if (now_s > v.not_after_s - (v.not_after_s - v.not_before_s) / 6) {
        OWNED_MEM char *span = finding_span((v.not_after_s - now_s) * 1000);

        finding_add(l->findings, FINDING_WARNING, "certificate", l->subject,
                    "the agent's certificate expires in %s and has not been renewed\n"
                    "To see why, run `journalctl -u klamm-agent | grep renewal` on the node.",
                    span);
    }
}

void look_at_machine(struct look *l)
{
    const json_t *subnets = json_object_get(l->of.exam, "subnets");
    struct counted c = { 0 };
    struct why reason;

    (void)wanted_file_load_all(l->of.data_dir, count, &c, &reason);
    look_at_files(l);
    look_at_memory(l);
    look_at_limits(l, &c);
    if (json_array_size(subnets) || c.addressed)
        look_at_capabilities(l);
    look_at_subnets(l, subnets);
    look_at_certificate(l);
}

#include "controlplane/fleet/network/records.h"

#include <arpa/inet.h>
#include <errno.h>

#include "common/fs.h"
#include "common/log.h"
#include "common/map.h"
#include "common/net.h"
#include "controlplane/fleet/network/listeners.h"

enum { TTL_S = 10 };

/* `put` makes a line of a broker's name and its seat. */
static void put_cluster(const struct cluster *c, const char *domain,
                        void (*put)(struct buf *, const char *, const struct seat *), struct buf *ret)
{
    list_each (at, &c->processes) {
        const struct process *p = list_item(at, struct process, node);
        OWNED_BUF name = { 0 };
        struct seat t;

        if (p->kind != PROCESS_BROKER || p->wanted == WANTED_GONE || !seats_find(c->store, p, &t))
            continue;
        listeners_host(p, &t, domain, &name);
        put(ret, buf_text(&name), &t);
    }
}

static void put_all(struct store *s, const char *domain,
                    void (*put)(struct buf *, const char *, const struct seat *), struct buf *ret)
{
    list_each (node, store_clusters(s))
        put_cluster(list_item(node, struct cluster, node), domain, put, ret);
}

/* A file of hosts has addresses alone. */
static void put_host(struct buf *ret, const char *name, const struct seat *t)
{
    buf_printf(ret, "%s %s\n", net_family(t->advertised) ? t->advertised : t->host, name);
}

static void put_record(struct buf *ret, const char *name, const struct seat *t)
{
    int family = net_family(t->advertised);

    buf_printf(ret, "%s. IN %s %s%s\n", name,
               family == AF_INET ? "A" : family == AF_INET6 ? "AAAA" : "CNAME", t->advertised,
               family ? "" : ".");
}

/* The name server is whoever reads the file: a zone must name one. One of another zone needs no address. */
static void put_head(struct buf *ret, const char *domain, uint32_t serial)
{
    buf_printf(ret,
               "$ORIGIN %s.\n$TTL %d\n"
               "@ IN SOA localhost. hostmaster.%s. %u 3600 600 86400 %d\n@ IN NS localhost.\n",
               domain, TTL_S, domain, serial, TTL_S);
}

/* For other users as well: a resolver is one. */
static err_t replace(const char *dir, const char *name, struct buf *text, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/%s", dir, name);
    err_t e = fs_put(path, buf_slice(text), 0644);

    return e ? why(reterr, e, "%s: %s", path, err_text(e)) : ERR_OK;
}

static err_t write_both(const struct records *r, struct store *s, const struct config *config,
                        struct buf *hosts, struct why *reterr)
{
    OWNED_BUF zone = { 0 };
    bool there = fs_exists(config->names_dir);
    err_t e = there ? ERR_OK : fs_mkdirs(fs_posix(), config->names_dir, 0755);

    if (!e && !there && chmod(config->names_dir, 0755) < 0) /* whatever the umask */
        e = err_from_errno(errno);
    if (e)
        return why(reterr, e, "%s: %s", config->names_dir, err_text(e));
    put_head(&zone, config->domain, r->serial);
    put_all(s, config->domain, put_record, &zone);
    e = replace(config->names_dir, "zone", &zone, reterr);
    return e ? e : replace(config->names_dir, "hosts", hosts, reterr);
}

static void write_changed(struct records *r, struct store *s, const struct config *config, uint32_t now_s)
{
    struct buf hosts = { 0 };
    struct why reason = { "" };
    err_t e;

    put_all(s, config->domain, put_host, &hosts);
    if (r->serial && slice_eq(buf_slice(&hosts), buf_slice(&r->hosts))) {
        buf_done(&hosts);
        return;
    }
    r->serial = now_s > r->serial ? now_s : r->serial + 1;
    e = write_both(r, s, config, &hosts, &reason);
    if (e && !r->failed)
        log_event(LOG_ERROR, "names_not_written", "reason=\"%s\"", reason.text);
    r->failed = e != ERR_OK;
    buf_done(&r->hosts);
    r->hosts = hosts;
}

bool records_have_changed(const struct config *config, struct cluster *c)
{
    uint64_t before = c->records_hash;
    OWNED_BUF lines = { 0 };

    if (!config->domain)
        return false;
    put_cluster(c, config->domain, put_host, &lines);
    c->records_hash = map_hash(0, buf_text(&lines), lines.n);
    return c->records_hash != before;
}

void records_look(struct records *r, struct store *s, const struct config *config, int64_t now_s)
{
    if (!config->domain)
        return;
    if (r->failed)
        r->serial = 0;
    write_changed(r, s, config, (uint32_t)now_s);
}

void records_done(struct records *r)
{
    buf_done(&r->hosts);
}

#include "api/agent/messages.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "api/agent/fields.h"
#include "api/agent/objects.h"
#include "common/json.h"
#include "common/mem.h"
#include "common/net.h"

enum { TEXT_MAX = 1024, FILE_NAME_MAX = 64 };

static const char *const levels[] = { "DEFAULT", "PER_BROKER", "PER_TOPIC_PER_BROKER",
                                      "PER_TOPIC_PER_PARTITION" };

static json_t *monitoring_encode(const struct wanted_monitoring *m)
{
    json_t *o = json_pack("{s:b, s:b, s:s}", "jmx", m->jmx, "node", m->node, "level",
                          m->level ? m->level : levels[0]);

    if (m->jmx_port)
        json_object_set_new(o, "jmxPort", json_integer(m->jmx_port));
    if (m->node_port)
        json_object_set_new(o, "nodePort", json_integer(m->node_port));
    return o;
}

/* klammd before it knew of monitoring sends none. */
static err_t monitoring_decode(const json_t *o, struct wanted_monitoring *ret, struct why *reterr)
{
    const char *level = json_string_value(json_object_get(o, "level"));

    ret->jmx = json_is_true(json_object_get(o, "jmx"));
    ret->node = json_is_true(json_object_get(o, "node"));
    ret->jmx_port = (uint16_t)json_integer_value(json_object_get(o, "jmxPort"));
    ret->node_port = (uint16_t)json_integer_value(json_object_get(o, "nodePort"));
    for (size_t i = 0; level && i < ARRAY_LEN(levels); i++)
        if (strcmp(level, levels[i]) == 0)
            ret->level = levels[i];
    return level && !ret->level ? why(reterr, ERR_INVALID,
                                      "monitoring.level: '%.64s' is not a valid monitoring level", level)
                                : ERR_OK;
}

json_t *wanted_encode(const struct wanted_process *w)
{
    json_t *o = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:i, s:i, s:I, s:I, s:I, s:I, s:I, s:b, "
                     "s:b, s:o, s:O*, s:s*}",
                     "id", w->id,
                     "clusterId", w->cluster_id, "clusterName", w->cluster_name, "kind", w->kind,
                     "zone", w->zone, "address", w->address, "voters", w->voters, "nodeId",
                     w->node_id, "port", w->port, "revision", (json_int_t)w->revision,
                     "restart", (json_int_t)w->restart, "volumeBytes", (json_int_t)w->volume_bytes,
                     "cpus", (json_int_t)w->cpus, "memoryBytes", (json_int_t)w->memory_bytes,
                     "gone", w->gone, "stopped", w->stopped, "monitoring",
                     monitoring_encode(&w->monitoring), "properties", w->properties, "release",
                     w->release);

    wanted_encryption_encode(&w->encryption, o);
    if (w->throughput_mib)
        json_object_set_new(o, "throughputMiB", json_integer(w->throughput_mib));
    if (w->host)
        json_object_set_new(o, "host", json_string(w->host));
    if (w->files_revision) {
        json_object_set(o, "files", w->files);
        json_object_set_new(o, "filesRevision", json_integer(w->files_revision));
    }
    if (w->objects)
        json_object_set(o, "objectStore", w->objects);
    if (w->shares_identities)
        json_object_set_new(o, "sharesIdentities", json_true());
    return o;
}

json_t *seen_encode(const struct seen_process *s)
{
    OWNED_MEM char *reason = s->reason ? mem_strdup(s->reason) : NULL;
    json_t *text = reason ? json_string(reason) : NULL, *o;

    /* The last line of a process's log may be any bytes: a report is not lost for that. */
    for (char *p = reason; p && !text && *p; p++)
        if (*p & 0x80)
            *p = '?';
    if (reason && !text)
        text = json_string(reason);
    o = json_pack("{s:s, s:s, s:o*, s:I}", "id", s->id, "state", s->state, "reason", text, "revision",
                  (json_int_t)s->revision);
    seen_encryption_encode(&s->encryption, o);
    throughput_encode(&s->throughput, o);
    if (s->total_bytes) {
        json_object_set_new(o, "usedBytes", json_integer(s->used_bytes));
        json_object_set_new(o, "totalBytes", json_integer(s->total_bytes));
        json_object_set_new(o, "replicas", json_integer(s->replicas));
    }
    if (s->files_revision)
        json_object_set_new(o, "filesRevision", json_integer(s->files_revision));
    if (s->applied_revision)
        json_object_set_new(o, "appliedRevision", json_integer(s->applied_revision));
    if (s->confirms)
        json_object_set_new(o, "confirms", json_true());
    if (s->ahead)
        json_object_set_new(o, "ahead", json_true());
    if (s->figures.at_ms)
        json_object_set_new(o, "figures", figures_encode(&s->figures));
    if (s->going)
        json_object_set_new(o, "going", json_true());
    return o;
}

/* May stand in a line of a properties file: no control character, and no backslash, which at the
 * end would swallow the next line. */
static bool is_line(const char *text)
{
    for (; *text; text++)
        if ((unsigned char)*text < ' ' || *text == 0x7f || *text == '\\')
            return false;
    return true;
}

/* Copied. */
static err_t get_text(const json_t *o, const char *key, char **ret, struct why *reterr)
{
    const char *text = json_string_value(json_object_get(o, key));

    if (!text || !*text || strlen(text) > TEXT_MAX || !is_line(text))
        return why(reterr, ERR_INVALID, "%s: must be a single line of 1 to %d characters, without '\\'",
                   key, TEXT_MAX);
    *ret = mem_strdup(text);
    return ERR_OK;
}

err_t facts_parse_ports(const char *text, struct node_facts *ret, struct why *reterr)
{
    char rest;

    if (sscanf(text, "%5d-%5d%c", &ret->ports_first, &ret->ports_last, &rest) == 2 &&
        ret->ports_first >= 1024 && ret->ports_last <= UINT16_MAX &&
        ret->ports_last - ret->ports_first + 1 >= AGENT_PROCESS_PORTS)
        return ERR_OK;
    return why(reterr, ERR_INVALID, "ports: must be a range FIRST-LAST of at least %d ports from 1024 to %d",
               AGENT_PROCESS_PORTS, UINT16_MAX);
}

void facts_encode(const struct node_facts *f, json_t *o)
{
    json_object_set_new(o, "cpus", json_integer(f->cpus));
    json_object_set_new(o, "memory_bytes", json_integer(f->memory_bytes));
    json_object_set_new(o, "disk_bytes", json_integer(f->disk_bytes));
    node_encryption_encode(&f->encryption, o);
    throughput_encode(&f->throughput, o);
    if (f->limits[0])
        json_object_set_new(o, "limits", json_string(f->limits));
    if (f->volumes[0])
        json_object_set_new(o, "volumes", json_string(f->volumes));
    if (f->address[0])
        json_object_set_new(o, "address", json_string(f->address));
    if (f->advertised[0])
        json_object_set_new(o, "advertised", json_string(f->advertised));
    if (f->ports_first)
        json_object_set_new(o, "ports", json_sprintf("%d-%d", f->ports_first, f->ports_last));
}

static err_t get_fact(const json_t *o, const char *key, char ret[AGENT_FACT_MAX], struct why *reterr)
{
    const json_t *value = json_object_get(o, key);
    const char *text = json_string_value(value);

    ret[0] = '\0';
    if (!value)
        return ERR_OK;
    if (!text || strlen(text) >= AGENT_FACT_MAX || !is_line(text))
        return why(reterr, ERR_INVALID, "%s: must be a single line of fewer than %d characters", key,
                   AGENT_FACT_MAX);
    memcpy(ret, text, strlen(text) + 1);
    return ERR_OK;
}

static const char host_name[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.";

err_t facts_decode(const json_t *o, struct node_facts *ret, struct why *reterr)
{
    err_t e;

    memset(ret, 0, sizeof(*ret));
    ret->throughput = throughput_decode(o);
    e = field_number(o, "cpus", 0, AGENT_CPUS_MAX, &ret->cpus, reterr);
    if (!e)
        e = field_number(o, "memory_bytes", 0, AGENT_BYTES_MAX, &ret->memory_bytes, reterr);
    if (!e)
        e = field_number(o, "disk_bytes", 0, AGENT_BYTES_MAX, &ret->disk_bytes, reterr);
    if (!e)
        e = node_encryption_decode(o, &ret->encryption, reterr);
    if (!e)
        e = get_fact(o, "limits", ret->limits, reterr);
    if (!e)
        e = get_fact(o, "volumes", ret->volumes, reterr);
    if (!e)
        e = get_fact(o, "address", ret->address, reterr);
    if (!e && ret->address[0] && !net_family(ret->address))
        e = why(reterr, ERR_INVALID, "address: '%s' must be an IP address", ret->address);
    if (!e)
        e = get_fact(o, "advertised", ret->advertised, reterr);
    if (!e && !net_family(ret->advertised) && ret->advertised[strspn(ret->advertised, host_name)])
        e = why(reterr, ERR_INVALID, "advertised: '%s' must be a host name or an IP address",
                ret->advertised);
    if (!e && json_object_get(o, "ports"))
        e = facts_parse_ports(json_get_text_or_empty(o, "ports"), ret, reterr);
    return e;
}

/* "<letters, digits, dash>/<the same>": it becomes a path. */
static err_t check_id(const char *id, struct why *reterr)
{
    static const char part[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-";
    size_t n = strspn(id, part);

    if (!n || id[n] != '/' || !strspn(id + n + 1, part) || id[n + 1 + strspn(id + n + 1, part)])
        return why(reterr, ERR_INVALID,
                   "id: '%s' must have the form NAME/NAME, using only letters, digits and '-'", id);
    return ERR_OK;
}

/* Names become names of files. */
static err_t check_files(const json_t *files, struct why *reterr)
{
    const char *name;
    json_t *text;

    if (files && !json_is_object(files))
        return why(reterr, ERR_INVALID, "files: must be an object with string values");
    json_object_foreach ((json_t *)(uintptr_t)files, name, text) {
        size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-.");

        if (!n || n > FILE_NAME_MAX || name[n] || name[0] == '.' || !json_is_string(text))
            return why(reterr, ERR_INVALID,
                       "files.%.64s: the value must be a string, and the name at most %d characters from "
                       "a-z, 0-9, '-' and '.'", name,
                       FILE_NAME_MAX);
    }
    return ERR_OK;
}

static err_t check_wanted(const struct wanted_process *w, struct why *reterr)
{
    struct in_addr a;
    const char *key;
    json_t *value;

    if (w->release && strspn(w->release, "0123456789.") != strlen(w->release))
        return why(reterr, ERR_INVALID, "release: '%s' must contain only digits and dots", w->release);
    if (strcmp(w->kind, "broker") != 0 && strcmp(w->kind, "controller") != 0)
        return why(reterr, ERR_INVALID, "kind: '%s' must be broker or controller", w->kind);
    if (w->host && !net_family(w->host))
        return why(reterr, ERR_INVALID, "host: '%s' must be an IP address", w->host);
    if (inet_pton(AF_INET, w->address, &a) != 1)
        return why(reterr, ERR_INVALID, "address: '%s' must be an IPv4 address", w->address);
    if (w->properties && !json_is_object(w->properties))
        return why(reterr, ERR_INVALID, "properties: must be an object with string values");
    json_object_foreach(w->properties, key, value) {
        if (!json_is_string(value) || !is_line(json_string_value(value)) || !is_line(key) || !*key ||
            strpbrk(key, "=: #!"))
            return why(reterr, ERR_INVALID, "properties.%s: must be a single-line string", key);
    }
    return check_files(w->files, reterr) ? ERR_INVALID : check_id(w->id, reterr);
}

err_t wanted_decode(const json_t *o, struct wanted_process *ret, struct why *reterr)
{
    struct {
        const char *key;
        char **to;
    } texts[] = { { "id", &ret->id },           { "clusterId", &ret->cluster_id },
                  { "kind", &ret->kind },       { "clusterName", &ret->cluster_name },
                  { "zone", &ret->zone },       { "address", &ret->address },
                  { "voters", &ret->voters } };
    int64_t node_id = 0, port = 0;
    err_t e = ERR_OK;

    memset(ret, 0, sizeof(*ret));
    for (size_t i = 0; !e && i < ARRAY_LEN(texts); i++)
        e = get_text(o, texts[i].key, texts[i].to, reterr);
    if (!e)
        e = field_number(o, "nodeId", 0, INT32_MAX, &node_id, reterr);
    if (!e)
        e = field_number(o, "port", 1, 65535, &port, reterr);
    if (!e)
        e = field_number(o, "revision", 1, INT64_MAX, &ret->revision, reterr);
    if (!e && json_object_get(o, "release"))
        e = get_text(o, "release", &ret->release, reterr);
    if (!e && json_object_get(o, "host"))
        e = get_text(o, "host", &ret->host, reterr);
    if (!e && json_object_get(o, "restart")) /* klammd before it knew of restarts sends none */
        e = field_number(o, "restart", 0, INT64_MAX, &ret->restart, reterr);
    if (!e && json_object_get(o, "volumeBytes"))
        e = field_number(o, "volumeBytes", 0, AGENT_BYTES_MAX, &ret->volume_bytes, reterr);
    if (!e)
        e = monitoring_decode(json_object_get(o, "monitoring"), &ret->monitoring, reterr);
    if (!e)
        e = wanted_encryption_decode(o, &ret->encryption, reterr);
    if (!e && json_object_get(o, "cpus"))
        e = field_number(o, "cpus", 0, AGENT_CPUS_MAX, &ret->cpus, reterr);
    if (!e && json_object_get(o, "throughputMiB"))
        e = field_number(o, "throughputMiB", 0, THROUGHPUT_MIB_MAX, &ret->throughput_mib, reterr);
    if (!e && json_object_get(o, "memoryBytes"))
        e = field_number(o, "memoryBytes", 0, AGENT_BYTES_MAX, &ret->memory_bytes, reterr);
    if (!e && json_object_get(o, "filesRevision"))
        e = field_number(o, "filesRevision", 1, INT64_MAX, &ret->files_revision, reterr);
    ret->node_id = (int32_t)node_id;
    ret->port = (uint16_t)port;
    ret->gone = json_is_true(json_object_get(o, "gone"));
    ret->stopped = json_is_true(json_object_get(o, "stopped"));
    ret->shares_identities = json_is_true(json_object_get(o, "sharesIdentities"));
    ret->properties = json_incref(json_object_get(o, "properties"));
    ret->files = json_incref(json_object_get(o, "files"));
    ret->objects = json_incref(json_object_get(o, "objectStore"));
    if (!e)
        e = wanted_objects_check(ret->objects, reterr);
    if (!e)
        e = check_wanted(ret, reterr);
    if (e)
        wanted_done(ret);
    return e;
}

/* The length of `text`, at most `max`, and not within a character of UTF-8. */
static size_t cut(const char *text, size_t max)
{
    size_t n = strnlen(text, max);

    while (n && (text[n] & 0xc0) == 0x80)
        n--;
    return n;
}

/* Of its volume, when it is told, and what it holds. More may be used than there is room: a limit that came
 * later. */
static err_t get_usage(const json_t *o, struct seen_process *ret, struct why *reterr)
{
    err_t e;

    if (!json_object_get(o, "totalBytes"))
        return ERR_OK;
    e = field_number(o, "totalBytes", 1, AGENT_BYTES_MAX, &ret->total_bytes, reterr);
    if (!e)
        e = field_number(o, "usedBytes", 0, AGENT_BYTES_MAX, &ret->used_bytes, reterr);
    if (!e && json_object_get(o, "replicas")) /* an agent before it counted them sends none */
        e = field_number(o, "replicas", 0, AGENT_REPLICAS_MAX, &ret->replicas, reterr);
    return e;
}

err_t seen_decode(const json_t *o, struct seen_process *ret, struct why *reterr)
{
    static const char *const states[] = { "starting", "running", "stopped", "failed", "gone" };
    const char *reason = json_string_value(json_object_get(o, "reason"));
    bool known = false;
    err_t e;

    memset(ret, 0, sizeof(*ret));
    e = get_text(o, "id", &ret->id, reterr);
    if (!e)
        e = check_id(ret->id, reterr);
    if (!e)
        e = get_text(o, "state", &ret->state, reterr);
    if (!e)
        e = field_number(o, "revision", 0, INT64_MAX, &ret->revision, reterr);
    for (size_t i = 0; !e && i < ARRAY_LEN(states); i++)
        known |= strcmp(ret->state, states[i]) == 0;
    if (!e && !known)
        e = why(reterr, ERR_INVALID,
                "state: '%s' must be starting, running, stopped, failed or gone", ret->state);
    if (!e)
        e = get_usage(o, ret, reterr);
    if (!e)
        e = seen_encryption_decode(o, &ret->encryption, reterr);
    if (!e && json_object_get(o, "filesRevision"))
        e = field_number(o, "filesRevision", 1, INT64_MAX, &ret->files_revision, reterr);
    if (!e && json_object_get(o, "appliedRevision"))
        e = field_number(o, "appliedRevision", 1, INT64_MAX, &ret->applied_revision, reterr);
    ret->confirms = json_is_true(json_object_get(o, "confirms"));
    if (!e && json_object_get(o, "figures"))
        e = figures_decode(json_object_get(o, "figures"), &ret->figures, reterr);
    ret->throughput = throughput_decode(o);
    ret->ahead = json_is_true(json_object_get(o, "ahead"));
    ret->going = json_is_true(json_object_get(o, "going"));
    if (!e && reason)
        ret->reason = mem_strndup(reason, cut(reason, TEXT_MAX));
    if (e)
        seen_done(ret);
    return e;
}

void wanted_done(struct wanted_process *w)
{
    mem_free(w->id);
    mem_free(w->cluster_id);
    mem_free(w->cluster_name);
    mem_free(w->kind);
    mem_free(w->zone);
    mem_free(w->address);
    mem_free(w->host);
    mem_free(w->voters);
    mem_free(w->release);
    json_decref(w->properties);
    json_decref(w->files);
    json_decref(w->objects);
    memset(w, 0, sizeof(*w));
}

void seen_done(struct seen_process *s)
{
    mem_free(s->id);
    mem_free(s->state);
    mem_free(s->reason);
    memset(s, 0, sizeof(*s));
}

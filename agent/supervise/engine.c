#include "agent/supervise/engine.h"

#include <stdio.h>
#include <string.h>

#include "agent/supervise/store_access.h"
#include "api/config/config_managed.h"
#include "api/config/config_rules.h"
#include "common/fs.h"
#include "common/json.h"
#include "common/log.h"

#define MANAGED_PROPERTY CONFIG_MANAGED_DIRECTORY "="

/* A property's value: '\' begins an escape in Java's format. */
static void put_value(struct buf *b, const char *key, const char *value)
{
    buf_printf(b, "%s=", key);
    for (; *value; value++) {
        if (*value == '\\')
            buf_put_u8(b, '\\');
        buf_put_u8(b, (uint8_t)*value);
    }
    buf_put_u8(b, '\n');
}

/* Where the files are that klammd hands to it; the caller frees. */
static char *with_files(const char *value, const char *dir)
{
    const char *at = strstr(value, WANTED_FILES_HERE);

    return at ? mem_printf("%.*s%s/files%s", (int)(at - value), value, dir,
                           at + strlen(WANTED_FILES_HERE))
              : mem_strdup(value);
}

static void tell_left_out(void *ctx, const char *key, const char *why)
{
    const struct wanted_process *w = ctx;

    log_event(LOG_WARN, "property_left_out", "id=%s property=%s reason=\"%s\"", w->id, key, why);
}

/* What an earlier klammd let in and no broker starts with any more must not keep this one from its start. */
static void put_configured(const struct wanted_process *w, const char *dir, struct buf *ret)
{
    OWNED(properties) p = properties_new();
    const char *key;
    json_t *store = store_access_make_properties(w), *value;

    json_object_foreach (w->properties, key, value)
        properties_set(p, key, json_string_value(value));
    json_object_foreach (store, key, value)
        properties_set(p, key, json_string_value(value));
    json_decref(store);
    config_rules_mend(p, tell_left_out, (void *)(uintptr_t)w);
    for (size_t i = 0; i < properties_n(p); i++) {
        OWNED_MEM char *text = with_files(properties_value(p, i), dir);

        put_value(ret, properties_key(p, i), text);
    }
}

/* klammd says itself where brokers with more than one listener listen. */
static void put_listeners(const struct wanted_process *w, bool broker, struct buf *ret)
{
    if (json_object_get(w->properties, "listeners"))
        return;
    put_value(ret, "listener.security.protocol.map", "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT");
    buf_printf(ret, "listeners=%s://%s:%u\n", broker ? "PLAINTEXT" : "CONTROLLER", w->address, w->port);
    if (broker) {
        buf_printf(ret, "advertised.listeners=PLAINTEXT://%s:%u\n", w->address, w->port);
        put_value(ret, "inter.broker.listener.name", "PLAINTEXT");
    }
}

void engine_properties(const struct wanted_process *w, const char *dir, struct buf *ret)
{
    bool broker = strcmp(w->kind, "broker") == 0;

    buf_printf(ret, "# Rendered by klamm-agent for %s (cluster %s): changes here are lost.\n", w->id,
               w->cluster_name);
    put_value(ret, "process.roles", w->kind);
    buf_printf(ret, "node.id=%d\n", w->node_id);
    put_value(ret, "controller.quorum.voters", w->voters);
    put_value(ret, "controller.listener.names", "CONTROLLER");
    put_listeners(w, broker, ret);
    if (broker)
        put_value(ret, "broker.rack", w->zone);
    buf_printf(ret, "log.dirs=%s/data\n", dir);
    buf_printf(ret, MANAGED_PROPERTY "%s\n", dir);
    buf_printf(ret, "klamm.monitoring.file=%s/monitoring\n", dir);
    if (w->volume_bytes)
        buf_printf(ret, "klamm.volume.limit.file=%s/volume.limit\n", dir);
    put_configured(w, dir, ret);
}

/* A process that an older agent launched lacks MANAGED_PROPERTY, which is no change of its configuration. */
static bool same_properties(struct slice running, struct slice wanted)
{
    static const char start[] = "\n" MANAGED_PROPERTY;
    const uint8_t *line = memmem(wanted.p, wanted.n, start, sizeof(start) - 1), *end = wanted.p + wanted.n;
    const uint8_t *rest = memchr(line + 1, '\n', (size_t)(end - line - 1));
    OWNED_BUF without = { 0 };

    buf_put(&without, wanted.p, (size_t)(line - wanted.p));
    buf_put(&without, rest, (size_t)(end - rest));
    return slice_eq(running, wanted) || slice_eq(running, buf_slice(&without));
}

bool engine_is_outdated(const struct wanted_process *w, const char *dir, struct slice running)
{
    struct wanted_process earlier = *w;
    OWNED_BUF now = { 0 };
    OWNED_BUF before = { 0 };

    engine_properties(w, dir, &now);
    earlier.properties = json_copy(w->properties);
    (void)json_object_del(earlier.properties, "queued.max.request.bytes");
    engine_properties(&earlier, dir, &before);
    json_decref(earlier.properties);
    return !same_properties(running, buf_slice(&now)) && !same_properties(running, buf_slice(&before));
}

err_t engine_write_properties(const struct wanted_process *w, const char *dir, struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/server.properties", dir);
    OWNED_BUF text = { 0 };

    engine_properties(w, dir, &text);
    return fs_update_shared(fs_posix(), path, buf_slice(&text), reterr);
}

bool engine_is_unmanaged(const char *dir)
{
    OWNED_MEM char *path = mem_printf("%s/server.properties", dir);
    OWNED_BUF text = { 0 };

    return !fs_read_all(fs_posix(), path, ENGINE_PROPERTIES_BYTES_MAX, &text) &&
           !strstr(buf_text(&text), "\n" MANAGED_PROPERTY);
}

void engine_read_host(const char *dir, char ret[ENGINE_HOST_BYTES])
{
    OWNED_MEM char *path = mem_printf("%s/server.properties", dir);
    OWNED_BUF text = { 0 };
    const char *line = fs_read_all(fs_posix(), path, ENGINE_PROPERTIES_BYTES_MAX, &text)
                           ? NULL
                           : strstr(buf_text(&text), "\nlisteners=");

    if (!line || (sscanf(line, "%*[^:]://[%63[^]]", ret) != 1 && sscanf(line, "%*[^:]://%63[^:]", ret) != 1))
        ret[0] = '\0';
}

void engine_format_args(const char *program, const struct wanted_process *w, const char *dir,
                        char *ret[ENGINE_ARGS_MAX])
{
    const char *args[] = { program,    "format", "--cluster-id",       w->cluster_id,
                           "--config", NULL,     "--ignore-formatted", "--release-version",
                           w->release };
    size_t n = ARRAY_LEN(args) - (w->release ? 0 : 2);

    memset(ret, 0, ENGINE_ARGS_MAX * sizeof(ret[0]));
    for (size_t i = 0; i < n; i++)
        ret[i] = args[i] ? mem_strdup(args[i]) : mem_printf("%s/server.properties", dir);
    if (!*json_get_text_or_empty(w->objects, "restorePoint"))
        return;
    ret[n++] = mem_strdup("--restore");
    ret[n++] = mem_strdup(json_get_text_or_empty(w->objects, "restorePoint"));
    ret[n++] = mem_strdup("--restore-brokers");
    ret[n++] = mem_strdup(json_get_text_or_empty(w->objects, "restoreBrokers"));
    if (*json_get_text_or_empty(w->objects, "restoreTopics")) {
        ret[n++] = mem_strdup("--restore-topics");
        ret[n++] = mem_strdup(json_get_text_or_empty(w->objects, "restoreTopics"));
    }
    if (json_is_true(json_object_get(w->objects, "restorePartial")))
        ret[n] = mem_strdup("--restore-partial");
}

void engine_run_args(const char *program, const char *dir, char *ret[ENGINE_ARGS_MAX])
{
    memset(ret, 0, ENGINE_ARGS_MAX * sizeof(ret[0]));
    ret[0] = mem_strdup(program);
    ret[1] = mem_printf("%s/server.properties", dir);
}

void engine_args_done(char *args[ENGINE_ARGS_MAX])
{
    for (int i = 0; i < ENGINE_ARGS_MAX; i++)
        mem_free(args[i]);
}

/* Probes each object store that the node's brokers use, with the settings and credentials of a broker. */
#include "agent/doctor/parts.h"
#include "agent/supervise/store_access.h"
#include "agent/supervise/wanted_file.h"
#include "api/doctor/finding.h"
#include "api/objects/probe.h"
#include "api/objects/remedy.h"
#include "common/mem.h"

struct visit {
    struct look *look;
    json_t *probed; /* "ENDPOINT BUCKET" as keys */
};

/* A process's prefix is its cluster's folder, PREFIX/clusters/UUID. The probe stays out of that folder: in a
 * directory store, brokers hold it open, and deleting its only object would remove it. */
static char *make_store_prefix(const char *folder)
{
    char *prefix = mem_strdup(folder);

    for (int i = 0; i < 2; i++) {
        char *slash = strrchr(prefix, '/');

        *(slash ? slash : prefix) = '\0';
    }
    return prefix;
}

static void probe_store(struct look *l, const struct wanted_process *w)
{
    struct object_store_options options = store_access_get_options(w);
    OWNED_MEM char *dir = look_dir(l, w), *prefix = make_store_prefix(options.prefix);
    OWNED_MEM char *credentials = mem_printf("%s/files/" STORE_CREDENTIALS_FILE, dir);
    OWNED_MEM char *ca = mem_printf("%s/files/" STORE_CA_FILE, dir);
    struct object_store *store = NULL;
    struct why reason;

    options.prefix = prefix;
    options.credentials_file = credentials;
    options.ca_file = json_object_get(w->objects, "ca") ? ca : NULL;
    options.timeout_ms = OBJECT_PROBE_TIMEOUT_MS;
    if (object_store_new(&options, &store, &reason) || object_probe(store, &reason))
        finding_add(l->findings, FINDING_ERROR, "object-store", l->subject,
                    "the node cannot use the object store: %s\n%s", reason.text,
                    object_find_remedy(reason.text));
    object_store_free(store);
}

static void visit_process(void *ctx, struct wanted_process *w)
{
    struct visit *v = ctx;
    const struct object_store_options options = store_access_get_options(w);
    OWNED_MEM char *key = mem_printf("%s %s", options.endpoint, options.bucket);

    if (!w->gone && !w->stopped && w->objects && strcmp(w->kind, "broker") == 0 &&
        !json_object_get(v->probed, key)) {
        json_object_set_new(v->probed, key, json_true());
        probe_store(v->look, w);
    }
    wanted_done(w);
}

void look_at_object_stores(struct look *l)
{
    struct visit v = { l, json_object() };
    struct why reason;

    /* look_at_processes reports an unreadable list. */
    (void)wanted_file_load_all(l->of.data_dir, visit_process, &v, &reason);
    json_decref(v.probed);
}

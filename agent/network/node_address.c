#include "agent/network/node_address.h"

#include <stdio.h>
#include <string.h>

#include "agent/network/address_choice.h"
#include "agent/network/interfaces.h"
#include "agent/network/own.h"
#include "common/fs.h"
#include "common/log.h"
#include "common/mem.h"
#include "common/net.h"
#include "common/threads/jobs.h"

enum { CHECK_MS = 1000, RESOLVE_MS = 10000, FILE_BYTES_MAX = 128 };

struct node_address {
    struct node_address_options o;
    const char *fixed, *name; /* at most one is set */
    char *path;
    struct address_choice choice;
    char stored[FILE_BYTES_MAX]; /* the content of the file */
    bool is_missing, is_name_wrong;
    struct loop_timer check;
    struct jobs *pool;
    struct job lookup; /* owns the next two while it runs; no check is scheduled then */
    json_t *named;
    char routed[ADDRESS_BYTES];
    int64_t looked_up_ms;
};

/* Not synced: without the file, the address is detected again. */
static void store_choice(struct node_address *a)
{
    char text[FILE_BYTES_MAX];
    err_t e;

    (void)snprintf(text, sizeof(text), "%s %s\n", a->choice.address, a->choice.interface);
    if (!a->choice.interface[0] || !address_is_routable(a->choice.address) || strcmp(text, a->stored) == 0)
        return;
    memcpy(a->stored, text, sizeof(text));
    e = fs_put(a->path, slice_make(text, strlen(text)), 0600);
    if (e)
        log_event(LOG_WARN, "node_address_not_stored", "path=%s reason=\"%s\"", a->path, fs_error_text(e));
}

static void load_choice(struct node_address *a)
{
    OWNED_BUF text = { 0 };
    struct address_choice c = { 0 };

    if (fs_read_all(fs_posix(), a->path, FILE_BYTES_MAX - 1, &text) ||
        sscanf(buf_text(&text), "%63s %15s", c.address, c.interface) != 2 || !net_family(c.address))
        return;
    a->choice = c;
    (void)snprintf(a->stored, sizeof(a->stored), "%s", buf_text(&text));
}

static void log_absence(struct node_address *a, const char *address, bool is_missing)
{
    if (is_missing && !a->is_missing)
        log_event(LOG_WARN, "node_address_missing", "address=%s reason=\"%s\"", address,
                  a->fixed ? "no interface has the address given with --address" : "no interface has it");
    a->is_missing = is_missing;
}

static void log_wrong_name(struct node_address *a, bool is_wrong)
{
    const char *first = json_string_value(json_array_get(a->named, 0));

    if (is_wrong && !a->is_name_wrong)
        log_event(LOG_WARN, "node_name_wrong",
                  "name=%s resolves_to=%s address=%s reason=\"the name given with --address does not lead "
                  "to this node, so clients may not reach its brokers\"",
                  a->name, first ? first : "nothing", a->choice.address);
    a->is_name_wrong = is_wrong;
}

static void update_choice(struct node_address *a)
{
    json_auto_t *held = interfaces_map_addresses();
    struct address_choice before = a->choice;
    struct address_survey survey = {
        .now_ms = loop_now_ms(a->o.loop), .held = held, .named = a->named,
        .fixed = a->fixed, .has_fixed = a->fixed && interfaces_have(a->fixed),
        .routed = a->routed[0] && !a->o.is_allocated(a->o.ctx, a->routed) ? a->routed : NULL,
    };

    if (held && address_choice_update(&a->choice, &survey) && before.address[0]) {
        log_event(LOG_WARN, "node_address_changed", "from=%s to=%s", before.address, a->choice.address);
        own_end_connections(interfaces_have);
    }
    if (a->choice.is_superseded && !before.is_superseded) {
        log_event(LOG_ERROR, "node_address_superseded",
                  "address=%s by=%s reason=\"brokers and controllers stop until the address returns, or "
                  "until you change or remove --address\"",
                  a->choice.address, a->choice.candidate);
        own_end_connections(interfaces_have);
    }
    if (a->name && held)
        log_wrong_name(a, !address_find_named(&a->choice, &survey));
    if (a->fixed)
        log_absence(a, a->fixed, !survey.has_fixed);
    else if (held && a->choice.address[0])
        log_absence(a, a->choice.address, !json_object_get(held, a->choice.address));
    a->routed[0] = '\0';
    store_choice(a);
    loop_timer_in(a->o.loop, &a->check, CHECK_MS);
    a->o.checked(a->o.ctx, a->choice.address, a->choice.is_superseded);
}

static void run_lookup(struct job *j)
{
    struct node_address *a = container_of(j, struct node_address, lookup);

    json_decref(a->named);
    a->named = a->name ? own_resolve_name(a->name) : NULL;
    if (!own_address(a->o.server, a->routed, sizeof(a->routed)))
        a->routed[0] = '\0';
}

static void finish_lookup(struct job *j)
{
    struct node_address *a = container_of(j, struct node_address, lookup);

    a->looked_up_ms = loop_now_ms(a->o.loop);
    update_choice(a);
}

static bool needs_lookup(const struct node_address *a)
{
    if (a->fixed)
        return a->is_missing;
    return !a->choice.address[0] || a->is_missing || a->choice.candidate[0] ||
           (a->name && loop_now_ms(a->o.loop) - a->looked_up_ms >= RESOLVE_MS);
}

static void on_check(struct loop_timer *t)
{
    struct node_address *a = container_of(t, struct node_address, check);

    if (needs_lookup(a))
        job_submit(a->pool, &a->lookup);
    else
        update_choice(a);
}

struct node_address *node_address_new(const struct node_address_options *o)
{
    struct node_address *a = mem_new(struct node_address);
    bool is_fixed = o->configured && net_family(o->configured);

    *a = (struct node_address){ .o = *o, .path = mem_printf("%s/address", o->data_dir),
                                .fixed = is_fixed ? o->configured : NULL,
                                .name = is_fixed ? NULL : o->configured, .check.fire = on_check,
                                .pool = jobs_new(o->loop, "resolve"),
                                .lookup = { .run = run_lookup, .done = finish_lookup } };
    load_choice(a);
    if (a->name || needs_lookup(a))
        run_lookup(&a->lookup);
    update_choice(a);
    return a;
}

void node_address_free(struct node_address *a)
{
    jobs_free(a->pool);
    loop_timer_clear(a->o.loop, &a->check);
    json_decref(a->named);
    mem_free(a->path);
    mem_free(a);
}

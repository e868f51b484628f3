/* The logs of a cluster's brokers and controllers, or of a replicator, whether or not it has a log group. */
#include <errno.h>
#include <stdlib.h>

#include "common/clock.h"
#include "controlplane/admin/admin_handlers.h"
#include "controlplane/admin/replicators.h"
#include "controlplane/aws/logs/read.h"
#include "controlplane/logs/group.h"
#include "controlplane/logs/service.h"
#include "controlplane/msk/replicators.h"

enum { DEFAULT_LIMIT = 100, PROCESSES_MAX = 100, POLL_PAUSE_MS = 3000 };

static int64_t read_number(struct call *c, const char *name, int64_t min, int64_t max, int64_t otherwise)
{
    struct str text = call_query(c, name, 0);
    long long n;
    char *end;

    if (!text.p)
        return otherwise;
    errno = 0;
    n = strtoll(arena_text(c->arena, text), &end, 10);
    if (text.n && !*end && !errno && n >= min && n <= max)
        return n;
    call_bad(c, name, "%s: must be an integer from %lld to %lld.", name, (long long)min, (long long)max);
    return otherwise;
}

static struct log_cursor read_cursor(struct call *c)
{
    struct str from_head = call_query(c, "startFromHead", 0), token = call_query(c, "nextToken", 0);
    struct log_cursor cursor = log_cursor_first(str_is(from_head, "true") ? LOG_FORWARD : LOG_BACKWARD);

    if (from_head.p && !str_is(from_head, "true") && !str_is(from_head, "false"))
        call_bad(c, "startFromHead", "startFromHead: must be true or false.");
    if (token.p && !log_cursor_parse(arena_text(c->arena, token), &cursor))
        call_bad(c, "nextToken",
                 "nextToken: the pagination token is not valid. Use the token from the previous response.");
    return cursor;
}

static void read_processes(struct call *c, struct log_query *q)
{
    q->names = arena_array(c->arena, PROCESSES_MAX, sizeof(*q->names));
    for (struct str name; (name = call_query(c, "process", (unsigned)q->names_n)).p;) {
        if (q->names_n == PROCESSES_MAX) {
            call_bad(c, "process", "process: at most %d processes can be specified.", PROCESSES_MAX);
            return;
        }
        q->names[q->names_n++] = arena_text(c->arena, name);
    }
}

static const char *name_process(struct call *c, const struct process *p)
{
    return arena_printf(c->arena, "%s-%d", store_process_kind_name(p->kind), p->node_id);
}

/* A broker that was removed still has its stream. */
static void check_process(struct call *c, struct cluster *cluster, const struct log_page *page,
                          const char *name)
{
    OWNED_BUF names = { 0 };

    for (size_t i = 0; i < page->streams_n; i++)
        if (strcmp(page->streams[i].name, name) == 0)
            return;
    list_each(link, &cluster->processes) {
        const char *existing = name_process(c, list_item(link, struct process, node));

        if (strcmp(existing, name) == 0)
            return;
        buf_printf(&names, "%s%s", names.n ? ", " : "", existing);
    }
    call_bad(c, "process", "process: the cluster has no %.64s. It has %s.", name,
             names.n ? buf_text(&names) : "no processes yet");
}

/* A working agent has no open poll for a moment after each response. */
static bool is_disconnected(const struct node *n)
{
    return !fleet_node_connected(n) &&
           (n->session || n->has_hung_up || clock_mono_ms() - n->silent_since_ms > POLL_PAUSE_MS);
}

/* `n` may be NULL. */
static void warn_of_agent(const struct node *n, const char *process, json_t *ret)
{
    if (n && is_disconnected(n))
        json_array_append_new(ret, json_sprintf("Recent lines of %s may be missing: the agent of node %s "
                                                "is not connected.", process, n->name));
    else if (n && n->heard && !n->sends_logs)
        json_array_append_new(ret, json_sprintf("The lines of %s are missing: the agent of node %s is too "
                                                "old to send logs.", process, n->name));
}

static void warn_of_agents(struct call *c, struct cluster *cluster, const struct log_query *q, json_t *ret)
{
    list_each(link, &cluster->processes) {
        const struct process *p = list_item(link, struct process, node);
        const struct node *n = store_node(c->store, str_of(p->host));
        const char *name = name_process(c, p);
        bool is_selected = !q->names_n;

        for (size_t i = 0; i < q->names_n; i++)
            is_selected |= strcmp(q->names[i], name) == 0;
        if (is_selected)
            warn_of_agent(n, name, ret);
    }
}

static void warn_of_storage(struct call *c, const struct log_query *q, const struct log_page *page,
                            json_t *warnings)
{
    const char *failure = log_service_status(c->logs)->failure.text;
    bool reads_from_start = q->cursor.direction == LOG_FORWARD ||
                            (q->cursor.direction == LOG_BACKWARD && !page->has_more);

    if (*failure)
        json_array_append_new(warnings, json_sprintf("New lines cannot be stored: %s.", failure));
    for (size_t i = 0; i < page->streams_n && reads_from_start; i++)
        if (page->streams[i].evicted_ms >= q->start_ms)
            json_array_append_new(warnings, json_sprintf("Older lines of %s were deleted because logs.db "
                                                         "reached its size limit.", page->streams[i].name));
}

/* A listing leaves out the events that arrive after its first page. Following begins with exactly those.
 * Moves `warnings`. */
static void answer_page(struct call *c, const struct log_page *page, json_t *warnings)
{
    struct log_cursor next = page->next, follow = page->next;
    json_t *events;

    if (next.direction != LOG_ARRIVAL) {
        if (!next.end_id)
            next.end_id = page->end_id;
        follow = (struct log_cursor){ .direction = LOG_ARRIVAL, .id = next.end_id };
    }
    events = json_array();
    for (size_t i = 0; i < page->records_n; i++) {
        const struct log_record *r =
            &page->records[next.direction == LOG_BACKWARD ? page->records_n - 1 - i : i];

        json_array_append_new(events, json_pack("{s:o, s:I, s:o, s:o}", "id",
                                                json_sprintf("%lld", (long long)r->id), "timestamp",
                                                (json_int_t)r->time_ms, "process",
                                                logs_stored_text(r->stream->name), "message",
                                                logs_stored_text(r->message)));
    }
    c->answer =
        json_pack("{s:o, s:s, s:o}", "events", events, "followToken", log_cursor_print(c->arena, &follow),
                  "warnings", warnings);
    if (page->has_more)
        json_object_set_new(c->answer, "nextToken", json_string(log_cursor_print(c->arena, &next)));
}

static void finish_cluster(struct call *c, const struct log_query *q, const struct log_page *page)
{
    struct cluster *cluster = call_cluster(c);
    const char *group;
    json_t *warnings;

    for (size_t i = 0; cluster && i < q->names_n; i++)
        check_process(c, cluster, page, q->names[i]);
    if (!cluster || call_refused(c))
        return;
    warnings = json_array();
    warn_of_agents(c, cluster, q, warnings);
    warn_of_storage(c, q, page, warnings);
    group = log_group_of_spec(cluster->spec);
    if (group && !log_group_find(c->store, c->config, group))
        json_array_append_new(warnings, json_sprintf("Broker logs are not delivered to the log group %s, "
                                                     "because it does not exist.", group));
    answer_page(c, page, warnings);
}

static void finish_replicator(struct call *c, const struct log_query *q, const struct log_page *page)
{
    const struct replicator *r = rest_find_replicator(c);
    const char *host = r ? r->owner.tasks[0]->host : NULL;
    json_t *warnings;

    if (!r)
        return;
    warnings = json_array();
    warn_of_agent(host ? store_node(c->store, str_of(host)) : NULL, r->owner.name, warnings);
    warn_of_storage(c, q, page, warnings);
    answer_page(c, page, warnings);
}

static struct log_query read_query(struct call *c, const char *sink)
{
    struct log_query q = { .sink = arena_printf(c->arena, "%s", sink) };
    struct why reason;

    q.start_ms = read_number(c, "startTime", 0, INT64_MAX, 0);
    q.end_ms = read_number(c, "endTime", q.start_ms, INT64_MAX, INT64_MAX);
    q.limit = (size_t)read_number(c, "limit", 1, LOG_PAGE_EVENTS_MAX, DEFAULT_LIMIT);
    q.cursor = read_cursor(c);
    if (log_filter_parse(c->arena, call_query(c, "filterPattern", 0), &q.filter, &reason))
        call_bad(c, "filterPattern", "filterPattern: %s.", reason.text);
    return q;
}

void rest_klamm_read_logs(struct call *c)
{
    const struct cluster *cluster = call_cluster(c);
    struct log_query q;

    if (!cluster)
        return;
    q = read_query(c, cluster->uuid);
    read_processes(c, &q);
    logs_read(c, &q, finish_cluster);
}

void rest_klamm_read_replicator_logs(struct call *c)
{
    const struct replicator *r = rest_find_replicator(c);
    struct log_query q;

    if (!r)
        return;
    q = read_query(c, r->owner.id);
    logs_read(c, &q, finish_replicator);
}

#include "controlplane/logs/intake.h"

#include "controlplane/logs/bucket.h"
#include "controlplane/logs/group.h"
#include "controlplane/store/tasks.h"

static bool is_position(const json_t *o)
{
    return json_is_string(o) && json_string_length(o) < AGENT_LOGS_POSITION_BYTES;
}

/* Lines are printed on operators' terminals, so they must not contain escape sequences. */
static bool is_line(const json_t *o)
{
    const uint8_t *text = (const uint8_t *)json_string_value(o);
    size_t n = json_string_length(o);

    for (size_t i = 0; i < n; i++)
        if ((text[i] < ' ' && text[i] != '\t') || (text[i] == 0xc2 && text[i + 1] < 0xa0))
            return false;
    return n > 0 && n <= AGENT_LOGS_LINE_BYTES_MAX;
}

static err_t check_item(const json_t *item, size_t *lines_n, struct why *reterr)
{
    const json_t *lines = json_object_get(item, "lines");

    if (!json_is_string(json_object_get(item, "process")))
        return why(reterr, ERR_INVALID, "a batch must name its process");
    if (!lines && !json_object_get(item, "from"))
        return ERR_OK;
    if (!json_is_array(lines) || !is_position(json_object_get(item, "from")) ||
        !is_position(json_object_get(item, "to")))
        return why(reterr, ERR_INVALID,
                   "a batch must have a list of lines and two positions, or none of them");
    *lines_n += json_array_size(lines);
    if (*lines_n > AGENT_LOGS_LINES_MAX)
        return why(reterr, ERR_INVALID, "a request can have at most %d lines", AGENT_LOGS_LINES_MAX);
    for (size_t i = 0; i < json_array_size(lines); i++)
        if (!is_line(json_array_get(lines, i)))
            return why(reterr, ERR_INVALID, "a line must have 1 to %d bytes and no control characters",
                       AGENT_LOGS_LINE_BYTES_MAX);
    return ERR_OK;
}

/* As in MSK, only brokers deliver to the log group and to S3. */
static void set_destinations(struct store *s, const struct config *config, const struct process *p,
                             struct arena *a, struct log_batch *b)
{
    const struct cluster *cluster = p->cluster;
    const char *name = p->kind == PROCESS_BROKER ? log_group_of_spec(cluster->spec) : NULL;
    const json_t *group = name ? log_group_find(s, config, name) : NULL;
    OWNED_MEM char *queue = p->kind == PROCESS_BROKER ? log_bucket_make_destination(config, cluster) : NULL;

    b->cluster = arena_text(a, str_of(cluster->uuid));
    b->process = arena_printf(a, "%s-%d", store_process_kind_name(p->kind), p->node_id);
    b->node = arena_text(a, str_of(p->host));
    if (queue) {
        b->queue = arena_text(a, str_of(queue));
        b->queue_stream = arena_printf(a, "Broker-%d", p->node_id);
    }
    if (!group)
        return;
    b->group = arena_text(a, str_of(log_group_id(group)));
    b->group_stream = arena_printf(a, "%s-%s-Broker-%d", cluster->name, cluster->uuid, p->node_id);
}

static void set_task_destinations(struct store *s, const struct config *config, const struct task *t,
                                  struct arena *a, struct log_batch *b)
{
    const struct task_owner *o = t->owner;
    const char *name = log_group_of_destinations(o->logs);
    const char *stream = t->index ? arena_printf(a, "%s-%d", o->kind->title, t->index) : o->kind->title;
    const json_t *group = name ? log_group_find(s, config, name) : NULL;
    OWNED_MEM char *queue = log_bucket_make_task_destination(config, o);

    b->cluster = arena_text(a, str_of(o->id));
    b->process = arena_text(a, str_of(strchr(t->id, '/') + 1));
    b->node = arena_text(a, str_of(t->host));
    if (queue) {
        b->queue = arena_text(a, str_of(queue));
        b->queue_stream = stream;
    }
    if (!group)
        return;
    b->group = arena_text(a, str_of(log_group_id(group)));
    b->group_stream = arena_printf(a, "%s-%s-%s", o->name, o->id, stream);
}

/* Returns false if the process is not placed on the node. */
static bool route_batch(struct store *s, const struct config *config, const char *node, const char *id,
                        struct arena *a, struct log_batch *b)
{
    const struct process *p = store_process(s, str_of(id));
    const struct task *t = store_find_task(s, node, id);

    if (p && strcmp(p->host, node) == 0)
        set_destinations(s, config, p, a, b);
    else if (t)
        set_task_destinations(s, config, t, a, b);
    else
        return false;
    return true;
}

err_t log_intake_read(struct store *s, const struct config *config, const char *node, const json_t *body,
                      struct log_intake *ret, struct why *reterr)
{
    size_t lines_n = 0;

    *ret = (struct log_intake){ .items = json_incref(json_object_get(body, "batches")) };
    if (!json_is_array(ret->items) || json_array_size(ret->items) > AGENT_LOGS_BATCHES_MAX)
        return why(reterr, ERR_INVALID, "batches must be a list of at most %d items", AGENT_LOGS_BATCHES_MAX);
    ret->batches = arena_array(&ret->arena, json_array_size(ret->items) + 1, sizeof(*ret->batches));
    for (size_t i = 0; i < json_array_size(ret->items); i++) {
        const json_t *item = json_array_get(ret->items, i);
        struct log_batch *b = &ret->batches[ret->batches_n];
        err_t e = check_item(item, &lines_n, reterr);

        if (e)
            return e;
        if (!route_batch(s, config, node, json_string_value(json_object_get(item, "process")), &ret->arena,
                         b))
            continue;
        b->from = json_string_value(json_object_get(item, "from"));
        b->to = json_string_value(json_object_get(item, "to"));
        b->lines = json_object_get(item, "lines");
        ret->batches_n++;
    }
    return ERR_OK;
}

json_t *log_intake_answer(const struct log_intake *in)
{
    json_t *positions = json_object();

    for (size_t i = 0; i < json_array_size(in->items); i++) {
        const json_t *id = json_object_get(json_array_get(in->items, i), "process");

        json_object_set_new(positions, json_string_value(id), json_null());
    }
    for (size_t i = 0; i < in->batches_n; i++) {
        const struct log_batch *b = &in->batches[i];
        OWNED_MEM char *id = mem_printf("%s/%s", b->cluster, b->process);

        json_object_set_new(positions, id, json_string(b->position));
    }
    return json_pack("{s:o}", "positions", positions);
}

void log_intake_done(struct log_intake *in)
{
    json_decref(in->items);
    arena_done(&in->arena);
}

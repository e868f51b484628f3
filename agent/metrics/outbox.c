#include "agent/metrics/outbox.h"

#include "api/agent/metrics.h"
#include "common/invariant.h"
#include "common/mem.h"

struct part {
    struct list node;     /* in the encoder, the outbox or a request */
    struct list in_share;
    char *process, *samples; /* `samples` is a JSON array */
    size_t samples_n, bytes;
    int64_t at_ms;
    bool has_page;
};

/* The parts of one process. */
struct share {
    struct list parts;
    size_t bytes;
};

void encoder_begin(struct encoder *e)
{
    list_init(&e->parts);
}

static void end_part(struct encoder *e)
{
    struct part *p;

    if (!e->samples_n)
        return;
    p = mem_new(struct part);
    p->process = mem_strdup(e->process);
    p->samples = mem_printf("[%s]", buf_text(&e->text));
    p->samples_n = e->samples_n;
    p->bytes = sizeof(*p) + strlen(e->process) + e->text.n;
    p->at_ms = e->at_ms;
    p->has_page = e->has_page;
    list_init(&p->in_share);
    list_push(&e->parts, &p->node);
    buf_done(&e->text);
    e->samples_n = 0;
}

static int append_text(const char *text, size_t n, void *to)
{
    buf_put(to, text, n);
    return 0;
}

void encoder_add(void *encoder, const struct series_id *id, double value)
{
    struct encoder *e = encoder;
    const struct metric_definition *d = metric_catalog_next(NULL, id->name, id->labels_n, e->level);
    json_t *sample = d && d->shape->is_of_controller != e->is_broker ? json_pack("[s,f]", d->name, value)
                                                                     : NULL;

    for (size_t i = 0; sample && i < id->labels_n; i++)
        (void)json_array_append_new(sample, json_string(id->labels[i])); /* fails unless it is UTF-8 */
    if (json_array_size(sample) == 2 + id->labels_n) {
        buf_put_text(&e->text, e->samples_n++ ? "," : "");
        (void)json_dump_callback(sample, append_text, &e->text, JSON_COMPACT);
        e->total_n++;
    }
    json_decref(sample);
    if (e->samples_n == METRICS_REQUEST_SAMPLES_MAX || e->text.n >= OUTBOX_REQUEST_BYTES)
        end_part(e);
}

static void free_part(struct part *p)
{
    list_remove(&p->node);
    mem_free(p->process);
    mem_free(p->samples);
    mem_free(p);
}

void outbox_free_parts(struct list *parts)
{
    list_each (node, parts)
        free_part(list_item(node, struct part, node));
}

static void release_share(struct outbox *b, struct part *p)
{
    struct share *s = map_get_str(&b->shares, str_of(p->process));

    list_remove(&p->in_share);
    s->bytes -= p->bytes;
    b->bytes -= p->bytes;
    if (list_empty(&s->parts))
        mem_free(map_remove(&b->shares, p->process, strlen(p->process)));
}

static void drop_one_part(struct outbox *b)
{
    struct share *largest = NULL;
    struct part *p;
    void *s;

    for (size_t at = 0; map_next(&b->shares, &at, NULL, &s);)
        if (!largest || ((struct share *)s)->bytes > largest->bytes)
            largest = s;
    INVARIANT(largest);
    p = list_item(largest->parts.next, struct part, in_share);
    b->dropped += p->samples_n;
    release_share(b, p);
    free_part(p);
}

void outbox_init(struct outbox *b)
{
    *b = (struct outbox){ 0 };
    list_init(&b->parts);
}

void outbox_done(struct outbox *b)
{
    list_each (node, &b->parts)
        release_share(b, list_item(node, struct part, node));
    outbox_free_parts(&b->parts);
    map_done(&b->shares);
}

void outbox_add(struct outbox *b, struct encoder *e)
{
    end_part(e);
    list_each (node, &e->parts) {
        struct part *p = list_item(node, struct part, node);
        struct share *s = map_get_str(&b->shares, str_of(p->process));

        if (!s) {
            s = mem_new(struct share);
            list_init(&s->parts);
            (void)map_set(&b->shares, p->process, strlen(p->process), s);
        }
        list_remove(&p->node);
        list_push(&b->parts, &p->node);
        list_push(&s->parts, &p->in_share);
        s->bytes += p->bytes;
        b->bytes += p->bytes;
    }
    while (b->bytes > OUTBOX_BYTES_MAX)
        drop_one_part(b);
}

void outbox_take(struct outbox *b, struct list *ret)
{
    size_t samples_n = 0, bytes = 0, parts_n = 0;

    list_each_item (p, &b->parts, struct part, node) {
        samples_n += p->samples_n;
        bytes += p->bytes;
        if (parts_n++ && (samples_n > METRICS_REQUEST_SAMPLES_MAX || bytes > OUTBOX_REQUEST_BYTES ||
                          parts_n > METRICS_REQUEST_READINGS_MAX))
            return;
        release_share(b, p);
        list_remove(&p->node);
        list_push(ret, &p->node);
    }
}

json_t *outbox_encode_request(struct list *parts, int64_t now_ms, int64_t offset_ms)
{
    json_t *readings = json_array();

    list_each_item (p, parts, const struct part, node)
        (void)json_array_append_new(readings, json_pack("{s:s, s:I, s:b, s:o}", "process", p->process, "atMs",
                                                        (json_int_t)p->at_ms + offset_ms, "page", p->has_page,
                                                        "samples", json_loads(p->samples, 0, NULL)));
    return json_pack("{s:I, s:o}", "nowMs", (json_int_t)now_ms + offset_ms, "readings", readings);
}

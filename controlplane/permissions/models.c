#include "controlplane/permissions/models.h"

#include <stdlib.h>

#include "api/aws/sigv4.h"

static const struct model_member *find_member(const struct model_member *members, struct str name)
{
    for (; members->name; members++)
        if (str_is(name, members->name))
            return members;
    return NULL;
}

const struct model_member *model_find(const struct model_member *models, const char *operation)
{
    const struct model_member *found = models ? find_member(models, str_of(operation)) : NULL;

    return found ? found->members : NULL;
}

/* `value` is a structure or a list of structures. Anything else is left for the handler to refuse. */
static void filter_value(json_t *value, const struct model_member *members)
{
    const char *name;
    json_t *item;
    void *next;
    size_t i;

    json_array_foreach(value, i, item) if (json_is_object(item)) filter_value(item, members);
    json_object_foreach_safe(value, next, name, item)
    {
        const struct model_member *m = find_member(members, str_of(name));

        if (!m || m->kind == MODEL_QUERY)
            json_object_del(value, name);
        else if (m->members)
            filter_value(item, m->members);
    }
}

/* Compares the names of query parameters without unescaping them, as call_query does. */
void model_filter_json(struct call *c, const struct model_member *members)
{
    OWNED_BUF kept = { 0 };

    filter_value(c->body, members);
    for (const char *pair = arena_text(c->arena, c->query); *pair;) {
        const struct model_member *m = find_member(members, str_make(pair, strcspn(pair, "=&")));
        size_t n = strcspn(pair, "&");

        if (m && m->kind == MODEL_QUERY)
            buf_printf(&kept, "%s%.*s", kept.n ? "&" : "", (int)n, pair);
        pair += n + (pair[n] == '&');
    }
    c->query = str_of(arena_printf(c->arena, "%s", buf_text(&kept)));
}

/* --- EC2 --- */

static int compare_numbers(const void *a, const void *b)
{
    const char *x = *(const char *const *)a, *y = *(const char *const *)b;
    size_t n = strlen(x), m = strlen(y);

    return n != m ? (n > m) - (n < m) : strcmp(x, y);
}

static void refuse_shape(struct call *c, const char *path)
{
    call_refuse(c, 400, "InvalidParameterValue", "", "The parameter %.200s is malformed.", path);
}

/* Converts {"7": b, "1": a} to a new list [a, b]. Some SDKs send an empty list as an empty string. */
static json_t *convert_list(struct call *c, json_t *items, const char *path)
{
    const char **numbers = arena_array(c->arena, json_object_size(items) + 1, sizeof(char *)), *number;
    json_t *list = json_array(), *item;
    size_t n = 0;

    if (!json_is_object(items) && (!json_is_string(items) || json_string_length(items)))
        refuse_shape(c, path);
    json_object_foreach (items, number, item) {
        if (number[strspn(number, "0123456789")])
            refuse_shape(c, path);
        numbers[n++] = number;
    }
    qsort((void *)numbers, n, sizeof(char *), compare_numbers);
    for (size_t i = 0; i < n; i++)
        json_array_append(list, json_object_get(items, numbers[i]));
    return list;
}

static void rebuild_form(struct call *c, json_t *value, const struct model_member *members, const char *path,
                         struct buf *form);

static void rebuild_member(struct call *c, json_t *parent, const struct model_member *m, const char *path,
                           struct buf *form)
{
    json_t *value = json_object_get(parent, m->name), *item;
    size_t i;

    if (m->kind != MODEL_LIST) {
        rebuild_form(c, value, m->members, path, form);
        return;
    }
    value = convert_list(c, value, path);
    json_object_set_new(parent, m->name, value);
    json_array_foreach(value, i, item)
        rebuild_form(c, item, m->members, arena_printf(c->arena, "%s.%zu", path, i + 1), form);
}

/* Filters `value` and appends what remains to `form`. A structure without any known member is refused,
 * because it would leave a gap at which a handler stops reading a list. */
static void rebuild_form(struct call *c, json_t *value, const struct model_member *members, const char *path,
                         struct buf *form)
{
    size_t before = form->n;
    const char *name;
    json_t *item;
    void *next;

    if (!members && json_is_string(value)) {
        buf_printf(form, "%s=", path);
        uri_encode(str_of(json_string_value(value)), false, form);
        buf_put_u8(form, '&');
    } else if (members) {
        json_object_foreach_safe(value, next, name, item)
        {
            const struct model_member *m = find_member(members, str_of(name));

            if (m)
                rebuild_member(c, value, m, arena_printf(c->arena, "%s%s%s", path, *path ? "." : "", name),
                               form);
            else
                json_object_del(value, name);
        }
    }
    if (*path && form->n == before)
        refuse_shape(c, path);
}

void model_filter_ec2(struct call *c, const struct model_member *members)
{
    OWNED_BUF form = { 0 };

    rebuild_form(c, c->body, members, "", &form);
    c->query = str_of(arena_printf(c->arena, "%s", buf_text(&form)));
}

bool model_filter(struct call *c)
{
    const char *operation = c->operation->name;
    const struct model_member *members = model_find(c->service->models, operation);

    if (!c->service->protocol->filter || service_get_own_name(operation))
        return true;
    if (members)
        c->service->protocol->filter(c, members);
    else
        call_refuse(c, 403, "AccessDeniedException", "",
                    "%.80s is refused because klammd has no model of its request.", operation);
    return !call_refused(c);
}

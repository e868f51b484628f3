/* What all of EC2's calls share: ids, filters, pages and tags. */
#include "controlplane/aws/ec2/ec2.h"

#include "controlplane/call/form.h"

#include <ctype.h>
#include <stdlib.h>

enum { FILTER_TEXT_MAX = 80, PAGE_LEAST = 5, PAGE_MOST = 1000 };

struct str ec2_numbered(struct call *c, const char *name, unsigned i)
{
    return call_query(c, arena_printf(c->arena, "%s.%u", name, i + 1), 0);
}

const char *ec2_text(struct call *c, const char *name)
{
    struct str value = call_query(c, name, 0);
    json_t *text = value.p ? json_stringn(value.p, value.n) : NULL;

    if (value.p && !text)
        ec2_refuse_value(c, "%s: must be valid UTF-8.", name);
    json_decref(text);
    return text ? arena_text(c->arena, value) : NULL;
}

static struct str filter_name(struct call *c, unsigned i)
{
    return call_query(c, arena_printf(c->arena, "Filter.%u.Name", i + 1), 0);
}

/* "isDefault" is as good as "is-default". */
static bool is_filter(struct str name, const char *filter)
{
    size_t i = 0;

    for (; i < name.n && *filter; i++, filter++) {
        if (isupper((unsigned char)name.p[i]) && *filter == '-')
            filter++;
        if (tolower((unsigned char)name.p[i]) != tolower((unsigned char)*filter))
            return false;
    }
    return i == name.n && !*filter;
}

static bool is_tag_filter(struct str name)
{
    return (name.n > 4 && memcmp(name.p, "tag:", 4) == 0) || str_is(name, "tag-key");
}

static bool known_filter(const char *const *names, struct str name)
{
    bool known = !names || is_tag_filter(name);

    for (; !known && *names; names++)
        known = is_filter(name, *names);
    return known;
}

static void check_filters(struct call *c, const struct ec2_question *q)
{
    struct str name;

    for (unsigned i = 0; (name = filter_name(c, i)).p; i++) {
        if (i == QUERY_FILTERS_MAX) {
            call_refuse(c, 400, "FilterLimitExceeded", "", "At most %d filters are allowed.",
                        QUERY_FILTERS_MAX);
            return;
        }
        if (!known_filter(q->filters, name))
            ec2_refuse_value(c, "The filter '%.*s' is invalid",
                             (int)(name.n < FILTER_TEXT_MAX ? name.n : FILTER_TEXT_MAX), name.p);
    }
}

static void take_page(struct call *c, struct ec2_question *q)
{
    const char *max = ec2_text(c, "MaxResults");
    struct str token = call_query(c, "NextToken", 0);
    char *end = NULL;
    long n = max ? strtol(max, &end, 10) : PAGE_MOST;

    if (max && (!*max || *end || n < PAGE_LEAST || n > PAGE_MOST))
        ec2_refuse_value(
            c, "Value ( %.32s ) for parameter maxResults is invalid. Expecting a value of %d to %d.", max,
            PAGE_LEAST, PAGE_MOST);
    else if (max && q->ids)
        call_refuse(c, 400, "InvalidParameterCombination", "",
                    "The parameter %s cannot be used with the parameter maxResults",
                    q->id_parameter);
    if (token.n && !page_token_parse(c, token, &q->after))
        call_refuse(c, 400, "InvalidPaginationToken", "",
                    "NextToken: the pagination token is not valid. Use the token from the previous "
                    "response.");
    q->max = (unsigned)n;
}

void ec2_begin(struct call *c, struct ec2_question *q)
{
    while (q->id_parameter && q->ids < QUERY_VALUES_MAX &&
           ec2_numbered(c, q->id_parameter, q->ids).p)
        q->ids++;
    if (q->ids == QUERY_VALUES_MAX)
        ec2_refuse_value(c, "%s: at most %d values are allowed.", q->id_parameter, QUERY_VALUES_MAX - 1);
    if (q->paged)
        take_page(c, q);
    else
        q->max = QUERY_VALUES_MAX;
    check_filters(c, q);
    if (q->set)
        buf_printf(&c->xml, "<%s>", q->set);
}

/* '*' is any text and '?' any character, '\' takes the next one as it is. */
static bool fits(const char *pattern, const char *text)
{
    const char *star = NULL, *from = text;

    while (*text) {
        bool literal = *pattern == '\\' && pattern[1];

        if (*pattern == '*') {
            star = ++pattern;
            from = text;
        } else if (*pattern && ((!literal && *pattern == '?') || pattern[literal] == *text)) {
            pattern += 1 + literal;
            text++;
        } else if (star) {
            pattern = star;
            text = ++from;
        } else {
            return false;
        }
    }
    while (*pattern == '*')
        pattern++;
    return !*pattern;
}

/* One of the filter's values fits. */
static bool value_fits(struct call *c, unsigned filter, const char *text)
{
    const char *name = arena_printf(c->arena, "Filter.%u.Value", filter + 1);

    for (unsigned i = 0; text && i < QUERY_VALUES_MAX; i++) {
        struct str value = ec2_numbered(c, name, i);

        if (!value.p)
            return false;
        if (fits(arena_text(c->arena, value), text))
            return true;
    }
    return false;
}

static bool tag_fits(struct call *c, unsigned filter, struct str name, const json_t *tags)
{
    const char *key;
    json_t *value;

    json_object_foreach ((json_t *)(uintptr_t)tags, key, value) {
        bool by_key = str_is(name, "tag-key");

        if (!by_key && !str_is(str_make(name.p + 4, name.n - 4), key))
            continue;
        if (value_fits(c, filter, by_key ? key : json_string_value(value)))
            return true;
    }
    return false;
}

static bool filter_fits(struct call *c, unsigned filter, struct str name,
                        const struct ec2_attribute *a, const json_t *tags)
{
    if (is_tag_filter(name))
        return tag_fits(c, filter, name, tags);
    for (; a->element; a++)
        if (a->filter && is_filter(name, a->filter) && value_fits(c, filter, a->value))
            return true;
    return false;
}

static bool is_named(struct call *c, struct ec2_question *q, const char *id)
{
    bool named = q->ids == 0;

    for (unsigned i = 0; i < q->ids; i++) {
        if (!str_is(ec2_numbered(c, q->id_parameter, i), id))
            continue;
        q->id_seen[i] = true;
        named = true;
    }
    return named;
}

static bool asked_for(struct call *c, struct ec2_question *q, const struct ec2_attribute *a,
                      const json_t *tags)
{
    bool fit = is_named(c, q, a[q->id_at].value);
    struct str name;

    for (unsigned i = 0; fit && (name = filter_name(c, i)).p; i++)
        fit = filter_fits(c, i, name, a, tags);
    return fit;
}

void ec2_put_elements(struct buf *b, const struct ec2_attribute *a, const json_t *tags, const struct buf *xml)
{
    for (; a->element; a++)
        if (*a->element && a->value)
            ec2_put(b, a->element, a->value);
    if (xml)
        buf_put(b, xml->p, xml->n);
    if (tags)
        ec2_put_tags(b, tags);
}

void ec2_item(struct call *c, struct ec2_question *q, const struct ec2_attribute *a,
              const json_t *tags, const char *key, const struct buf *xml)
{
    if (call_refused(c) || !asked_for(c, q, a, tags))
        return;
    if (q->after.p && strcmp(key, arena_text(c->arena, q->after)) <= 0)
        return;
    if (q->taken == q->max) {
        q->more = true;
        return;
    }
    q->taken++;
    q->last = arena_printf(c->arena, "%s", key);
    buf_put_text(&c->xml, "<item>");
    ec2_put_elements(&c->xml, a, tags, xml);
    buf_put_text(&c->xml, "</item>");
}

void ec2_end(struct call *c, struct ec2_question *q)
{
    if (q->set)
        buf_printf(&c->xml, "</%s>", q->set);
    for (unsigned i = 0; i < q->ids; i++) {
        struct str id = ec2_numbered(c, q->id_parameter, i);

        if (!q->id_seen[i])
            call_refuse(c, 400, q->missing, "", "%s: '%.*s' does not exist", q->id_parameter,
                        (int)(id.n < FILTER_TEXT_MAX ? id.n : FILTER_TEXT_MAX), id.p);
    }
    if (q->more) {
        json_auto_t *text = page_token_print(q->last);

        ec2_put(&c->xml, "nextToken", json_string_value(text));
    }
}

void ec2_put(struct buf *b, const char *name, const char *text)
{
    buf_printf(b, "<%s>", name);
    form_print_text(b, str_of(text));
    buf_printf(b, "</%s>", name);
}

/* --- tags --- */

void ec2_put_tags(struct buf *b, const json_t *tags)
{
    const char *key;
    json_t *value;

    buf_put_text(b, "<tagSet>");
    json_object_foreach ((json_t *)(uintptr_t)tags, key, value) {
        buf_put_text(b, "<item>");
        ec2_put(b, "key", key);
        ec2_put(b, "value", json_string_value(value));
        buf_put_text(b, "</item>");
    }
    buf_put_text(b, "</tagSet>");
}

const json_t *ec2_tags_of(struct call *c, const char *id)
{
    return json_object_get(store_document(c->store, DOCUMENT_EC2, id), "tags");
}

const char *ec2_new_id(struct call *c, const char *prefix)
{
    const char *uuid = rest_new_uuid(c->arena);
    char *id = arena_printf(c->arena, "%s%s", prefix, uuid), *to = id + strlen(prefix);

    for (unsigned n = 0; n < 17; uuid++)
        if (*uuid != '-') {
            *to++ = *uuid;
            n++;
        }
    *to = 0;
    return id;
}

void ec2_keep(struct call *c, const char *id, json_t *document)
{
    document_put_as(c, DOCUMENT_EC2, id, document);
}

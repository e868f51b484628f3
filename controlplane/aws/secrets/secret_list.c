/* What is told of secrets, and which ones are asked for. */
#include "controlplane/aws/secrets/secrets.h"

enum { PAGE_ITEMS_MAX = 100, FILTERS_MAX = 10 };

json_t *secret_described(const json_t *secret)
{
    static const struct {
        const char *kept, *told;
        bool time;
    } members[] = { { "description", "Description", false },
                    { "kmsKeyId", "KmsKeyId", false },
                    { "created", "CreatedDate", true },
                    { "changed", "LastChangedDate", true },
                    { "deletionMs", "DeletedDate", true } };
    json_t *ret =
        json_pack("{s:o}", "Tags", tags_list(&secret_tags, json_object_get(secret, "tags")));

    for (unsigned i = 0; i < ARRAY_LEN(members); i++) {
        json_t *value = json_object_get(secret, members[i].kept);

        if (value)
            json_object_set_new(ret, members[i].told,
                                members[i].time ? target_seconds(json_integer_value(value))
                                                : json_incref(value));
    }
    return ret;
}

/* AWS's: a value fits what begins with it, upper or lower case; one behind "!" fits all else. */
static bool begins(const char *text, const char *value)
{
    return text && strncasecmp(text, value, strlen(value)) == 0;
}

static bool fits_tags(const json_t *secret, const char *value, bool key)
{
    json_t *tag;
    const char *name;

    json_object_foreach (json_object_get(secret, "tags"), name, tag)
        if (begins(key ? name : json_string_value(tag), value))
            return true;
    return false;
}

static bool fits_value(const json_t *secret, const char *key, const char *value)
{
    bool all = strcmp(key, "all") == 0;

    return ((all || strcmp(key, "name") == 0) &&
            begins(json_string_value(json_object_get(secret, "name")), value)) ||
           ((all || strcmp(key, "description") == 0) &&
            begins(json_string_value(json_object_get(secret, "description")), value)) ||
           ((all || strcmp(key, "tag-key") == 0) && fits_tags(secret, value, true)) ||
           ((all || strcmp(key, "tag-value") == 0) && fits_tags(secret, value, false));
}

static bool fits_filter(const json_t *secret, const json_t *filter)
{
    const char *key = json_string_value(json_object_get(filter, "Key"));
    const json_t *value;
    size_t i;

    json_array_foreach(json_object_get(filter, "Values"), i, value)
    {
        const char *text = json_string_value(value);
        bool other = text && *text == '!';

        if (text && fits_value(secret, key, text + other) != other)
            return true;
    }
    return false;
}

static bool fits(const json_t *secret, const json_t *filters)
{
    const json_t *filter;
    size_t i;

    json_array_foreach((json_t *)(uintptr_t)filters, i,
                       filter) if (!fits_filter(secret, filter)) return false;
    return true;
}

static void check_filters(struct call *c, const json_t *filters)
{
    static const char *const keys[] = { "name", "description", "tag-key", "tag-value", "all" };
    const json_t *filter;
    size_t i;

    if (json_array_size(filters) > FILTERS_MAX)
        secret_wrong(c, "Filters: at most %d filters are allowed.", FILTERS_MAX);
    json_array_foreach((json_t *)(uintptr_t)filters, i, filter)
    {
        const char *key = json_string_value(json_object_get(filter, "Key"));
        unsigned k = 0;

        while (key && k < ARRAY_LEN(keys) && strcmp(key, keys[k]) != 0)
            k++;
        if (!key || k == ARRAY_LEN(keys))
            secret_wrong(c,
                         "Filters: the filter key must be one of: name, description, tag-key, tag-value, "
                         "all.");
    }
}

void secret_list(struct call *c)
{
    bool deleted = target_bool(c, "IncludePlannedDeletion", false);
    const json_t *filters = json_object_get(c->body, "Filters"), *secret;
    json_t *list = json_array();
    const char **arns;
    struct page page;
    size_t n;

    c->answer = json_pack("{s:o}", "SecretList", list);
    check_filters(c, filters);
    if (!document_page(c, "MaxResults", PAGE_ITEMS_MAX, "NextToken", "InvalidNextTokenException",
                       &page))
        return;
    arns = document_list(c, DOCUMENT_SECRET, "", &n);
    for (size_t i = 0; i < n; i++) {
        json_int_t until_ms;
        json_t *more;

        secret = document_find(c, arns[i]);
        until_ms = json_integer_value(json_object_get(secret, "deletionMs"));
        if ((until_ms && (!deleted || until_ms <= c->now_ms)) || !fits(secret, filters) ||
            !page_take(&page, arns[i]))
            continue;
        more = secret_described(secret);
        json_object_set_new(more, "SecretVersionsToStages", secret_stages(secret));
        json_array_append_new(list, secret_told(c, arns[i], more));
    }
    page_end(c, &page);
}

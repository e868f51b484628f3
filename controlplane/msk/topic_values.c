#include "controlplane/msk/topic_values.h"

#include <stdlib.h>

#include "api/rest/topic_spelling.h"
#include "common/text.h"

const char *topic_values_arn(struct call *c, const struct cluster *cluster)
{
    return arena_printf(c->arena, "arn:aws:kafka:%s:%s:topic/%s/%s/", c->config->region,
                        c->config->account_id, cluster->name, cluster->uuid);
}

static const json_t *find_document(struct store *s, const char *topic_arn)
{
    return store_document(s, DOCUMENT_TOPIC_VALUES, topic_arn);
}

static int64_t written_ms(const json_t *document)
{
    return json_integer_value(json_object_get(document, "writtenMs"));
}

/* The spelling of the broker's `text` if no stored spelling applies. */
static const char *default_spelling(const char *text, bool bare, struct arena *a)
{
    return bare && topic_spelling_is_bare(text) ? text : topic_spelling_quote(text, a);
}

/* --- changes --- */

static json_t *copy_member(const json_t *document, const char *member)
{
    const json_t *value = json_object_get(document, member);

    return value ? json_deep_copy(value) : json_object();
}

static size_t count_bytes(json_t *spellings)
{
    const char *name;
    json_t *spelling;
    size_t bytes = 0;

    json_object_foreach (spellings, name, spelling)
        bytes += json_string_length(spelling);
    return bytes;
}

static void add_value(json_t *bare, json_t *spellings, const char *name, const char *spelling)
{
    OWNED_ARENA a = { 0 };
    const char *normalized = topic_spelling_normalize(name, spelling, &a);
    bool is_bare = topic_spelling_is_bare(spelling);

    if (is_bare)
        json_object_set_new(bare, name, json_true());
    if (normalized && strcmp(spelling, default_spelling(normalized, is_bare, &a)) != 0 &&
        count_bytes(spellings) + strlen(spelling) <= TOPIC_VALUES_BYTES_MAX)
        json_object_set_new(spellings, name, json_string(spelling));
}

/* Topics that Kafka clients delete leave their documents until somebody reads them, so the number of
 * topics alone does not limit the number of documents. */
static void make_room(struct store *s, const char *arn_prefix)
{
    const char *arn, *oldest = NULL;
    int64_t oldest_ms = INT64_MAX;
    json_t *document;
    size_t n = 0;

    if (json_object_size(store_documents(s, DOCUMENT_TOPIC_VALUES)) < TOPIC_VALUES_TOPICS_MAX)
        return;
    json_object_foreach (store_documents(s, DOCUMENT_TOPIC_VALUES), arn, document) {
        if (!text_has_prefix(arn, arn_prefix))
            continue;
        n++;
        if (!oldest || written_ms(document) < oldest_ms) {
            oldest = arn;
            oldest_ms = written_ms(document);
        }
    }
    if (n >= TOPIC_VALUES_TOPICS_MAX)
        store_put_document(s, DOCUMENT_TOPIC_VALUES, oldest, NULL);
}

void topic_values_keep(struct store *s, const char *arn_prefix, const char *topic, const json_t *spellings,
                       bool replace, int64_t now_ms)
{
    OWNED_MEM char *arn = mem_printf("%s%s", arn_prefix, topic);
    const json_t *before = find_document(s, arn);
    json_auto_t *bare = copy_member(replace ? NULL : before, "bare");
    json_t *kept = copy_member(replace ? NULL : before, "spellings"), *spelling;
    const char *name;

    json_object_foreach ((json_t *)(uintptr_t)spellings, name, spelling) {
        json_object_del(bare, name);
        json_object_del(kept, name);
    }
    json_object_foreach ((json_t *)(uintptr_t)spellings, name, spelling)
        add_value(bare, kept, name, json_string_value(spelling));
    if (json_object_size(bare) || json_object_size(kept)) {
        if (!before)
            make_room(s, arn_prefix);
        store_put_document(s, DOCUMENT_TOPIC_VALUES, arn,
                           json_pack("{s:O, s:O, s:I}", "bare", bare, "spellings", kept,
                                     "writtenMs", (json_int_t)now_ms));
    } else if (before) {
        store_put_document(s, DOCUMENT_TOPIC_VALUES, arn, NULL);
    }
    json_decref(kept);
}

void topic_values_forget(struct store *s, const char *arn_prefix)
{
    const char *arn;
    json_t *value;
    void *next;

    json_object_foreach_safe (store_documents(s, DOCUMENT_TOPIC_VALUES), next, arn, value)
        if (text_has_prefix(arn, arn_prefix))
            store_put_document(s, DOCUMENT_TOPIC_VALUES, arn, NULL);
}

/* --- topics that Kafka clients have deleted --- */

bool topic_values_is_removable(struct store *s, const char *topic_arn, int64_t now_ms)
{
    const json_t *document = find_document(s, topic_arn);

    return document && now_ms - written_ms(document) >= TOPIC_VALUES_GRACE_MS;
}

static const char *listed_name(const struct topic_listing *listing, size_t i)
{
    const char *name = json_string_value(json_object_get(json_array_get(listing->topics, i), "name"));

    return name ? name : "";
}

static bool is_missing(const struct topic_listing *listing, const char *topic)
{
    size_t n = json_array_size(listing->topics);

    if (text_has_prefix(topic, "__")) /* Kafka's internal topics exist without being listed */
        return false;
    if (!text_has_prefix(topic, listing->prefix) || strcmp(topic, listing->after) <= 0)
        return false;
    if (listing->more && (!n || strcmp(topic, listed_name(listing, n - 1)) > 0))
        return false;
    for (size_t i = 0; i < n; i++)
        if (strcmp(topic, listed_name(listing, i)) == 0)
            return false;
    return true;
}

json_t *topic_values_find_deleted(struct store *s, const char *arn_prefix,
                                  const struct topic_listing *listing, int64_t now_ms)
{
    json_t *arns = json_array(), *document;
    const char *arn;

    json_object_foreach (store_documents(s, DOCUMENT_TOPIC_VALUES), arn, document)
        if (text_has_prefix(arn, arn_prefix) && is_missing(listing, arn + strlen(arn_prefix)) &&
            topic_values_is_removable(s, arn, now_ms))
            json_array_append_new(arns, json_string(arn));
    return arns;
}

/* --- descriptions --- */

static const char *choose_spelling(const json_t *document, const char *name, const char *text, bool arrays,
                                   struct arena *a)
{
    const char *written = json_string_value(json_object_get(json_object_get(document, "spellings"), name));

    if (written && (arrays || *written != '[') && topic_spelling_matches(name, written, text))
        return written;
    return default_spelling(text, json_object_get(json_object_get(document, "bare"), name) != NULL, a);
}

char *topic_values_print(struct store *s, const char *topic_arn, const json_t *configs, bool arrays)
{
    const json_t *document = find_document(s, topic_arn);
    OWNED_ARENA a = { 0 };
    OWNED_BUF out = { 0 };
    const char **names = arena_array(&a, json_object_size(configs) + 1, sizeof(*names)), *name;
    json_t *value;
    size_t n = 0;

    json_object_foreach ((json_t *)(uintptr_t)configs, name, value)
        if (json_is_string(value))
            names[n++] = name;
    qsort(names, n, sizeof(*names), text_compare);
    buf_put_text(&out, "{");
    for (size_t i = 0; i < n; i++) {
        const char *text = json_string_value(json_object_get(configs, names[i]));

        buf_printf(&out, "%s%s:%s", i ? "," : "", topic_spelling_quote(names[i], &a),
                   choose_spelling(document, names[i], text, arrays, &a));
    }
    buf_put_text(&out, "}");
    return mem_strdup(buf_text(&out));
}

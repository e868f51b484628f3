#include "api/replicator/names.h"

#include <openssl/sha.h>
#include <stdio.h>

#include "common/endian.h"
#include "common/mem.h"
#include "common/regex/regex.h"
#include "common/text.h"

struct alias_suffix {
    char text[sizeof("-01234567")];
};

struct expressions {
    struct regex **items;
    size_t n;
};

struct replicator_filter {
    struct expressions included, excluded;
};

static struct alias_suffix compute_suffix(const char *cluster_id)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    struct alias_suffix suffix;

    SHA256((const uint8_t *)cluster_id, strlen(cluster_id), digest);
    (void)snprintf(suffix.text, sizeof(suffix.text), "-%08x", be32_get(digest));
    return suffix;
}

char *replicator_alias(const char *name, const char *cluster_id)
{
    return mem_printf("%s%s", name ? name : "kafka", compute_suffix(cluster_id).text);
}

bool replicator_topic_came_from(struct str topic, const char *cluster_id)
{
    struct alias_suffix suffix = compute_suffix(cluster_id);

    suffix.text[sizeof(suffix.text) - 1] = '.';
    return memmem(topic.p, topic.n, suffix.text, sizeof(suffix.text)) != NULL;
}

bool replicator_topic_is_internal(struct str topic)
{
    return str_has_prefix(topic, "__") || str_has_prefix(topic, "mskr-offset-syncs.") ||
           str_has_suffix(topic, ".checkpoints.internal") ||
           (str_has_prefix(topic, "mm2-") && str_has_suffix(topic, ".internal"));
}

char *replicator_target_topic(const struct replicator_spec *spec, struct str topic)
{
    if (spec->has_identical_names)
        return mem_strndup(topic.p, topic.n);
    return mem_printf("%s.%.*s", spec->clusters[REPLICATOR_SOURCE].alias, STR_ARG(topic));
}

static err_t compile_expressions(const json_t *texts, struct expressions *ret, struct why *reterr)
{
    ret->items = (struct regex **)mem_resize_array(NULL, json_array_size(texts) + 1, sizeof(struct regex *));
    for (; ret->n < json_array_size(texts); ret->n++) {
        const char *text = json_string_value(json_array_get(texts, ret->n));
        struct why reason;

        if (!text)
            return why(reterr, ERR_INVALID, "a filter must be a list of strings");
        if (regex_new(str_of(text), &ret->items[ret->n], &reason))
            return why(reterr, ERR_INVALID, "'%s' is not a valid regular expression: %s", text, reason.text);
    }
    return ERR_OK;
}

static void free_expressions(struct expressions *x)
{
    for (size_t i = 0; i < x->n; i++)
        regex_free(x->items[i]);
    mem_free((void *)x->items);
}

static bool matches_any(const struct expressions *x, struct str name)
{
    for (size_t i = 0; i < x->n; i++)
        if (regex_matches(x->items[i], name))
            return true;
    return false;
}

err_t replicator_filter_new(const json_t *included, const json_t *excluded, struct replicator_filter **ret,
                            struct why *reterr)
{
    struct replicator_filter *f = mem_new(struct replicator_filter);
    err_t e = compile_expressions(included, &f->included, reterr);

    if (!e)
        e = compile_expressions(excluded, &f->excluded, reterr);
    *ret = e ? replicator_filter_free(f) : f;
    return e;
}

struct replicator_filter *replicator_filter_free(struct replicator_filter *f)
{
    if (!f)
        return NULL;
    free_expressions(&f->included);
    free_expressions(&f->excluded);
    mem_free(f);
    return NULL;
}

bool replicator_filter_selects(const struct replicator_filter *f, struct str name)
{
    return matches_any(&f->included, name) && !matches_any(&f->excluded, name);
}

#include "api/rest/topic_spelling.h"

#include <stdlib.h>
#include <string.h>

#include "api/config/config_keys.h"
#include "common/buf.h"
#include "common/mem.h"

/* An exponent beyond this is left for the broker to refuse, so that the expansion stays short. */
enum { EXPONENT_MAX = 100 };

/* Returns the next name or value of a valid JSON object, and moves `left` past it. jansson reports no
 * positions within a document, but it does report where a single value ends. */
static json_t *cut_value(struct str *left, struct str *ret_spelling)
{
    size_t separators = strspn(left->p, " \t\r\n,:");
    const char *start = left->p + separators;
    json_error_t error;
    json_t *value =
        json_loadb(start, left->n - separators, JSON_DECODE_ANY | JSON_DISABLE_EOF_CHECK, &error);

    *ret_spelling = str_make(start, value ? (size_t)error.position : 0);
    *left = str_make(start + ret_spelling->n, left->n - separators - ret_spelling->n);
    return value;
}

json_t *topic_spellings_parse(const char *text, json_error_t *reterr)
{
    json_t *whole = json_loads(text, JSON_REJECT_DUPLICATES, reterr), *spellings = NULL;
    struct str left, spelling;

    if (json_is_object(whole)) {
        spellings = json_object();
        left = str_of(strchr(text, '{') + 1);
        for (size_t i = 0; i < json_object_size(whole); i++) {
            json_auto_t *name = cut_value(&left, &spelling);

            json_decref(cut_value(&left, &spelling));
            json_object_set_new(spellings, json_string_value(name), json_stringn(spelling.p, spelling.n));
        }
    } else if (whole) {
        *reterr = (json_error_t){ .line = 1, .column = 1, .text = "'{' expected" };
    }
    json_decref(whole);
    return spellings;
}

const char *topic_spelling_quote(const char *text, struct arena *a)
{
    json_auto_t *string = json_string(text);
    OWNED_MEM char *quoted = json_dumps(string, JSON_ENCODE_ANY);

    return arena_text(a, str_of(quoted));
}

bool topic_spelling_is_bare(const char *spelling)
{
    json_auto_t *value = json_loads(spelling, JSON_DECODE_ANY, NULL);

    return json_is_number(value) || json_is_boolean(value);
}

static const char *join_items(const json_t *items, struct arena *a)
{
    OWNED_BUF text = { 0 };

    for (size_t i = 0; i < json_array_size(items); i++) {
        const char *item = json_string_value(json_array_get(items, i));

        if (!item)
            return NULL;
        buf_printf(&text, "%s%s", i ? "," : "", item);
    }
    return text.n ? arena_text(a, str_of(buf_text(&text))) : "";
}

const char *topic_spelling_text(const char *spelling, struct arena *a)
{
    json_auto_t *value = json_loads(spelling, JSON_DECODE_ANY, NULL);
    const char *text = NULL;

    if (json_is_string(value))
        text = arena_text(a, str_of(json_string_value(value)));
    else if (json_is_number(value) || json_is_boolean(value))
        text = arena_text(a, str_of(spelling));
    else if (json_is_array(value))
        text = join_items(value, a);
    return text;
}

/* Rewrites a whole JSON number without its fraction and exponent, and returns any other unchanged. This
 * moves digits, because a double cannot hold every 64-bit integer. */
static const char *expand_integer(const char *number, struct arena *a)
{
    int sign = *number == '-', whole = (int)strcspn(number + sign, ".eE");
    const char *fraction = number + sign + whole + (number[sign + whole] == '.'), *digits;
    int decimals = (int)strcspn(fraction, "eE");
    long exponent = fraction[decimals] ? strtol(fraction + decimals + 1, NULL, 10) : 0, point;

    if (exponent < -EXPONENT_MAX || exponent > EXPONENT_MAX)
        return number;
    digits = arena_printf(a, "%.*s%.*s%0*d", whole, number + sign, decimals, fraction, EXPONENT_MAX, 0);
    point = whole + exponent > 0 ? whole + exponent : 0;
    if (digits[point + (long)strspn(digits + point, "0")])
        return number;
    for (; point && *digits == '0'; point--)
        digits++;
    return point ? arena_printf(a, "%.*s%.*s", sign, "-", (int)point, digits) : "0";
}

const char *topic_spelling_for_kafka(const char *name, const char *spelling, struct arena *a)
{
    const struct config_key *key = config_topic_key(name);
    const char *text = topic_spelling_text(spelling, a);
    bool number = *spelling == '-' || (*spelling >= '0' && *spelling <= '9');

    if (!text || !key)
        return text;
    if (*spelling == '[' && key->type != CONFIG_LIST)
        return NULL;
    if (number && (key->type == CONFIG_INT || key->type == CONFIG_SHORT || key->type == CONFIG_LONG))
        return expand_integer(text, a);
    return text;
}

static const char *normalize_text(const char *name, const char *text, struct arena *a)
{
    const struct config_key *key = config_topic_key(name);
    struct why reason;

    return key && text && !config_key_check(key, text, &reason) ? config_key_text(key, text, a) : NULL;
}

const char *topic_spelling_normalize(const char *name, const char *spelling, struct arena *a)
{
    return normalize_text(name, topic_spelling_for_kafka(name, spelling, a), a);
}

bool topic_spelling_matches(const char *name, const char *spelling, const char *value)
{
    OWNED_ARENA a = { 0 };
    const char *written = topic_spelling_normalize(name, spelling, &a);
    const char *current = normalize_text(name, value, &a);

    return written && current && strcmp(written, current) == 0;
}

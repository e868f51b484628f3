#include "api/doctor/finding.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/buf.h"
#include "common/json.h"
#include "common/mem.h"
#include "common/text.h"

enum { SUBJECTS_SHOWN = 6 };

static const char *const severities[FINDING_SEVERITIES] = { "error", "warning", "unknown" };
static const char *const members[] = { "severity", "check", "subject", "problem", "remedy" };

/* What others have said may stand in it, and no JSON text holds bytes that are no UTF-8. */
static json_t *text_new(const char *text)
{
    OWNED_MEM char *plain = NULL;
    json_t *ret = json_string(text);

    if (ret)
        return ret;
    plain = mem_strdup(text);
    for (char *p = plain; *p; p++)
        if ((signed char)*p < 0)
            *p = '?';
    return json_string(plain);
}

void finding_add(json_t *all, enum finding_severity severity, const char *check,
                 const char *subject, const char *format, ...)
{
    char text[FINDING_TEXT_MAX];
    char *remedy;
    va_list ap;

    va_start(ap, format);
    (void)vsnprintf(text, sizeof(text), format, ap);
    va_end(ap);
    remedy = strchr(text, '\n');
    if (remedy)
        *remedy++ = '\0';
    json_array_append_new(all,
                          json_pack("{s:s, s:s, s:o, s:o, s:o}", "severity", severities[severity],
                                    "check", check, "subject", text_new(subject), "problem",
                                    text_new(text), "remedy", text_new(remedy ? remedy : "")));
}

static int rank(const json_t *finding)
{
    for (int i = 0; i < FINDING_SEVERITIES; i++)
        if (strcmp(json_get_text_or_empty(finding, "severity"), severities[i]) == 0)
            return i;
    return FINDING_SEVERITIES;
}

static bool is_finding(const json_t *o)
{
    for (unsigned i = 0; i < ARRAY_LEN(members); i++)
        if (!json_is_string(json_object_get(o, members[i])) ||
            json_string_length(json_object_get(o, members[i])) > FINDING_TEXT_MAX)
            return false;
    return rank(o) < FINDING_SEVERITIES;
}

void findings_take(json_t *all, const json_t *from)
{
    for (size_t i = 0; i < json_array_size(from) && json_array_size(all) < FINDINGS_MAX; i++)
        if (is_finding(json_array_get(from, i)))
            json_array_append(all, json_array_get(from, i));
}

static bool say_the_same(const json_t *a, const json_t *b)
{
    return strcmp(json_get_text_or_empty(a, "problem"), json_get_text_or_empty(b, "problem")) == 0 &&
           strcmp(json_get_text_or_empty(a, "remedy"), json_get_text_or_empty(b, "remedy")) == 0 &&
           strcmp(json_get_text_or_empty(a, "check"), json_get_text_or_empty(b, "check")) == 0 &&
           rank(a) == rank(b);
}

static bool is_said(const json_t *all, const json_t *finding)
{
    for (size_t i = 0; i < json_array_size(all); i++)
        if (say_the_same(json_array_get(all, i), finding))
            return true;
    return false;
}

static size_t unique(const char **sorted, size_t n)
{
    size_t kept = 0;

    for (size_t i = 0; i < n; i++)
        if (!kept || strcmp(sorted[kept - 1], sorted[i]) != 0)
            sorted[kept++] = sorted[i];
    return kept;
}

/* The first finding with the subjects of all that say the same; `from` is where it stands. */
static json_t *joined(const json_t *all, size_t from)
{
    const json_t *first = json_array_get(all, from);
    json_t *ret = json_copy((json_t *)(uintptr_t)first);
    OWNED_MEM const char **names = mem_zero(json_array_size(all) * sizeof(*names));
    OWNED_BUF subjects = { 0 };
    size_t n = 0;

    for (size_t i = from; i < json_array_size(all); i++)
        if (say_the_same(first, json_array_get(all, i)))
            names[n++] = json_get_text_or_empty(json_array_get(all, i), "subject");
    qsort(names, n, sizeof(*names), text_compare);
    n = unique(names, n);
    for (size_t i = 0; i < n && i < SUBJECTS_SHOWN; i++)
        buf_printf(&subjects, "%s%s", i ? ", " : "", names[i]);
    if (n > SUBJECTS_SHOWN)
        buf_printf(&subjects, " and %zu more", n - SUBJECTS_SHOWN);
    json_object_set_new(ret, "subject", json_string(buf_text(&subjects)));
    return ret;
}

json_t *findings_sorted(const json_t *all)
{
    json_t *ret = json_array();

    for (int severity = 0; severity < FINDING_SEVERITIES; severity++)
        for (size_t i = 0; i < json_array_size(all); i++)
            if (rank(json_array_get(all, i)) == severity && !is_said(ret, json_array_get(all, i)))
                json_array_append_new(ret, joined(all, i));
    return ret;
}

unsigned findings_count(const json_t *all, enum finding_severity severity)
{
    unsigned n = 0;

    for (size_t i = 0; i < json_array_size(all); i++)
        n += rank(json_array_get(all, i)) == (int)severity;
    return n;
}

char *finding_span(int64_t ms)
{
    static const struct {
        int64_t ms, from_ms;
        const char *name;
    } units[] = { { 86400000, 2 * 86400000LL, "day" },
                  { 3600000, 2 * 3600000, "hour" },
                  { 60000, 2 * 60000, "minute" } };

    for (unsigned i = 0; i < ARRAY_LEN(units); i++)
        if (ms >= units[i].from_ms)
            return mem_printf("%lld %ss", (long long)(ms / units[i].ms), units[i].name);
    return mem_printf("%lld second%s", (long long)(ms / 1000), ms / 1000 == 1 ? "" : "s");
}

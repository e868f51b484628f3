#include "api/agent/throughput.h"

void throughput_set_problem(struct throughput *t, const char *text)
{
    size_t n = 0;

    for (; text[n] && n < sizeof(t->problem) - 1; n++)
        t->problem[n] = (char)(text[n] >= ' ' && text[n] <= '~' ? text[n] : '?');
    t->problem[n] = '\0';
}

void throughput_encode(const struct throughput *t, json_t *o)
{
    if (t->known)
        json_object_set_new(o, "throughput",
                            json_pack("{s:I, s:b, s:s*}", "mib", (json_int_t)t->mib, "partial", t->partial,
                                      "problem", t->problem[0] ? t->problem : NULL));
}

struct throughput throughput_decode(const json_t *o)
{
    const json_t *member = json_object_get(o, "throughput"), *mib = json_object_get(member, "mib");
    const json_t *problem = json_object_get(member, "problem");
    struct throughput t = { 0 };

    if (!json_is_integer(mib) || json_integer_value(mib) < 0 ||
        json_integer_value(mib) > THROUGHPUT_MIB_MAX || (problem && !json_is_string(problem)))
        return t;
    t.known = true;
    t.mib = json_integer_value(mib);
    t.partial = json_is_true(json_object_get(member, "partial"));
    throughput_set_problem(&t, problem ? json_string_value(problem) : "");
    return t;
}

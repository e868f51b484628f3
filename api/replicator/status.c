#include "api/replicator/status.h"

#include <stdarg.h>
#include <stdio.h>

#include "common/invariant.h"
#include "common/printable.h"

enum { MESSAGE_BYTES = 1024 };

#define PROBLEM_CODE(name, code) code,
static const char *const codes[] = { REPLICATOR_PROBLEMS(PROBLEM_CODE) };

const char *replicator_problem_code(enum replicator_problem problem)
{
    INVARIANT(problem < PROBLEM_KINDS);
    return codes[problem];
}

enum replicator_problem replicator_problem_find(const char *code)
{
    for (int i = 0; code && i < PROBLEM_KINDS; i++)
        if (strcmp(codes[i], code) == 0)
            return (enum replicator_problem)i;
    return PROBLEM_KINDS;
}

json_t *replicator_problem_add(json_t *problems, enum replicator_problem problem, const char *format, ...)
{
    char text[MESSAGE_BYTES], message[MESSAGE_BYTES + 1];
    json_t *added;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    printable_copy(str_of(text), MESSAGE_BYTES, message);
    added = json_pack("{s:s, s:s}", "code", replicator_problem_code(problem), "message", message);
    MUST(json_array_append_new(problems, added) == 0);
    return added;
}

#include "controlplane/ha/attendance.h"

#include <string.h>

#include "common/mem.h"

struct visit {
    int64_t first_ms, last_ms;
};

void attendance_done(struct attendance *a)
{
    struct slice name;
    void *visit;

    for (size_t at = 0; map_next(&a->visits, &at, &name, &visit);)
        mem_free(visit);
    map_done(&a->visits);
    *a = (struct attendance){ 0 };
}

void attendance_note(struct attendance *a, const char *node, int64_t now_ms)
{
    struct visit *v = map_get(&a->visits, node, strlen(node));
    bool is_new = !v;

    if (is_new) {
        v = mem_new(struct visit);
        map_set(&a->visits, node, strlen(node), v);
    }
    if (is_new || now_ms - v->last_ms > ATTENDANCE_GAP_MS)
        v->first_ms = now_ms;
    v->last_ms = now_ms;
}

int64_t attendance_count(const struct attendance *a, int64_t span_ms, int64_t now_ms)
{
    struct slice name;
    int64_t n = 0;
    void *item;

    for (size_t at = 0; map_next(&a->visits, &at, &name, &item);) {
        const struct visit *v = item;

        n += now_ms - v->last_ms <= ATTENDANCE_GAP_MS && v->last_ms - v->first_ms >= span_ms;
    }
    return n;
}

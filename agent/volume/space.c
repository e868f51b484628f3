#include "agent/volume/space.h"

void space_note_usage(struct space_growth *g, int64_t used_bytes, int64_t now_ms)
{
    if (!g->window_ms || now_ms - g->window_ms >= SPACE_WINDOW_MS) {
        g->previous = g->current;
        g->current = 0;
        g->window_ms = now_ms;
    }
    if (used_bytes > g->used_bytes) /* at the first sample, everything may be dirty */
        g->current += used_bytes - g->used_bytes;
    g->used_bytes = used_bytes;
}

void space_note_synced(struct space_growth *g)
{
    g->current = g->previous = 0;
}

int64_t space_recent_growth(const struct space_growth *g)
{
    return g->current + g->previous;
}

int64_t space_left(const struct space_view *v)
{
    return v->free_bytes - (v->growth_bytes < v->dirty_bytes ? v->growth_bytes : v->dirty_bytes);
}

bool space_must_stop(const struct space_view *v, bool is_stopped)
{
    int64_t reserve = (int64_t)SPACE_RESERVE_BYTES * (v->volume_count + 1);

    return v->hole_bytes > v->free_bytes && space_left(v) < reserve + (is_stopped ? SPACE_RESUME_BYTES : 0);
}

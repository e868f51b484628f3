/* Inputs are recycled, because the allocator returns large blocks to the kernel, and fresh pages cost more
 * than the copy that fills them. */
#include <string.h>

#include "common/invariant.h"
#include "common/threads/stream_internal.h"

enum { SPARE_BYTES_MAX = 32 * 1024 * 1024, CAPACITY_MIN = 4096 };

/* Four sizes per power of two, so that frames of similar sizes can share buffers. */
static size_t round_capacity(size_t n)
{
    size_t step = CAPACITY_MIN;

    while (step * 8 <= n)
        step *= 2;
    return (n + step - 1) / step * step;
}

static struct stream_input *remove_spare(struct stream_thread *t, unsigned i)
{
    struct stream_input *in = t->spares[i];

    memmove((void *)&t->spares[i], (const void *)&t->spares[i + 1],
            (--t->spares_n - i) * sizeof(struct stream_input *));
    t->spare_bytes -= in->capacity;
    return in;
}

struct stream_input *stream_buffers_take(struct stream_thread *t, size_t n)
{
    size_t capacity = round_capacity(n);
    struct stream_input *in = NULL;

    pthread_mutex_lock(&t->lock);
    for (unsigned i = t->spares_n; i-- > 0 && !in;)
        if (t->spares[i]->capacity == capacity)
            in = remove_spare(t, i);
    pthread_mutex_unlock(&t->lock);
    if (!in)
        in = mem_try(sizeof(*in) + capacity);
    if (in)
        *in = (struct stream_input){ .capacity = capacity };
    return in;
}

void stream_buffers_give(struct stream_thread *t, struct stream_input *in)
{
    if (in->capacity > SPARE_BYTES_MAX / 2) {
        mem_free(in);
        return;
    }
    while (t->spares_n == STREAM_SPARES_MAX || t->spare_bytes + in->capacity > SPARE_BYTES_MAX)
        mem_free(remove_spare(t, 0));
    t->spares[t->spares_n++] = in;
    t->spare_bytes += in->capacity;
}

void stream_buffers_trim(struct stream_thread *t)
{
    pthread_mutex_lock(&t->lock);
    while (t->spares_n)
        mem_free(t->spares[--t->spares_n]);
    t->spare_bytes = 0;
    pthread_mutex_unlock(&t->lock);
}

void stream_unref(struct stream *s)
{
    INVARIANT(s->refs > 0);
    if (--s->refs)
        return;
    pthread_mutex_destroy(&s->io_lock);
    mem_free(s);
}

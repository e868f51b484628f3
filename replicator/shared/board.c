#include "replicator/shared/board.h"

#include <pthread.h>
#include <time.h>

#include "common/mem.h"

struct board {
    pthread_mutex_t lock;
    pthread_cond_t woken;
    struct settings *settings;
    json_t *documents[BOARD_SLOTS];
    uint64_t wakes;
    bool is_stopped;
};

struct board *board_new(struct settings *settings)
{
    struct board *b = mem_new(struct board);

    pthread_mutex_init(&b->lock, NULL);
    pthread_cond_init(&b->woken, NULL);
    b->settings = settings;
    for (int i = 0; i < BOARD_SLOTS; i++)
        b->documents[i] = json_object();
    return b;
}

void board_set_settings(struct board *b, struct settings *settings)
{
    struct settings *previous;

    pthread_mutex_lock(&b->lock);
    previous = b->settings;
    b->settings = settings;
    pthread_mutex_unlock(&b->lock);
    settings_free(previous);
    board_wake(b);
}

struct settings *board_get_settings(struct board *b)
{
    struct settings *settings;

    pthread_mutex_lock(&b->lock);
    settings = settings_ref(b->settings);
    pthread_mutex_unlock(&b->lock);
    return settings;
}

void board_post(struct board *b, enum board_slot slot, json_t *document)
{
    json_t *previous;

    pthread_mutex_lock(&b->lock);
    previous = b->documents[slot];
    b->documents[slot] = document;
    pthread_mutex_unlock(&b->lock);
    json_decref(previous);
}

json_t *board_read(struct board *b, enum board_slot slot)
{
    json_t *document;

    pthread_mutex_lock(&b->lock);
    document = json_incref(b->documents[slot]);
    pthread_mutex_unlock(&b->lock);
    return document;
}

void board_wake(struct board *b)
{
    pthread_mutex_lock(&b->lock);
    b->wakes++;
    pthread_cond_broadcast(&b->woken);
    pthread_mutex_unlock(&b->lock);
}

void board_stop(struct board *b)
{
    pthread_mutex_lock(&b->lock);
    b->is_stopped = true;
    pthread_cond_broadcast(&b->woken);
    pthread_mutex_unlock(&b->lock);
}

bool board_wait(struct board *b, uint64_t *wakes, int64_t ms)
{
    struct timespec until;
    int64_t ns;
    bool is_running;

    clock_gettime(CLOCK_MONOTONIC, &until);
    ns = until.tv_nsec + ms % 1000 * 1000000;
    until.tv_sec += ms / 1000 + ns / 1000000000;
    until.tv_nsec = ns % 1000000000;
    pthread_mutex_lock(&b->lock);
    while (!b->is_stopped && *wakes == b->wakes)
        if (pthread_cond_clockwait(&b->woken, &b->lock, CLOCK_MONOTONIC, &until))
            break;
    *wakes = b->wakes;
    is_running = !b->is_stopped;
    pthread_mutex_unlock(&b->lock);
    return is_running;
}

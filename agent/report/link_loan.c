#include "agent/report/link_loan.h"

#include "common/clock.h"

enum { STOP_CHECK_MS = 100 };

static void notify_and_unlock(struct link_loan *l)
{
    pthread_cond_broadcast(&l->changed);
    pthread_mutex_unlock(&l->lock);
}

void link_loan_offer(struct link_loan *l, bool is_offered)
{
    pthread_mutex_lock(&l->lock);
    l->is_offered = is_offered;
    notify_and_unlock(l);
}

void link_loan_lend(struct link_loan *l)
{
    pthread_mutex_lock(&l->lock);
    l->is_free = true;
    pthread_cond_broadcast(&l->changed);
    while (l->borrowers)
        pthread_cond_wait(&l->changed, &l->lock);
    l->is_free = false;
    pthread_mutex_unlock(&l->lock);
}

bool link_loan_borrow(struct link_loan *l, const atomic_bool *stop)
{
    int64_t until_ms = clock_mono_ms() + LINK_LOAN_WAIT_MS;
    bool is_lent;

    pthread_mutex_lock(&l->lock);
    l->borrowers++;
    while (l->is_offered && !l->is_free && !atomic_load(stop) && clock_mono_ms() < until_ms) {
        int64_t ms = clock_mono_ms() + STOP_CHECK_MS;

        (void)pthread_cond_clockwait(&l->changed, &l->lock, CLOCK_MONOTONIC,
                                     &(struct timespec){ ms / 1000, ms % 1000 * 1000000 });
    }
    is_lent = l->is_free;
    l->is_free = false;
    l->borrowers -= !is_lent;
    notify_and_unlock(l);
    return is_lent;
}

void link_loan_return(struct link_loan *l)
{
    pthread_mutex_lock(&l->lock);
    l->borrowers--;
    l->is_free = true;
    notify_and_unlock(l);
}

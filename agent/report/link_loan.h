/* link_loan - lends the polling thread's connection to other threads between two heartbeats. */
#ifndef KLAMM_AGENT_REPORT_LINK_LOAN_H
#define KLAMM_AGENT_REPORT_LINK_LOAN_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

enum { LINK_LOAN_WAIT_MS = 6000 }; /* klammd answers a heartbeat sooner */

struct link_loan {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool is_offered, is_free;
    unsigned borrowers;
};
#define LINK_LOAN_INIT { .lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER }

/* For the lender: whether it will call link_loan_lend soon. */
void link_loan_offer(struct link_loan *l, bool is_offered);
/* Returns once every thread that was waiting has used the connection. */
void link_loan_lend(struct link_loan *l);

/* Waits while a loan is offered, for at most LINK_LOAN_WAIT_MS or until `stop` is set. If it returns true,
 * the caller has the connection until it calls link_loan_return. */
bool link_loan_borrow(struct link_loan *l, const atomic_bool *stop);
void link_loan_return(struct link_loan *l);

#endif

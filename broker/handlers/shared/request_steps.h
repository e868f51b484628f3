/* request_steps - handles a request with many entries over several turns of the reactor.
 *
 * The steps run at once for as long as the connection's share of the turn lasts. The request is parked
 * between turns, so a step must not keep pointers into the metadata image or to partitions. */
#ifndef KLAMM_BROKER_HANDLERS_SHARED_REQUEST_STEPS_H
#define KLAMM_BROKER_HANDLERS_SHARED_REQUEST_STEPS_H

#include "broker/net/listener.h"

/* In the request's arena, usually as a member of the handler's state. */
struct request_steps {
    /* Handles the next entry, and must not answer the request. False: there was none left. */
    bool (*step)(struct request_steps *s);
    /* Called once after the last step. */
    void (*finish)(struct request_steps *s);
    /* Private. */
    struct loop *loop;
    struct request *r;
    struct loop_timer timer;
    void *parked;
    void (*cancelled)(struct request *r);
};

/* If the client disconnects before `finish`, the handler's r->cancelled, if any, is called with its
 * r->parked. Between turns these two fields have other values. */
void request_steps_run(struct request_steps *s, struct loop *loop, struct request *r);

/* A position in two nested arrays, such as topics and their partitions. Starts as zeroes. */
struct entry_position {
    int32_t outer, inner;
};

/* Skips exhausted inner arrays. Afterwards `at` is an entry, unless at.outer has reached `outer_n`. */
#define SKIP_EXHAUSTED(at, outer_array, outer_n, inner_n)                               \
    while ((at).outer < (outer_n) && (at).inner >= (outer_array)[(at).outer].inner_n)   \
    (at) = (struct entry_position){ (at).outer + 1, 0 }

#endif

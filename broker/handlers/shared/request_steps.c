#include "broker/handlers/shared/request_steps.h"

static void unpark(struct request_steps *s)
{
    s->r->parked = s->parked;
    s->r->cancelled = s->cancelled;
}

static void cancel_steps(struct request *r)
{
    struct request_steps *s = r->parked;

    loop_timer_clear(s->loop, &s->timer);
    unpark(s);
    if (r->cancelled)
        r->cancelled(r);
}

static void park(struct request_steps *s)
{
    s->parked = s->r->parked;
    s->cancelled = s->r->cancelled;
    s->r->parked = s;
    s->r->cancelled = cancel_steps;
    loop_timer_in(s->loop, &s->timer, 0);
}

/* The first step is not followed by a pause, so a request with one entry is never parked. */
static void run_steps(struct request_steps *s)
{
    for (bool is_first = true; s->step(s); is_first = false)
        if (!is_first && request_should_yield(s->r)) {
            park(s);
            return;
        }
    s->finish(s);
}

static void resume_steps(struct loop_timer *t)
{
    struct request_steps *s = container_of(t, struct request_steps, timer);

    unpark(s);
    request_resume(s->r);
    run_steps(s);
}

void request_steps_run(struct request_steps *s, struct loop *loop, struct request *r)
{
    s->loop = loop;
    s->r = r;
    s->timer.fire = resume_steps;
    run_steps(s);
}

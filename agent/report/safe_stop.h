/* safe_stop - delays the agent's exit until klammd has put the node into maintenance
 * (api/agent/stop_request.h). The wait is limited, because whoever stops the agent kills it in the end.
 * Owned by the agent's loop. */
#ifndef KLAMM_AGENT_REPORT_SAFE_STOP_H
#define KLAMM_AGENT_REPORT_SAFE_STOP_H

#include "agent/report/link.h"

struct safe_stop {
    int64_t limit_ms; /* 0: the option is off */
    struct loop *loop;
    struct link *link;
    void (*ended)(void *ctx); /* called once, with or without permission */
    void *ctx;
    /* private */
    struct loop_timer tick;
    int64_t began_ms, reached_ms;
    bool is_waiting;
    char *reason;
};

/* The public members are set. Returns whether it is waiting. Another call does not restart the wait. */
bool safe_stop_begin(struct safe_stop *s);
/* Ends the wait, if there is one, without calling `ended`. */
void safe_stop_cancel(struct safe_stop *s);
void safe_stop_report(const struct safe_stop *s, json_t *report);
void safe_stop_take_answer(struct safe_stop *s, const json_t *answer);

#endif

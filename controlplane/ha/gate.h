/* gate - stands in front of the listeners of a replicated klammd, and decides where each request goes.
 *
 * The leader handles requests itself. A standby forwards API calls, and refers agents to the leader. During
 * an election requests wait. If no leader is in sight, reads are answered from the local copy, but not during
 * the first seconds in which reads arrive: a klammd whose network has just returned must find the leader.
 *
 * Such a klammd also hands agents the keys of their volumes (api/agent/unlock.h).
 *
 * A forwarded change is sent again only if it certainly had no effect. Otherwise its caller is informed that
 * the outcome is unknown, with a status after which the AWS SDKs retry (rest/receipt.h). */
#ifndef KLAMM_CONTROLPLANE_HA_GATE_H
#define KLAMM_CONTROLPLANE_HA_GATE_H

#include "controlplane/ha/member.h"
#include "controlplane/http/http.h"

struct gate;

/* All pointers are kept. The callbacks get `ctx`. */
struct gate_options {
    struct event_base *base;
    const struct config *config;
    struct member *member;
    const uint8_t *sealing_key;
    /* Called before requests are routed whenever the view may have changed. It starts the services of a
     * leader, or of a stranded klammd, and returns whether services are running. */
    bool (*adapt)(void *ctx, const struct member_view *view);
    void (*serve_api)(void *ctx, struct http_request *r);
    void (*serve_agent)(void *ctx, struct http_request *r);
    bool (*is_change)(const struct http_request *r);
    /* Replies with an error in the protocol of the service that `r` is for. */
    void (*refuse)(struct http_request *r, int status, const char *message);
    /* Responds to GET /ready. `trouble` is NULL if it is ready. */
    void (*answer_readiness)(struct http_request *r, const char *trouble);
    void *ctx;
};

struct gate *gate_new(const struct gate_options *o);
/* Free the listeners first. NULL is accepted. */
struct gate *gate_free(struct gate *g);

/* The handlers of the listeners, whose ctx is the gate. */
void gate_handle_api(struct http_request *r);
void gate_handle_agent(struct http_request *r);

#endif

/* link - the agent's side of api/agent/messages.h, always dialled from here.
 *
 * Two threads that wait (libcurl blocks). One polls for what is wanted, and between two polls sends the
 * report that follows an answer: a node where nothing happens has one connection. The other reports what is
 * seen while a poll waits, over a connection that is closed when it is quiet. They meet the loop in posted
 * tasks and a mailbox that holds the newest report only: reports are whole, so an older one that was not
 * sent is not missed. Failures are tried again for ever, with back-off.
 *
 * While nothing changes, the polling thread sends heartbeats instead (api/agent/heartbeat.h), and between two
 * of them lends its connection to link_post.
 *
 * The reporting thread also renews the agent's certificate in time (pki.h): from then on every new
 * connection shows the new one, while klammd takes the old one until it expires. */
#ifndef KLAMM_AGENT_REPORT_LINK_H
#define KLAMM_AGENT_REPORT_LINK_H

#include <jansson.h>
#include <stdatomic.h>

#include "api/agent/messages.h"
#include "common/err.h"
#include "common/loop.h"

struct link;

struct link_options {
    struct loop *loop;        /* kept */
    const char *server;       /* https://host:port, or several with commas (servers.h), kept */
    const char *identity_dir; /* agent.key, agent.crt, ca.crt; kept */
    const char *data_dir;     /* for the journal of IAM identities (link_identities.h); kept */
    const char *name, *zone;  /* of the node; kept */
    const char *installation; /* identity.h; kept */
    const char *broker_program; /* polls name the kinds of tasks whose programs are beside it; kept */
    json_t *legacy;           /* as for link_describe; taken over */
    bool needs_identities;
    /* {revision, processes}, borrowed; on the loop's thread. */
    void (*wanted)(void *ctx, const json_t *wanted);
    /* {keys, objectKeys} of api/agent/unlock.h; likewise. */
    void (*keys)(void *ctx, const json_t *keys);
    /* The desired state is the same as before. Like `wanted`, it must lead to a call of link_report. */
    void (*unchanged)(void *ctx);
    /* klammd has given this node up for good, and says so: nothing is asked or reported from here on. */
    void (*removed)(void *ctx, const char *message);
    void *ctx;
};

err_t link_start(const struct link_options *o, struct link **ret, struct why *reterr);
/* Ends the threads; a poll that waits is broken off. NULL is fine. */
struct link *link_stop(struct link *l);
/* The newest report, taken over; sent as soon as the one before is through. */
void link_report(struct link *l, json_t *report);
/* For later polls: the IDs of the processes that an older agent launched (a list, taken over), and whether
 * any process reads the journal of IAM identities. */
void link_describe(struct link *l, json_t *legacy, bool needs_identities);
/* Whether the last poll failed. */
bool link_is_failing(const struct link *l);

struct http_client;
/* One blocking call to the current klammd, from a thread that owns `c` and ends before link_stop. Adds the
 * installation and the generation to `body`. `stop`, the results and the errors are as for http_post.
 * With `can_wait`, the call may wait a few seconds for the link's connection rather than open that of `c`. It
 * may then be sent twice. */
err_t link_post(struct link *l, struct http_client *c, const atomic_bool *stop, const char *path,
                bool can_wait, json_t *body, long *ret_status, json_t **ret, struct why *reterr);

struct join_options {
    const char *server; /* as above */
    const char *ca_file, *token_file; /* token_file: needed when there is no certificate yet */
    const char *identity_dir, *name, *zone;
    struct node_facts facts;
};
/* Makes key and certificate when they are not there yet, and a certificate anew when it has expired; waits
 * for klammd as long as it takes. ERR_UNAUTHENTICATED, ERR_INVALID: klammd said no, ERR_NOT_FOUND: no
 * token, ERR_CORRUPT: agent.crt is no certificate. */
err_t link_join(const struct join_options *o, struct why *reterr);

#endif

/* group_ask - a request about groups as questions to the coordinator's core: the part that all
 * of broker/handlers/group/api_group*.c share. */
#ifndef KLAMM_BROKER_HANDLERS_GROUP_GROUP_ASK_H
#define KLAMM_BROKER_HANDLERS_GROUP_GROUP_ASK_H

#include "api/kafka/repeats.h"
#include "broker/handlers/shared/request_steps.h"
#include "broker/server/broker.h"
#include "broker/coordinator/groups.h"

/* Questions of one request, each about one group; in its arena. */
struct group_asks {
    struct broker *b;
    struct request *r;
    struct group_ask *asks;
    int32_t n, open;
    bool asking;                          /* in group_asks_begin: not answered yet */
    void (*done)(struct group_asks *all); /* all have their responses */
    void *ctx;
    /* May be NULL. Called before each question is asked, to complete it. */
    void (*prepare)(struct group_asks *all, int32_t i);
    struct request_steps steps;
    struct repeats repeats;
    int32_t asked;
};

/* `n` questions of an API; group ids and requests are the caller's to fill in. */
struct group_asks *group_asks_new(struct broker *b, struct request *r, enum group_api api,
                                  int32_t n);
/* Asks all, over several turns if necessary; parks the request until `done`. */
void group_asks_begin(struct group_asks *all);

/* Asks the one question of a request. */
void group_ask_one(struct broker *b, struct request *r, enum group_api api, struct str group_id,
                   const void *request, void (*done)(struct group_asks *all));
/* Responds to such a request with the core's response. */
void group_asks_reply(struct group_asks *all);
/* Responds to a request whose response has the list `groups`, with the core's description of each group. */
void group_ask_descriptions(struct broker *b, struct request *r, enum group_api api, const struct str *ids,
                            int32_t n, bool operations);

/* What share coordinators keep of these share groups is deleted, then `then` is called with an error
 * each; the request is parked meanwhile. Groups of another kind have nothing there. */
void share_forget_groups(struct broker *b, struct request *r, const struct str *ids, int32_t n,
                         void (*then)(struct broker *b, struct request *r, const int16_t *errors,
                                      void *ctx),
                         void *ctx);

#endif

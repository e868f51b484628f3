/* survey - asks every member of etcd for its state. It needs no quorum, and blocks for a few seconds on each
 * member that does not respond.
 *
 * A survey begins with the configured endpoints, and adds the members that etcd lists beyond them. If the
 * endpoints belong to several clusters, it describes the one that has most of them. */
#ifndef KLAMM_CONTROLPLANE_ETCD_SURVEY_H
#define KLAMM_CONTROLPLANE_ETCD_SURVEY_H

#include "controlplane/etcd/client.h"

/* A member, or an endpoint at which no member was found. Texts are never NULL. */
struct etcd_server {
    char *url;                   /* for clients; empty if it is unknown */
    const char *name, *peer_url; /* the name is empty until the member has started once */
    uint64_t id;                 /* 0: it is not known to be a member */
    bool is_voter, is_leader;
    bool has_quorum;             /* it has served a linearizable read */
    json_t *status;              /* the response of /v3/maintenance/status; NULL: there was none */
    struct why problem;          /* in etcd's words where possible; empty if it is healthy */
};

struct etcd_survey {
    const struct etcd_config *config; /* set by the caller */
    struct etcd_server *servers;
    unsigned n;
    uint64_t cluster_id;       /* 0: no endpoint has responded */
    unsigned voters, working;  /* all voting members, and those with `has_quorum` */
    /* The most current of those that respond, preferring one with a quorum; NULL if none responds. */
    const struct etcd_server *best;
    json_t *members; /* holds the names and peer URLs */
};

/* Replaces the previous result, whose pointers become invalid. */
void etcd_take_survey(struct etcd_survey *s);
void etcd_survey_done(struct etcd_survey *s);
#define OWNED_ETCD_SURVEY __attribute__((cleanup(etcd_survey_done))) struct etcd_survey

/* Returns NULL if there is no such member. */
const struct etcd_server *etcd_find_server(const struct etcd_survey *s, uint64_t id);
/* The server's name, or else one of its URLs. */
const char *etcd_name_server(const struct etcd_server *server);
/* Whether a member reports the alarm, such as "NOSPACE". */
bool etcd_has_alarm(const struct etcd_survey *s, const char *alarm);
/* ERR_UNREACHABLE: no member has a quorum; `reterr` has the problem of one. */
err_t etcd_check_quorum(const struct etcd_survey *s, struct why *reterr);

/* One attempt at one server, with the errors of etcd_call_endpoint. Takes `request` over. `request` and `ret`
 * may be NULL. */
err_t etcd_call_server(const struct etcd_survey *s, const struct etcd_server *server, const char *path,
                       json_t *request, int64_t timeout_ms, json_t **ret, struct why *reterr);
/* Settings for a client that calls only this server. They borrow from `s`. */
struct etcd_config etcd_make_server_config(const struct etcd_survey *s, const struct etcd_server *server);

#endif

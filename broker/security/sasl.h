/* sasl - what a client must say, and in which order, until it is known who it is. Pure.
 *
 *   NEW --ApiVersions--> VERSIONS --SaslHandshake--> TOKENS --the last token--> KNOWN
 *    |                                                 ^                          |
 *    +---------------SaslHandshake---------------------+------SaslHandshake-------+ (KIP-368)
 *   Anything else: FAILED, and the connection ends.
 *
 * Orders, errors and texts are those of Apache Kafka 4.3 (SaslServerAuthenticator). Whom a token
 * belongs to is the mechanism's to say (struct sasl_mechanism); this part knows none of them. */
#ifndef KLAMM_BROKER_SECURITY_SASL_H
#define KLAMM_BROKER_SECURITY_SASL_H

#include "common/arena.h"

enum sasl_verdict { SASL_MORE, SASL_PROVED, SASL_REFUSED };

/* A completed login whose credential is checked again. */
struct sasl_check {
    struct slice credential; /* as the mechanism recorded it in struct sasl_login */
    struct str name, host;   /* of the login */
    int64_t now_ms;          /* since 1970 */
    struct arena *arena;     /* lives until the caller has logged the result */
    int64_t again_ms;        /* output: check again at this time even if nothing changes; 0: no need */
};

/* Returns NULL if the credential is still valid, or else the reason, for the log. `ctx` is the mechanism's.
 * It is called for every open connection when the mechanism's credentials change, so it should cost no more
 * than a few lookups. A session that only reached expires_ms is not revoked: its client may renew it. */
typedef const char *(*sasl_revalidate_fn)(void *ctx, struct sasl_check *c);

/* One login, as its mechanism sees it. */
struct sasl_login {
    struct arena *arena; /* lives until the login ends */
    int64_t now_ms;      /* since 1970 */
    struct str host;     /* the client's address, as ACLs have it; null: not known */
    void *state;         /* the mechanism's own; NULL at its first token */
    /* What the mechanism says: */
    struct slice answer; /* to the client */
    struct str name;     /* SASL_PROVED: who it is */
    const char *type;    /* of the principal; NULL: "User" */
    size_t more_n;       /* so much at the name's end may be another when the login is renewed */
    int64_t expires_ms;  /* until when that holds, since 1970; 0: for good */
    bool by_token;       /* a delegation token said it (KIP-48) */
    const char *refusal; /* for the client; NULL: the text for all wrong credentials */
    const char *detail;  /* of a refusal, for this node's log alone; or NULL */
    /* With SASL_PROVED, for a credential that can be revoked: */
    sasl_revalidate_fn revalidate;
    struct slice credential; /* identifies it to `revalidate`; copied. It should hold no secret. */
};

struct sasl_mechanism {
    const char *name; /* as in sasl.enabled.mechanisms */
    enum sasl_verdict (*token)(void *ctx, struct sasl_login *l, struct slice token);
    void *ctx;
    int64_t reauth_ms; /* connections.max.reauth.ms; 0: no end */
};

/* Of a listener. Borrowed for as long as its sessions live. */
struct sasl_offer {
    const struct sasl_mechanism *mechanisms;
    unsigned n;
};

enum sasl_state { SASL_NEW, SASL_VERSIONS, SASL_TOKENS, SASL_KNOWN, SASL_FAILED, SASL_STATES };

struct sasl_session {
    const struct sasl_offer *offer;
    enum sasl_state state;
    const struct sasl_mechanism *mechanism; /* of the login under way, or the last one */
    bool raw;           /* SaslHandshake version 0: tokens come without a Kafka header */
    bool other;         /* a renewal asked for another mechanism: its first token hears that */
    bool ends;          /* the session must be renewed one day */
    struct str name;    /* who proved it; NULL before */
    size_t name_n;      /* of it what stays */
    struct str host;    /* for its logins; borrowed, set by who has the connection */
    int64_t renewed_ms; /* when the last renewal began */
    /* These describe the last completed login, and stay in force during re-authentication. */
    sasl_revalidate_fn revalidate;
    struct slice credential;
    struct sasl_login login;
    struct arena arena; /* of the login */
};

struct sasl_answer {
    int16_t error;      /* KF_ERR_... */
    struct str message; /* null: none */
    struct slice token;
    int64_t lifetime_ms; /* with `proved`: 0 for good */
    bool proved;         /* the session is `name`'s */
    bool last;           /* the connection ends after this answer */
};

void sasl_session_init(struct sasl_session *s, const struct sasl_offer *offer);
void sasl_session_done(struct sasl_session *s);

/* Whether ApiVersions may be asked now; `good`: it had an answer without an error. */
bool sasl_on_versions(struct sasl_session *s, bool good);
/* SaslHandshake. Answers rest on the session until the next call. */
void sasl_on_handshake(struct sasl_session *s, int16_t version, struct str mechanism,
                       int64_t now_ms, struct sasl_answer *ret);
/* SaslAuthenticate, or raw bytes. */
void sasl_on_token(struct sasl_session *s, struct slice token, int64_t now_ms,
                   struct sasl_answer *ret);
/* Returns NULL unless the credential of the last completed login has been revoked, or else the reason, which
 * may lie in `a`. `ret_again_ms` is sasl_check.again_ms. */
const char *sasl_revalidate(const struct sasl_session *s, int64_t now_ms, struct arena *a,
                            int64_t *ret_again_ms);
/* What comes in another way ends the connection. */
void sasl_fail(struct sasl_session *s);

#endif

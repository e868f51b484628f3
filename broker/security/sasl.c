#include "broker/security/sasl.h"

#include "api/kafka/errors.h"
#include "common/invariant.h"

enum { RENEWAL_MS_MIN = 1000 };

#define BIT(n) (1u << (n))

static const unsigned next_states[SASL_STATES] = {
    [SASL_NEW] = BIT(SASL_VERSIONS) | BIT(SASL_TOKENS) | BIT(SASL_FAILED),
    [SASL_VERSIONS] = BIT(SASL_TOKENS) | BIT(SASL_FAILED),
    [SASL_TOKENS] = BIT(SASL_KNOWN) | BIT(SASL_FAILED),
    [SASL_KNOWN] = BIT(SASL_TOKENS) | BIT(SASL_FAILED),
    [SASL_FAILED] = BIT(SASL_FAILED),
};

/* The only writer of s->state. */
static void move(struct sasl_session *s, enum sasl_state next)
{
    INVARIANT(next_states[s->state] & BIT(next));
    s->state = next;
}

void sasl_session_init(struct sasl_session *s, const struct sasl_offer *offer)
{
    *s = (struct sasl_session){ .offer = offer };
}

void sasl_session_done(struct sasl_session *s)
{
    arena_done(&s->arena);
    str_drop(&s->name);
    slice_drop(&s->credential);
}

const char *sasl_revalidate(const struct sasl_session *s, int64_t now_ms, struct arena *a,
                            int64_t *ret_again_ms)
{
    struct sasl_check c = {
        .credential = s->credential, .name = s->name, .host = s->host, .now_ms = now_ms, .arena = a
    };
    const char *reason = s->revalidate ? s->revalidate(s->mechanism->ctx, &c) : NULL;

    *ret_again_ms = c.again_ms;
    return reason;
}

void sasl_fail(struct sasl_session *s)
{
    move(s, SASL_FAILED);
}

bool sasl_on_versions(struct sasl_session *s, bool good)
{
    if (s->state != SASL_NEW) {
        sasl_fail(s);
        return false;
    }
    if (good)
        move(s, SASL_VERSIONS);
    return true;
}

static const struct sasl_mechanism *find(const struct sasl_offer *o, struct str name)
{
    for (unsigned i = 0; i < o->n; i++)
        if (str_is(name, o->mechanisms[i].name))
            return &o->mechanisms[i];
    return NULL;
}

static void refuse(struct sasl_session *s, int16_t error, struct str message,
                   struct sasl_answer *ret)
{
    *ret = (struct sasl_answer){ .error = error, .message = message, .last = true };
    sasl_fail(s);
}

/* A session that holds for good is never renewed, any other once a second at most. */
static bool may_renew(const struct sasl_session *s, int64_t now_ms)
{
    return s->ends && (!s->renewed_ms || now_ms - s->renewed_ms >= RENEWAL_MS_MIN);
}

static void begin_login(struct sasl_session *s, const struct sasl_mechanism *m, int16_t version)
{
    arena_clear(&s->arena);
    s->login = (struct sasl_login){ .arena = &s->arena, .host = s->host };
    s->raw = version == 0;
    s->other = s->name.p && m != s->mechanism;
    if (s->other)
        s->login.refusal = arena_printf(&s->arena,
                                        "SASL mechanism '%s' requested by client is not supported "
                                        "for re-authentication of mechanism '%s'",
                                        m->name, s->mechanism->name);
    else
        s->mechanism = m;
    move(s, SASL_TOKENS);
}

void sasl_on_handshake(struct sasl_session *s, int16_t version, struct str mechanism,
                       int64_t now_ms, struct sasl_answer *ret)
{
    const struct sasl_mechanism *m = find(s->offer, mechanism);

    *ret = (struct sasl_answer){ 0 };
    if (s->state == SASL_TOKENS || s->state == SASL_FAILED) {
        refuse(s, KF_ERR_ILLEGAL_SASL_STATE, str_make(NULL, 0), ret);
        return;
    }
    if (s->state == SASL_KNOWN && !may_renew(s, now_ms)) {
        ret->error = KF_ERR_ILLEGAL_SASL_STATE;
        return;
    }
    if (s->state == SASL_KNOWN)
        s->renewed_ms = now_ms;
    if (m)
        begin_login(s, m, version);
    else
        refuse(s, KF_ERR_UNSUPPORTED_SASL_MECHANISM, str_make(NULL, 0), ret);
}

/* One text for all wrong credentials: it must not tell who is a user here. */
static struct str refusal_of(struct sasl_session *s)
{
    if (s->login.refusal)
        return str_of(s->login.refusal);
    return str_of(arena_printf(
        &s->arena,
        "Authentication failed during %s due to invalid credentials with SASL mechanism %s",
        s->name.p ? "re-authentication" : "authentication", s->mechanism->name));
}

static int64_t lifetime(struct sasl_session *s, int64_t now_ms)
{
    int64_t ms = s->mechanism->reauth_ms, left = s->login.expires_ms - now_ms;

    s->ends = ms > 0 || s->login.expires_ms;
    if (s->login.expires_ms && (ms <= 0 || left < ms))
        ms = left;
    return ms > 0 ? ms : 0;
}

/* A session has one mechanism, and so one type of principal. */
static void prove(struct sasl_session *s, int64_t now_ms, struct sasl_answer *ret)
{
    struct str was = str_make(s->name.p, s->name_n);
    struct str name = str_make(s->login.name.p, s->login.name.n - s->login.more_n);
    const char *type = s->login.type ? s->login.type : "User";

    if (s->name.p && !str_eq(was, name)) {
        refuse(s, KF_ERR_SASL_AUTHENTICATION_FAILED,
               str_of(arena_printf(
                   &s->arena,
                   "Cannot change principals during re-authentication from %s.%.*s: %s.%.*s", type,
                   STR_ARG(was), type, STR_ARG(name))),
               ret);
        return;
    }
    str_drop(&s->name);
    s->name = str_keep(s->login.name);
    s->name_n = name.n;
    slice_drop(&s->credential);
    s->credential = slice_keep(s->login.credential);
    s->revalidate = s->login.revalidate;
    move(s, SASL_KNOWN);
    ret->proved = true;
    ret->lifetime_ms = lifetime(s, now_ms);
}

void sasl_on_token(struct sasl_session *s, struct slice token, int64_t now_ms,
                   struct sasl_answer *ret)
{
    enum sasl_verdict v = SASL_REFUSED;

    *ret = (struct sasl_answer){ 0 };
    if (s->state == SASL_KNOWN) {
        ret->error = KF_ERR_ILLEGAL_SASL_STATE;
        ret->message = (struct str)STR_LIT(
            "SaslAuthenticate request received after successful authentication");
        return;
    }
    if (s->state != SASL_TOKENS) {
        refuse(s, KF_ERR_ILLEGAL_SASL_STATE, str_make(NULL, 0), ret);
        return;
    }
    s->login.now_ms = now_ms;
    s->login.answer = slice_make(NULL, 0);
    if (!s->other)
        v = s->mechanism->token(s->mechanism->ctx, &s->login, token);
    ret->token = s->login.answer;
    if (v == SASL_PROVED)
        prove(s, now_ms, ret);
    else if (v == SASL_REFUSED)
        refuse(s, KF_ERR_SASL_AUTHENTICATION_FAILED, refusal_of(s), ret);
}

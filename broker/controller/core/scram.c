/* AlterUserScramCredentials (KIP-554): what a password leaves behind, as
 * UserScramCredentialRecords. The salted password itself is kept nowhere. */
#include "broker/controller/core/core.h"

#include "api/config/config_managed.h"
#include "api/kafka/msg/alter_user_scram_credentials.h"
#include "api/kafka/msg/remove_user_scram_credential_record.h"
#include "api/kafka/msg/user_scram_credential_record.h"
#include "api/kafka/scram.h"
#include "common/invariant.h"
#include "common/map.h"

enum { SCRAM_SINCE = 11, SHA_256 = SCRAM_SHA_256, SHA_512 = SCRAM_SHA_512, KEYS_BYTES = 2 * 64 };

typedef struct kf_alter_user_scram_credentials_request_scram_credential_deletion deletion;
typedef struct kf_alter_user_scram_credentials_request_scram_credential_upsertion upsertion;

static const struct refusal fine;

static struct refusal check_user(const struct call *k, struct str user, int8_t mechanism)
{
    if (core_level(k->c) < SCRAM_SINCE)
        return (struct refusal){ KF_ERR_UNSUPPORTED_VERSION,
                                 "The current metadata.version does not support SCRAM" };
    if (!user.n)
        return (struct refusal){ KF_ERR_UNACCEPTABLE_CREDENTIAL, "Username must not be empty" };
    if (mechanism != SHA_256 && mechanism != SHA_512)
        return (struct refusal){ KF_ERR_UNSUPPORTED_SASL_MECHANISM, "Unknown SCRAM mechanism" };
    return fine;
}

static struct refusal check_deletion(const struct call *k, const deletion *d)
{
    struct refusal f = check_user(k, d->name, d->mechanism);
    struct kf_user_scram_credential_record r = { .name = d->name, .mechanism = d->mechanism };
    struct slice record;

    if (!f.error && !image_record_find(k->c->image, RECORD_USER_SCRAM_CREDENTIAL, &r, &record))
        f = (struct refusal){ KF_ERR_RESOURCE_NOT_FOUND,
                              "Attempt to delete a user credential that does not exist" };
    return f;
}

static struct refusal check_upsertion(const struct call *k, const upsertion *u)
{
    struct refusal f = check_user(k, u->name, u->mechanism);
    const char *problem = config_managed_user_problem(u->name);

    if (!f.error && problem && core_config_text(k->c, CONFIG_MANAGED_DIRECTORY))
        f = (struct refusal){ KF_ERR_UNACCEPTABLE_CREDENTIAL, problem };
    if (!f.error && u->iterations < SCRAM_ITERATIONS_MIN)
        f = (struct refusal){ KF_ERR_UNACCEPTABLE_CREDENTIAL, "Too few iterations" };
    if (!f.error && u->iterations > SCRAM_ITERATIONS_MAX)
        f = (struct refusal){ KF_ERR_UNACCEPTABLE_CREDENTIAL, "Too many iterations" };
    return f;
}

static struct refusal put_upsertion(struct call *k, const upsertion *u)
{
    enum scram_hash h = u->mechanism == SHA_256 ? SCRAM_SHA_256 : SCRAM_SHA_512;
    struct scram_key *stored = arena_new(k->a, struct scram_key), *server = arena_new(k->a, struct scram_key);
    struct kf_user_scram_credential_record r;

    if (!scram_keys(h, u->salted_password, NULL, stored, server))
        return (struct refusal){ KF_ERR_UNKNOWN_SERVER_ERROR, "The SCRAM credential could not be computed" };
    kf_init(&kf_user_scram_credential_record_schema, &r);
    r.name = u->name;
    r.mechanism = u->mechanism;
    r.salt = u->salt;
    r.stored_key = slice_make(stored->p, scram_key_n(h));
    r.server_key = slice_make(server->p, scram_key_n(h));
    r.iterations = u->iterations;
    records_put(k->out, RECORD_USER_SCRAM_CREDENTIAL, 0, &r);
    return fine;
}

/* What a request asks of one user. */
struct user {
    struct refusal f;
    int times;
    bool told;
};

struct altering {
    struct call *k;
    struct map users; /* struct user by name */
    struct kf_alter_user_scram_credentials_response *res;
};

static void count_user(struct altering *x, struct str name)
{
    struct user *u = map_get_str(&x->users, name);

    if (!u) {
        u = arena_new(x->k->a, struct user);
        map_set(&x->users, name.p ? name.p : "", name.n, u);
    }
    u->times++;
}

/* Every user once, whatever is asked of him. */
static void tell_user(struct altering *x, struct str name, struct refusal f)
{
    struct user *u = map_get_str(&x->users, name);

    INVARIANT(u && u->times > 0); /* counted before */
    if (!u->told)
        x->res->results[x->res->results_n++] =
            (__typeof__(*x->res->results)){ name, f.error, str_of(f.message) };
    u->told = true;
}

static struct refusal check_once(const struct altering *x, struct str name)
{
    const struct user *u = map_get_str(&x->users, name);

    return u->times < 2 ? fine
                        : (struct refusal){
                              KF_ERR_DUPLICATE_RESOURCE,
                              "A user credential cannot be altered twice in the same request"
                          };
}

static void erase(struct altering *x, const deletion *d)
{
    struct refusal f = check_once(x, d->name);

    if (!f.error)
        f = check_deletion(x->k, d);
    if (!f.error)
        f = core_reserve(x->k, 1, (int64_t)d->name.n);
    if (!f.error)
        records_put(x->k->out, RECORD_REMOVE_USER_SCRAM_CREDENTIAL, 0,
                    &(struct kf_remove_user_scram_credential_record){ d->name, d->mechanism });
    tell_user(x, d->name, f);
}

static void upsert(struct altering *x, const upsertion *u)
{
    struct refusal f = check_once(x, u->name);

    if (!f.error)
        f = check_upsertion(x->k, u);
    if (!f.error) /* hashing the password costs more than the record does */
        f = core_reserve(x->k, 2, (int64_t)(u->name.n + u->salt.n + u->salted_password.n + KEYS_BYTES));
    tell_user(x, u->name, f.error ? f : put_upsertion(x->k, u));
}

void decide_alter_user_scram_credentials(struct call *k, const void *request, void *response)
{
    const struct kf_alter_user_scram_credentials_request *q = request;
    struct altering x = { .k = k, .res = response };
    int before = k->out->n;

    x.res->results = arena_array(k->a, (size_t)q->deletions_n + (size_t)q->upsertions_n + 1,
                                 sizeof(*x.res->results));
    for (int32_t n = 0; n < q->deletions_n; n++)
        count_user(&x, q->deletions[n].name);
    for (int32_t n = 0; n < q->upsertions_n; n++)
        count_user(&x, q->upsertions[n].name);
    for (int32_t n = 0; n < q->deletions_n; n++)
        erase(&x, &q->deletions[n]);
    for (int32_t n = 0; n < q->upsertions_n; n++)
        upsert(&x, &q->upsertions[n]);
    INVARIANT((size_t)x.res->results_n == x.users.n); /* everybody is told, once */
    INVARIANT((size_t)(k->out->n - before) <= x.users.n); /* and changed once at most */
    map_done(&x.users);
}

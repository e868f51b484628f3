/* Lists and deletes the SCRAM credentials in a cluster's metadata, which clients create through the
 * Kafka protocol. */
#include "agent/admin/work.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/alter_user_scram_credentials.h"
#include "api/kafka/msg/describe_user_scram_credentials.h"
#include "api/kafka/scram.h"
#include "common/json.h"

typedef struct kf_describe_user_scram_credentials_response_describe_user_scram_credentials_result
    scram_user;

/* Describes the user that the request names, or all users. */
static bool describe(struct work *w, int32_t node,
                     const struct kf_describe_user_scram_credentials_response **ret)
{
    struct kf_describe_user_scram_credentials_request_user_name user = { str_of(
        json_get_text_or_empty(w->with, "username")) };
    struct kf_describe_user_scram_credentials_request q = { .users = &user,
                                                            .users_n = user.name.n ? 1 : -1 };

    return work_call(w, node, KF_API_DESCRIBE_USER_SCRAM_CREDENTIALS, &q, (const void **)ret) &&
           work_fine(w, (*ret)->error_code, (*ret)->error_message);
}

/* Managed clusters accept only SCRAM-SHA-512, so that credential is shown if a user has both. */
static json_t *user_json(const scram_user *u)
{
    int32_t shown = 0;

    for (int32_t i = 0; i < u->credential_infos_n; i++)
        if (u->credential_infos[i].mechanism == SCRAM_SHA_512)
            shown = i;
    return json_pack("{s:o, s:s, s:i}", "username", work_json(u->user), "mechanism",
                     u->credential_infos[shown].mechanism == SCRAM_SHA_512 ? "SCRAM-SHA-512"
                                                                           : "SCRAM-SHA-256",
                     "iterations", u->credential_infos[shown].iterations);
}

void work_list_users(struct work *w)
{
    const struct kf_describe_user_scram_credentials_response *m;
    struct work_item *items;
    json_t *users;
    size_t n = 0;

    if (!describe(w, WORK_OWN, &m))
        return;
    items = arena_array(&w->arena, (size_t)m->results_n + 1, sizeof(*items));
    for (int32_t i = 0; i < m->results_n; i++)
        if (m->results[i].credential_infos_n > 0)
            items[n++] =
                (struct work_item){ arena_text(&w->arena, m->results[i].user), &m->results[i] };
    users = json_array();
    w->found = json_pack("{s:o}", "users", users);
    items = work_page(w, items, n, &n);
    for (size_t i = 0; i < n; i++)
        json_array_append_new(users, user_json(items[i].of));
}

static int32_t credentials_in(const struct kf_describe_user_scram_credentials_response *m)
{
    return m->results_n == 1 && m->results[0].credential_infos_n > 0
               ? m->results[0].credential_infos_n
               : 0;
}

/* Returns whether the credential existed. The controller decides that, since a broker's metadata
 * may lag. */
static bool delete_credential(struct work *w, enum scram_hash mechanism)
{
    struct kf_alter_user_scram_credentials_request_scram_credential_deletion deletion = {
        str_of(json_get_text_or_empty(w->with, "username")), (int8_t)mechanism
    };
    struct kf_alter_user_scram_credentials_request q = { .deletions = &deletion, .deletions_n = 1 };
    const struct kf_alter_user_scram_credentials_response *m;

    if (!work_call(w, WORK_OWN, KF_API_ALTER_USER_SCRAM_CREDENTIALS, &q, (const void **)&m) ||
        m->results_n != 1)
        return work_fail(w, "UNKNOWN_SERVER_ERROR", "the broker returned no result for the user");
    /* A cluster whose metadata.version predates SCRAM has no credentials. */
    return m->results[0].error_code != KF_ERR_RESOURCE_NOT_FOUND &&
           m->results[0].error_code != KF_ERR_UNSUPPORTED_VERSION &&
           work_fine(w, m->results[0].error_code, m->results[0].error_message);
}

struct confirmation {
    json_t *broker_ids;
};

static bool is_deleted(struct work *w, int32_t node, const void *ctx)
{
    const struct confirmation *confirmed = ctx;
    const struct kf_describe_user_scram_credentials_response *m;

    if (!describe(w, node, &m) || credentials_in(m))
        return false;
    json_array_append_new(confirmed->broker_ids, json_integer(node));
    return true;
}

void work_remove_user(struct work *w)
{
    const struct kf_describe_user_scram_credentials_response *m;
    struct confirmation confirmed;
    int32_t count;

    if (json_is_true(json_object_get(w->with, "dry"))) {
        if (describe(w, WORK_OWN, &m))
            w->found = json_pack("{s:i}", "count", credentials_in(m));
        return;
    }
    count = delete_credential(w, SCRAM_SHA_512);
    if (!w->error)
        count += delete_credential(w, SCRAM_SHA_256);
    if (w->error)
        return;
    confirmed.broker_ids = json_array();
    w->found = json_pack("{s:i, s:o}", "count", count, "confirmed", confirmed.broker_ids);
    if (count)
        work_wait_for_all(w, is_deleted, &confirmed);
}

/* document - a policy's JSON before and after it is compiled: inside of api/iam. Pure. */
#ifndef KLAMM_API_IAM_DOCUMENT_H
#define KLAMM_API_IAM_DOCUMENT_H

#include "api/iam/condition.h"

/* An entry of Principal or NotPrincipal. */
struct iam_principal {
    enum { PRINCIPAL_ALL, PRINCIPAL_ACCOUNT, PRINCIPAL_ARN, PRINCIPAL_OTHER } kind;
    struct str text; /* the account's number, an ARN, or the name of a service */
};

/* `not_...`: all but what is listed. */
struct iam_statement {
    struct str sid; /* null: none */
    const struct iam_pattern *actions;
    const struct str *action_texts; /* as written, in the order of `actions` */
    const struct iam_arn *resources;
    const struct iam_principal *principals;
    const struct iam_condition *conditions;
    unsigned actions_n, resources_n, principals_n, conditions_n;
    bool deny, not_actions, not_resources, not_principals;
};

struct iam_policy {
    struct arena arena; /* of all below */
    const struct iam_statement *statements;
    unsigned n;
    enum iam_policy_kind kind;
    bool current;
};

/* Whether IAM would take it, else ERR_MALFORMED with its words. */
err_t iam_document_check(const json_t *document, enum iam_policy_kind kind, struct why *reterr);

/* "Action" and the like: a text or a list of texts. */
static inline size_t iam_texts_n(const json_t *v)
{
    return json_is_array(v) ? json_array_size(v) : v != NULL;
}

static inline const char *iam_text_at(const json_t *v, size_t i)
{
    return json_string_value(json_is_array(v) ? json_array_get(v, i) : v);
}

#endif

/* Finds statements that depend on a condition key that klamm cannot evaluate. */
#include "api/iam/condition_keys.h"
#include "api/iam/document.h"

#define BROKER_SERVICE "kafka-cluster"

/* The action prefixes that klammd's API or the brokers authorize. controlplane/rest/services_test.c checks
 * that none is missing. */
static const char *const services[] = {
    "acm-pca", "application-autoscaling", "cloudwatch", "ec2", "iam", "kafka", BROKER_SERVICE, "klamm", "kms",
    "logs", "secretsmanager", "sts",
};

struct key_search {
    bool deny;       /* the statement's effect */
    bool at_brokers; /* brokers evaluate the statement */
    struct str key;  /* the offending key, once found */
};

/* Whether the statement can match some action of the service. */
static bool covers_service(const struct iam_statement *s, const char *service)
{
    for (unsigned i = 0; i < s->actions_n; i++) {
        struct str action = s->action_texts[i];
        const char *colon = memchr(action.p, ':', action.n);
        struct str prefix = colon ? str_make(action.p, (size_t)(colon - action.p)) : action;

        if (!str_is(prefix, "*") && !iam_text_is(prefix, str_of(service), true))
            continue;
        if (!s->not_actions)
            return true;
        if (!colon || str_is(str_make(colon, action.n - prefix.n), ":*"))
            return false;
    }
    return s->not_actions;
}

/* Every caller of klamm is a user or a role session. */
static bool covers_callers(const struct iam_statement *s)
{
    for (unsigned i = 0; i < s->principals_n; i++)
        if (s->principals[i].kind != PRINCIPAL_OTHER)
            return true;
    return !s->principals_n || s->not_principals;
}

static bool can_match(const struct iam_statement *s)
{
    for (size_t i = 0; i < ARRAY_LEN(services); i++)
        if (covers_service(s, services[i]))
            return covers_callers(s);
    return false;
}

static bool check_key(void *ctx, struct str key, bool holds_if_absent)
{
    struct key_search *search = ctx;
    enum iam_key_support support = iam_key_classify(key);

    if (support == IAM_KEY_SUPPLIED || support == IAM_KEY_ABSENT ||
        (support == IAM_KEY_API_ONLY && !search->at_brokers) || (!search->deny && !holds_if_absent))
        return true;
    search->key = key;
    return false;
}

static bool check_resource_variables(const struct iam_statement *s, struct key_search *search)
{
    struct iam_variable v;

    for (unsigned i = 0; i < s->resources_n; i++)
        for (unsigned at = 0; iam_pattern_next_variable(&s->resources[i].parts[IAM_ARN_PARTS - 1], &at, &v);)
            if (!check_key(search, v.key, v.has_default))
                return false;
    return true;
}

static bool has_misplaced_variable(const struct iam_statement *s)
{
    for (unsigned i = 0; i < s->resources_n; i++)
        if (s->resources[i].misplaced_variable)
            return true;
    return false;
}

static err_t refuse_key(const struct key_search *search, unsigned number, struct why *reterr)
{
    enum { KEY_SHOWN_MAX = 128 };
    const char *effect = search->deny ? "Deny" : "Allow";
    int n = search->key.n < KEY_SHOWN_MAX ? (int)search->key.n : KEY_SHOWN_MAX;

    /* Do not cut a UTF-8 sequence: the message becomes a JSON string. */
    while (n && (size_t)n < search->key.n && ((unsigned char)search->key.p[n] & 0xc0) == 0x80)
        n--;
    if (iam_key_classify(search->key) == IAM_KEY_API_ONLY)
        return why(reterr, ERR_UNSUPPORTED,
                   "Statement %u (%s) depends on the condition key %.*s, which brokers cannot evaluate. "
                   "Exclude the " BROKER_SERVICE " actions from the statement.",
                   number, effect, n, search->key.p);
    return why(reterr, ERR_UNSUPPORTED,
               "Statement %u (%s) depends on the condition key %.*s, which klamm cannot evaluate, so it %s. "
               "Check the spelling, or use a supported key.",
               number, effect, n, search->key.p,
               search->deny ? "would not deny the intended requests" : "would allow more than intended");
}

err_t iam_policy_check_keys(const struct iam_policy *p, struct why *reterr)
{
    for (unsigned i = 0; i < p->n; i++) {
        const struct iam_statement *s = &p->statements[i];
        struct key_search search = {
            .deny = s->deny, .at_brokers = p->kind != IAM_TRUST_POLICY && covers_service(s, BROKER_SERVICE)
        };

        if (!can_match(s))
            continue;
        if (!iam_conditions_visit_keys(s->conditions, s->conditions_n, check_key, &search) ||
            !check_resource_variables(s, &search))
            return refuse_key(&search, i + 1, reterr);
        if ((s->deny || s->not_resources) && has_misplaced_variable(s))
            return why(reterr, ERR_UNSUPPORTED,
                       "Statement %u has a policy variable before the fifth colon of a resource ARN, where "
                       "variables are not replaced.",
                       i + 1);
    }
    return ERR_OK;
}

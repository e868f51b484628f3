#include "controlplane/call/new_policy.h"

#include "api/iam/document.h"
#include "api/iam/pattern.h"
#include "controlplane/store/access.h"
#include "controlplane/store/trust/access_binding.h"

enum { ACCOUNT_DIGITS = 12 };
enum { ARN_PREFIX, ARN_PARTITION, ARN_SERVICE, ARN_REGION, ARN_ACCOUNT, ARN_RESOURCE };

struct principal_check {
    struct call *call;
    const char *invalid; /* the first invalid principal, in the call's arena */
    json_t *arns;        /* of users and roles by unique ID; built when first needed */
};

/* Returns the rest of `text` if it starts with `prefix`, otherwise NULL. */
static const char *skip_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

/* Policies are evaluated by comparing ARNs, so the path and the case must match too. */
static bool entity_has_arn(struct store *s, const struct config *config, const char *kind, const char *arn)
{
    const json_t *entity = access_find(s, kind, strrchr(arn, '/') + 1);
    OWNED_MEM char *actual = entity ? access_arn(config->account_id, kind, entity) : NULL;

    return actual && strcmp(actual, arn) == 0;
}

/* `session` is "ROLE/SESSION". */
static bool session_has_role(struct store *s, const char *session)
{
    const char *slash = strchr(session, '/');
    OWNED_MEM char *name = slash && slash[1] ? mem_printf("%.*s", (int)(slash - session), session) : NULL;
    const json_t *role = name ? access_find(s, "role", name) : NULL;

    return role && str_is(str_of(json_string_value(json_object_get(role, "name"))), name);
}

static bool is_local_principal(struct store *s, const struct config *config, const char *arn,
                               const struct str parts[IAM_ARN_PARTS])
{
    const char *resource = parts[ARN_RESOURCE].p, *user = skip_prefix(resource, "user/"),
               *session = skip_prefix(resource, "assumed-role/");

    if (!str_is(parts[ARN_PARTITION], "aws"))
        return false;
    if (str_is(parts[ARN_SERVICE], "sts"))
        return session ? session_has_role(s, session) : skip_prefix(resource, "federated-user/") != NULL;
    if (user)
        return config_secret(config, str_of(user)) || entity_has_arn(s, config, "user", arn);
    /* AWS creates service-linked roles by itself, and common key policies name them. */
    if (skip_prefix(resource, "role/aws-service-role/"))
        return true;
    return skip_prefix(resource, "role/") && entity_has_arn(s, config, "role", arn);
}

bool new_policy_principal_is_valid(struct store *s, const struct config *config, const char *principal)
{
    struct str parts[IAM_ARN_PARTS];

    if (strcmp(principal, "*") == 0 ||
        (strlen(principal) == ACCOUNT_DIGITS && strspn(principal, "0123456789") == ACCOUNT_DIGITS))
        return true;
    if (iam_arn_split(str_of(principal), false, parts) < IAM_ARN_PARTS || !str_is(parts[ARN_PREFIX], "arn") ||
        (!str_is(parts[ARN_SERVICE], "iam") && !str_is(parts[ARN_SERVICE], "sts")) || parts[ARN_REGION].n ||
        !parts[ARN_ACCOUNT].n)
        return false;
    if (str_is(parts[ARN_ACCOUNT], config->account_id) && !str_is(parts[ARN_RESOURCE], "root"))
        return is_local_principal(s, config, principal, parts) && !strpbrk(strrchr(principal, '/'), "*?$");
    return !strpbrk(principal, "*?$");
}

static json_t *index_arns(struct call *c)
{
    static const char *const kinds[] = { "user", "role" };
    json_t *arns = json_object(), *entity;
    const char *name;

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        json_object_foreach (store_identities(c->store, kinds[i]), name, entity) {
            OWNED_MEM char *arn = access_arn(c->config->account_id, kinds[i], entity);

            json_object_set_new(arns, json_string_value(json_object_get(entity, "id")), json_string(arn));
        }
    return arns;
}

static char *check_principal(void *ctx, const char *principal, bool grants)
{
    struct principal_check *check = ctx;
    struct call *c = check->call;
    const char *arn;

    (void)grants;
    if (check->invalid || new_policy_principal_is_valid(c->store, c->config, principal))
        return NULL;
    if (!check->arns)
        check->arns = index_arns(c);
    arn = json_string_value(json_object_get(check->arns, principal));
    if (arn)
        return mem_strdup(arn);
    check->invalid = arena_text(c->arena, str_of(principal));
    return NULL;
}

/* Valid principals are ASCII. Masking other bytes keeps the message valid UTF-8 when it is truncated. */
static void refuse_principal(struct call *c, const char *principal, struct why *reterr)
{
    char *shown = arena_printf(c->arena, "%.200s", principal);

    for (char *p = shown; *p; p++)
        if (*p < ' ' || *p > '~')
            *p = '?';
    (void)why(reterr, ERR_MALFORMED,
              "Invalid principal in policy: \"AWS\":\"%s\". Specify an account, or the exact ARN of an "
              "existing user or role.",
              shown);
}

/* An ARN under "Service" or "Federated" would match the caller, but escape the checks of this module and the
 * binding to a user or role. */
static bool has_misplaced_arn(const json_t *element)
{
    const char *type;
    json_t *entries;

    json_object_foreach ((json_t *)(uintptr_t)element, type, entries) {
        for (size_t i = 0; strcmp(type, "AWS") != 0 && i < iam_texts_n(entries); i++) {
            const char *text = iam_text_at(entries, i);

            if (skip_prefix(text, "arn:") &&
                (strstr(text, ":user/") || strstr(text, ":role/") || strstr(text, ":assumed-role/")))
                return true;
        }
    }
    return false;
}

static err_t check_principal_types(const char *text, struct why *reterr)
{
    json_t *document = json_loads(text, 0, NULL), *all = json_object_get(document, "Statement");
    bool misplaced = false;

    for (size_t i = 0; i < iam_texts_n(all); i++) {
        const json_t *statement = json_is_array(all) ? json_array_get(all, i) : all;

        misplaced |= has_misplaced_arn(json_object_get(statement, "Principal")) ||
                     has_misplaced_arn(json_object_get(statement, "NotPrincipal"));
    }
    json_decref(document);
    if (!misplaced)
        return ERR_OK;
    return why(reterr, ERR_MALFORMED,
               "Invalid principal in policy: the ARN of a user, role or session must be under \"AWS\".");
}

const char *new_policy_accept(struct call *c, const char *text, enum iam_policy_kind kind, struct why *reterr)
{
    struct principal_check check = { .call = c };
    OWNED(iam_policy) policy = NULL;
    OWNED_MEM char *resolved = NULL;

    if (iam_policy_parse(str_of(text), kind, &policy, reterr))
        return NULL;
    if (kind == IAM_IDENTITY_POLICY && !iam_policy_is_current(policy)) {
        (void)why(reterr, ERR_MALFORMED, "Policy document must be version 2012-10-17 or greater.");
        return NULL;
    }
    if (iam_policy_check_keys(policy, reterr) || check_principal_types(text, reterr))
        return NULL;
    resolved = access_map_principals(text, check_principal, &check);
    json_decref(check.arns);
    if (check.invalid) {
        refuse_principal(c, check.invalid, reterr);
        return NULL;
    }
    return resolved ? arena_text(c->arena, str_of(resolved)) : text;
}

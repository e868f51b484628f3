/* Reports stored policies that would be refused if they were saved today. */
#include "api/doctor/finding.h"
#include "common/json.h"
#include "controlplane/call/new_policy.h"
#include "controlplane/doctor/doctor.h"
#include "controlplane/store/trust/access_binding.h"

enum { POLICIES_LISTED_MAX = 200 };

struct policy_scan {
    struct doctor *doctor;
    struct arena arena;
    size_t found;
    const char *invalid; /* the first invalid principal of the current policy */
};

/* The unique ID of a deleted user or role is not a fault; see access_binding.h. */
static char *find_invalid_principal(void *ctx, const char *principal, bool grants)
{
    struct policy_scan *scan = ctx;

    (void)grants;
    if (!scan->invalid && strncmp(principal, "AIDA", 4) != 0 && strncmp(principal, "AROA", 4) != 0 &&
        !new_policy_principal_is_valid(scan->doctor->store, scan->doctor->config, principal))
        scan->invalid = arena_text(&scan->arena, str_of(principal));
    return NULL;
}

/* The problem names the policy, because findings with the same problem are merged and then abbreviated. */
static void report(struct policy_scan *scan, const char *subject, const char *label, const char *problem,
                   const char *remedy)
{
    if (scan->found++ < POLICIES_LISTED_MAX)
        finding_add(scan->doctor->findings, FINDING_WARNING, "policy", subject, "%s of %s %s\n%s", label,
                    subject, problem, remedy);
}

static void check_policy(struct policy_scan *scan, const char *subject, const char *label, const char *text,
                         enum iam_policy_kind kind)
{
    OWNED(iam_policy) policy = NULL;
    struct why reason = { "" };

    if (!text)
        return;
    if (iam_policy_parse(str_of(text), kind, &policy, &reason)) {
        report(scan, subject, label, "is malformed and may deny every request",
               arena_printf(&scan->arena, "Replace the policy. The error is: %s", reason.text));
        return;
    }
    if (iam_policy_check_keys(policy, &reason))
        report(scan, subject, label, "does not restrict access as written", reason.text);
    if (kind == IAM_IDENTITY_POLICY)
        return;
    scan->invalid = NULL;
    mem_free(access_map_principals(text, find_invalid_principal, scan));
    if (scan->invalid)
        report(scan, subject, label,
               arena_printf(&scan->arena, "names the principal %.200s, which does not exist", scan->invalid),
               "Remove the principal, or create it and then save the policy again.");
}

/* Checks the inline policies, the trust policy and the policy versions that an entity has. */
static void check_entity(struct policy_scan *scan, const char *kind, const json_t *entity)
{
    const char *subject = arena_printf(&scan->arena, "%s %s", kind, json_get_text(entity, "name")), *name;
    json_t *item;

    json_object_foreach (json_object_get(entity, "inline"), name, item)
        check_policy(scan, subject, arena_printf(&scan->arena, "inline policy %s", name),
                     json_string_value(item), IAM_IDENTITY_POLICY);
    json_object_foreach (json_object_get(entity, "versions"), name, item)
        check_policy(scan, subject, arena_printf(&scan->arena, "version %s", name),
                     json_get_text(item, "text"), IAM_IDENTITY_POLICY);
    check_policy(scan, subject, "the trust policy", json_get_text(entity, "trust"), IAM_TRUST_POLICY);
    arena_clear(&scan->arena);
}

void doctor_policies(struct doctor *d)
{
    static const char *const kinds[] = { "user", "group", "role", "policy" };
    struct policy_scan scan = { .doctor = d };
    json_t *document;
    const char *key;

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        json_object_foreach (store_identities(d->store, kinds[i]), key, document)
            check_entity(&scan, kinds[i], document);
    for (size_t i = 0; i < ARRAY_LEN(access_policy_kinds); i++)
        json_object_foreach (store_documents(d->store, access_policy_kinds[i]), key, document)
            check_policy(&scan, key, "the resource policy", json_get_text(document, "policy"),
                         IAM_RESOURCE_POLICY);
    list_each (node, store_clusters(d->store)) {
        const struct cluster *c = list_item(node, struct cluster, node);

        check_policy(&scan, arena_printf(&scan.arena, "cluster %s", c->name), "the resource policy",
                     c->policy, IAM_RESOURCE_POLICY);
    }
    if (scan.found > POLICIES_LISTED_MAX)
        finding_add(d->findings, FINDING_WARNING, "policy", "klammd",
                    "%zu more problems with policies are not listed\n"
                    "Fix the listed policies, then run `klamm doctor` again.",
                    scan.found - POLICIES_LISTED_MAX);
    arena_done(&scan.arena);
}

#include "api/cli/replicator/check.h"

#include <stdio.h>

#include "api/cli/replicator/commands.h"
#include "api/cli/replicator/lookup.h"
#include "api/cli/replicator/request.h"
#include "api/doctor/finding.h"
#include "api/replicator/check.h"
#include "common/json.h"

#define CHECK_PATH "/klamm/v1/replicator-check"
#define SHORT_TIMEOUT "?timeoutSeconds=5"

/* `only` is NULL, or the kind of findings to print. */
static void print_findings(FILE *to, json_t *findings, const char *only)
{
    json_auto_t *sorted = findings_sorted(findings);
    json_t *f;
    size_t i;

    lookup_make_printable(sorted);
    json_array_foreach (sorted, i, f)
        if (!only || json_has_text(f, "check", only) ||
            json_has_text(f, "check", REPLICATOR_CHECK_INCOMPLETE))
            fprintf(to, "%-7s  %s: %s\n         %s\n", cli_text(f, "severity"), cli_text(f, "subject"),
                    cli_text(f, "problem"), cli_text(f, "remedy"));
}

/* Returns a new reference to the findings, or NULL. */
static json_t *print_warnings(struct cli *c, const char *target, const json_t *request, const char *only)
{
    json_auto_t *answer = NULL;
    struct rest_refusal refusal;

    if (!cli_send(c, "POST", target, request, &answer, &refusal))
        print_findings(stderr, json_object_get(answer, "findings"), only);
    else if (c->dry || (refusal.status != 400 && refusal.status != 409)) /* else the change is refused too */
        cli_fail(CLI_OK, "warning: the clusters were not checked: %s", refusal.why.text);
    return json_incref(json_object_get(answer, "findings"));
}

int check_before_creation(struct cli *c, const json_t *request)
{
    json_auto_t *findings = print_warnings(c, CHECK_PATH SHORT_TIMEOUT, request, NULL);
    const json_t *f;
    size_t i;

    json_array_foreach (findings, i, f)
        if (json_get_bool(lookup_flow(request), "wayBack") && json_has_text(f, "check", "duplicate") &&
            json_has_text(f, "severity", "error"))
            return cli_fail(CLI_REFUSED, "this way back would write records to the old cluster a second "
                                         "time; nothing was created");
    if (findings_count(findings, FINDING_ERROR) && !c->dry)
        cli_fail(
            CLI_OK,
            "warning: creating the replicator despite these errors; `klamm replicator delete %s` stops it",
            c->args->positional[0]);
    return CLI_OK;
}

void check_warn_of_filters(struct cli *c, const json_t *description, const json_t *request)
{
    OWNED_MEM char *target = lookup_route(description, "check" SHORT_TIMEOUT "&onlyFilters=true");

    if (args_get(c->args, "topics") || args_get(c->args, "exclude-topics") || args_get(c->args, "groups") ||
        args_get(c->args, "exclude-groups"))
        json_decref(print_warnings(c, target, request, "filter"));
}

static int request_check(struct cli *c, json_t **ret)
{
    json_auto_t *document = NULL;
    OWNED_MEM char *target = NULL;
    int code;

    if (request_has_settings(c)) {
        code = request_build_create(c, &document);
        return code ? code : cli_call(c, "POST", CHECK_PATH, document, ret);
    }
    code = lookup_description(c, &document);
    if (code)
        return code;
    target = lookup_route(document, "check");
    json_object_clear(document);
    return cli_call(c, "POST", target, document, ret);
}

int cli_replicator_check(struct cli *c)
{
    json_auto_t *answer = NULL;
    int code = c->dry ? CLI_OK : request_check(c, &answer);
    json_t *findings = json_object_get(answer, "findings");
    unsigned errors = findings_count(findings, FINDING_ERROR);

    if (!answer)
        return code;
    if (c->json) {
        cli_print_json(answer);
    } else {
        print_findings(stdout, findings, NULL);
        printf("errors: %u, warnings: %u, unknown: %u\n", errors, findings_count(findings, FINDING_WARNING),
               findings_count(findings, FINDING_UNKNOWN));
    }
    for (size_t i = 0; i < json_array_size(findings); i++)
        if (json_has_text(json_array_get(findings, i), "check", REPLICATOR_CHECK_INCOMPLETE))
            code = CLI_TIMEOUT;
    return errors ? CLI_REFUSED : code;
}

/* Filters any form as an EC2 request. The permission check reads the resulting body, and the handler reads
 * the rebuilt query, so the query must parse to the same request again. */
#include <stdlib.h>

#include "controlplane/call/form.h"
#include "controlplane/rest/services/ec2_models.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static bool filter_form(struct call *c, const char *action)
{
    struct why reason;

    c->body = form_read(c->query, &reason);
    if (c->body)
        model_filter_ec2(c, model_find(ec2_models, action));
    return c->body && !call_refused(c);
}

static void check_action(struct str form, const char *action)
{
    OWNED_ARENA arena = { 0 };
    struct call first = { .arena = &arena, .query = form }, second = first;

    if (filter_form(&first, action)) {
        second.query = first.query;
        if (!filter_form(&second, action) || !str_eq(first.query, second.query))
            abort();
    }
    json_decref(first.body);
    json_decref(second.body);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static const char *const actions[] = { "AuthorizeSecurityGroupIngress", "DeleteTags",
                                           "ModifySecurityGroupRules" };

    for (size_t i = 0; i < ARRAY_LEN(actions); i++)
        check_action(str_make((const char *)data, n), actions[i]);
    return 0;
}

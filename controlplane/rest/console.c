/* klamm's own calls for the web console: a link to sign in by, and what the caller may do. Nobody needs a
 * permission for them, as for GetSessionToken: they give nothing that the caller has not. */
#include "controlplane/console/links.h"

#include "common/clock.h"
#include "controlplane/call/sts_session.h"
#include "controlplane/permissions/permissions.h"
#include "controlplane/rest/routes.h"
#include "controlplane/rest/services.h"

enum { KEYS_MS = 12 * 3600 * 1000 };

/* {accessKeyId, ...} of STS' {AccessKeyId, ...}, which is taken over. */
static json_t *in_small(json_t *credentials)
{
    json_t *ret = json_pack("{s:O, s:O, s:O, s:O}", "accessKeyId",
                            json_object_get(credentials, "AccessKeyId"), "secretAccessKey",
                            json_object_get(credentials, "SecretAccessKey"), "sessionToken",
                            json_object_get(credentials, "SessionToken"), "expiration",
                            json_object_get(credentials, "Expiration"));

    json_decref(credentials);
    return ret;
}

void rest_klamm_create_console_link(struct call *c)
{
    struct iam_token t = { .principal = str_of(c->caller->arn),
                           .role = str_of(c->caller->arn),
                           .expires_ms = c->now_ms + KEYS_MS };
    char word[LINK_TEXT + 1] = "";
    json_t *credentials;

    if (c->caller->session)
        call_refuse(c, 403, "AccessDeniedException", "",
                    "Temporary credentials cannot create sign-in links. Enter the access key, secret key "
                    "and session token on the console's sign-in page instead.");
    credentials = call_refused(c) ? NULL : session_new(c, &t);
    if (!credentials)
        return;
    credentials = in_small(credentials);
    if (c->dry) /* links are in no store, which would forget it */
        json_decref(credentials);
    else
        links_put(credentials, clock_mono_ms(), word);
    c->answer = json_pack("{s:s, s:s, s:o}", "link", word, "path",
                          arena_printf(c->arena, "/console/#link=%s", word), "expiresTime",
                          json_time(c->now_ms + LINKS_MS));
}

/* A call from the same caller, for a permission check. The caller of this function releases `body`. */
static struct call make_probe(const struct call *c, const struct aws_service *service, json_t *body)
{
    return (struct call){ .store = c->store, .config = c->config, .fleet = c->fleet, .arena = c->arena,
                          .now_ms = c->now_ms, .caller = c->caller, .source_ip = c->source_ip,
                          .user_agent = c->user_agent, .referer = c->referer, .secure = c->secure,
                          .service = service, .body = body };
}

/* Adds the CloudWatch operations that the console has buttons for, if they are allowed on every alarm. */
static void add_alarm_operations(const struct call *c, json_t *operations)
{
    static const char *const names[] = { "PutMetricAlarm", "DeleteAlarms" };

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        json_auto_t *body = json_pack("{s:s, s:[s]}", "AlarmName", "*", "AlarmNames", "*");
        struct call asked = make_probe(c, &cloudwatch_service, body);

        if (permissions_check(&asked, names[i]))
            json_array_append_new(operations, json_string(names[i]));
    }
}

/* A call that asks, and does nothing. */
static bool may(struct call *c, const struct aws_operation *route, struct str resource)
{
    struct call asked = make_probe(c, c->service, json_object());
    bool ret;

    if (strchr(route->pattern, '{'))
        asked.parameters[0] = resource;
    ret = permissions_check(&asked, route->name);
    json_decref(asked.body);
    return ret;
}

/* By the caller's policies alone. Conditions on what stands in a request may still refuse it. */
void rest_klamm_list_permissions(struct call *c)
{
    struct str resource = call_query(c, "clusterArn", 0);
    json_t *operations = json_array();

    if (!resource.p)
        resource = str_of("*");
    for (const struct aws_operation *route = c->service->operations; route->name; route++)
        if (route->handle && may(c, route, resource))
            json_array_append_new(operations, json_string(route->name));
    add_alarm_operations(c, operations);
    c->answer = json_pack("{s:s, s:o}", "callerArn", c->caller->arn, "operations", operations);
}

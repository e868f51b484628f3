#include "broker/security/authorizer.h"

#include <stdio.h>
#include <strings.h>

#include "broker/security/iam_guard.h"
#include "common/clock.h"
#include "common/log.h"
#include "common/map.h"
#include "common/mem.h"

enum { REFUSALS_TOLD_MAX = 100, TELL_MS = 1000 }; /* lines a second, of all together */

struct authorizer {
    char *super_users;
    struct acl_rules rules;
    struct iam_guard *iam; /* NULL: nobody comes by IAM */
    struct map told; /* in the second that began at told_ms */
    int64_t told_ms;
};

/* Each is "type:name". */
static err_t check_super_users(const char *text, struct why *reterr)
{
    while (*text) {
        size_t n = strcspn(text, ";"), blanks = strspn(text, " \t");

        if (blanks < n && !memchr(text, ':', n))
            return why(reterr, ERR_INVALID,
                       "super.users: expected a string in format principalType:principalName but "
                       "got %.*s",
                       (int)(n - blanks), text + blanks);
        text += n + (text[n] == ';');
    }
    return ERR_OK;
}

err_t authorizer_new(const char *super_users, const char *allow_everyone, struct authorizer **ret,
                     struct why *reterr)
{
    struct authorizer *a;
    err_t e = check_super_users(super_users ? super_users : "", reterr);

    if (e)
        return e;
    a = mem_new(struct authorizer);
    a->super_users = mem_strdup(super_users ? super_users : "");
    a->rules.super_users = str_of(a->super_users);
    while (allow_everyone && (*allow_everyone == ' ' || *allow_everyone == '\t'))
        allow_everyone++;
    a->rules.allow_everyone = allow_everyone && !strncasecmp(allow_everyone, "true", 4) &&
                              !allow_everyone[4 + strspn(allow_everyone + 4, " \t")];
    *ret = a;
    return ERR_OK;
}

err_t authorizer_read_iam(struct authorizer *a, const char *path, struct why *reterr)
{
    return iam_guard_new(path, &a->iam, reterr);
}

err_t authorizer_refresh(struct authorizer *a)
{
    uint64_t edition;

    return a && a->iam ? iam_guard_refresh(a->iam, &edition) : ERR_OK;
}

struct authorizer *authorizer_free(struct authorizer *a)
{
    if (!a)
        return NULL;
    iam_guard_free(a->iam);
    map_done(&a->told);
    mem_free(a->super_users);
    mem_free(a);
    return NULL;
}

const struct acl_rules *authorizer_rules(const struct authorizer *a)
{
    return &a->rules;
}

/* IPv6 in eight groups without zeroes in front. */
struct str host_text(const uint8_t *p, size_t n, char ret[HOST_TEXT_MAX])
{
    int length = n == 4 ? snprintf(ret, HOST_TEXT_MAX, "%u.%u.%u.%u", p[0], p[1], p[2], p[3])
                        : snprintf(ret, HOST_TEXT_MAX, "%x:%x:%x:%x:%x:%x:%x:%x", p[0] << 8 | p[1],
                                   p[2] << 8 | p[3], p[4] << 8 | p[5], p[6] << 8 | p[7],
                                   p[8] << 8 | p[9], p[10] << 8 | p[11], p[12] << 8 | p[13],
                                   p[14] << 8 | p[15]);

    return str_make(ret, (size_t)length);
}

void asker_init(struct asker *ret, struct authorizer *a, const struct acls *acls,
                struct str principal_type, struct str principal_name, const uint8_t *address,
                size_t address_n, const char *api)
{
    ret->authorizer = a;
    ret->acls = acls;
    ret->find_acls = NULL;
    ret->api = api;
    ret->who = (struct acl_client){ principal_type, principal_name,
                                    host_text(address, address_n, ret->host) };
}

static void tell(const struct asker *a, enum acl_operation operation, enum acl_resource type,
                 struct str name)
{
    struct authorizer *z = a->authorizer;
    int64_t now_ms = clock_mono_ms();
    struct str who = a->who.principal_name;
    char key[512];
    int n;

    if (now_ms - z->told_ms >= TELL_MS) {
        map_done(&z->told);
        z->told = (struct map){ 0 };
        z->told_ms = now_ms;
    }
    if (z->told.n >= REFUSALS_TOLD_MAX)
        return;
    if (str_is(a->who.principal_type, IAM_PRINCIPAL_TYPE))
        who = iam_principal_arn(who);
    n = snprintf(key, sizeof(key), "%d %d %.*s:%.*s %.*s", operation, type,
                 STR_ARG(a->who.principal_type), STR_ARG(who), STR_ARG(name));
    if (n >= (int)sizeof(key))
        n = sizeof(key) - 1;
    if (map_set(&z->told, key, (size_t)n, z))
        return;
    log_event(LOG_INFO, "not_authorized",
              "principal=\"%.*s:%.*s\" host=%.*s operation=%s resource=%s name=\"%.*s\" request=%s",
              STR_ARG(a->who.principal_type), STR_ARG(who), STR_ARG(a->who.host),
              acl_operation_name(operation), acl_resource_name(type), STR_ARG(name), a->api);
}

bool asker_may_quietly(const struct asker *a, enum acl_operation operation, enum acl_resource type,
                       struct str name)
{
    if (str_is(a->who.principal_type, IAM_PRINCIPAL_TYPE))
        return a->authorizer->iam &&
               iam_guard_allows(a->authorizer->iam, &a->who, operation, type, name);
    return acls_allow(a->find_acls ? a->find_acls(a->acls_owner) : a->acls, &a->authorizer->rules,
                      &a->who, operation, type, name);
}

bool asker_may(const struct asker *a, enum acl_operation operation, enum acl_resource type,
               struct str name)
{
    bool allowed = asker_may_quietly(a, operation, type, name);

    if (!allowed)
        tell(a, operation, type, name);
    return allowed;
}

int32_t asker_operations(const struct asker *a, enum acl_resource type, struct str name)
{
    int32_t known = acl_operations_of(type), allowed = 0;

    for (int o = 0; o < ACL_OPERATIONS; o++)
        if (known & 1 << o && asker_may_quietly(a, (enum acl_operation)o, type, name))
            allowed |= 1 << o;
    return allowed;
}

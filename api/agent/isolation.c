#include "api/agent/isolation.h"

#include <stdio.h>

const char *isolation_report_state(const struct isolation_report *r)
{
    if (!r->is_known)
        return "unknown";
    if (!r->drops_privileges)
        return "none";
    return r->has_own_user && r->landlock_abi ? "full" : "partial";
}

json_t *isolation_report_encode(const struct isolation_report *r)
{
    json_t *o = json_pack("{s:s}", "state", isolation_report_state(r));

    if (!r->is_known)
        return o;
    json_object_set_new(o, "ownUser", json_boolean(r->has_own_user));
    json_object_set_new(o, "dropsPrivileges", json_boolean(r->drops_privileges));
    json_object_set_new(o, "landlockAbi", json_integer(r->landlock_abi));
    if (r->uid != ISOLATION_NO_UID)
        json_object_set_new(o, "uid", json_integer(r->uid));
    if (r->reason[0])
        json_object_set_new(o, "reason", json_string(r->reason));
    return o;
}

struct isolation_report isolation_report_decode(const json_t *o)
{
    struct isolation_report r = { .is_known = true };
    json_int_t uid = ISOLATION_NO_UID;
    const char *reason = "";
    int own, drops;

    if (json_unpack((json_t *)(uintptr_t)o, "{s:b, s:b, s:i, s?I, s?s}", "ownUser", &own, "dropsPrivileges",
                    &drops, "landlockAbi", &r.landlock_abi, "uid", &uid, "reason", &reason) ||
        r.landlock_abi < 0 || uid < ISOLATION_NO_UID || uid > UINT32_MAX)
        return (struct isolation_report){ 0 };
    r.has_own_user = own;
    r.drops_privileges = drops;
    r.uid = uid;
    (void)snprintf(r.reason, sizeof(r.reason), "%s", reason);
    for (char *c = r.reason; *c; c++) /* it is printed, and the cut may have split a character */
        if (*c < ' ' || *c > '~')
            *c = '?';
    return r;
}

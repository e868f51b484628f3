#include "api/rest/exposure.h"

#include "api/rest/security.h"
#include "common/mem.h"

const char *exposure_problem(const json_t *spec)
{
    struct security s;

    security_of(spec, &s);
    /* The plaintext listener has no authentication, whatever clientAuthentication says. */
    if (s.plaintext)
        return "accepts unauthenticated and unencrypted connections from any client that can reach "
               "it";
    return s.open ? "accepts unauthenticated connections from any client that can reach it" : NULL;
}

char *exposure_remedy(const json_t *spec, const char *name)
{
    struct security s;

    security_of(spec, &s);
    if (!s.in_cluster)
        return mem_strdup(
            "Authentication requires encryption between brokers (inCluster), which cannot be "
            "turned on later. Restrict network access, or move the data to a new cluster.");
    return mem_printf(
        "To require authentication, run `klamm cluster secure %s%s%s --unauthenticated off`.", name,
        s.scram || s.iam || s.certificates ? "" : " --iam on",
        s.plaintext ? " --client-broker TLS" : "");
}

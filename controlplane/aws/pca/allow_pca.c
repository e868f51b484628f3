/* IAM actions and resources of Private CA. */
#include "controlplane/aws/pca/pca.h"
#include "controlplane/call/allow.h"

/* Checks both members that can name a CA, whether or not the operation reads them. */
bool allow_authority(struct call *c, const char *operation)
{
    static const char *const members[] = { "CertificateAuthorityArn", "ResourceArn" };
    struct deed d = allow_operation(c, "acm-pca", operation);
    bool named = false;

    for (unsigned i = 0; i < ARRAY_LEN(members); i++) {
        const char *id = allow_member(c, members[i]);
        const json_t *authority = id ? document_find(c, id) : NULL;

        if (!id)
            continue;
        named = true;
        d.resource = id;
        d.tags = json_object_get(authority, "tags");
        d.policy = json_string_value(json_object_get(authority, "policy"));
        if (!allow(c, &d))
            return false;
    }
    return named || allow(c, &d);
}

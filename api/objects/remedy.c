#include "api/objects/remedy.h"

#include <string.h>

#include "common/mem.h"

/* The first row with a phrase that occurs in the reason applies. */
static const struct {
    const char *phrases[6], *remedy;
} remedies[] = {
    { { "the proxy" },
      "Check object_store.proxy in klammd.yaml, and that the proxy accepts that machine and the endpoint." },
    { { "temporary credentials" },
      "Check the web identity token and the role's trust policy, or the container endpoint, that the AWS_* "
      "variables in klammd's environment name." },
    { { "session token has expired" },
      "Renew the credentials file that object_store names in klammd.yaml. With temporary_credentials, check "
      "klammd's log, and that the node's agent reaches klammd." },
    { { " KMS", "server-side encryption", "server side encryption" },
      "Check that the store supports object_store.server_side_encryption in klammd.yaml, and that the access "
      "key has kms:GenerateDataKey and kms:Decrypt on an enabled KMS key." },
    { { "storage class" }, "Set object_store.storage_class in klammd.yaml to a class that the store has." },
    { { "is archived" }, "Restore the object in the store, and remove the bucket's rule that archives it." },
    { { "resolve host" },
      "Check the host name of object_store.endpoint in klammd.yaml, and the DNS settings of that machine." },
    { { "TLS certificate", "CA file" },
      "Give the store a valid certificate for the endpoint's host name, or name its CA in object_store of "
      "klammd.yaml." },
    { { "TLS handshake" }, "Check the scheme and the port of object_store.endpoint in klammd.yaml." },
    { { "clock differs" },
      "Synchronize the clocks of that machine and the store, for example with `timedatectl set-ntp true`." },
    { { "access key", "session token", "credentials" },
      "Put a valid access key into the credentials file that object_store names in klammd.yaml." },
    { { "bucket does not exist", "bucket was not found" }, "Create the bucket, or correct its name." },
    { { "check the region" }, "Set object_store.region and object_store.endpoint to those of the bucket." },
    { { "HTTP 507", "Quota", "no space left" }, "Free space in the store, or raise the bucket's quota." },
    { { "HTTP 403" },
      "Grant the access key s3:ListBucket on the bucket, and s3:PutObject, s3:GetObject and s3:DeleteObject "
      "on its objects." },
    { { "connection failed", "was silent", "did not finish" },
      "Check that the store is running, and that no firewall blocks the path from that machine to "
      "object_store.endpoint." },
    { { "directory", "permission denied" },
      "Check that the directory of object_store.endpoint exists on that machine and is writable." },
};

const char *object_find_remedy(const char *reason)
{
    for (size_t i = 0; i < ARRAY_LEN(remedies); i++)
        for (const char *const *phrase = remedies[i].phrases; *phrase; phrase++)
            if (strcasestr(reason, *phrase))
                return remedies[i].remedy;
    return "Check object_store in klammd.yaml, and the store's own log.";
}

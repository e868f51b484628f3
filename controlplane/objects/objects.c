#include "controlplane/objects/objects.h"

#include <string.h>

#include "api/agent/fields.h"

#define EXPRESS_FAMILY "express."

bool objects_spec_is_express(const json_t *spec)
{
    const char *type = field_text(json_object_get(spec, "brokerNodeGroupInfo"), "instanceType");

    return strncmp(type, EXPRESS_FAMILY, strlen(EXPRESS_FAMILY)) == 0;
}

bool objects_spec_uses_store(const json_t *spec)
{
    return objects_spec_is_express(spec) || strcmp(field_text(spec, "storageMode"), "TIERED") == 0;
}

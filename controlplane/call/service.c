#include "controlplane/call/service.h"

#include "common/text.h"

#define OWN_PREFIX "Klamm"

const struct aws_operation *service_find_operation(const struct aws_service *s, const char *name)
{
    for (const struct aws_operation *o = s->operations; name && o->name; o++)
        if (strcmp(o->name, name) == 0)
            return o;
    return NULL;
}

const char *service_get_action_prefix(const struct aws_service *s)
{
    return s->action_prefix ? s->action_prefix : s->signing_name;
}

const char *service_get_own_name(const char *operation)
{
    return text_has_prefix(operation, OWN_PREFIX) ? operation + strlen(OWN_PREFIX) : NULL;
}

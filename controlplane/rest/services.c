#include "controlplane/rest/services.h"

#include "common/text.h"

#define LIST_SERVICE(name) &name##_service,

const struct aws_service *const aws_services[] = { AWS_SERVICES(LIST_SERVICE) NULL };

const struct aws_service *services_find(struct str signing_name)
{
    for (const struct aws_service *const *s = aws_services; *s; s++)
        if (str_is(signing_name, (*s)->signing_name))
            return *s;
    return signing_name.n ? NULL : &kafka_service;
}

bool services_have_target(const char *target)
{
    for (const struct aws_service *const *s = aws_services; *s; s++)
        if ((*s)->target_prefix && text_has_prefix(target, (*s)->target_prefix))
            return true;
    return false;
}

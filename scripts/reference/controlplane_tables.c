/* Prints the operations of klammd's AWS services and the keys of klammd.yaml, as JSON. */
#include <stdio.h>

#include "controlplane/config/settings.h"
#include "controlplane/permissions/table.h"
#include "controlplane/rest/services.h"

/* Returns the actions that every call of the operation needs. */
static json_t *list_actions(struct call *c, const char *operation)
{
    json_t *actions = json_array();

    for (const struct permission *row = permission_find(c->service, operation);
         row && row->operation && strcmp(row->operation, operation) == 0; row++)
        if (!row->unrestricted && !row->strict && row->when.origin == SOURCE_NONE)
            json_array_append_new(actions, json_string(permission_action(c, row)));
    return actions;
}

static json_t *list_operations(struct call *c)
{
    json_t *operations = json_array();

    for (const struct aws_operation *o = c->service->operations; o->name; o++)
        json_array_append_new(operations,
                              json_pack("{s:s, s:s?, s:s?, s:b, s:s?, s:o}", "name", o->name, "method",
                                        o->method, "path", o->pattern, "served", o->handle != NULL, "note",
                                        o->note, "actions", list_actions(c, o->name)));
    return operations;
}

static json_t *list_services(struct arena *arena)
{
    json_t *services = json_object();

    for (const struct aws_service *const *s = aws_services; *s; s++)
        json_object_set_new(services, (*s)->signing_name,
                            json_pack("{s:s, s:o}", "title", (*s)->title, "operations",
                                      list_operations(&(struct call){ .service = *s, .arena = arena })));
    return services;
}

static json_t *list_settings(void)
{
    json_t *settings = json_array();

    for (const struct klammd_setting *s = klammd_settings; s->path; s++)
        json_array_append_new(settings,
                              json_pack("{s:s, s:s?, s:s?, s:s?}", "path", s->path, "description",
                                        s->description, "fallback", s->fallback, "absent", s->absent));
    return settings;
}

int main(void)
{
    OWNED_ARENA arena = { 0 };
    json_auto_t *tables =
        json_pack("{s:o, s:o}", "services", list_services(&arena), "settings", list_settings());

    return json_dumpf(tables, stdout, 0) != 0;
}

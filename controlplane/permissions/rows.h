/* rows - the macros in which permissions (table.h) and models (models.h) are written. Only tables use it. */
#ifndef KLAMM_CONTROLPLANE_PERMISSIONS_ROWS_H
#define KLAMM_CONTROLPLANE_PERMISSIONS_ROWS_H

#include "controlplane/permissions/models.h"
#include "controlplane/permissions/table.h"

/* The fields of struct permission. */
#define ROW(...) { .operation = __VA_ARGS__ }
#define ACTION(name) .action = (name)
#define ON(type, ...) .resource = RESOURCE_##type, .identifier = __VA_ARGS__
#define FIND(function, ...) .find = (function), .identifier = __VA_ARGS__
#define IF(...) .when = __VA_ARGS__
#define TAGS(format, ...) .tag_format = TAGS_##format, .tags = __VA_ARGS__
#define KEYS(...) .keys = (const struct condition_key[]){ __VA_ARGS__, { .name = NULL } }
#define KEY(key, ...) { .name = (key), .source = __VA_ARGS__ }
#define STRICT .strict = true
#define UNRESTRICTED .unrestricted = true

/* The sources of values (sources.h). */
#define NOTHING { .origin = SOURCE_NONE }
#define MEMBER(path) { .origin = SOURCE_MEMBER, .name = (path) }
#define PATH(position) { .origin = SOURCE_PATH, .index = (position) }
#define QUERY(parameter) { .origin = SOURCE_QUERY, .name = (parameter) }
#define CONSTANT(value) { .origin = SOURCE_CONSTANT, .name = (value) }
#define DERIVED(function) { .origin = SOURCE_DERIVED, .derive = (function) }
#define STORED(attribute) { .origin = SOURCE_STORED, .name = (attribute) }
#define STORED_TAGS { .origin = SOURCE_STORED_TAGS }

/* The members of a request. */
#define VALUE(name) { name, MODEL_VALUE, NULL }
#define VALUES(name) { name, MODEL_LIST, NULL }
#define PARAMETER(name) { name, MODEL_QUERY, NULL }
#define OBJECT(name, members) { name, MODEL_VALUE, members }
#define OBJECTS(name, members) { name, MODEL_LIST, members }
#define MEMBERS(name, ...) static const struct model_member name[] = { __VA_ARGS__ VALUE(NULL) }

#endif

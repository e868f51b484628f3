/* member_tables - the macros in which the tables of members.h are written. Only tables include it. */
#ifndef KLAMM_API_REST_MEMBER_TABLES_H
#define KLAMM_API_REST_MEMBER_TABLES_H

#include "api/rest/members.h"

enum { LIST_MAX = 100 };

#define TEXT(name_, required_, min_, max_) \
    { .name = (name_), .kind = MEMBER_TEXT, .required = (required_), .min = (min_), .max = (max_) }
#define ENUM(name_, values_) { .name = (name_), .kind = MEMBER_TEXT, .values = (values_) }
#define INTEGER(name_, required_, min_, max_) \
    { .name = (name_), .kind = MEMBER_INTEGER, .required = (required_), .min = (min_), .max = (max_) }
#define BOOLEAN(name_, required_) { .name = (name_), .kind = MEMBER_BOOLEAN, .required = (required_) }
#define OBJECT(name_, required_, members_) \
    { .name = (name_), .kind = MEMBER_OBJECT, .required = (required_), .members = (members_) }
#define TEXTS(name_, required_) \
    { .name = (name_), .kind = MEMBER_TEXT_LIST, .required = (required_), .max = LIST_MAX }
#define END { .name = NULL }

/* The destinations of logs: cloudWatchLogs, firehose and s3. */
extern const struct member members_logs[];

#endif

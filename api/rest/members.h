/* members - the members that MSK's requests may have: types, required ones, ranges, enums. Pure.
 *
 * The tables say what the service model (2018-11-14) says of CreateCluster's input, minus the
 * ranges that MSK itself does not keep (15 brokers). They are checked before the rules of
 * controlplane/spec/validate.h, so those may take every type for granted. As at AWS, a member that no table
 * knows is ignored, and null is as good as absent. */
#ifndef KLAMM_API_REST_MEMBERS_H
#define KLAMM_API_REST_MEMBERS_H

#include <jansson.h>
#include <stdbool.h>

#include "common/err.h"

/* All that is wrong with a request at once: so many sentences as find room. */
enum { REASONS_BYTES = 4096 };

enum { POLICY_BYTES_MAX = 20480 }; /* of a cluster's resource policy */

struct refusal {
    char parameter[64]; /* the member that is wrong, the first of several */
    struct {
        char text[REASONS_BYTES];
    } why;
};

enum member_kind {
    MEMBER_TEXT,      /* min, max: characters; NULL-terminated `values` is an enum */
    MEMBER_INTEGER,   /* min, max: value */
    MEMBER_BOOLEAN,
    MEMBER_OBJECT,    /* of `members` */
    MEMBER_TEXT_LIST, /* max: items */
};

struct member {
    const char *name; /* NULL ends a table */
    enum member_kind kind;
    bool required;
    json_int_t min, max; /* max 0: no limit of its own */
    const char *const *values;
    const struct member *members;
};

/* `provisioned` of CreateClusterV2; CreateCluster has the same at its top. */
extern const struct member members_provisioned[], members_secrets[];
/* UpdateMonitoring, UpdateSecurity, UpdateRebalancing, PutClusterPolicy, UpdateConnectivity, UpdateStorage,
 * and an item of UpdateBrokerStorage. */
extern const struct member members_monitoring[], members_security[], members_rebalancing[],
    members_policy[], members_connectivity[], members_storage[], members_volume[];
/* CreateVpcConnection. */
extern const struct member members_vpc_connection[];
/* `serverless` of CreateClusterV2 without vpcConfigs, and an item of those. */
extern const struct member members_serverless[], members_vpc_config[];

/* False when `in`, which must be an object, breaks rules of the table: `reterr` names member, value and
 * rule, for each of them. */
bool members_check(const struct member *table, const json_t *in, struct refusal *reterr);

/* The same, and what is good: a new object with the members that the table knows, as they were given, but
 * without those that are null, wrong, or lists that are empty and may be absent. What is wrong is added to
 * `reterr`, which is filled already or all zero. */
json_t *members_take(const struct member *table, const json_t *in, struct refusal *reterr);

/* Adds the sentences of `one`; `all` is filled already or all zero. */
void refusal_add(struct refusal *all, const struct refusal *one);
/* Appends a sentence to those that are in `text`, unless it is there; cut at the size. */
void reasons_add(char text[REASONS_BYTES], const char *sentence);

/* Fills `reterr`; always false, so that a rule reads: return refuse(...). */
bool refuse(struct refusal *reterr, const char *parameter, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The number of characters in valid UTF-8, which is how the APIs measure lengths. 0 for NULL. */
size_t members_count_characters(const char *text);
/* Whether `list`, which may be NULL, has this string. */
bool members_list_has(const json_t *list, const char *text);

#endif

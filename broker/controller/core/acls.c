/* ACLs: CreateAcls, DeleteAcls, DescribeAcls. Without an authorizer there is nobody who would obey
 * them, so none is taken, as by Apache Kafka. */
#include "broker/controller/core/core.h"

#include "api/kafka/fields.h"
#include "api/kafka/msg/create_acls.h"
#include "api/kafka/msg/delete_acls.h"
#include "api/kafka/msg/remove_access_control_entry_record.h"
#include "broker/metadata/describe.h"

#define NOBODY "No Authorizer is configured."

/* Of one DeleteAcls. */
enum {
    TOLD_MAX = 10 * RECORDS_PER_CALL_MAX, /* matches in the answer, */
    TOLD_BYTES_MAX = 8 << 20,             /* and their texts */
    COMPARISONS_MAX = 2000000,            /* of a filter with an ACL */
    COMPARISON_BYTES = 256,               /* each so many bytes of a filter count as one more */
    UNINDEXED_FILTERS_MAX = 4,
};

typedef struct kf_create_acls_request_acl_creation creation;
typedef struct kf_create_acls_response_acl_creation_result creation_out;
typedef struct kf_delete_acls_response_delete_acls_filter_result filter_out;

static const struct refusal fine;

static struct refusal refused(const char *message)
{
    return (struct refusal){ KF_ERR_INVALID_REQUEST, message };
}

/* The words that Apache Kafka has for a number that names nothing in particular. */
static const char *vague(int n)
{
    return n == 1 ? "ANY" : n == ACL_PATTERN_MATCH ? "MATCH" : "UNKNOWN";
}

static struct refusal check_resource(const struct call *k, const creation *c)
{
    if (c->resource_type == ACL_CLUSTER && !str_is(c->resource_name, ACL_CLUSTER_NAME))
        return refused("The only valid name for the CLUSTER resource is " ACL_CLUSTER_NAME);
    if (!c->resource_name.n)
        return refused("Invalid empty resource name");
    if (c->resource_type < ACL_TOPIC || c->resource_type >= ACL_RESOURCES)
        return refused(
            core_text(k, "Invalid resourceType %s", c->resource_type == 1 ? "ANY" : "UNKNOWN"));
    if (c->resource_pattern_type != ACL_LITERAL && c->resource_pattern_type != ACL_PREFIXED)
        return refused(core_text(k, "Invalid patternType %s", vague(c->resource_pattern_type)));
    return fine;
}

static struct refusal check(const struct call *k, const creation *c)
{
    struct refusal r = check_resource(k, c);

    if (r.error)
        return r;
    if (c->operation < ACL_ALL || c->operation >= ACL_OPERATIONS)
        return refused(
            core_text(k, "Invalid operation %s", c->operation == ACL_ANY ? "ANY" : "UNKNOWN"));
    if (c->permission_type != ACL_DENY && c->permission_type != ACL_ALLOW)
        return refused(core_text(k, "Invalid permissionType %s",
                                 c->permission_type == ACL_PERMISSION_ANY ? "ANY" : "UNKNOWN"));
    if (!c->principal.n || !memchr(c->principal.p, ':', c->principal.n))
        return refused(core_text(k,
                                 "Could not parse principal from `%.*s` (no colon is present "
                                 "separating the principal type from the principal name)",
                                 STR_ARG(c->principal)));
    return fine;
}

static struct acl acl_in(const creation *c)
{
    return (struct acl){ c->resource_type, c->resource_pattern_type, c->operation,
                         c->permission_type, c->resource_name, c->principal, c->host };
}

/* `made` are those that this request has made so far. */
static struct refusal create(struct call *k, struct acls *made, const creation *c)
{
    struct acl acl = acl_in(c);
    struct kf_access_control_entry_record r = {
        core_new_id(k->c), c->resource_type, c->resource_name, c->resource_pattern_type,
        c->principal,      c->host,          c->operation,     c->permission_type,
    };

    if (acls_has(image_acls(k->c->image), &acl) || acls_has(made, &acl))
        return fine;
    acls_add(made, &acl);
    records_put(k->out, RECORD_ACCESS_CONTROL_ENTRY, 0, &r);
    return core_reserve(k, 1, (int64_t)(c->resource_name.n + c->principal.n + c->host.n));
}

static struct refusal create_all(struct call *k, const struct kf_create_acls_request *q,
                                 struct kf_create_acls_response *res)
{
    struct acls *made = acls_new();
    struct refusal all = fine;
    int before = k->out->n;

    for (int32_t n = 0; n < q->creations_n && !all.error; n++) {
        struct refusal r = check(k, &q->creations[n]);

        if (r.error)
            res->results[n] = (creation_out){ r.error, str_of(r.message) };
        else
            all = create(k, made, &q->creations[n]);
    }
    acls_free(made);
    if (all.error)
        records_cut(k->out, before);
    return all;
}

void decide_create_acls(struct call *k, const void *request, void *response)
{
    const struct kf_create_acls_request *q = request;
    struct kf_create_acls_response *res = response;
    struct refusal all = { KF_ERR_SECURITY_DISABLED, NOBODY };

    res->results_n = q->creations_n;
    res->results = arena_array(k->a, (size_t)q->creations_n + 1, sizeof(*res->results));
    for (int32_t n = 0; n < q->creations_n; n++)
        kf_init(&kf_create_acls_response_acl_creation_result_schema, &res->results[n]);
    if (k->c->authorizes)
        all = create_all(k, q, res);
    for (int32_t n = 0; n < q->creations_n && all.error; n++)
        res->results[n] = (creation_out){ all.error, str_of(all.message) };
}

/* --- DeleteAcls --- */

static struct kf_describe_acls_request filter_of(const struct kf_delete_acls_request *q, int32_t n)
{
    const __typeof__(q->filters[0]) *f = &q->filters[n];

    return (struct kf_describe_acls_request){
        f->resource_type_filter, f->resource_name_filter, f->pattern_type_filter,
        f->principal_filter,     f->host_filter,          f->operation,
        f->permission_type,
    };
}

static struct refusal check_filter(const struct kf_describe_acls_request *f)
{
    if (f->resource_type_filter < 1 || f->resource_type_filter >= ACL_RESOURCES ||
        f->pattern_type_filter < 1 || f->pattern_type_filter >= ACL_PATTERNS)
        return refused("Unknown patternFilter.");
    if (f->operation < 1 || f->operation >= ACL_OPERATIONS || f->permission_type < 1 ||
        f->permission_type >= ACL_PERMISSIONS)
        return refused("Unknown entryFilter.");
    return fine;
}

/* One of the image's ACLs. */
struct stored_acl {
    struct uuid id;
    struct acl acl;
    const filter_out *compared_for; /* the last filter that it was compared with */
    bool gone;
};

/* The texts that a filter specifies. */
enum { BY_NAME = 1, BY_PRINCIPAL = 2, BY_HOST = 4, INDEXES = 8 };

struct chain {
    struct stored_acl *acl;
    struct chain *next; /* in the image's order */
};

/* The image's ACLs, and which of them go. */
struct going {
    struct stored_acl *all, **matches; /* the latter of the current filter */
    size_t all_n, matches_n;
    bool indexed;
    struct map indexes[INDEXES]; /* hash of the texts -> struct chain; each is built on its first use */
    size_t told, told_bytes, comparisons; /* of all filters */
};

static struct going read_all(const struct call *k, bool indexed)
{
    struct going g = { .indexed = indexed };
    struct kf_access_control_entry_record r;
    struct slice record;
    size_t at = 0, n = 0;

    while (image_record_next(k->c->image, RECORD_ACCESS_CONTROL_ENTRY, &at, &record))
        n++;
    g.all = arena_array(k->a, n + 1, sizeof(*g.all));
    g.matches = arena_array(k->a, n + 1, sizeof(struct stored_acl *));
    for (at = 0; image_record_next(k->c->image, RECORD_ACCESS_CONTROL_ENTRY, &at, &record);) {
        record_read(record, k->a, &r);
        g.all[g.all_n++] = (struct stored_acl){ .id = r.id, .acl = acl_of(&r) };
    }
    return g;
}

static uint64_t hash_texts(unsigned by, struct str name, struct str principal, struct str host)
{
    uint64_t hash = by & BY_NAME ? map_hash(0, name.p, name.n) : 0;

    hash = by & BY_PRINCIPAL ? map_hash(hash, principal.p, principal.n) : hash;
    return by & BY_HOST ? map_hash(hash, host.p, host.n) : hash;
}

static const struct map *get_index(const struct call *k, struct going *g, unsigned by)
{
    struct map *index = &g->indexes[by];
    struct chain *links;

    if (index->n || !g->all_n)
        return index;
    links = arena_array(k->a, g->all_n, sizeof(*links));
    for (size_t n = g->all_n; n-- > 0;) {
        const struct acl *acl = &g->all[n].acl;
        uint64_t hash = hash_texts(by, acl->resource_name, acl->principal, acl->host);

        links[n].acl = &g->all[n];
        links[n].next = map_set(index, &hash, sizeof(hash), &links[n]);
    }
    return index;
}

/* The texts lie in the record, which goes before the answer does. */
static void put_match(const struct call *k, const struct acl *acl, filter_out *out)
{
    out->matching_acls[out->matching_acls_n++] = (__typeof__(*out->matching_acls)){
        .resource_type = acl->resource_type,
        .resource_name = arena_str(k->a, acl->resource_name),
        .pattern_type = acl->pattern_type,
        .principal = arena_str(k->a, acl->principal),
        .host = arena_str(k->a, acl->host),
        .operation = acl->operation,
        .permission_type = acl->permission,
    };
}

/* Adds the matches among the ACLs that agree with the filter in the texts `by`, with `name` as its name. */
static void search_index(const struct call *k, const struct kf_describe_acls_request *f, struct going *g,
                         const filter_out *out, unsigned by, struct str name)
{
    size_t bytes = f->resource_name_filter.n + f->principal_filter.n + f->host_filter.n;
    size_t cost = 1 + bytes / COMPARISON_BYTES;
    uint64_t hash = hash_texts(by, name, f->principal_filter, f->host_filter);

    g->comparisons += cost;
    for (const struct chain *c = map_get(get_index(k, g, by), &hash, sizeof(hash)); c; c = c->next) {
        struct stored_acl *s = c->acl;

        g->comparisons += cost;
        if (s->compared_for != out && acl_is_wanted(f, &s->acl)) {
            g->matches[g->matches_n++] = s;
            g->told_bytes += s->acl.resource_name.n + s->acl.principal.n + s->acl.host.n;
        }
        s->compared_for = out;
    }
}

/* Fills g->matches; returns their number. */
static size_t find_matches(const struct call *k, const struct kf_describe_acls_request *f, struct going *g,
                           const filter_out *out)
{
    struct str name = f->resource_name_filter;
    unsigned by = (name.p ? BY_NAME : 0u) | (f->principal_filter.p ? BY_PRINCIPAL : 0u) |
                  (f->host_filter.p ? BY_HOST : 0u);

    g->matches_n = 0;
    search_index(k, f, g, out, g->indexed ? by : 0, name);
    if (g->indexed && name.p && f->pattern_type_filter == ACL_PATTERN_MATCH) {
        search_index(k, f, g, out, by, str_of("*"));
        for (size_t n = 1; n < name.n && g->comparisons <= COMPARISONS_MAX; n++)
            search_index(k, f, g, out, by, str_make(name.p, n));
    }
    g->told += g->matches_n;
    return g->matches_n;
}

/* What two filters name is told twice and goes once. */
static struct refusal take_away(struct call *k, const struct kf_describe_acls_request *f, struct going *g,
                                filter_out *out)
{
    size_t wanted = find_matches(k, f, g, out);
    bool too_many = g->told > TOLD_MAX;

    if (!too_many && (g->comparisons > COMPARISONS_MAX || g->told_bytes > TOLD_BYTES_MAX))
        return (struct refusal){ KF_ERR_POLICY_VIOLATION,
                                 "The filters match too many ACLs. Send fewer filters in each request." };
    out->matching_acls = arena_array(k->a, wanted + 1, sizeof(*out->matching_acls));
    for (size_t n = 0; n < wanted && !too_many; n++) {
        struct stored_acl *s = g->matches[n];

        put_match(k, &s->acl, out);
        if (s->gone)
            continue;
        s->gone = true;
        records_put(k->out, RECORD_REMOVE_ACCESS_CONTROL_ENTRY, 0,
                    &(struct kf_remove_access_control_entry_record){ s->id });
        too_many = core_reserve(k, 1, 0).error;
    }
    return too_many ? refused(core_text(k, "Cannot remove more than %d acls in a single delete operation.",
                                        RECORDS_PER_CALL_MAX))
                    : fine;
}

static struct refusal delete_all(struct call *k, const struct kf_delete_acls_request *q,
                                 struct kf_delete_acls_response *res)
{
    struct going g = read_all(k, q->filters_n > UNINDEXED_FILTERS_MAX);
    struct refusal all = fine;
    int before = k->out->n;

    for (int32_t n = 0; n < q->filters_n && !all.error; n++) {
        struct kf_describe_acls_request f = filter_of(q, n);
        struct refusal r = check_filter(&f);

        if (r.error)
            res->filter_results[n] =
                (filter_out){ .error_code = r.error, .error_message = str_of(r.message) };
        else
            all = take_away(k, &f, &g, &res->filter_results[n]);
    }
    for (size_t by = 0; by < INDEXES; by++)
        map_done(&g.indexes[by]);
    if (all.error)
        records_cut(k->out, before);
    return all;
}

void decide_delete_acls(struct call *k, const void *request, void *response)
{
    const struct kf_delete_acls_request *q = request;
    struct kf_delete_acls_response *res = response;
    struct refusal all = { KF_ERR_SECURITY_DISABLED, NOBODY };

    res->filter_results_n = q->filters_n;
    res->filter_results = arena_array(k->a, (size_t)q->filters_n + 1, sizeof(*res->filter_results));
    if (k->c->authorizes)
        all = delete_all(k, q, res);
    for (int32_t n = 0; n < q->filters_n && all.error; n++)
        res->filter_results[n] =
            (filter_out){ .error_code = all.error, .error_message = str_of(all.message) };
}

void decide_describe_acls(struct call *k, const void *request, void *response)
{
    struct kf_describe_acls_response *res = response;

    if (k->c->authorizes) {
        describe_acls(k->c->image, k->a, request, res);
        return;
    }
    res->error_code = KF_ERR_SECURITY_DISABLED;
    res->error_message = (struct str)STR_LIT("No Authorizer is configured on the broker");
}

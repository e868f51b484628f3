#include "broker/security/acl.h"

#include "common/map.h"
#include "common/mem.h"
#include "common/search.h"

struct entry {
    struct str principal, host;
    int8_t operation, permission;
};

/* The ACLs of one pattern. */
struct pattern {
    struct str name;
    struct entry **entries; /* by principal, host, operation and permission */
    size_t n;
};

struct kind {
    struct map literals;       /* name -> struct pattern */
    struct pattern *wildcard;  /* the literal "*", which every question needs; NULL if it has no ACLs */
    struct pattern **prefixes; /* by name */
    size_t prefixes_n;
};

struct acls {
    struct kind kinds[ACL_RESOURCES];
};

struct acls *acls_new(void)
{
    return mem_new(struct acls);
}

static void entry_free(struct entry *e)
{
    str_drop(&e->principal);
    str_drop(&e->host);
    mem_free(e);
}

static void pattern_free(struct pattern *p)
{
    for (size_t i = 0; i < p->n; i++)
        entry_free(p->entries[i]);
    mem_free(p->entries);
    str_drop(&p->name);
    mem_free(p);
}

static void kind_done(struct kind *k)
{
    size_t at = 0;
    void *p;

    while (map_next(&k->literals, &at, NULL, &p))
        pattern_free(p);
    map_done(&k->literals);
    for (size_t i = 0; i < k->prefixes_n; i++)
        pattern_free(k->prefixes[i]);
    mem_free(k->prefixes);
}

struct acls *acls_free(struct acls *a)
{
    if (!a)
        return NULL;
    for (size_t i = 0; i < ACL_RESOURCES; i++)
        kind_done(&a->kinds[i]);
    mem_free(a);
    return NULL;
}

/* How many prefixes are not behind `name` in the order. */
static size_t prefixes_until(const struct kind *k, struct str name)
{
    return SEARCH_LOWER_BOUND(i, k->prefixes_n, str_cmp(k->prefixes[i]->name, name) <= 0);
}

static struct pattern *find(const struct kind *k, int8_t pattern_type, struct str name)
{
    size_t n;

    if (pattern_type == ACL_LITERAL)
        return map_get_str(&k->literals, name);
    n = prefixes_until(k, name);
    return n && str_eq(k->prefixes[n - 1]->name, name) ? k->prefixes[n - 1] : NULL;
}

static struct pattern *pattern_new(struct kind *k, int8_t pattern_type, struct str name)
{
    struct pattern *p = mem_new(struct pattern);
    size_t at;

    p->name = str_keep(name);
    if (pattern_type == ACL_LITERAL) {
        (void)map_set(&k->literals, name.p, name.n, p);
        if (str_is(name, "*"))
            k->wildcard = p;
        return p;
    }
    at = prefixes_until(k, name);
    k->prefixes = mem_resize_array(k->prefixes, k->prefixes_n + 1, sizeof(struct pattern *));
    memmove(&k->prefixes[at + 1], &k->prefixes[at],
            (k->prefixes_n - at) * sizeof(struct pattern *));
    k->prefixes[at] = p;
    k->prefixes_n++;
    return p;
}

static void pattern_remove(struct kind *k, int8_t pattern_type, struct pattern *p)
{
    if (pattern_type == ACL_LITERAL) {
        (void)map_remove(&k->literals, p->name.p, p->name.n);
        if (k->wildcard == p)
            k->wildcard = NULL;
    } else {
        size_t at = prefixes_until(k, p->name) - 1;

        k->prefixes_n--;
        memmove(&k->prefixes[at], &k->prefixes[at + 1],
                (k->prefixes_n - at) * sizeof(struct pattern *));
    }
    pattern_free(p);
}

/* -1: it is in no kind. */
static int kind_of(const struct acl *acl)
{
    bool known = acl->resource_type >= ACL_TOPIC && acl->resource_type < ACL_RESOURCES &&
                 (acl->pattern_type == ACL_LITERAL || acl->pattern_type == ACL_PREFIXED) &&
                 acl->resource_name.p;

    return known ? acl->resource_type : -1;
}

static int compare_entry(const struct entry *e, const struct acl *acl)
{
    int order = str_cmp(e->principal, acl->principal);

    if (!order)
        order = str_cmp(e->host, acl->host);
    if (!order)
        order = e->operation - acl->operation;
    return order ? order : e->permission - acl->permission;
}

/* The number of entries that sort before `acl`. */
static size_t count_entries_before(const struct pattern *p, const struct acl *acl)
{
    return SEARCH_LOWER_BOUND(i, p->n, compare_entry(p->entries[i], acl) < 0);
}

void acls_add(struct acls *a, const struct acl *acl)
{
    int kind = kind_of(acl);
    struct kind *k = &a->kinds[kind < 0 ? 0 : kind];
    struct pattern *p;
    size_t at;

    if (kind < 0)
        return;
    p = find(k, acl->pattern_type, acl->resource_name);
    if (!p)
        p = pattern_new(k, acl->pattern_type, acl->resource_name);
    at = count_entries_before(p, acl);
    p->entries = mem_resize_array(p->entries, p->n + 1, sizeof(struct entry *));
    memmove(&p->entries[at + 1], &p->entries[at], (p->n++ - at) * sizeof(struct entry *));
    p->entries[at] = mem_new(struct entry);
    *p->entries[at] = (struct entry){ str_keep(acl->principal), str_keep(acl->host),
                                      acl->operation, acl->permission };
}

/* NULL when there is none; `ret_at` is the place of the entry. */
static struct pattern *find_entry(const struct acls *a, const struct acl *acl, size_t *ret_at)
{
    int kind = kind_of(acl);
    struct pattern *p =
        kind < 0 ? NULL : find(&a->kinds[kind], acl->pattern_type, acl->resource_name);

    *ret_at = p ? count_entries_before(p, acl) : 0;
    return p && *ret_at < p->n && !compare_entry(p->entries[*ret_at], acl) ? p : NULL;
}

bool acls_has(const struct acls *a, const struct acl *acl)
{
    size_t at;

    return find_entry(a, acl, &at);
}

void acls_remove(struct acls *a, const struct acl *acl)
{
    size_t at;
    struct pattern *p = find_entry(a, acl, &at);

    if (!p)
        return;
    entry_free(p->entries[at]);
    p->n--;
    memmove(&p->entries[at], &p->entries[at + 1], (p->n - at) * sizeof(struct entry *));
    if (!p->n)
        pattern_remove(&a->kinds[acl->resource_type], acl->pattern_type, p);
}

/* --- questions --- */

/* `text` is "type:name". */
static bool is_principal(struct str text, const struct acl_client *who)
{
    size_t n = who->principal_type.n;

    return text.n == n + 1 + who->principal_name.n && text.p[n] == ':' &&
           !memcmp(text.p, who->principal_type.p ? who->principal_type.p : "", n) &&
           !memcmp(text.p + n + 1, who->principal_name.p ? who->principal_name.p : "",
                   who->principal_name.n);
}

static struct str trimmed(struct str s)
{
    while (s.n && (uint8_t)s.p[0] <= ' ')
        s = str_make(s.p + 1, s.n - 1);
    while (s.n && (uint8_t)s.p[s.n - 1] <= ' ')
        s.n--;
    return s;
}

/* Policies speak of them, and no ACL (iam_guard.h). */
static bool is_of_iam(const struct acl_client *who)
{
    return str_is(who->principal_type, "IAM");
}

bool acls_is_super(const struct acl_rules *rules, const struct acl_client *who)
{
    struct str left = rules->super_users;

    if (is_of_iam(who))
        return false;
    while (left.n) {
        const char *end = memchr(left.p, ';', left.n);
        size_t n = end ? (size_t)(end - left.p) : left.n;

        if (is_principal(trimmed(str_make(left.p, n)), who))
            return true;
        n += end != NULL;
        left = str_make(left.p + n, left.n - n);
    }
    return false;
}

static bool is_client(const struct entry *e, const struct acl_client *who)
{
    return (str_is(e->principal, "User:*") || is_principal(e->principal, who)) &&
           (str_is(e->host, "*") || str_eq(e->host, who->host));
}

/* Whether who is allowed to do `done` may do `operation`. */
static bool implies(int8_t done, enum acl_operation operation)
{
    if (operation == ACL_DESCRIBE)
        return done == ACL_READ || done == ACL_WRITE || done == ACL_DELETE || done == ACL_ALTER;
    return operation == ACL_DESCRIBE_CONFIGS && done == ACL_ALTER_CONFIGS;
}

/* What the ACLs looked at so far say. */
struct finding {
    bool any, allowed, denied;
};

/* Orders a principal's text and the text "type:name" of a client, as str_cmp does. */
static int compare_principal(struct str text, const struct acl_client *who)
{
    const struct str parts[] = { who->principal_type, STR_LIT(":"), who->principal_name };

    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        size_t n = text.n < parts[i].n ? text.n : parts[i].n;
        int order = n ? memcmp(text.p, parts[i].p, n) : 0;

        if (order || n < parts[i].n)
            return order ? order : -1;
        text = n ? str_make(text.p + n, text.n - n) : text;
    }
    return text.n > 0;
}

static void apply_entry(const struct entry *e, const struct acl_client *who, enum acl_operation operation,
                        struct finding *ret)
{
    bool same = e->operation == ACL_ALL || e->operation == (int8_t)operation;

    if (e->permission == ACL_DENY && same)
        ret->denied = ret->denied || is_client(e, who);
    else if (e->permission == ACL_ALLOW && !ret->allowed && (same || implies(e->operation, operation)))
        ret->allowed = is_client(e, who);
}

/* Looks at the entries that name the principal of `named`. */
static void look_at_principal(const struct pattern *p, const struct acl_client *named,
                              const struct acl_client *who, enum acl_operation operation, struct finding *ret)
{
    size_t first = SEARCH_LOWER_BOUND(i, p->n, compare_principal(p->entries[i]->principal, named) < 0);

    for (size_t i = first; i < p->n && !ret->denied && is_principal(p->entries[i]->principal, named); i++)
        apply_entry(p->entries[i], who, operation, ret);
}

static void look(const struct pattern *p, const struct acl_client *who,
                 enum acl_operation operation, struct finding *ret)
{
    enum { SCANNED_MAX = 8 }; /* entries that cost less to scan than to search twice */
    static const struct acl_client everyone = { .principal_type = STR_LIT("User"),
                                                .principal_name = STR_LIT("*") };

    if (!p)
        return;
    ret->any = true;
    if (p->n <= SCANNED_MAX) {
        for (size_t i = 0; i < p->n; i++)
            apply_entry(p->entries[i], who, operation, ret);
        return;
    }
    look_at_principal(p, who, who, operation, ret);
    look_at_principal(p, &everyone, who, operation, ret);
}

static size_t common(struct str a, struct str b)
{
    size_t n = 0;

    while (n < a.n && n < b.n && a.p[n] == b.p[n])
        n++;
    return n;
}

/* The next shorter prefix of `name` is the last one that does not stand behind it, or a prefix of
 * what both have in common. */
static void look_at_prefixes(const struct kind *k, const struct acl_client *who,
                             enum acl_operation operation, struct str name, struct finding *ret)
{
    while (name.n && !ret->denied) {
        size_t at = prefixes_until(k, name);
        const struct pattern *p = at ? k->prefixes[at - 1] : NULL;
        size_t n = p ? common(p->name, name) : 0;

        if (p && n == p->name.n) {
            look(p, who, operation, ret);
            n = n ? n - 1 : 0;
        }
        name.n = n;
    }
}

bool acls_allow(const struct acls *a, const struct acl_rules *rules, const struct acl_client *who,
                enum acl_operation operation, enum acl_resource type, struct str name)
{
    const struct kind *k = &a->kinds[type];
    struct finding f = { 0 };

    if (is_of_iam(who))
        return false;
    if (rules->super_users.n && acls_is_super(rules, who))
        return true;
    look(map_get(&k->literals, name.p ? name.p : "", name.n), who, operation, &f);
    look_at_prefixes(k, who, operation, name, &f);
    if (!str_is(name, "*"))
        look(k->wildcard, who, operation, &f);
    return f.any ? f.allowed && !f.denied : rules->allow_everyone;
}

/* --- some resource of a type --- */

/* Whether an ACL of the pattern says so, of the operation itself: nothing is implied here. */
static bool says(const struct pattern *p, const struct acl_client *who,
                 enum acl_operation operation, enum acl_permission permission)
{
    for (size_t i = 0; p && i < p->n; i++)
        if (p->entries[i]->permission == (int8_t)permission &&
            (p->entries[i]->operation == ACL_ALL || p->entries[i]->operation == (int8_t)operation) &&
            is_client(p->entries[i], who))
            return true;
    return false;
}

static bool denied_by_prefix(const struct kind *k, const struct acl_client *who,
                             enum acl_operation operation, struct str name)
{
    for (; name.n; name.n--)
        if (says(find(k, ACL_PREFIXED, name), who, operation, ACL_DENY))
            return true;
    return false;
}

bool acls_allow_some(const struct acls *a, const struct acl_rules *rules,
                     const struct acl_client *who, enum acl_operation operation,
                     enum acl_resource type)
{
    const struct kind *k = &a->kinds[type];
    const struct pattern *all = k->wildcard;
    size_t at = 0;
    void *p;

    if (is_of_iam(who))
        return false;
    /* Apache Kafka asks for a resource of this name first, for the sake of super users. */
    if (acls_allow(a, rules, who, operation, type, str_of("hardcode")))
        return true;
    if (says(all, who, operation, ACL_DENY))
        return false;
    if (says(all, who, operation, ACL_ALLOW))
        return true;
    while (map_next(&k->literals, &at, NULL, &p))
        if (says(p, who, operation, ACL_ALLOW) && !says(p, who, operation, ACL_DENY) &&
            !denied_by_prefix(k, who, operation, ((struct pattern *)p)->name))
            return true;
    for (size_t i = 0; i < k->prefixes_n; i++)
        if (says(k->prefixes[i], who, operation, ACL_ALLOW) &&
            !denied_by_prefix(k, who, operation, k->prefixes[i]->name))
            return true;
    return false;
}

/* --- names --- */

int32_t acl_operations_of(enum acl_resource type)
{
    enum {
        CONFIGS = 1 << ACL_DESCRIBE_CONFIGS | 1 << ACL_ALTER_CONFIGS,
        SEEN = 1 << ACL_READ | 1 << ACL_DESCRIBE | 1 << ACL_DELETE | CONFIGS,
    };

    switch (type) {
    case ACL_TOPIC: return SEEN | 1 << ACL_WRITE | 1 << ACL_CREATE | 1 << ACL_ALTER;
    case ACL_GROUP: return SEEN;
    case ACL_CLUSTER:
        return CONFIGS | 1 << ACL_CREATE | 1 << ACL_CLUSTER_ACTION | 1 << ACL_IDEMPOTENT_WRITE |
               1 << ACL_ALTER | 1 << ACL_DESCRIBE;
    case ACL_TRANSACTIONAL_ID:
        return 1 << ACL_DESCRIBE | 1 << ACL_WRITE | 1 << ACL_TWO_PHASE_COMMIT;
    case ACL_DELEGATION_TOKEN: return 1 << ACL_DESCRIBE;
    case ACL_USER: return 1 << ACL_CREATE_TOKENS | 1 << ACL_DESCRIBE_TOKENS;
    case ACL_RESOURCES: break;
    }
    return 0;
}

const char *acl_resource_name(int type)
{
    static const char *const names[ACL_RESOURCES] = {
        [1] = "Any",
        [ACL_TOPIC] = "Topic",
        [ACL_GROUP] = "Group",
        [ACL_CLUSTER] = "Cluster",
        [ACL_TRANSACTIONAL_ID] = "TransactionalId",
        [ACL_DELEGATION_TOKEN] = "DelegationToken",
        [ACL_USER] = "User",
    };

    return type > 0 && type < ACL_RESOURCES ? names[type] : "Unknown";
}

const char *acl_operation_name(int operation)
{
    static const char *const names[ACL_OPERATIONS] = {
        [ACL_ANY] = "Any",
        [ACL_ALL] = "All",
        [ACL_READ] = "Read",
        [ACL_WRITE] = "Write",
        [ACL_CREATE] = "Create",
        [ACL_DELETE] = "Delete",
        [ACL_ALTER] = "Alter",
        [ACL_DESCRIBE] = "Describe",
        [ACL_CLUSTER_ACTION] = "ClusterAction",
        [ACL_DESCRIBE_CONFIGS] = "DescribeConfigs",
        [ACL_ALTER_CONFIGS] = "AlterConfigs",
        [ACL_IDEMPOTENT_WRITE] = "IdempotentWrite",
        [ACL_CREATE_TOKENS] = "CreateTokens",
        [ACL_DESCRIBE_TOKENS] = "DescribeTokens",
        [ACL_TWO_PHASE_COMMIT] = "TwoPhaseCommit",
    };

    return operation > 0 && operation < ACL_OPERATIONS ? names[operation] : "Unknown";
}

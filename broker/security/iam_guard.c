#include "broker/security/iam_guard.h"

#include "api/iam/condition_keys.h"
#include "api/iam/pattern.h"
#include "broker/security/iam_file.h"
#include "common/clock.h"
#include "common/json.h"
#include "common/map.h"

#define ACTION(name) "kafka-cluster:" name

/* A principal, with all that the book and his name say of him. */
struct subject {
    struct arena arena;
    const struct iam_identity *identity; /* NULL: the book has none; he may do nothing */
    struct str arn, role;                /* role: null for a user */
    struct iam_policy *session;          /* NULL: none */
    json_t *credentials;                 /* the JSON in the name of a session; NULL: long-term */
    struct iam_facts facts;              /* those that are the same for every request */
};

struct iam_guard {
    struct iam_file *file;
    const struct iam_book *book;
    uint64_t edition;        /* of `book`, and of `subjects` */
    struct map subjects;     /* by the principal's name */
    struct iam_policy *all;  /* allows everything: an administrator's */
    struct buf resource;     /* the ARN in question */
    struct arena scratch;    /* the condition keys of one decision */
    int64_t second;          /* since 1970: of `decisions` */
    struct map decisions;    /* &yes or &no, by what `key` has */
    struct buf key;
};

static const struct question {
    enum acl_resource type;
    enum acl_operation operation;
    const char *actions[2];
} questions[] = {
    { ACL_CLUSTER, ACL_DESCRIBE, { ACTION("DescribeCluster") } },
    { ACL_CLUSTER, ACL_ALTER, { ACTION("AlterCluster"), ACTION("DescribeCluster") } },
    { ACL_CLUSTER, ACL_DESCRIBE_CONFIGS, { ACTION("DescribeClusterDynamicConfiguration") } },
    { ACL_CLUSTER,
      ACL_ALTER_CONFIGS,
      { ACTION("AlterClusterDynamicConfiguration"), ACTION("DescribeClusterDynamicConfiguration") } },
    { ACL_CLUSTER, ACL_IDEMPOTENT_WRITE, { ACTION("WriteDataIdempotently") } },
    { ACL_TOPIC, ACL_CREATE, { ACTION("CreateTopic") } },
    { ACL_TOPIC, ACL_DESCRIBE, { ACTION("DescribeTopic") } },
    { ACL_TOPIC, ACL_ALTER, { ACTION("AlterTopic"), ACTION("DescribeTopic") } },
    { ACL_TOPIC, ACL_DELETE, { ACTION("DeleteTopic"), ACTION("DescribeTopic") } },
    { ACL_TOPIC, ACL_DESCRIBE_CONFIGS, { ACTION("DescribeTopicDynamicConfiguration") } },
    { ACL_TOPIC,
      ACL_ALTER_CONFIGS,
      { ACTION("AlterTopicDynamicConfiguration"), ACTION("DescribeTopicDynamicConfiguration") } },
    { ACL_TOPIC, ACL_READ, { ACTION("ReadData"), ACTION("DescribeTopic") } },
    { ACL_TOPIC, ACL_WRITE, { ACTION("WriteData"), ACTION("DescribeTopic") } },
    { ACL_GROUP, ACL_DESCRIBE, { ACTION("DescribeGroup") } },
    { ACL_GROUP, ACL_READ, { ACTION("AlterGroup"), ACTION("DescribeGroup") } },
    { ACL_GROUP, ACL_DELETE, { ACTION("DeleteGroup"), ACTION("DescribeGroup") } },
    { ACL_TRANSACTIONAL_ID, ACL_DESCRIBE, { ACTION("DescribeTransactionalId") } },
    { ACL_TRANSACTIONAL_ID,
      ACL_WRITE,
      { ACTION("AlterTransactionalId"), ACTION("DescribeTransactionalId") } },
};

/* --- names --- */

struct str iam_principal_of(const struct iam_token *t, struct arena *a)
{
    json_t *o = json_pack("{s:I}", "issued", (json_int_t)t->issued_ms);
    struct str ret;
    char *text;

    if (t->policy)
        (void)json_object_set(o, "policy", (json_t *)(uintptr_t)t->policy);
    if (t->tags)
        (void)json_object_set(o, "tags", (json_t *)(uintptr_t)t->tags);
    if (t->owner_id.p)
        (void)json_object_set_new(o, "owner", json_stringn(t->owner_id.p, t->owner_id.n));
    if (t->source_identity.p)
        (void)json_object_set_new(o, "source", json_stringn(t->source_identity.p, t->source_identity.n));
    text = json_dumps(o, JSON_COMPACT | JSON_SORT_KEYS);
    ret = str_of(arena_printf(a, "%.*s %s", STR_ARG(t->principal), text));
    free(text);
    json_decref(o);
    return ret;
}

struct str iam_principal_arn(struct str name)
{
    const char *blank = name.n ? memchr(name.p, ' ', name.n) : NULL;

    return blank ? str_make(name.p, (size_t)(blank - name.p)) : name;
}

/* --- a principal --- */

static struct subject *subject_free(struct subject *s)
{
    iam_policy_free(s->session);
    json_decref(s->credentials);
    arena_done(&s->arena);
    mem_free(s);
    return NULL;
}

static void forget_decisions(struct iam_guard *g)
{
    map_done(&g->decisions);
    g->decisions = (struct map){ 0 };
}

static void forget_subjects(struct iam_guard *g)
{
    size_t at = 0;
    void *s;

    while (map_next(&g->subjects, &at, NULL, &s))
        subject_free(s);
    map_done(&g->subjects);
    g->subjects = (struct map){ 0 };
    forget_decisions(g); /* they name subjects by where they lie */
}

static void set_facts(const struct iam_guard *g, struct subject *s)
{
    const struct iam_identity *i = s->identity;

    s->facts = (struct iam_facts){
        .principal_arn = i->arn,
        .user_id = i->id,
        .temporary = s->credentials != NULL,
        .issued_ms = json_get_int(s->credentials, "issued"),
        .source_identity = json_get_str(s->credentials, "source"),
        .session_tags = json_object_get(s->credentials, "tags"),
        .principal_tags = i->tags,
        .region = iam_book_region(g->book),
        .secure = true, /* config_sasl accepts no other listener */
    };
    if (s->role.p) {
        const char *session = (const char *)memrchr(s->arn.p, '/', s->arn.n) + 1;

        s->facts.user_id = str_of(arena_printf(&s->arena, "%.*s:%.*s", STR_ARG(i->id),
                                               (int)(s->arn.p + s->arn.n - session), session));
    } else {
        s->facts.user_name = i->name.p ? i->name : str_of("");
    }
}

/* Finds the role of an AssumeRole session, or the user of a GetSessionToken session. Returns NULL if the
 * credentials are unreadable, or were issued for an earlier role or user of the same name. */
static const struct iam_identity *read_session(const struct iam_guard *g, struct subject *s, struct str json)
{
    const struct iam_identity *role = iam_book_role(g->book, s->arn),
                              *owner = role ? role : iam_book_identity(g->book, s->arn);
    const json_t *policy;
    struct str owner_id;

    s->credentials = json_loadb(json.p, json.n, 0, NULL);
    policy = json_object_get(s->credentials, "policy");
    owner_id = json_get_str(s->credentials, "owner");
    if (!owner || !s->credentials || (owner_id.p && !str_eq(owner_id, owner->id)) ||
        (policy && iam_policy_read(policy, IAM_IDENTITY_POLICY, &s->session, NULL)))
        return NULL;
    if (role)
        s->role = role->arn;
    return owner;
}

static void read_name(const struct iam_guard *g, struct subject *s, struct str name)
{
    struct str arn = iam_principal_arn(name);

    s->arn = arena_str(&s->arena, arn);
    s->identity = arn.n < name.n ? read_session(g, s, str_make(name.p + arn.n, name.n - arn.n))
                                 : iam_book_identity(g->book, s->arn);
    if (s->identity)
        set_facts(g, s);
}

static struct subject *subject_of(struct iam_guard *g, struct str name)
{
    struct subject *s = map_get_str(&g->subjects, name);

    if (s)
        return s;
    if (g->subjects.n >= IAM_SUBJECTS_MAX)
        forget_subjects(g);
    s = mem_new(struct subject);
    read_name(g, s, name);
    (void)map_set(&g->subjects, name.p ? name.p : "", name.n, s);
    return s;
}

/* --- a question --- */

const struct iam_book *iam_guard_book(struct iam_guard *g)
{
    uint64_t edition;

    g->book = iam_file_book(g->file, clock_mono_ms(), &edition);
    if (edition != g->edition)
        forget_subjects(g);
    g->edition = edition;
    return g->book;
}

err_t iam_guard_refresh(struct iam_guard *g, uint64_t *ret_edition)
{
    err_t e = iam_file_refresh(g->file);

    (void)iam_guard_book(g);
    *ret_edition = g->edition;
    return e;
}

/* Conditions see the time in whole seconds, so decisions are valid until the next one. */
static void look_at_clock(struct iam_guard *g)
{
    int64_t second = clock_wall_ms() / 1000;

    if (second == g->second)
        return;
    g->second = second;
    forget_decisions(g);
}

/* As on AWS, only the cluster has tags; its topics, groups and transactional IDs do not inherit them. */
static struct iam_request make_request(struct iam_guard *g, const struct subject *s, struct str host,
                                       enum acl_resource type, struct str resource)
{
    struct iam_request r = { .resource = resource, .principal = s->arn, .role = s->role };
    struct iam_facts facts = s->facts;

    facts.now_ms = g->second * 1000;
    facts.source_ip = host;
    facts.resource = resource;
    facts.resource_tags = type == ACL_CLUSTER ? iam_book_cluster_tags(g->book) : NULL;
    arena_clear(&g->scratch);
    iam_global_keys(&facts, NULL, 0, &g->scratch, &r);
    return r;
}

static bool may(const struct iam_guard *g, const struct subject *s, struct iam_request *r, const char *action)
{
    const struct iam_policy *const all[] = { g->all };
    const struct iam_identity *i = s->identity;
    struct iam_policies p = { .identity = i->admin ? all : i->policies,
                              .identity_n = i->admin ? 1 : i->policies_n,
                              .resource = i->admin ? NULL : iam_book_resource(g->book),
                              .boundary = i->admin ? NULL : i->boundary,
                              .session = s->session };

    r->action = str_of(action);
    return iam_decide(r, &p).verdict == IAM_ALLOW;
}

/* .../topic/CLUSTER/UUID/NAME of the cluster's .../cluster/CLUSTER/UUID */
static struct str resource_of(struct iam_guard *g, enum acl_resource type, struct str name)
{
    static const char *const kinds[ACL_RESOURCES] = { [ACL_TOPIC] = "topic",
                                                      [ACL_GROUP] = "group",
                                                      [ACL_TRANSACTIONAL_ID] = "transactional-id" };
    struct str parts[IAM_ARN_PARTS], cluster = iam_book_cluster(g->book);
    size_t skip = strlen("cluster");

    (void)iam_arn_split(cluster, false, parts);
    buf_clear(&g->resource);
    buf_put(&g->resource, cluster.p, (size_t)(parts[5].p - cluster.p));
    buf_put_text(&g->resource, kinds[type]);
    buf_put(&g->resource, parts[5].p + skip, parts[5].n - skip);
    buf_put_text(&g->resource, "/");
    buf_put(&g->resource, name.p ? name.p : "", name.n);
    return str_make((const char *)g->resource.p, g->resource.n);
}

static bool decide(struct iam_guard *g, struct subject *s, struct str host, const struct question *q,
                   struct str name)
{
    struct iam_request r = make_request(g, s, host, ACL_CLUSTER, iam_book_cluster(g->book));

    if (!may(g, s, &r, ACTION("Connect")))
        return false;
    if (!q)
        return true;
    if (q->type != ACL_CLUSTER)
        r = make_request(g, s, host, q->type, resource_of(g, q->type, name));
    return may(g, s, &r, q->actions[0]) && (!q->actions[1] || may(g, s, &r, q->actions[1]));
}

/* Who, what, from where, to which: each of its own length, or with an end. */
static void set_key(struct iam_guard *g, const struct subject *s, struct str host,
                    const struct question *q, struct str name)
{
    buf_clear(&g->key);
    buf_put(&g->key, &s, sizeof(s));
    buf_put(&g->key, &q, sizeof(q));
    buf_put(&g->key, host.p ? host.p : "", host.n);
    buf_put_u8(&g->key, 0);
    buf_put(&g->key, name.p ? name.p : "", name.n);
}

static bool answer(struct iam_guard *g, const struct acl_client *who, const struct question *q,
                   struct str name)
{
    static char yes, no;
    struct subject *s;
    const char *known;
    bool ret;

    (void)iam_guard_book(g);
    look_at_clock(g);
    s = subject_of(g, who->principal_name);
    if (!s->identity)
        return false;
    set_key(g, s, who->host, q, name);
    known = map_get(&g->decisions, g->key.p, g->key.n);
    if (known)
        return known == &yes;
    if (g->decisions.n >= IAM_DECISIONS_MAX)
        forget_decisions(g);
    ret = decide(g, s, who->host, q, name);
    (void)map_set(&g->decisions, g->key.p, g->key.n, ret ? &yes : &no);
    return ret;
}

bool iam_guard_connects(struct iam_guard *g, const struct acl_client *who)
{
    return answer(g, who, NULL, str_make("", 0));
}

bool iam_guard_allows(struct iam_guard *g, const struct acl_client *who, enum acl_operation operation,
                      enum acl_resource type, struct str name)
{
    for (size_t i = 0; i < ARRAY_LEN(questions); i++)
        if (questions[i].type == type && questions[i].operation == operation)
            return answer(g, who, &questions[i], name);
    return false;
}

/* --- begin and end --- */

err_t iam_guard_new(const char *path, struct iam_guard **ret, struct why *reterr)
{
    static const char everything[] = "{\"Version\":\"2012-10-17\",\"Statement\":{\"Effect\":\"Allow\","
                                     "\"Action\":\"*\",\"Resource\":\"*\"}}";
    OWNED(iam_guard) g = mem_new(struct iam_guard);
    err_t e = iam_file_new(path, &g->file, reterr);

    if (!e)
        e = iam_policy_parse(str_of(everything), IAM_IDENTITY_POLICY, &g->all, reterr);
    if (e)
        return e;
    *ret = g;
    g = NULL;
    return ERR_OK;
}

struct iam_guard *iam_guard_free(struct iam_guard *g)
{
    if (!g)
        return NULL;
    forget_subjects(g);
    iam_policy_free(g->all);
    iam_file_free(g->file);
    buf_done(&g->resource);
    buf_done(&g->key);
    arena_done(&g->scratch);
    mem_free(g);
    return NULL;
}

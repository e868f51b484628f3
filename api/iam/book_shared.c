#include "api/iam/book_shared.h"

#include <ctype.h>

#include "api/iam/pattern.h"
#include "common/json.h"
#include "common/text.h"

/* The cache of one entry. */
struct parsed {
    json_t *root; /* NULL: the text is not a JSON object */
    struct iam_policy **policies;
    unsigned policies_n;
    bool is_compiled, is_invalid;
};

static void free_parsed(void *ctx)
{
    struct parsed *p = ctx;

    for (unsigned i = 0; i < p->policies_n; i++)
        iam_policy_free(p->policies[i]);
    mem_free((void *)p->policies);
    json_decref(p->root);
    mem_free(p);
}

static struct str last_segment(struct str s)
{
    const char *slash = s.n ? memrchr(s.p, '/', s.n) : NULL;

    return slash ? str_make(slash + 1, (size_t)(s.p + s.n - slash) - 1) : s;
}

void iam_shared_name(const char *kind, struct str name, struct buf *ret)
{
    bool is_id = strcmp(kind, "key") == 0 || strcmp(kind, "admin") == 0;

    buf_printf(ret, "%s/", kind);
    for (size_t i = 0; i < name.n; i++) {
        uint8_t c = (uint8_t)name.p[i];

        if (c <= ' ' || c == '%')
            buf_printf(ret, "%%%02x", c);
        else
            buf_put_u8(ret, is_id ? c : (uint8_t)tolower(c));
    }
}

void iam_shared_name_of_arn(struct str arn, struct buf *ret)
{
    struct str parts[IAM_ARN_PARTS];

    if (!arn.n || iam_arn_split(arn, false, parts) < IAM_ARN_PARTS)
        return;
    if (str_has_prefix(parts[5], "user/"))
        iam_shared_name("user", last_segment(arn), ret);
    else if (str_has_prefix(parts[5], "role/"))
        iam_shared_name("role", last_segment(arn), ret);
    else if (str_has_prefix(parts[5], "policy/"))
        iam_shared_name(str_is(parts[4], "aws") ? "aws-policy" : "policy", last_segment(arn), ret);
}

static struct parsed *parse_entry(struct iam_entries *e, struct iam_entry *entry)
{
    struct parsed *p;

    if (!entry || entry->parsed)
        return entry ? entry->parsed : NULL;
    e->free_parsed = free_parsed;
    entry->parsed = p = mem_new(struct parsed);
    p->root = json_loadb(entry->text, entry->text_n, JSON_REJECT_DUPLICATES, NULL);
    if (!json_is_object(p->root)) {
        json_decref(p->root);
        p->root = NULL;
    }
    return p;
}

static struct iam_entry *find_named(struct iam_entries *e, const char *kind, struct str name)
{
    OWNED_BUF b = { 0 };

    iam_shared_name(kind, name, &b);
    return iam_entries_find(e, str_make((const char *)b.p, b.n));
}

/* Entries of users, roles and policies are named without the path, so the ARN must be compared. An unreadable
 * entry is returned, because it may be the one that is meant. */
static struct iam_entry *find_by_arn(struct iam_entries *e, struct str arn)
{
    OWNED_BUF b = { 0 };
    struct iam_entry *entry;
    const struct parsed *p;

    iam_shared_name_of_arn(arn, &b);
    entry = iam_entries_find(e, str_make((const char *)b.p, b.n));
    p = parse_entry(e, entry);
    return p && (!p->root || str_eq(json_get_str(p->root, "arn"), arn)) ? entry : NULL;
}

static const json_t *get_root(struct iam_entries *e, struct iam_entry *entry)
{
    return entry ? parse_entry(e, entry)->root : NULL;
}

static struct iam_entry *find_principal(struct iam_entries *e, struct str arn)
{
    struct iam_entry *entry = find_by_arn(e, arn);

    if (entry)
        return str_has_prefix(str_of(entry->name), "user/") || str_has_prefix(str_of(entry->name), "role/")
                   ? entry
                   : NULL;
    entry = find_named(e, "admin", last_segment(arn));
    return arn.n && str_eq(json_get_str(get_root(e, entry), "arn"), arn) ? entry : NULL;
}

const json_t *iam_shared_key(struct iam_entries *e, struct str id)
{
    return get_root(e, find_named(e, "key", id));
}

const json_t *iam_shared_principal(struct iam_entries *e, struct str arn)
{
    return get_root(e, find_principal(e, arn));
}

const json_t *iam_shared_role(struct iam_entries *e, struct str account, struct str name)
{
    const json_t *role = get_root(e, find_named(e, "role", name));
    struct str arn = json_get_str(role, "arn"), parts[IAM_ARN_PARTS];

    if (!arn.n || iam_arn_split(arn, false, parts) < IAM_ARN_PARTS)
        return NULL;
    return str_eq(parts[4], account) && str_eq(last_segment(arn), name) ? role : NULL;
}

/* --- the entries whose policies apply to a principal --- */

struct sources {
    struct iam_entry **all, *boundary;
    size_t n, capacity;
};

static void sources_done(struct sources *s)
{
    mem_free((void *)s->all);
}

#define OWNED_SOURCES __attribute__((cleanup(sources_done))) struct sources

static void add_source(struct sources *s, struct iam_entry *entry)
{
    if (!entry)
        return;
    if (s->n == s->capacity) {
        s->capacity = 2 * s->capacity + 16;
        s->all = (struct iam_entry **)mem_resize_array((void *)s->all, s->capacity, sizeof(void *));
    }
    s->all[s->n++] = entry;
}

static void add_with_attached(struct iam_entries *e, struct iam_entry *entry, struct sources *s)
{
    const json_t *attached = json_object_get(get_root(e, entry), "attached");

    add_source(s, entry);
    for (size_t i = 0; i < json_array_size(attached); i++)
        add_source(s, find_by_arn(e, str_of(json_string_value(json_array_get(attached, i)))));
}

/* Returns false if the identity does not exist. */
static bool find_sources(struct iam_entries *e, struct iam_entry *principal, struct sources *ret)
{
    const json_t *root = get_root(e, principal), *groups = json_object_get(root, "groups");
    struct str boundary = json_get_str(root, "boundaryArn");

    add_with_attached(e, principal, ret);
    for (size_t i = 0; i < json_array_size(groups); i++)
        add_with_attached(e, find_named(e, "group", str_of(json_string_value(json_array_get(groups, i)))),
                          ret);
    for (size_t i = 0; i < ret->n; i++)
        if (!json_is_array(json_object_get(get_root(e, ret->all[i]), "policies")))
            return false;
    ret->boundary = find_by_arn(e, boundary);
    return root &&
           (!boundary.n || json_array_size(json_object_get(get_root(e, ret->boundary), "policies")) == 1);
}

/* Returns NULL if one of the entry's policies is invalid. */
static const struct parsed *compile_entry(struct iam_entries *e, struct iam_entry *entry)
{
    struct parsed *p = parse_entry(e, entry);
    const json_t *all = json_object_get(p->root, "policies");
    struct why ignored;

    if (p->is_compiled)
        return p->is_invalid ? NULL : p;
    p->is_compiled = true;
    p->policies = (struct iam_policy **)mem_zero((json_array_size(all) + 1) * sizeof(void *));
    for (size_t i = 0; i < json_array_size(all) && !p->is_invalid; i++) {
        p->is_invalid = iam_policy_read(json_array_get(all, i), IAM_IDENTITY_POLICY, &p->policies[i],
                                        &ignored) != ERR_OK;
        p->policies_n += !p->is_invalid;
    }
    return p->is_invalid ? NULL : p;
}

bool iam_shared_policies(struct iam_entries *e, const json_t *principal, struct iam_identity *ret)
{
    OWNED_SOURCES s = { 0 };
    const struct iam_policy **all;
    size_t n = 0;

    if (!find_sources(e, find_principal(e, json_get_str(principal, "arn")), &s) ||
        (s.boundary && !compile_entry(e, s.boundary)))
        return false;
    for (size_t i = 0; i < s.n; i++) {
        if (!compile_entry(e, s.all[i]))
            return false;
        n += parse_entry(e, s.all[i])->policies_n;
    }
    ret->policies = all = (const struct iam_policy **)mem_zero((n + 1) * sizeof(void *));
    for (size_t i = 0; i < s.n; i++) {
        const struct parsed *p = parse_entry(e, s.all[i]);

        for (unsigned j = 0; j < p->policies_n; j++)
            all[ret->policies_n++] = p->policies[j];
    }
    ret->boundary = s.boundary ? parse_entry(e, s.boundary)->policies[0] : NULL;
    return true;
}

/* --- a self-contained book --- */

struct expansion {
    struct iam_entries *entries;
    struct buf keys, principals;
    struct map tried; /* by entry name: the expansion if the principal went in, else its entry */
    size_t room, left_out;
};

/* Appends an element to a list, or marks the book as full. */
static bool put_element(struct expansion *x, struct buf *list, struct str text)
{
    size_t quoted = text.n + 1;

    for (size_t i = 0; i < text.n; i++)
        quoted += text.p[i] == '"' || text.p[i] == '\\';
    if (quoted > x->room) {
        x->room = 0;
        return false;
    }
    x->room -= quoted;
    if (list->n)
        buf_put_u8(list, ',');
    buf_put(list, text.p, text.n);
    return true;
}

static bool put_principal(struct expansion *x, const struct sources *s)
{
    json_t *o = json_copy(parse_entry(x->entries, s->all[0])->root), *policies = json_array();
    OWNED_MEM char *text = NULL;

    for (size_t i = 0; i < s->n; i++)
        json_array_extend(policies, json_object_get(get_root(x->entries, s->all[i]), "policies"));
    json_object_set_new(o, "policies", policies);
    if (s->boundary)
        json_object_set(o, "boundary",
                        json_array_get(json_object_get(get_root(x->entries, s->boundary), "policies"), 0));
    json_object_del(o, "attached");
    json_object_del(o, "groups");
    json_object_del(o, "boundaryArn");
    text = json_dumps(o, JSON_COMPACT);
    json_decref(o);
    return text && put_element(x, &x->principals, str_of(text));
}

/* Returns whether the principal is in the book. */
static bool expand_principal(struct expansion *x, struct iam_entry *entry)
{
    const void *before = entry ? map_get_str(&x->tried, str_of(entry->name)) : NULL;
    OWNED_SOURCES s = { 0 };
    size_t bytes = 0;
    bool is_in = false;

    if (!entry || before)
        return before == x;
    if (!x->room) {
        x->left_out++;
    } else if (find_sources(x->entries, entry, &s)) {
        for (size_t i = 0; i < s.n; i++)
            bytes += s.all[i]->text_n;
        is_in = bytes <= x->room && put_principal(x, &s);
        x->left_out += !is_in;
    }
    (void)map_set(&x->tried, entry->name, strlen(entry->name), is_in ? (void *)x : entry);
    return is_in;
}

static void expand_key(struct expansion *x, struct iam_entry *key)
{
    struct iam_entry *owner =
        find_principal(x->entries, json_get_str(get_root(x->entries, key), "principal"));

    if (expand_principal(x, owner) && !put_element(x, &x->keys, str_make(key->text, key->text_n)))
        x->left_out++;
}

static void expand_kind(struct expansion *x, const char *prefix)
{
    list_each (node, &x->entries->order) {
        struct iam_entry *entry = list_item(node, struct iam_entry, node);
        struct str name = str_of(entry->name);

        if (!entry->text || !str_has_prefix(name, prefix))
            continue;
        if (str_has_prefix(name, "admin/"))
            expand_key(x, find_named(x->entries, "key", last_segment(name)));
        else if (!str_has_prefix(name, "key/"))
            (void)expand_principal(x, entry);
        else if (x->room && !find_named(x->entries, "admin", last_segment(name)))
            expand_key(x, entry);
    }
}

size_t iam_shared_expand(struct iam_entries *e, size_t limit, struct buf *ret)
{
    static const char *const kinds[] = { "admin/", "key/", "role/", "user/" };
    enum { FRAME_BYTES = 32 };
    struct expansion x = { .entries = e, .room = limit > FRAME_BYTES ? limit - FRAME_BYTES : 0 };

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        expand_kind(&x, kinds[i]);
    buf_put_text(ret, "\"keys\":[");
    buf_put(ret, x.keys.p, x.keys.n);
    buf_put_text(ret, "],\"principals\":[");
    buf_put(ret, x.principals.p, x.principals.n);
    buf_put_u8(ret, ']');
    buf_done(&x.keys);
    buf_done(&x.principals);
    map_done(&x.tried);
    return x.left_out;
}

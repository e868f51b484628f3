/* ACLs of a cluster: klamm's own calls, for MSK has none. docs/reference/klamm-api.md. */
#include "api/kafka/acl_names.h"
#include "common/json.h"
#include "common/net.h"
#include "controlplane/admin/admin.h"
#include "controlplane/admin/admin_handlers.h"

enum { ACLS_MAX = 100 };

#define CLUSTER_NAME "kafka-cluster"

static const struct {
    const char *name;
    enum acl_part part;
    const char *otherwise; /* of an ACL that does not say it; NULL: it must */
} words[] = {
    { "resourceType", ACL_PART_RESOURCE, NULL },
    { "patternType", ACL_PART_PATTERN, "LITERAL" },
    { "operation", ACL_PART_OPERATION, NULL },
    { "permission", ACL_PART_PERMISSION, "ALLOW" },
};

/* The word as Kafka has it, in `to`. */
static int8_t take_word(struct call *c, unsigned i, const char *text, bool filter, json_t *to)
{
    int8_t number = text ? acl_part_number(words[i].part, str_of(text)) : 0;

    if (text && (!number || (!filter && !acl_part_is_of_acls(words[i].part, number))))
        call_bad(c, words[i].name, "%s: '%.64s' must be one of %s%s.", words[i].name, text,
                 acl_part_words(words[i].part), filter ? ", ANY" : "");
    else if (text)
        json_object_set_new(to, words[i].name, json_string(acl_part_name(words[i].part, number)));
    return number;
}

/* --- filters: what is not given is any --- */

static json_t *take_filter(struct call *c)
{
    static const char *const texts[] = { "resourceName", "principal", "host" };
    json_t *filter = json_object();

    for (unsigned i = 0; i < ARRAY_LEN(words); i++) {
        struct str word = call_query(c, words[i].name, 0);

        (void)take_word(c, i, word.p ? arena_text(c->arena, word) : NULL, true, filter);
    }
    for (unsigned i = 0; i < ARRAY_LEN(texts); i++)
        admin_take_query(c, texts[i], filter);
    return filter;
}

static void finish_list(struct call *c, const json_t *answer)
{
    if (!admin_is_good(c, answer))
        return;
    c->answer = json_pack("{s:O}", "acls", json_object_get(answer, "acls"));
    admin_page_end(c, answer);
}

void rest_klamm_list_acls(struct call *c)
{
    json_t *with = json_pack("{s:o}", "filter", take_filter(c));

    admin_page(c, with);
    admin_ask(c, ADMIN_LIST_ACLS, with, finish_list);
}

/* --- creation --- */

/* Brokers compare addresses: a name or a network would never fit. */
static bool is_host(const char *host)
{
    return strcmp(host, "*") == 0 || net_family(host);
}

static void take_texts(struct call *c, const json_t *in, bool cluster, json_t *to)
{
    const char *name = admin_text(c, in, "resourceName", !cluster),
               *principal = admin_text(c, in, "principal", true),
               *host = admin_text(c, in, "host", false);

    name = cluster && !name ? CLUSTER_NAME : name;
    host = host ? host : "*";
    if (cluster && strcmp(name, CLUSTER_NAME) != 0)
        call_bad(c, "resourceName",
                 "resourceName: the name of a CLUSTER resource must be " CLUSTER_NAME ".");
    if (principal && (!strchr(principal, ':') || *principal == ':'))
        call_bad(c, "principal", "principal: '%.200s' must have the form TYPE:NAME, such as User:alice.",
                 principal);
    if (!is_host(host))
        call_bad(c, "host", "host: '%.200s' must be an IP address, or * for all hosts.", host);
    if (call_refused(c))
        return;
    json_object_set_new(to, "resourceName", json_string(name));
    json_object_set_new(to, "principal", json_string(principal));
    json_object_set_new(to, "host", json_string(host));
}

static json_t *take_acl(struct call *c, const json_t *in)
{
    json_t *acl = json_object();
    int8_t numbers[ARRAY_LEN(words)];

    for (unsigned i = 0; i < ARRAY_LEN(words); i++) {
        const char *text = admin_text(c, in, words[i].name, !words[i].otherwise);

        numbers[i] = take_word(c, i, text ? text : words[i].otherwise, false, acl);
    }
    take_texts(c, in, strcmp(acl_part_name(ACL_PART_RESOURCE, numbers[0]), "CLUSTER") == 0, acl);
    if (!call_refused(c) && !acl_operation_fits(numbers[0], numbers[2]))
        call_bad(c, "operation", "operation: %s does not apply to a resource of type %s.",
                 acl_part_name(ACL_PART_OPERATION, numbers[2]),
                 acl_part_name(ACL_PART_RESOURCE, numbers[0]));
    return acl;
}

static const char *sentence_of(struct call *c, const json_t *acls)
{
    const json_t *first = json_array_get(acls, 0);
    size_t n = json_array_size(acls);
    const char *one =
        arena_printf(c->arena, "%s %s %s on %s %s", json_get_text(first, "principal"),
                     json_get_text(first, "permission"), json_get_text(first, "operation"),
                     json_get_text(first, "resourceType"), json_get_text(first, "resourceName"));

    return n > 1 ? arena_printf(c->arena, "%s, and %zu more", one, n - 1) : one;
}

static void finish_create(struct call *c, const json_t *answer)
{
    const json_t *acls = c->given;

    if (!admin_is_good(c, answer))
        return;
    admin_event(c, "ACLS_CREATED", json_pack("{s:O}", "acls", acls), "ACL created: %s.",
                sentence_of(c, acls));
    c->answer = json_pack("{s:O}", "acls", acls);
}

void rest_klamm_create_acls(struct call *c)
{
    const json_t *in = json_object_get(c->body, "acls"), *one;
    json_t *acls = json_array();
    size_t i;

    if (!json_is_array(in) || json_array_size(in) < 1 || json_array_size(in) > ACLS_MAX)
        call_bad(c, "acls", "acls: must be a list of 1 to %d ACLs.", ACLS_MAX);
    else
        json_array_foreach(in, i, one) json_array_append_new(acls, take_acl(c, one));
    c->given = acls;
    admin_ask(c, ADMIN_ADD_ACLS, json_pack("{s:O}", "acls", acls), finish_create);
}

/* --- deletion --- */

static void finish_delete(struct call *c, const json_t *answer)
{
    const json_t *acls = json_object_get(answer, "acls");

    if (!admin_is_good(c, answer))
        return;
    if (json_array_size(acls))
        admin_event(
            c, "ACLS_DELETED",
            json_pack("{s:O, s:O}", "acls", acls, "count", json_object_get(answer, "count")),
            "ACL deleted: %s.", sentence_of(c, acls));
    c->answer = json_pack("{s:O, s:O}", "acls", acls, "count", json_object_get(answer, "count"));
}

/* Without a filter all would go by a slip. Who wants that says resourceType=ANY. */
void rest_klamm_delete_acls(struct call *c)
{
    json_t *filter = take_filter(c);

    if (!json_object_size(filter))
        call_bad(c, "resourceType",
                 "Specify at least one filter: resourceType, resourceName, patternType, principal, host, "
                 "operation or permission.");
    admin_ask(c, ADMIN_REMOVE_ACLS, json_pack("{s:o}", "filter", filter), finish_delete);
}

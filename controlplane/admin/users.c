/* SCRAM users of a cluster without Secrets Manager: klamm's own calls. docs/reference/klamm-api.md.
 *
 * They are stored with the cluster's associated secrets (scram.h), so brokers receive both alike. Passwords
 * are never stored or returned.
 *
 * Users that clients create through the Kafka protocol are in the cluster's metadata. An agent lists and
 * deletes those. */
#include "common/json.h"
#include "controlplane/admin/admin.h"
#include "controlplane/admin/admin_handlers.h"
#include "controlplane/call/documents.h"
#include "controlplane/msk/scram.h"

static json_t *shape(const char *key, const json_t *user)
{
    json_t *o = json_pack("{s:s, s:s, s:O}", "username", json_get_text(user, "name"), "mechanism",
                          "SCRAM-SHA-512", "iterations", json_object_get(user, "iterations"));

    json_object_set_new(o, "source", json_string(scram_is_own(key) ? "klamm" : "secret"));
    if (!scram_is_own(key))
        json_object_set_new(o, "secretArn", json_string(key));
    return o;
}

/* The user of the path and his key; NULL: there is none. */
static const json_t *find(struct call *c, const struct cluster *cluster, const char *name,
                          const char **ret_key)
{
    json_t *all = (json_t *)(uintptr_t)scram_associated(c, cluster), *user;

    json_object_foreach (all, *ret_key, user)
        if (json_get_text(user, "name") && strcmp(json_get_text(user, "name"), name) == 0)
            return user;
    return NULL;
}

/* --- reading --- */

static int compare(const void *a, const void *b)
{
    return strcmp(json_get_text(*(json_t *const *)a, "username"),
                  json_get_text(*(json_t *const *)b, "username"));
}

/* Asks an agent about the credentials in Kafka's metadata. klammd's own users stay available while no broker
 * is: `finish` then runs at once, with a `message`. Older agents are no `error`, so that a user who does not
 * exist is still reported as such during an upgrade. Takes over `with`. */
static void ask_kafka(struct call *c, struct cluster *cluster, enum admin_operation o, json_t *with,
                      void (*finish)(struct call *c, const json_t *answer))
{
    struct ask ask = { .action = ASK_ADMIN, .with = with };
    json_t *answer;

    json_object_set_new(with, "operation", json_string(admin_operation_name(o)));
    if (cluster->state == CLUSTER_CREATING || cluster->state == CLUSTER_FAILED ||
        cluster->state == CLUSTER_DELETING) {
        answer = json_object();
    } else if (fleet_is_too_old(c->fleet, cluster, &ask)) {
        answer = json_pack("{s:s}", "message", "the agents run an older release");
    } else if (!fleet_can_ask(c->fleet, cluster, &ask)) {
        answer = json_pack("{s:s, s:s}", "error", ASK_UNREACHABLE, "message",
                           "no broker is running on a node with a connected agent");
    } else {
        admin_ask(c, o, with, finish);
        return;
    }
    json_decref(with);
    finish(c, answer);
    json_decref(answer);
}

static void warn_unchecked(struct call *c, const json_t *answer)
{
    json_object_set_new(c->answer, "warning",
                        json_sprintf("SCRAM credentials that were created through the Kafka protocol could "
                                     "not be checked: %s.",
                                     json_get_text(answer, "message")));
}

static json_t *kafka_user(const json_t *listed)
{
    json_t *user = json_deep_copy(listed);

    json_object_set_new(user, "source", json_string("kafka"));
    return user;
}

/* c->given has the page (after, max) and klammd's own users by name. */
static void finish_list(struct call *c, const json_t *answer)
{
    json_t *all = json_object_get(c->given, "users"), *items = json_array(), *user, **sorted;
    size_t max = (size_t)json_integer_value(json_object_get(c->given, "max")), n = 0, i;
    const char *after = json_get_text(c->given, "after"), *name;

    json_array_foreach (json_object_get(answer, "users"), i, user) {
        name = json_get_text(user, "username");
        if (name && json_object_get(all, name))
            json_object_set_new(json_object_get(all, name), "hasKafkaCredential", json_true());
        else if (name)
            json_object_set_new(all, name, kafka_user(user));
    }
    sorted = arena_array(c->arena, json_object_size(all) + 1, sizeof(*sorted));
    json_object_foreach (all, name, user)
        if (!after || strcmp(name, after) > 0)
            sorted[n++] = user;
    qsort(sorted, n, sizeof(*sorted), compare);
    for (i = 0; i < n && i < max; i++)
        json_array_append(items, sorted[i]);
    c->answer = json_pack("{s:o}", "users", items);
    if (i && (i < n || json_is_true(json_object_get(answer, "more"))))
        json_object_set_new(c->answer, "nextToken",
                            page_token_print(json_get_text(sorted[i - 1], "username")));
    if (json_get_text(answer, "message"))
        warn_unchecked(c, answer);
}

/* Sorted by name. A secret without a value defines no user yet. */
void rest_klamm_list_users(struct call *c)
{
    struct cluster *cluster = call_cluster(c);
    json_t *with, *users, *user;
    const char *key;

    if (!cluster)
        return;
    c->given = json_object();
    admin_page(c, c->given);
    if (call_refused(c))
        return;
    with = json_copy(c->given);
    users = json_object();
    json_object_foreach ((json_t *)(uintptr_t)scram_associated(c, cluster), key, user)
        if (json_get_text(user, "name"))
            json_object_set_new(users, json_get_text(user, "name"), shape(key, user));
    json_object_set_new(c->given, "users", users);
    ask_kafka(c, cluster, ADMIN_LIST_USERS, with, finish_list);
}

/* `answer` may be NULL. */
static void refuse_unknown(struct call *c, const json_t *answer)
{
    call_not_found(
        c, "username", "The cluster has no user '%.256s'.%s", arena_text(c->arena, c->parameters[1]),
        json_get_text(answer, "message") ? " Users that were created through the Kafka protocol were not "
                                           "checked, because the agents run an older release."
                                         : "");
}

/* The arguments for an agent; NULL if no user can have the name in the path. */
static json_t *named_user(const struct call *c)
{
    struct str name = c->parameters[1];

    return name.n && !memchr(name.p, 0, name.n) ? json_pack("{s:s%}", "username", name.p, name.n) : NULL;
}

static void finish_describe(struct call *c, const json_t *answer)
{
    const json_t *user = json_array_get(json_object_get(answer, "users"), 0);

    if (user)
        c->answer = kafka_user(user);
    else if (admin_is_good(c, answer))
        refuse_unknown(c, answer);
}

void rest_klamm_describe_user(struct call *c)
{
    struct cluster *cluster = call_cluster(c);
    const char *name = arena_text(c->arena, c->parameters[1]), *key;
    const json_t *user = cluster ? find(c, cluster, name, &key) : NULL;
    json_t *with = cluster && !user ? named_user(c) : NULL;

    if (user)
        c->answer = shape(key, user);
    else if (with)
        ask_kafka(c, cluster, ADMIN_LIST_USERS, with, finish_describe);
    else if (cluster)
        refuse_unknown(c, NULL);
}

/* --- changes: the answer waits until the brokers know of them --- */

static void refuse_secret(struct call *c, const char *key)
{
    call_conflict(c, "username",
                "This user is defined by the secret %s. To change the user, update the secret. To remove "
                "the user, disassociate the secret from the cluster.", key);
}

static void put(struct call *c, const struct cluster *cluster, const char *name,
                const char *password)
{
    const char *key = scram_own_key(c, name);
    json_t *user = scram_credential_for(c, cluster, key, name, password);

    if (!user) {
        call_refuse(c, 500, "InternalServerErrorException", "",
                    "The SCRAM credential could not be computed.");
        return;
    }
    c->answer = shape(key, user);
    scram_keep(c, cluster, document_with(scram_associated(c, cluster), json_pack("{s:o}", key, user)));
    admin_event(c, "USER_SET", json_pack("{s:s}", "username", name), "The password of user %s was set.",
                name);
    c->handed = cluster;
}

void rest_klamm_put_user(struct call *c)
{
    const struct cluster *cluster = call_cluster(c);
    const char *name = arena_text(c->arena, c->parameters[1]),
               *password = admin_text(c, c->body, "password", true), *key = NULL;
    const json_t *user = cluster ? find(c, cluster, name, &key) : NULL;

    if (!cluster)
        return;
    scram_check_cluster(c, cluster);
    if (!scram_is_name(name))
        call_bad(c, "username",
                 "username: must be 1 to %d bytes long and must not contain control characters.",
                 SCRAM_NAME_MAX);
    if (user && !scram_is_own(key))
        refuse_secret(c, key);
    else if (!user && json_object_size(scram_associated(c, cluster)) >= SCRAM_USERS_MAX)
        call_bad(c, "username", "A cluster can have at most %d SCRAM users.", SCRAM_USERS_MAX);
    if (!call_refused(c))
        put(c, cluster, name, password);
}

static void record_deletion(struct call *c)
{
    const char *name = json_get_text(c->given, "username");

    admin_event(c, "USER_DELETED", json_pack("{s:s}", "username", name), "User %s was deleted.", name);
}

static bool lists_broker(const json_t *ids, int32_t id)
{
    for (size_t i = 0; i < json_array_size(ids); i++)
        if (json_integer_value(json_array_get(ids, i)) == id)
            return true;
    return false;
}

/* A broker that is cut off from the controllers still has the credential. */
static void warn_unconfirmed(struct call *c, const json_t *confirmed)
{
    const struct cluster *cluster = store_cluster(c->store, c->parameters[0]);
    OWNED_BUF ids = { 0 };

    if (!cluster || c->dry)
        return;
    list_each (node, &cluster->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (p->kind == PROCESS_BROKER && p->wanted == WANTED_RUN && !lists_broker(confirmed, p->node_id))
            buf_printf(&ids, "%s%d", ids.n ? ", " : "", p->node_id);
    }
    if (ids.n)
        json_object_set_new(c->answer, "warning",
                            json_sprintf("These brokers have not confirmed the deletion, and may still admit "
                                         "the user: %s.", buf_text(&ids)));
}

/* c->given has the user's name, and whether klammd has deleted a credential of its own. */
static void finish_delete(struct call *c, const json_t *answer)
{
    bool own = json_is_true(json_object_get(c->given, "own"));
    bool in_kafka = json_integer_value(json_object_get(answer, "count")) > 0;

    if (!own && !admin_is_good(c, answer))
        return;
    if (!own && !in_kafka) {
        refuse_unknown(c, answer);
        return;
    }
    if (!own)
        record_deletion(c);
    c->answer = json_pack("{s:s}", "username", json_get_text(c->given, "username"));
    if (json_get_text(answer, "message"))
        warn_unchecked(c, answer);
    else if (in_kafka)
        warn_unconfirmed(c, json_object_get(answer, "confirmed"));
}

/* Also works after SCRAM was turned off. A credential of the same name in Kafka's metadata is deleted too,
 * since it would otherwise take the place of klammd's. */
void rest_klamm_delete_user(struct call *c)
{
    struct cluster *cluster = call_cluster(c);
    const char *name = arena_text(c->arena, c->parameters[1]), *key = NULL;
    const json_t *user = cluster ? find(c, cluster, name, &key) : NULL;

    c->given = named_user(c);
    if (cluster && !c->given)
        refuse_unknown(c, NULL);
    else if (user && !scram_is_own(key))
        refuse_secret(c, key);
    if (call_refused(c))
        return;
    json_object_set_new(c->given, "own", json_boolean(user));
    if (user) {
        scram_keep(c, cluster, document_copy_without(scram_associated(c, cluster), key));
        record_deletion(c);
        c->handed = cluster;
    }
    ask_kafka(c, cluster, ADMIN_REMOVE_USER, named_user(c), finish_delete);
}

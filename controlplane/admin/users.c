/* SCRAM users of a cluster without Secrets Manager: klamm's own calls. docs/reference/klamm-api.md.
 *
 * They stand among the secrets that are associated with the cluster (scram.h), so brokers have both
 * the same way. Nobody is told a password, and none is kept. */
#include "controlplane/admin/admin.h"
#include "controlplane/admin/admin_handlers.h"
#include "controlplane/msk/scram.h"

static const char *text_of(const json_t *o, const char *name)
{
    return json_string_value(json_object_get(o, name));
}

static json_t *shape(const char *key, const json_t *user)
{
    json_t *o = json_pack("{s:s, s:s, s:O}", "username", text_of(user, "name"), "mechanism",
                          "SCRAM-SHA-512", "iterations", json_object_get(user, "iterations"));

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
        if (text_of(user, "name") && strcmp(text_of(user, "name"), name) == 0)
            return user;
    return NULL;
}

/* --- reading --- */

static int compare(const void *a, const void *b)
{
    return strcmp(text_of(*(json_t *const *)a, "username"),
                  text_of(*(json_t *const *)b, "username"));
}

/* By their names; secrets without a value are nobody yet. */
void rest_klamm_list_users(struct call *c)
{
    const struct cluster *cluster = call_cluster(c);
    json_t *all = cluster ? (json_t *)(uintptr_t)scram_associated(c, cluster) : NULL,
           *items = json_array(), *user;
    json_t **users = arena_array(c->arena, json_object_size(all) + 1, sizeof(*users));
    const char *key;
    struct page page;
    size_t n = 0;

    c->answer = json_pack("{s:o}", "users", items);
    if (!cluster || !call_page(c, &page))
        return;
    json_object_foreach (all, key, user)
        if (text_of(user, "name"))
            users[n++] = shape(key, user);
    qsort(users, n, sizeof(*users), compare);
    for (size_t i = 0; i < n; i++) {
        if (page_take(&page, text_of(users[i], "username")))
            json_array_append(items, users[i]);
        json_decref(users[i]);
    }
    page_end(c, &page);
}

static void refuse_unknown(struct call *c, const char *name)
{
    call_refuse(c, 404, "NotFoundException", "username", "The cluster has no user '%.256s'.", name);
}

void rest_klamm_describe_user(struct call *c)
{
    const struct cluster *cluster = call_cluster(c);
    const char *name = arena_text(c->arena, c->parameters[1]), *key;
    const json_t *user = cluster ? find(c, cluster, name, &key) : NULL;

    if (user)
        c->answer = shape(key, user);
    else if (cluster)
        refuse_unknown(c, name);
}

/* --- changes: the answer waits until the brokers know of them --- */

static void refuse_secret(struct call *c, const char *key)
{
    call_refuse(c, 409, "ConflictException", "username",
                "This user is defined by the secret %s. To change the user, update the secret. To remove "
                "the user, disassociate the secret from the cluster.", key);
}

static void put(struct call *c, const struct cluster *cluster, const char *name,
                const char *password)
{
    json_t *all = json_deep_copy(scram_associated(c, cluster)),
           *user = scram_credential(name, password, "");

    if (!user) {
        json_decref(all);
        call_refuse(c, 500, "InternalServerErrorException", "",
                    "The SCRAM credential could not be computed.");
        return;
    }
    all = all ? all : json_object();
    json_object_set_new(all, scram_own_key(c, name), user);
    c->answer = shape(scram_own_key(c, name), user);
    scram_keep(c, cluster, all);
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

/* Also where SCRAM was turned off since. */
void rest_klamm_delete_user(struct call *c)
{
    const struct cluster *cluster = call_cluster(c);
    const char *name = arena_text(c->arena, c->parameters[1]), *key = NULL;
    const json_t *user = cluster ? find(c, cluster, name, &key) : NULL;
    json_t *all;

    if (cluster && !user)
        refuse_unknown(c, name);
    else if (user && !scram_is_own(key))
        refuse_secret(c, key);
    if (call_refused(c))
        return;
    all = json_deep_copy(scram_associated(c, cluster));
    json_object_del(all, key);
    scram_keep(c, cluster, all);
    admin_event(c, "USER_DELETED", json_pack("{s:s}", "username", name), "User %s was deleted.",
                name);
    c->answer = json_pack("{s:s}", "username", name);
    c->handed = cluster;
}

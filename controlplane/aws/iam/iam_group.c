/* Who is in which group: kept with the user. */
#include "common/json.h"
#include "controlplane/aws/iam/iam.h"

enum { GROUPS_MOST = 10 };

static const json_t *groups_of(const json_t *user)
{
    return json_object_get(user, "groups");
}

void iam_add_user(struct call *c, const struct entity_kind *k)
{
    const json_t *user = entity_named(c, &entity_user), *group = entity_named(c, k);
    const char *key = entity_key(c, group);

    if (key && !members_list_has(groups_of(user), key) && json_array_size(groups_of(user)) >= GROUPS_MOST)
        entity_full(c, "Cannot exceed quota for GroupsPerUser: %d", GROUPS_MOST);
    if (!call_refused(c))
        entity_change(c, &entity_user, user,
                      json_pack("{s:o}", "groups", entity_list_with(groups_of(user), key)));
}

void iam_remove_user(struct call *c, const struct entity_kind *k)
{
    const json_t *user = entity_named(c, &entity_user), *group = entity_named(c, k);
    const char *key = entity_key(c, group);

    if (user && key && !members_list_has(groups_of(user), key))
        entity_missing(c, "User %s is not in group %s.", json_get_text(user, "name"),
                       json_get_text(group, "name"));
    if (!call_refused(c))
        entity_change(c, &entity_user, user,
                      json_pack("{s:o}", "groups", entity_list_without(groups_of(user), key)));
}

void iam_get_group(struct call *c, const struct entity_kind *k)
{
    const json_t *group = entity_named(c, k);
    const char *key = entity_key(c, group), **names;
    json_t *users;
    struct page page;
    size_t n;

    if (!group || !entity_page(c, &page))
        return;
    users = json_array();
    c->answer = json_pack("{s:o, s:o}", "Group", entity_told(c, k, group, true), "Users", users);
    names = entity_names(c, "user", &n);
    for (size_t i = 0; i < n; i++) {
        const json_t *user = access_find(c->store, "user", names[i]);

        if (members_list_has(groups_of(user), key) && page_take(&page, names[i]))
            json_array_append_new(users, entity_told(c, &entity_user, user, false));
    }
    entity_page_end(c, &page);
}

void iam_list_groups_of_user(struct call *c, const struct entity_kind *k)
{
    const json_t *user = entity_named(c, k), *name;
    json_t *groups = json_array();
    size_t i;

    c->answer = json_pack("{s:o, s:b}", "Groups", groups, "IsTruncated", false);
    json_array_foreach(groups_of(user), i, name) json_array_append_new(
        groups, entity_told(c, &entity_group,
                            access_find(c->store, "group", json_string_value(name)), false));
}

#include "controlplane/fleet/objects/location.h"

#include <string.h>

#include "common/fs.h"
#include "common/json.h"
#include "common/log.h"
#include "controlplane/fleet/objects/claims.h"
#include "controlplane/objects/folder.h"
#include "controlplane/objects/objects.h"

static bool has_moved(const struct objects_config *c, const char *from)
{
    const char *directory = object_find_directory(from);

    if (c->moved_from)
        return strcmp(c->moved_from, from) == 0;
    return objects_config_get_directory(c) && directory && !fs_exists(directory);
}

static err_t find_description(const struct config *config, const json_t *claim, struct why *reterr)
{
    const struct object_store_options options = objects_config_get_options(&config->objects);
    struct object_store *store = NULL;
    json_t *description = NULL;
    struct why reason;
    err_t e = object_store_new(&options, &store, &reason);

    if (!e)
        e = folder_read_description(store, json_get_text_or_empty(claim, "folder"), &description, &reason);
    json_decref(description);
    object_store_free(store);
    return e ? why(reterr, e, "object_store: cannot find the objects of cluster %s at the new location: %s",
                   json_get_text_or_empty(claim, "name"), reason.text)
             : ERR_OK;
}

static err_t check_claim(struct store *s, const struct config *config, const char *uuid, const json_t *claim,
                         struct why *reterr)
{
    OWNED_MEM char *location = objects_config_format_location(&config->objects);
    const char *from = json_get_text_or_empty(claim, "location"),
               *name = json_get_text_or_empty(claim, "name");
    bool is_used = claim_find_cluster(s, claim) && claim_get_phase(claim) != FOLDER_SUPERSEDED;
    err_t e;

    if (strcmp(from, location) == 0)
        return ERR_OK;
    if (!has_moved(&config->objects, from)) {
        if (is_used)
            return why(reterr, ERR_CONFLICT,
                       "object_store: cluster %s has its objects in %s; restore that setting, or if they "
                       "have moved, set object_store.moved_from to it",
                       name, from);
        if (!json_object_get(claim, "purged") && claim_get_phase(claim) != FOLDER_SUPERSEDED)
            log_event(LOG_WARN, "objects_left_behind", "cluster=%s location=\"%s/" FOLDER_ROOT "%s\"", name,
                      from, json_get_text_or_empty(claim, "folder"));
        return ERR_OK;
    }
    e = is_used ? find_description(config, claim, reterr) : ERR_OK;
    if (e)
        return e;
    if (store_trouble(s))
        return why(reterr, ERR_CONFLICT, "object_store: cannot record the move: %s", store_trouble(s));
    log_event(LOG_WARN, "objects_moved", "cluster=%s location=\"%s\"", name, location);
    store_begin(s);
    claims_update(s, uuid, json_pack("{s:s}", "location", location));
    return store_commit(s, reterr);
}

err_t object_location_check(struct store *s, const struct config *config, struct why *reterr)
{
    json_t *all = json_incref(claims_get_all(s)), *claim;
    const char *uuid;
    err_t e = ERR_OK;

    json_object_foreach (all, uuid, claim)
        if (!e)
            e = check_claim(s, config, uuid, claim, reterr);
    json_decref(all);
    list_each (node, store_clusters(s)) {
        const struct cluster *c = list_item(node, struct cluster, node);

        if (!e && !objects_are_configured(config) && cluster_get_spec(c)->is_tiered &&
            !claims_find(s, c->uuid))
            e = why(reterr, ERR_CONFLICT, "object_store: required, because cluster %s uses it", c->name);
    }
    return e;
}

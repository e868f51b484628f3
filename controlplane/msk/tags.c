/* TagResource, UntagResource and ListTagsForResource, for clusters, replicators and VPC connections. */
#include "controlplane/call/tags.h"
#include "controlplane/msk/msk_handlers.h"
#include "controlplane/msk/vpc_connections.h"
#include "controlplane/store/replicator.h"

/* validate_tags applies the same rules to a new resource. */
static const struct tag_rules tag_rules = { .member = "tags", .max = 50, .invalid = "BadRequestException" };

/* Returns the tags (borrowed) of the resource in the path, or NULL if the call was refused. */
static const json_t *tags_of(struct call *c)
{
    const struct cluster *cluster = store_cluster(c->store, c->parameters[0]);
    const json_t *connection = vpc_connection_find(c, arena_text(c->arena, c->parameters[0]));
    const struct replicator *replicator = store_replicator(c->store, c->parameters[0]);

    if (replicator)
        return replicator->tags;
    if (!cluster && !connection)
        call_not_found(c, "resourceArn",
                       "The ARN that you supplied doesn't identify an existing resource: %.*s",
                       STR_ARG(c->parameters[0]));
    return cluster ? cluster->tags : json_object_get(connection, "tags");
}

void rest_list_tags(struct call *c)
{
    const json_t *tags = tags_of(c);

    if (tags)
        c->answer = json_pack("{s:o}", "tags", json_deep_copy(tags));
}

static void set_tags(struct call *c, json_t *tags)
{
    struct cluster *cluster = store_cluster(c->store, c->parameters[0]);
    const char *arn = arena_text(c->arena, c->parameters[0]);
    struct replicator *replicator = store_replicator(c->store, c->parameters[0]);

    c->status = 204;
    if (replicator) {
        store_begin(c->store);
        store_put_replicator_tags(c->store, replicator, tags);
        call_commit(c);
        return;
    }
    if (!cluster) {
        tags_store(c, arn, tags);
        return;
    }
    store_begin(c->store);
    store_set_json(&cluster->tags, tags);
    store_put_cluster(c->store, cluster);
    call_commit(c);
}

void rest_tag_resource(struct call *c)
{
    const json_t *old = tags_of(c);
    json_auto_t *all = NULL;

    if (old && !json_is_object(json_object_get(c->body, "tags")))
        call_bad(c, "tags", "The request is missing a required parameter: tags.");
    else if (old)
        all = tags_add(c, &tag_rules, old);
    if (all && !call_refused(c))
        set_tags(c, json_incref(all));
}

void rest_untag_resource(struct call *c)
{
    const json_t *old = tags_of(c);
    json_auto_t *keys = json_array();
    struct str key;

    for (unsigned i = 0; old && (key = call_query(c, "tagKeys", i)).p; i++)
        json_array_append_new(keys, json_string_nocheck(key.p));
    if (json_array_size(keys))
        set_tags(c, tags_remove_keys(&tag_rules, old, keys));
    else if (old)
        call_bad(c, "tagKeys", "The request is missing a required parameter: tagKeys.");
}

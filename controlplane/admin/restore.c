/* KlammRestoreCluster. */
#include "controlplane/admin/restore.h"

#include <string.h>

#include "api/rest/restore.h"
#include "common/json.h"
#include "controlplane/admin/restore_request.h"
#include "controlplane/admin/restore_verdict.h"
#include "controlplane/call/documents.h"
#include "controlplane/fleet/act.h"
#include "controlplane/fleet/objects/claims.h"
#include "controlplane/fleet/objects/survey.h"
#include "controlplane/msk/msk_handlers.h"
#include "controlplane/msk/scram.h"
#include "controlplane/objects/points.h"
#include "controlplane/store/event.h"
#include "controlplane/store/scram_users.h"

/* The list of topics is one argument of a program. */
enum { TOPICS_BYTES_MAX = 65536 };

struct restore {
    const json_t *entry; /* of the survey */
    json_t *source;      /* its description */
    bool is_copy, is_partial;
    const char *topics; /* comma-separated; NULL: all */
    json_t *query;
    const json_t *verdict;
    json_t *result, *warnings; /* for the response and the event */
};

/* --- the transaction that creates the cluster --- */

static void add_source(json_t *sources, const char *uuid)
{
    if (!members_list_has(sources, uuid))
        json_array_append_new(sources, json_string(uuid));
}

/* `earlier` is a description or a claim. */
static void succeed_owner(json_t *claim, const json_t *earlier, const char *owner)
{
    const json_t *sources = json_object_get(earlier, "sources");
    json_int_t epoch = json_integer_value(json_object_get(earlier, "epoch")) + 1;

    for (size_t i = 0; i < json_array_size(sources); i++)
        if (json_is_string(json_array_get(sources, i)))
            add_source(json_object_get(claim, "sources"), json_string_value(json_array_get(sources, i)));
    add_source(json_object_get(claim, "sources"), owner);
    if (epoch > json_integer_value(json_object_get(claim, "epoch")))
        json_object_set_new(claim, "epoch", json_integer(epoch));
}

/* The other claims stay as they are until the keeper has taken the folder over. */
static void succeed_owners(struct call *c, json_t *claim, const struct restore *r)
{
    json_t *all = json_incref(claims_get_all(c->store)), *other;
    const char *uuid;

    succeed_owner(claim, r->source, json_get_text_or_empty(r->source, "owner"));
    json_object_foreach (all, uuid, other) {
        if (!claim_has_folder(other, json_get_text_or_empty(r->entry, "folder")))
            continue;
        succeed_owner(claim, other, uuid);
        claims_update(c->store, uuid, json_pack("{s:b}", "isSource", true));
    }
    json_decref(all);
}

static json_t *describe_request(const struct restore *r)
{
    const json_t *origin = json_object_get(r->source, "restoredFrom");
    json_t *o = json_deep_copy(json_object_get(r->verdict, "point"));

    origin = origin ? origin : r->source;
    json_object_update_new(o, json_pack("{s:{s:s, s:s}, s:s*, s:o*, s:s*, s:O*}", "source", "name",
                                        json_get_text_or_empty(origin, "name"), "arn",
                                        json_get_text_or_empty(origin, "arn"), "topics", r->topics, "partial",
                                        r->is_partial ? json_true() : NULL, "newest",
                                        r->is_copy ? NULL : json_get_text_or_empty(r->entry, "newest"),
                                        "copy", r->is_copy ? r->query : NULL));
    return o;
}

static void create_claim(struct call *c, const struct cluster *cluster, const struct restore *r)
{
    json_t *claim = r->is_copy ? claim_new(c->config, cluster, cluster->uuid, FOLDER_COPYING)
                               : claim_new(c->config, cluster, json_get_text_or_empty(r->entry, "folder"),
                                           FOLDER_WATCHING);

    json_object_set(claim, "key", json_object_get(r->source, "key"));
    json_object_set_new(claim, "restore", describe_request(r));
    if (!r->is_copy)
        succeed_owners(c, claim, r);
    claims_update(c->store, cluster->uuid, claim);
    if (json_object_get(cluster->spec, SPEC_VOLUME_KMS_KEY) && !json_object_get(r->source, "key"))
        json_array_append_new(r->warnings, json_string("The volumes are encrypted, but the objects are not, "
                                                       "because the source did not encrypt them."));
}

static void copy_users(struct call *c, const struct cluster *cluster, const struct restore *r)
{
    json_t *stored = json_object_get(r->source, "users"), *users;

    if (!json_object_size(stored))
        return;
    users =
        scram_users_copy(c->config->data_dir, json_get_text_or_empty(r->source, "owner"), stored, cluster);
    if (json_object_size(users) < json_object_size(stored))
        json_array_append_new(r->warnings,
                              json_sprintf("%zu SCRAM users are not restored, because another installation "
                                           "of klammd encrypted their credentials.",
                                           json_object_size(stored) - json_object_size(users)));
    store_put_document(c->store, DOCUMENT_SCRAM_USERS, cluster->uuid, users);
}

/* The ARNs of a cluster, its topics and its groups all contain "/NAME/UUID". */
static void copy_policy(struct cluster *cluster, const struct restore *r)
{
    const char *rest = json_get_text_or_empty(r->source, "policy"),
               *old = strchr(json_get_text_or_empty(r->source, "arn"), '/'), *at;
    OWNED_BUF text = { 0 };
    char version[15];

    if (!*rest)
        return;
    for (; old && (at = strstr(rest, old)); rest = at + strlen(old))
        buf_printf(&text, "%.*s%s", (int)(at - rest), rest, strchr(cluster->arn, '/'));
    buf_put_text(&text, rest);
    act_new_version(version);
    store_set_text(&cluster->policy, buf_text(&text));
    store_set_text(&cluster->policy_version, version);
}

static void complete_cluster(struct call *c, struct cluster *cluster, void *ctx)
{
    const struct restore *r = ctx;
    struct cluster_spec source;

    cluster_spec_parse(json_object_get(r->source, "spec"), &source);
    if (source.volume_gib > cluster_get_spec(cluster)->volume_gib)
        store_set_spec(cluster, SPEC_CACHE_GIB, json_integer(source.volume_gib));
    copy_policy(cluster, r);
    store_put_cluster(c->store, cluster);
    copy_users(c, cluster, r);
    create_claim(c, cluster, r);
    store_put_event(c->store, cluster->arn, "RESTORE_STARTED", document_copy_without(r->result, "unreadable"),
                    "The cluster is being restored from %s objects of cluster %s, as of %s.",
                    r->is_copy ? "a copy of the" : "the", json_get_text_or_empty(r->source, "name"),
                    json_get_text_or_empty(r->result, "restorePointTime"));
}

/* --- the call --- */

static const char *read_topics(struct call *c)
{
    const json_t *topics = json_object_get(c->body, "topics");
    OWNED_BUF text = { 0 };

    if (topics && !json_array_size(topics))
        call_bad(c, "topics", "topics: must be a list of one or more topic names.");
    for (size_t i = 0; i < json_array_size(topics) && !call_refused(c); i++) {
        const char *name = json_string_value(json_array_get(topics, i));

        restore_check_topic_name(c, "topics", name ? name : "");
        buf_printf(&text, "%s%s", i ? "," : "", name ? name : "");
    }
    if (text.n > TOPICS_BYTES_MAX)
        call_bad(c, "topics", "topics: the names must have at most %d characters in all.", TOPICS_BYTES_MAX);
    return topics ? arena_text(c->arena, str_of(buf_text(&text))) : NULL;
}

static const json_t *find_restorable_entry(struct call *c, bool is_copy)
{
    const char *id = json_get_text_or_empty(c->body, "restorePointId");
    const json_t *entry = survey_find(fleet_objects(c->fleet), id);
    struct why reason;

    if (!entry)
        call_bad(c, "restorePointId",
                 "restorePointId: must be an ID that KlammListRestorePoints has returned in its latest "
                 "response, at most %d minutes ago.",
                 SURVEY_VALID_MS / 60000);
    else if (survey_check(fleet_objects(c->fleet), c->store, entry, is_copy, &reason))
        call_conflict(c, "restorePointId", "%s", reason.text);
    return call_refused(c) ? NULL : entry;
}

static json_t *make_query(struct call *c, const struct restore *r)
{
    json_t *query = survey_make_query(r->entry);

    if (r->topics)
        json_object_set_new(query, "topics", json_string(r->topics));
    /* A running source replaces its newest point before a copy of it can be complete. */
    if (r->is_copy && strcmp(json_get_text_or_empty(c->body, "restorePointId"),
                             json_get_text_or_empty(r->entry, "id")) != 0)
        json_object_del(query, "name");
    return query;
}

static void add_risks(struct call *c, const struct restore *r)
{
    json_int_t bytes = json_integer_value(json_object_get(r->verdict, "bytes"));
    const char *name = json_get_text_or_empty(r->source, "name");

    if (r->topics)
        restore_add_risk(c, FORESEE_LOW, NULL,
                         "The copy's folder also gets the recent records of the other topics, and keeps them "
                         "until its first restore point expires.");
    if (r->is_copy) {
        restore_add_risk(c, FORESEE_LOW, NULL,
                         "The restore point is from %s. About %lld bytes are copied within the object store, "
                         "where they stay until the new cluster is deleted. Cluster %s is not changed.",
                         json_get_text_or_empty(r->result, "restorePointTime"), bytes, name);
        json_object_set_new(c->plan_notes, "bytes", json_integer(bytes));
        return;
    }
    restore_add_risk(c, FORESEE_HIGH, NULL,
                     "The new cluster takes over the objects of cluster %s, which can never run again. "
                     "Everything that it received after %s is lost.",
                     name, json_get_text_or_empty(r->result, "restorePointTime"));
}

/* The CLI deletes a failed attempt before it repeats a restore. A dry run does so in its fork. */
static void remove_failed_attempt(struct call *c, const struct restore *r)
{
    struct str arn = call_query(c, RESTORE_REPLACES, 0);
    json_auto_t *failed = restore_list_failed(c->store, json_get_text_or_empty(r->entry, "folder"));
    struct cluster *attempt = NULL;

    for (size_t i = 0; arn.p && c->dry && i < json_array_size(failed); i++)
        if (str_is(arn, json_string_value(json_array_get(failed, i))))
            attempt = store_cluster(c->store, arn);
    if (arn.p && !attempt)
        call_bad(c, RESTORE_REPLACES, RESTORE_REPLACES ": must be one of the failedRestores, in a dry run.");
    if (!attempt)
        return;
    restore_add_risk(c, FORESEE_LOW, NULL, "The cluster %s, whose restore has failed, is deleted first.",
                     attempt->name);
    store_begin(c->store);
    store_remove_cluster(c->store, attempt);
    call_commit(c);
}

static void create_cluster(struct call *c, struct restore *r)
{
    struct restore_request request;
    json_t *body = c->body;

    r->warnings = json_array();
    r->result = restore_describe_verdict(c, r->query, r->verdict, r->warnings);
    json_object_update_new(r->result, json_pack("{s:s, s:b, s:o}", "sourceClusterArn",
                                                json_get_text_or_empty(r->source, "arn"), "copy", r->is_copy,
                                                "warnings", r->warnings));
    if (!points_is_complete(r->verdict))
        restore_add_risk(c, FORESEE_HIGH, r->warnings,
                         "An object that is missing in the middle of a tiered partition stays missing. "
                         "Consumers stop there, and new restore points are incomplete. To close the gap, "
                         "make a copy of the topic with `klamm topic restore --partial`, and delete the "
                         "original.");
    add_risks(c, r);
    restore_request_build(c, r->source, r->warnings, &request);
    if (!call_refused(c)) {
        c->body = request.body;
        rest_create_cluster_with(c, complete_cluster, r);
        c->body = body;
    }
    restore_request_done(c, &request);
    if (!call_refused(c)) {
        scram_follow(c); /* a secret can have changed since the description was written */
        json_object_update(c->answer, r->result);
    }
    json_decref(r->result);
}

void rest_klamm_restore_cluster(struct call *c)
{
    struct restore r = { .topics = read_topics(c), .is_partial = restore_read_flag(c, "partial") };

    /* A takeover would delete the objects of the other topics. */
    r.is_copy = restore_read_flag(c, "rehearse") || r.topics;
    r.entry = find_restorable_entry(c, r.is_copy);
    if (!r.entry)
        return;
    r.source = survey_describe_source(c->store, r.entry);
    r.query = make_query(c, &r);
    r.verdict = restore_require_verdict(c, r.query, json_object_get(r.source, "key"), r.is_partial);
    if (r.is_copy && json_object_get(r.verdict, "restoringTopic"))
        call_conflict(c, "restorePointId",
                      "The topic %s was being restored at that point, and a copy cannot complete it. Use "
                      "another point, or select the other topics with --topics.",
                      json_get_text_or_empty(r.verdict, "restoringTopic"));
    if (!call_refused(c))
        remove_failed_attempt(c, &r);
    if (!call_refused(c))
        create_cluster(c, &r);
    json_decref(r.query);
    json_decref(r.source);
}

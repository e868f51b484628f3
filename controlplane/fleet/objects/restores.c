#include "controlplane/fleet/objects/restores.h"

#include <fts.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "api/agent/objects.h"
#include "common/clock.h"
#include "common/json.h"
#include "controlplane/fleet/objects/claims.h"
#include "controlplane/objects/folder.h"
#include "controlplane/store/touch.h"

enum { REPORT_AGE_MS_MAX = 60000 };

static bool is_reason(const char *text, const char *reason)
{
    return text && strcmp(text, reason) == 0;
}

/* A download has no time limit, because it fails by itself when the store stops answering. */
static void note_progress(struct store *s, struct cluster *c)
{
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);
        const struct node *n = store_node(s, str_of(p->host));

        if (is_reason(p->said, OBJECTS_RESTORING) && n &&
            clock_mono_ms() - n->reported_ms < REPORT_AGE_MS_MAX)
            c->progress.at_ms = clock_mono_ms();
    }
}

static bool has_downloaded(struct cluster *c)
{
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (!(p->seen == SEEN_STARTING && is_reason(p->said, OBJECTS_DOWNLOADED)) &&
            !is_reason(p->reason, RESTORES_AWAITING_TAKEOVER))
            return false;
    }
    return !list_empty(&c->processes);
}

static bool are_all_running(struct cluster *c)
{
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (p->wanted != WANTED_RUN || p->seen != SEEN_RUNNING)
            return false;
    }
    return !list_empty(&c->processes);
}

/* Agents keep retrying after they have reported a failure. */
static void follow_failure(struct object_keeper *k, struct cluster *c, enum folder_phase phase)
{
    if (phase == FOLDER_RESTORING && are_all_running(c)) {
        key_store_begin(&k->keys);
        c->state = CLUSTER_ACTIVE;
        store_set_text(&c->state_code, NULL);
        store_set_text(&c->state_message, NULL);
        store_put_cluster(k->o.store, c);
        k->o.wake(k->o.ctx);
    }
    list_each (node, &c->processes) {
        struct process *p = list_item(node, struct process, node);

        if (!folder_is_pending(phase) || p->wanted != WANTED_RUN)
            continue;
        key_store_begin(&k->keys);
        p->wanted = WANTED_STOPPED;
        store_touch_process(k->o.store, p);
    }
}

bool restores_advance(struct object_keeper *k, struct cluster *c, const json_t *claim)
{
    enum folder_phase phase = claim_get_phase(claim);

    if (!folder_is_pending(phase) && phase != FOLDER_RESTORING)
        return false;
    if (c->state == CLUSTER_FAILED)
        follow_failure(k, c, phase);
    if (c->state != CLUSTER_CREATING)
        return false;
    note_progress(k->o.store, c);
    if (phase == FOLDER_COPYING)
        c->progress.at_ms = clock_mono_ms();
    if (phase == FOLDER_DOWNLOADING && has_downloaded(c)) {
        key_store_begin(&k->keys);
        claims_set_phase(k->o.store, c->uuid, FOLDER_CLAIMING);
    }
    return true;
}

json_t *restores_describe_progress(struct store *s, const struct cluster *c)
{
    if (c->state != CLUSTER_CREATING || !json_object_get(claims_find(s, c->uuid), "restore"))
        return NULL;
    list_each (node, &c->processes) {
        const struct process *p = list_item(node, struct process, node);

        if (p->seen != SEEN_RUNNING && p->reason && !is_reason(p->reason, OBJECTS_DOWNLOADED))
            return json_pack("{s:s, s:o}", "code", "Restoring", "message",
                             json_sprintf("%s %d on node %s: %s", store_process_kind_name(p->kind),
                                          p->node_id, p->host, p->reason));
    }
    return NULL;
}

void restores_take_over(struct store *s, const char *uuid)
{
    json_t *all = json_incref(claims_get_all(s)), *claim;
    const json_t *own = json_object_get(all, uuid);
    const char *other;

    json_object_foreach (all, other, claim)
        if (claim != own && claim_has_folder(claim, json_get_text_or_empty(own, "folder")))
            claims_supersede(s, other, json_get_text_or_empty(own, "arn"), clock_wall_ms());
    json_decref(all);
}

/* The group and the modes are those that the agent gives a folder (agent/supervise/store_access.c). No broker
 * has had access yet. A change that fails shows when a broker reads the file. */
void restores_share_directory(const struct objects_config *config, const char *folder)
{
    const char *directory = objects_config_get_directory(config);
    OWNED_MEM char *path = NULL;
    struct stat root;
    FTSENT *entry;
    FTS *tree;

    if (!directory || stat(directory, &root) != 0)
        return;
    path = mem_printf("%s/%s/%s/" FOLDER_ROOT "%s", directory, config->bucket ? config->bucket : "",
                      config->prefix ? config->prefix : "", folder);
    tree = fts_open((char *[]){ path, NULL }, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    while (tree && (entry = fts_read(tree)))
        if ((entry->fts_info == FTS_D || entry->fts_info == FTS_F) &&
            lchown(entry->fts_path, (uid_t)-1, root.st_gid ? root.st_gid : OBJECTS_NOGROUP) == 0)
            (void)chmod(entry->fts_path, entry->fts_info == FTS_D ? 02770 : 0660);
    if (tree)
        (void)fts_close(tree);
}

#include "controlplane/fleet/unlock.h"

#include "api/agent/messages.h"
#include "api/agent/unlock.h"
#include "common/json.h"
#include "controlplane/fleet/fleet_internal.h"
#include "controlplane/fleet/objects/handout.h"

static void hand_out_keys(void *ctx, struct node *n, struct http_request *r, const json_t *body)
{
    const json_t *processes = json_object_get(body, "processes");
    json_t *keys = json_array(), *object_keys = json_array();
    struct fleet *f = ctx;

    for (size_t i = 0; i < json_array_size(processes) && i < AGENT_PROCESSES_MAX; i++) {
        const json_t *item = json_array_get(processes, i);
        const struct volume_name volume = { json_get_text_or_empty(item, "id"), n->name };

        key_delivery_add_key(&f->keys, &volume, json_get_text_or_empty(item, "keyId"), keys);
        object_handout_add_key(&f->objects, n, volume.process_id, object_keys);
    }
    http_reply_json(r, 200, NULL, json_pack("{s:o, s:o}", "keys", keys, "objectKeys", object_keys));
}

void unlock_offer(struct fleet *f)
{
    fleet_add_route(f, UNLOCK_PATH, hand_out_keys, f);
}

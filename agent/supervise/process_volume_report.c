/* Describes the encryption of a process's volume to klammd. */
#include <stdio.h>
#include <string.h>

#include "agent/supervise/process_volume_convert.h"
#include "agent/supervise/process_volume_state.h"

static void replace_text(char **text, const char *with)
{
    mem_free(*text);
    *text = mem_strdup(with);
}

static const char *explain_plain_volume(const struct process *p)
{
    const struct node_encryption *node = &p->o->volumes->encryption.node;

    if (p->volume.marker.is_encrypted)
        return "the unencrypted original has not been deleted yet";
    if (p->wanted.encryption.mode == ENCRYPTION_NONE)
        return "";
    if (process_volume_is_converting(p))
        return "the volume is being converted";
    return node->supported == ENCRYPTED_NO ? node->reason : "the volume was created without encryption";
}

static void describe_encryption(const struct process *p, struct seen_encryption *ret)
{
    const struct process_volume *v = &p->volume;
    bool is_created = v->marker.encryption.fingerprint[0];

    (void)snprintf(ret->key_id, sizeof(ret->key_id), "%s", v->marker.encryption.key_id);
    ret->needs_key = v->lacks_key && !v->retry_ms;
    ret->locked = v->lacks_key && v->marker.is_encrypted && is_created;
    if (v->marker.is_encrypted && !convert_has_old_data(p)) {
        ret->state = is_created ? ENCRYPTED_YES : ENCRYPTED_UNKNOWN;
        return;
    }
    ret->state = ENCRYPTED_NO;
    (void)snprintf(ret->reason, sizeof(ret->reason), "%s", explain_plain_volume(p));
    if (v->conversion && v->phase != CONVERT_DELETING)
        conversion_get_progress(v->conversion, &ret->copied_bytes, &ret->total_bytes);
}

void process_volume_report(const struct process *p, struct seen_process *seen)
{
    const struct process_volume *v = &p->volume;
    const struct wanted_encryption *wanted = &p->wanted.encryption;
    bool is_unfinished = process_volume_is_converting(p) || (wanted->convert && convert_has_old_data(p));
    bool has_failed = wanted->convert && v->failed_revision == p->wanted.revision;
    bool is_uncreatable = v->lacks_key && v->marker.is_encrypted && !v->marker.encryption.fingerprint[0] &&
                          v->failures >= SUPERVISE_FAILURES_MAX;

    if (p->wanted.gone)
        return;
    if (v->exists)
        describe_encryption(p, &seen->encryption);
    if (has_failed || v->lacks_key || (v->is_waiting && (!v->exists || v->marker.is_encrypted)) ||
        (!v->limited && v->marker.is_encrypted))
        replace_text(&seen->reason, v->reason.text);
    else if (is_unfinished && !seen->reason)
        replace_text(&seen->reason, "the volume is being converted to an encrypted one");
    if (p->wanted.stopped)
        return;
    if (has_failed || is_uncreatable)
        replace_text(&seen->state, "failed");
    else if (is_unfinished && strcmp(seen->state, "running") == 0)
        replace_text(&seen->state, "starting");
}

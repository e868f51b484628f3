#include "agent/supervise/process_volume_state.h"

#include "agent/volume/encryption_probe.h"
#include "common/backoff.h"

enum { RETRY_MS_MIN = 250, RETRY_MS_MAX = 16000 };

struct volume_owner process_volume_get_owner(const struct process *p)
{
    return (struct volume_owner){ p->wanted.id, p->wanted.cluster_id, p->wanted.node_id, p->wanted.revision };
}

err_t process_volume_read_marker(struct process *p, struct why *reterr)
{
    struct volume_owner owner = process_volume_get_owner(p);
    err_t e = marker_read(p->o->volumes->fs, p->dir, &owner, &p->volume.marker, reterr);

    p->volume.exists = !e;
    if (e)
        p->volume.marker = (struct volume_marker){ 0 };
    return e;
}

/* The probe at the agent's start may have failed for a temporary reason. After a full disk, the driver may
 * change too, so this fails until encryption_probe_again has run for the next report. */
err_t process_volume_choose_driver(const struct process *p, enum volume_driver *ret, struct why *reterr)
{
    struct encryption_support support = p->o->volumes->encryption;

    if (support.node.supported != ENCRYPTED_YES && !support.is_disk_full)
        encryption_probe(p->o->volumes, &support);
    if (support.is_disk_full)
        return why(reterr, ERR_NO_SPACE, "the node's disk is too full to create an encrypted volume");
    if (support.node.supported != ENCRYPTED_YES)
        return why(reterr, ERR_UNSUPPORTED, "this node cannot encrypt volumes: %s", support.node.reason);
    if (p->wanted.volume_bytes)
        *ret = p->o->volumes->driver;
    else
        *ret = support.in_directory ? VOLUME_DIRECTORY : VOLUME_LOOP;
    return ERR_OK;
}

void process_volume_back_off(struct process *p)
{
    struct process_volume *v = &p->volume;

    v->retry_ms = loop_now_ms(p->o->loop) + backoff_nth_ms(v->failures++, RETRY_MS_MIN, RETRY_MS_MAX);
}

bool process_volume_is_converting(const struct process *p)
{
    const struct process_volume *v = &p->volume;

    return p->wanted.encryption.convert && !p->wanted.gone && v->exists && !v->marker.is_encrypted &&
           v->failed_revision != p->wanted.revision;
}

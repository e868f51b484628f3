/* Findings about encrypted volumes. While klammd is unreachable, only the node can report them. */
#include "agent/doctor/parts.h"
#include "agent/volume/marker.h"
#include "api/doctor/finding.h"
#include "common/mem.h"

void look_at_volume(struct look *l, const char *dir, const struct wanted_process *w, const char *subject)
{
    const struct volume_owner owner = { w->id, w->cluster_id, w->node_id, w->revision };
    OWNED_MEM char *root = mem_printf("%s/" VOLUME_ENCRYPTED_ROOT, dir);
    struct volume_marker m;
    bool has_key = false;

    if (marker_read(fs_posix(), dir, &owner, &m, NULL) || !m.is_encrypted || !m.encryption.fingerprint[0])
        return;
    if (fscrypt_has_key(root, m.encryption.fingerprint, &has_key, NULL) || !has_key)
        finding_add(l->findings, FINDING_ERROR, "encryption", subject,
                    "the encrypted volume is locked, so the process cannot start\n"
                    "klammd sends the key automatically. Check that the agent is running, that it can reach "
                    "klammd, and that the cluster's KMS key is enabled.");
}

#include "controlplane/backup/current.h"

#include <poll.h>

#include "common/clock.h"
#include "controlplane/backup/contents.h"
#include "controlplane/ha/control.h"

enum { CATCH_UP_MS = 5000, PAUSE_MS = 250 };

static err_t read_head(struct etcd *etcd, struct replica_position *ret, struct why *reterr)
{
    int64_t deadline_ms = clock_mono_ms() + etcd_get_config(etcd)->lease_s * 1000;
    struct control control;
    struct why reason;
    err_t e = control_read(etcd, deadline_ms, &control, &reason);

    if (e)
        return why(reterr, e, "etcd cannot confirm that this klammd's copy is current: %s", reason.text);
    if (!control.head.position.dataset || control.head.is_retired)
        return why(reterr, ERR_NOT_FOUND, "etcd no longer has this installation's data");
    *ret = control.head.position;
    return ERR_OK;
}

/* ERR_AGAIN: the copy has not reached `wanted`. Every error is a doubt about the copy. */
static err_t check_position(struct etcd *etcd, const struct replica_position *copy,
                            const struct replica_position *wanted, struct why *reterr)
{
    struct replica_position head = *wanted;
    err_t e;

    if (copy->dataset != wanted->dataset)
        return why(reterr, ERR_AGAIN, "the data in etcd was replaced, and this klammd has not loaded it");
    if (copy->sequence < wanted->sequence)
        return why(reterr, ERR_AGAIN,
                   "this klammd has stopped following the leader: its copy is at commit %lld, and etcd at "
                   "%lld; see `klamm control status`",
                   (long long)copy->sequence, (long long)wanted->sequence);
    e = copy->sequence > wanted->sequence ? read_head(etcd, &head, reterr) : ERR_OK;
    if (e)
        return e;
    if (copy->dataset != head.dataset || copy->sequence > head.sequence ||
        (copy->sequence == head.sequence && copy->commit != head.commit))
        return why(reterr, ERR_CONFLICT,
                   "this klammd's copy has commits that etcd lacks, as after a restore of etcd");
    return ERR_OK;
}

static err_t copy_replica(struct etcd *etcd, const char *path, struct store_copy *ret, struct why *ret_doubt,
                          struct why *reterr)
{
    struct replica_position wanted = { 0 };
    bool has_head = !read_head(etcd, &wanted, ret_doubt);
    int64_t deadline_ms = clock_mono_ms() + CATCH_UP_MS;

    for (;;) {
        bool is_last = clock_mono_ms() >= deadline_ms;
        err_t e = store_copy(path, ret, reterr);

        if (e)
            return e;
        if (!has_head || check_position(etcd, &ret->position, &wanted, ret_doubt) != ERR_AGAIN || is_last)
            break;
        *ret_doubt = (struct why){ "" };
        store_copy_done(ret);
        (void)poll(NULL, 0, PAUSE_MS);
    }
    if (ret->position.dataset == REPLICA_EMPTY)
        return why(reterr, ERR_NOT_FOUND, "this klammd has not received any data yet; back up another one");
    return ERR_OK;
}

err_t current_copy_store(const struct config *config, struct store_copy *ret, struct why *ret_doubt,
                         struct why *reterr)
{
    OWNED_MEM char *path = mem_printf("%s/" CONTENTS_STORE, config->data_dir);
    OWNED(etcd) etcd = config->etcd.endpoints_n ? etcd_new(&config->etcd) : NULL;

    *ret_doubt = (struct why){ "" };
    return etcd ? copy_replica(etcd, path, ret, ret_doubt, reterr) : store_copy(path, ret, reterr);
}

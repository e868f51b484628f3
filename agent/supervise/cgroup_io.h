/* cgroup_io - limits a broker's reads and writes on the block device of its volume.
 *
 *              files                                      applies to
 *   version 2  io.max                                     all I/O, including background writeback
 *   version 1  blkio.throttle.{read,write}_bps_device     reads, and the writes that fsync starts
 *
 * Version 1 charges background writeback to the root cgroup, as version 2 does on a file system without
 * support for cgroup writeback. The result is then marked as partial.
 *
 * The device is the one that holds the file system: a loop device, a logical volume, or the node's disk for
 * a directory. The kernel accepts only whole disks, so a partition is replaced by its disk. Reads and writes
 * have separate limits of the same size.
 *
 * The controller is not enabled, and no blkio cgroup is created, until a limit is needed. */
#ifndef KLAMM_AGENT_SUPERVISE_CGROUP_IO_H
#define KLAMM_AGENT_SUPERVISE_CGROUP_IO_H

#include "agent/supervise/cgroup.h"
#include "api/agent/throughput.h"

/* The whole disk of `device`. `sys` is /sys/dev/block, or a test's copy. */
err_t cgroup_io_find_disk(const char *sys, dev_t device, dev_t *ret, struct why *reterr);

/* Limits the running process `pid`, whose directory is `dir`, to `mib` MiB/s on `disk`, and removes its
 * limits on other devices. With `mib` 0, removes all limits. Idempotent. */
err_t cgroup_io_set(const struct cgroups *c, const char *dir, const char *id, pid_t pid, dev_t disk,
                    int64_t mib, struct why *reterr);

/* cgroup_io_set for the device of `dir`/data. Even with `mib` 0, the result has a problem if a limit is
 * known to be impossible. */
struct throughput cgroup_io_limit(const struct cgroups *c, const char *dir, const char *id, pid_t pid,
                                  int64_t mib);

/* Tests whether this agent can set limits, and completes the node's `facts` if they declare a capacity.
 * `volumes_dir` is where new volumes share a file system, or NULL if each gets its own device. */
void cgroup_io_probe(const struct cgroups *c, const char *volumes_dir, struct throughput *facts);

#endif

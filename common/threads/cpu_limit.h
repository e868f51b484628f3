/* cpu_limit - how many processors this process can keep busy. */
#ifndef KLAMM_COMMON_THREADS_CPU_LIMIT_H
#define KLAMM_COMMON_THREADS_CPU_LIMIT_H

/* The lower of the affinity mask's size and the cgroup quota; at least 1. */
unsigned cpu_limit_read(void);

/* The lowest CPU quota, rounded up, of the cgroup that the file `membership` (/proc/self/cgroup) names and of
 * its ancestors, in the version 1 or 2 hierarchy mounted under `root`. Returns 0 if there is no quota. */
unsigned cpu_limit_read_quota(const char *membership, const char *root);

#endif

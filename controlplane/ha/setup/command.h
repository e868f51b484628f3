/* command - `klammd etcd`: sets replicated klammds up, takes them apart, and maintains their etcd
 * (docs/guides/high-availability.md).
 *
 * Exit codes: 0 done, 1 not done or not healthy, 2 wrong command line. A command that was interrupted can be
 * run again. */
#ifndef KLAMM_CONTROLPLANE_HA_SETUP_COMMAND_H
#define KLAMM_CONTROLPLANE_HA_SETUP_COMMAND_H

/* argv[0] is the word "etcd". */
int etcd_command(int argc, char **argv);

#endif

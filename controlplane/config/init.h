/* init - `klammd init`: the first klammd.yaml, with an administrator's key.
 *
 *   klammd init --listen ADDRESS[:PORT] --zone ZONE... | --subnet ZONE=CIDR... [--region NAME]
 *               [--name DNS-NAME] [--account-id ID] [--config FILE] [--data-dir DIR] [--no-start]
 *
 * Beside FILE (default /etc/klamm/klammd.yaml) it writes secrets/KEY-ID, which the service's user
 * alone may read, and admin.env (root alone), from which a shell has endpoint and key. A
 * configuration that is there is never written over, nor are the secrets of one that was moved
 * away. Then systemd's service is started.
 * Exit codes: 0 written, 1 not, and why, 2 wrong command line. */
#ifndef KLAMM_CONTROLPLANE_CONFIG_INIT_H
#define KLAMM_CONTROLPLANE_CONFIG_INIT_H

/* argv[0] is the word "init". */
int init_command(int argc, char **argv);

#endif

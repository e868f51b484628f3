/* check_cmd - `klamm-broker check-config FILE...`: whether nodes would start with these properties.
 *
 * A line a file on the standard output: its path, a tab, `ok` or what is wrong. Reads the files
 * that placeholders name, but opens no log directory and no socket. */
#ifndef KLAMM_BROKER_CHECK_CMD_H
#define KLAMM_BROKER_CHECK_CMD_H

/* The exit status: 1 when one is refused. */
int check_cmd(int n, char **paths);

#endif

/* doctor - what `klamm doctor` shares: findings (api/doctor/finding.h) of klammd and of this
 * machine. */
#ifndef KLAMM_API_CLI_INSTALLATION_DOCTOR_H
#define KLAMM_API_CLI_INSTALLATION_DOCTOR_H

#include "api/cli/cli.h"

/* What is wrong on this machine, whether klammd runs or not: appended to `findings`. The programs
 * say it themselves (`klammd doctor`, `klamm-agent doctor`), within DOCTOR_HOST_MS whatever hangs.
 * `ret_looked`:
 * {"klammd": FILE or null, "node": NAME or null}, the caller's. */
enum { DOCTOR_HOST_MS = 7000 };
void doctor_host(const struct args *args, json_t *findings, json_t **ret_looked);

#endif

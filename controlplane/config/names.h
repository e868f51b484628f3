/* names - by what names and addresses tools and agents may call this klammd: its certificate has
 * them. */
#ifndef KLAMM_CONTROLPLANE_CONFIG_NAMES_H
#define KLAMM_CONTROLPLANE_CONFIG_NAMES_H

#include "controlplane/config/config.h"

enum { NAMES_MAX = 256, NAME_BYTES_MAX = 253 };

/* Letters, digits, dots and hyphens, as DNS has them; `*.` may lead. */
bool name_is_good(const char *name);

/* Those of klammd.yaml, the addresses that it listens on, and the host's name, short and as /etc/hosts
 * has it; where it listens on all (0.0.0.0), all that the host has now. Each once, NULL behind the last.
 * Free by names_free. */
char **names_of(const struct config *c);
char **names_free(char **names);

/* Where other machines reach the listener: its address; with 0.0.0.0 those that the host has now, but for
 * loopback ones and those that a network driver gave it for a broker (/32), which move. NULL behind the last,
 * of which there is one at least. Free by names_free. */
char **names_of_listener(const struct address *a);

/* Adds the URLs of this klammd's own listener to those that agents are given. */
void names_add_own_urls(struct config *c);

#endif

/* figures - what the agent asks its broker for again and again (api/agent/figures.h): a walk over what is
 * counted anyway. Owned by the reactor. */
#ifndef KLAMM_BROKER_RUNTIME_FIGURES_H
#define KLAMM_BROKER_RUNTIME_FIGURES_H

#include "api/agent/figures.h"

struct broker;

void figures_of(const struct broker *b, struct figures *ret);

#endif

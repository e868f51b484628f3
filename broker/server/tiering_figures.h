/* tiering_figures - the state of tiered storage, from which klammd assesses the cluster's health. */
#ifndef KLAMM_BROKER_SERVER_TIERING_FIGURES_H
#define KLAMM_BROKER_SERVER_TIERING_FIGURES_H

#include "api/agent/upload_figures.h"

struct broker;

/* Unknown if the broker has no object store. Runs on the reactor. */
struct upload_figures tiering_measure_uploads(const struct broker *b);

#endif

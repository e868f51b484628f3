/* tiering_figures - the state of tiered storage, from which klammd assesses the cluster's health. */
#ifndef KLAMM_BROKER_TIERING_TIERING_FIGURES_H
#define KLAMM_BROKER_TIERING_TIERING_FIGURES_H

#include "api/agent/upload_figures.h"

struct broker;
struct partition;

/* Unknown if the broker has no object store. Runs on the reactor. */
struct upload_figures tiering_measure_uploads(const struct broker *b);

/* The sizes of api/kafka/size_lookup.h for a partition with a log, or -1 while they are unknown. */
int64_t tiering_measure_remote(const struct partition *p);
int64_t tiering_measure_total(const struct partition *p);

#endif

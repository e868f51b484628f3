/* publish - applies changes of the metadata image to the replicas of this broker. Owned by the reactor. */
#ifndef KLAMM_BROKER_RUNTIME_PUBLISH_H
#define KLAMM_BROKER_RUNTIME_PUBLISH_H

#include "broker/metadata/image.h"
#include "broker/server/housekeeping.h"

/* For house_new. */
extern const struct house_hooks broker_house_hooks;

void broker_note_change(void *broker, const struct image_change *c);
/* Makes replicas and roles what the image says. */
void broker_publish(struct broker *b);
/* Closes every log; true when all were closed clean. */
bool broker_close_logs(struct broker *b);

#endif

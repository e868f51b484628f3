/* topic_source - the value of the topic property klamm.restore.from: POINT/TOPIC_ID/EPOCH[/partial]. Pure.
 *
 * The topic is created with the records that the topic TOPIC_ID has in the restore point POINT. Its
 * partitions begin in the leader epoch EPOCH, which must be above all epochs of those records. */
#ifndef KLAMM_BROKER_CONFIG_TOPIC_SOURCE_H
#define KLAMM_BROKER_CONFIG_TOPIC_SOURCE_H

#include "common/uuid.h"

#define TOPIC_SOURCE_KEY "klamm.restore.from"

struct topic_source {
    char point[96];
    struct uuid topic_id;
    int32_t epoch;
    bool is_partial; /* records that cannot be read are skipped */
};

bool topic_source_parse(const char *text, struct topic_source *ret);

#endif

/* groups_internal - for broker/coordinator/groups*.c alone. */
#ifndef KLAMM_BROKER_COORDINATOR_GROUPS_INTERNAL_H
#define KLAMM_BROKER_COORDINATOR_GROUPS_INTERNAL_H

#include "broker/server/broker.h"
#include "broker/coordinator/groups.h"
#include "broker/coordinator/shards.h"
#include "broker/coordinator/share_jobs.h"

struct coordinator {
    struct broker *b;
    struct group_config config;
    int16_t codec;               /* offsets.topic.compression.codec */
    struct shards shards;
    struct ask_times waiting;    /* for the high watermark */
    struct ask_times held;       /* for evidence of leadership */
    struct share_jobs share_jobs;
    struct map refused_topics; /* of Streams applications: name -> refused_topic (api_streams_group.c) */
};

/* One led partition. */
struct group_shard {
    struct shard s;
    struct coordinator *g;
    struct groups *core;
    struct loop_timer timer; /* the core's earliest */
    struct list notes;       /* commit_note.node */
    struct loop_task tell;   /* the core of notes that are due */
};

#endif

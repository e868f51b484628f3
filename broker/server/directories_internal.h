/* directories_internal - what directories.c shares with offline.c and directories_failure.c. */
#ifndef KLAMM_BROKER_SERVER_DIRECTORIES_INTERNAL_H
#define KLAMM_BROKER_SERVER_DIRECTORIES_INTERNAL_H

#include "broker/server/directories_failure.h"
#include "common/arena.h"
#include "common/loop.h"

struct directories {
    struct broker *b;
    struct list unsent, sent; /* partition.misplaced */
    struct link_request *call;
    struct arena arena;       /* of the request under way */
    struct loop_task send, failed;
    /* What a failure needs beyond the directories themselves (directories_new). */
    void (*take_offline)(struct broker *b);
    bool unreadable;          /* some partition is: its replica is to be closed */
    struct loop_timer retry;
};

/* Returns the entry of b->dirs for `dir`, or NULL. */
struct broker_dir *directories_find(struct broker *b, const struct log_dir *dir);
/* Takes `d` offline at the end of the turn. NULL is allowed. */
void directories_fail(struct broker *b, struct broker_dir *d);
/* The controller knows in which directory a replica lies (KIP-858). */
bool directories_known(const struct broker *b);

#endif

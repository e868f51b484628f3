/* list_take - empties a list into another one, so that callbacks can add to the first meanwhile. */
#ifndef KLAMM_COMMON_LIST_TAKE_H
#define KLAMM_COMMON_LIST_TAKE_H

#include "common/list.h"

/* Initializes `to`, and moves the nodes there in order. */
static inline void list_take(struct list *from, struct list *to)
{
    list_init(to);
    list_each (node, from) {
        list_remove(node);
        list_push(to, node);
    }
}

#endif

/* event_types - every type of event that klammd records. docs/reference/events.md is generated from the
 * list, and in test builds store_put_event asserts that its type is listed. Pure. */
#ifndef KLAMM_CONTROLPLANE_STORE_EVENT_TYPES_H
#define KLAMM_CONTROLPLANE_STORE_EVENT_TYPES_H

#include <stdbool.h>
#include <stddef.h>

struct event_type {
    const char *name, *description;
};

const struct event_type *event_types_list(size_t *ret_n);
bool event_type_exists(const char *name);

#endif

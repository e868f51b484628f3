/* node_access - confirms to klamm-agent that a managed process enforces its current access files.
 *
 * The agent writes DIR/files/revision after all other files, where DIR is klamm.managed.directory. When that
 * number changes, the process reloads every access file, closes the connections that are no longer valid,
 * and then writes the number to DIR/applied. It writes nothing while a file cannot be loaded, and keeps
 * trying. An isolated process cannot create files in DIR, and overwrites the one that the agent has prepared.
 * Runs on the reactor's thread. */
#ifndef KLAMM_BROKER_NODE_ACCESS_H
#define KLAMM_BROKER_NODE_ACCESS_H

#include "broker/server/broker.h"

struct controller;
struct node_access;

/* After the listeners have been created. `controller` may be NULL. Returns NULL if the process is not
 * managed. */
struct node_access *node_access_new(struct broker *b, struct controller *controller);
/* Before the listeners and the controller are freed. NULL is fine; returns NULL. */
struct node_access *node_access_free(struct node_access *a);

#endif

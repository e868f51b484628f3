/* shut_listeners - listeners that are closed while the broker runs.
 *
 * klamm.shut.listeners.file has their names, one a line. What is named stays closed until the
 * broker is started with other `listeners`; the listener that brokers talk over is never closed.
 * Names that the broker does not have say nothing, so the file may name all that nobody shall use.
 * On the reactor's thread. */
#ifndef KLAMM_BROKER_RUNTIME_SHUT_LISTENERS_H
#define KLAMM_BROKER_RUNTIME_SHUT_LISTENERS_H

#include "broker/server/broker.h"

enum { SHUT_LISTENERS_LOOK_MS = 250, SHUT_LISTENERS_BYTES_MAX = 64 * 1024 };

struct shut_listeners;

/* NULL: no file is named. */
struct shut_listeners *shut_listeners_new(struct broker *b);
/* Applies the file now if it has changed. Returns an error while it cannot be read. NULL is fine. */
err_t shut_listeners_refresh(struct shut_listeners *s);
/* NULL is fine; returns NULL. Before the listeners. */
struct shut_listeners *shut_listeners_free(struct shut_listeners *s);

#endif

/* tls_expiry - warns of the certificates in a broker's keystores and truststores that expire within 90 days.
 *
 * A managed broker does not warn: klammd renews its certificates, and warns of client CAs itself. */
#ifndef KLAMM_BROKER_RUNTIME_TLS_EXPIRY_H
#define KLAMM_BROKER_RUNTIME_TLS_EXPIRY_H

#include "broker/server/broker.h"

/* Reads the stores and logs the warnings if `*due_ms` has come, and then moves it a day ahead. Start with
 * 0. */
void tls_expiry_check(const struct broker *b, int64_t *due_ms);

#endif

/* fetch_request - applies the partition lists of a Fetch request to its session. */
#ifndef KLAMM_BROKER_HANDLERS_FETCH_REQUEST_H
#define KLAMM_BROKER_HANDLERS_FETCH_REQUEST_H

#include "api/kafka/msg/fetch.h"
#include "broker/replica/fetch_session.h"

/* Adds or changes the named partitions; `copy` as for fetch_session_set. */
void fetch_request_apply(struct fetch_session *s, const struct kf_fetch_request *q, bool copy);
void fetch_request_forget(struct fetch_session *s, const struct kf_fetch_request *q);
/* What the request counts against REQUEST_PARTITIONS_MAX. */
size_t fetch_request_partitions(const struct kf_fetch_request *q);
/* Whether a cached session could hold the named partitions. */
bool fetch_request_fits_session(const struct kf_fetch_request *q);

#endif

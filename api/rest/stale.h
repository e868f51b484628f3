/* stale - the header by which a klammd without a leader marks what it answers from its own copy. */
#ifndef KLAMM_API_REST_STALE_H
#define KLAMM_API_REST_STALE_H

#define STALE_HEADER "X-Klamm-Stale"

#endif

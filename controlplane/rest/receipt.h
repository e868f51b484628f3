/* receipt - lets a replicated klammd recognize the retry of a call that has already taken effect.
 *
 * The AWS SDKs and the klamm CLI send the same `amz-sdk-invocation-id` with every attempt of a call. The
 * call's result is stored, sealed, in the same commit as its changes. A retry that finds it gets that result,
 * from whichever klammd leads by then. Receipts are kept for RECEIPT_MS. */
#ifndef KLAMM_CONTROLPLANE_REST_RECEIPT_H
#define KLAMM_CONTROLPLANE_REST_RECEIPT_H

#include "controlplane/call/call.h"
#include "controlplane/fleet/handing.h"
#include "controlplane/http/http.h"
#include "controlplane/store/seal.h"

enum { RECEIPT_MS = 15 * 60 * 1000 };

struct receipt {
    const uint8_t *key; /* NULL: the call gets no receipt */
    char id[2 * SEAL_KEY_BYTES + 1];
};

/* For a decoded call. `key` is the sealing key, which is kept, or NULL in a single klammd. */
struct receipt receipt_prepare(const uint8_t *key, const struct http_request *r, const struct call *c);
/* If the call has a receipt, copies its result to `c`, sets `mark` to before that call, and returns true. */
bool receipt_replay(const struct receipt *t, struct call *c, struct handing_mark *mark);

/* These enclose the code that carries the call out. klammd stops if the commit fails. */
void receipt_begin(const struct receipt *t, struct call *c);
void receipt_end(const struct receipt *t, struct call *c, const struct handing_mark *mark, bool is_final);

#endif

/* codec_errors - encodes a response and reports its error codes, at every level of nesting. */
#ifndef KLAMM_API_KAFKA_CODEC_ERRORS_H
#define KLAMM_API_KAFKA_CODEC_ERRORS_H

#include "api/kafka/codec.h"

struct kf_error_observer {
    /* Called for each error code other than NONE that is written. */
    void (*observe)(void *ctx, int16_t code);
    void *ctx;
};

/* As kf_encode. Elements that are already encoded (KF_SET_ENCODED) are not reported. */
err_t kf_encode_observed(const struct kf_schema *s, int16_t version, const void *msg,
                         const struct kf_error_observer *observer, struct buf *ret, struct why *reterr);
/* Appends one `element` struct of an array in `message`. Errors as kf_encode. */
err_t kf_encode_element_observed(const struct kf_schema *message, const struct kf_schema *element,
                                 int16_t version, const void *value, const struct kf_error_observer *observer,
                                 struct kf_encoded *ret, struct why *reterr);

#endif

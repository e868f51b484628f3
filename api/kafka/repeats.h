/* repeats - bounds how much a response grows when a request names the same thing several times.
 *
 * Apache Kafka answers every repetition in full, so a small request can ask for gigabytes. Here repetitions
 * are answered until they have taken REPEATS_BYTES_MAX; the caller gives later ones INVALID_REQUEST. */
#ifndef KLAMM_API_KAFKA_REPEATS_H
#define KLAMM_API_KAFKA_REPEATS_H

#include "common/map.h"

enum { REPEATS_BYTES_MAX = 4 << 20 };

/* The zero struct is ready for use. */
struct repeats {
    struct map seen;
    size_t bytes, last_size;
    bool last_was_repeat;
};

/* Call before answering each entry, with the size that the response has by then. False: refuse the entry. */
bool repeats_admit(struct repeats *x, const void *key, size_t key_n, size_t response_size);
void repeats_done(struct repeats *x);

#endif

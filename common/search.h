/* search - binary search in a sorted array. */
#ifndef KLAMM_COMMON_SEARCH_H
#define KLAMM_COMMON_SEARCH_H

/* The first index below `n` for which the expression `is_before` is false, or `n`. The expression refers to
 * the index as `i`, and must be true for a prefix of the array only. The result has the type of `n`. */
#define SEARCH_LOWER_BOUND(i, n, is_before)                   \
    ({                                                        \
        __typeof__((n) + 0) low_ = 0, high_ = (n);            \
                                                              \
        while (low_ < high_) {                                \
            __typeof__(low_)(i) = low_ + (high_ - low_) / 2;  \
                                                              \
            if (is_before)                                    \
                low_ = (i) + 1;                               \
            else                                              \
                high_ = (i);                                  \
        }                                                     \
        low_;                                                 \
    })

#endif

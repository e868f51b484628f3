/* err - the one list of failures.
 *
 * Three kinds, three answers (docs/architecture.md, "errors"):
 *   a peer or user is wrong  -> err_t plus a sentence in struct why
 *   the world failed         -> err_t; the module enters a broken state if memory
 *                               and disk may now disagree
 *   we are wrong             -> INVARIANT (common/invariant.h)
 *
 * Nobody below a shell logs: the edge that answers maps err_t to its protocol in
 * a `switch` without `default`, so a new error does not compile until every
 * protocol says what it means. */
#ifndef KLAMM_COMMON_ERR_H
#define KLAMM_COMMON_ERR_H

#include <stdbool.h>

#define ERR_LIST(X)                                                         \
    X(OK, "ok")                                                             \
    X(NOMEM, "out of memory or file descriptors")                           \
    X(IO, "I/O error")                                                      \
    X(NO_SPACE, "no space left on the volume")                              \
    X(CORRUPT, "stored data is corrupt (invalid checksum or format)")       \
    X(MALFORMED, "malformed data")                                          \
    X(TOO_LARGE, "size limit exceeded")                                     \
    X(INVALID, "invalid value")                                             \
    X(UNSUPPORTED, "not supported")                                         \
    X(NOT_FOUND, "not found")                                               \
    X(EXISTS, "already exists")                                             \
    X(CONFLICT, "conflicts with another change")                            \
    X(UNAUTHENTICATED, "missing or invalid credentials")                    \
    X(FORBIDDEN, "permission denied")                                       \
    X(OUT_OF_RANGE, "offset out of range")                                  \
    X(NOT_LEADER, "this node is not the leader")                            \
    X(STALE, "stale epoch or revision")                                     \
    X(BUSY, "resource busy; try again later")                               \
    X(TIMEOUT, "timed out")                                                 \
    X(UNREACHABLE, "remote host is unreachable")                            \
    X(CLOSED, "connection closed by the remote host")                       \
    X(AGAIN, "not ready; more input or time is needed")

#define ERR_ENUM(name, text) ERR_##name,
typedef enum err { ERR_LIST(ERR_ENUM) } err_t;
#undef ERR_ENUM

/* The sentence of the list above; never NULL. */
const char *err_text(err_t e);

/* The enumerator's name without prefix, such as "NO_SPACE"; never NULL. */
const char *err_name(err_t e);

/* The failure that an errno value stands for (ENOSPC and EDQUOT are NO_SPACE,
 * EMFILE and ENFILE are NOMEM, ENOENT is NOT_FOUND, EEXIST is EXISTS,
 * ECONNREFUSED and kin are UNREACHABLE, anything else IO). 0 is OK. */
err_t err_from_errno(int error);

/* Space, memory or descriptors ran out. The device is sound, and a later attempt can succeed. */
static inline bool err_is_shortage(err_t e)
{
    return e == ERR_NO_SPACE || e == ERR_NOMEM;
}

/* One sentence for humans: which field, which value, which rule. */
struct why {
    char text[384];
};

/* Fills `reterr` (NULL is fine) by printf rules, cut at its size, and returns `e`,
 * so that a refusal is one line: `return why(reterr, ERR_INVALID, "...", ...)`. */
err_t why(struct why *reterr, err_t e, const char *format, ...) __attribute__((format(printf, 3, 4)));

#endif

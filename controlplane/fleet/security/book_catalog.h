/* book_catalog - the installation's users, roles, groups, policies and keys as the entries that brokers read
 * (api/iam/book_shared.h). The keys of klammd.yaml are included, as users who may do everything.
 *
 * The catalog follows the store: a change of one document rebuilds one entry. Deriving the signing keys of
 * all access keys, at startup and when the day (UTC) changes, is spread over many turns of the event loop.
 * A key whose secret cannot be decrypted is left out and logged.
 *
 * Changes are published for delivery at once if they may take access away, and in batches otherwise. */
#ifndef KLAMM_CONTROLPLANE_FLEET_SECURITY_BOOK_CATALOG_H
#define KLAMM_CONTROLPLANE_FLEET_SECURITY_BOOK_CATALOG_H

#include "api/iam/entries.h"
#include "controlplane/fleet/security/book.h"
#include "controlplane/store/seal.h"

enum { BOOK_CATALOG_BYTES_MAX = 64 << 20 };

struct book_catalog;

struct book_edition {
    int64_t number;       /* grows with each publication; 0: the catalog is not complete yet */
    int64_t restrictions; /* grows with each change that may take access away */
    char digest[IAM_ENTRIES_DIGEST_BYTES];
};

/* All arguments are kept. A store can have one catalog. */
struct book_catalog *book_catalog_new(struct store *s, const struct config *config,
                                      const uint8_t sealing[SEAL_KEY_BYTES], int64_t now_ms);
/* NULL is fine. Always returns NULL. */
struct book_catalog *book_catalog_free(struct book_catalog *c);

/* Applies the store's changes and does a slice of the remaining work. Returns the milliseconds after which to
 * call it again, or 0 if nothing remains. */
int64_t book_catalog_update(struct book_catalog *c, int64_t now_ms, int64_t mono_ms);

/* The arguments of book_catalog_new, and the time of the last update. */
const struct book_source *book_catalog_source(const struct book_catalog *c);
const struct book_edition *book_catalog_edition(const struct book_catalog *c);
/* The current entries, which are at least as new as the edition. */
struct iam_entries *book_catalog_entries(struct book_catalog *c);
/* A number that differs between runs of klammd, and changes when the entries forget their removals. */
uint64_t book_catalog_epoch(const struct book_catalog *c);
/* If `digest` is that of the store at startup, returns the sequence of those entries, and otherwise -1. A
 * change soon after a restart or failover therefore does not make agents fetch everything again. */
int64_t book_catalog_find_initial(const struct book_catalog *c, struct str digest);

/* Whether the IAM operation `action` must be refused because the entries are too large. From
 * BOOK_CATALOG_BYTES_MAX on, that applies to operations that add entities or tags. Operations that change
 * policies, and so may revoke access, are refused only at twice that size. Deletions never are. */
bool book_catalog_refuses(const struct book_catalog *c, struct str action);

#endif

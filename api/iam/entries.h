/* entries - the identities of an installation as named JSON texts that can be replicated as changes. Pure.
 *
 * klammd builds the entries, sends their changes to each agent, and the agent appends them to a journal that
 * all brokers of its node read. book.h describes the names and the texts; this module does not parse them.
 *
 * Messages and the journal use the same format: batches of lines. A batch takes effect as a whole.
 *
 *   NAME TEXT    sets an entry; NAME has no space, and TEXT has no line break
 *   NAME         removes an entry
 *   .            ends the batch */
#ifndef KLAMM_API_IAM_ENTRIES_H
#define KLAMM_API_IAM_ENTRIES_H

#include "common/buf.h"
#include "common/list.h"
#include "common/map.h"

enum {
    IAM_ENTRIES_HASH_BYTES = 32,
    IAM_ENTRIES_DIGEST_BYTES = 2 * IAM_ENTRIES_HASH_BYTES + 1,
    IAM_JOURNAL_BYTES_MAX = 1 << 30, /* far above what IAM's quotas allow */
};

struct iam_entry {
    struct list node; /* in `order` */
    char *name;
    char *text; /* NULL: the entry was removed */
    size_t text_n;
    int64_t sequence; /* of its last change */
    uint8_t hash[IAM_ENTRIES_HASH_BYTES];
    void *parsed; /* the reader's cache; passed to `free_parsed` when the entry changes */
};

struct iam_entries {
    struct map by_name;
    struct list order; /* by sequence */
    int64_t sequence;  /* of the last change */
    size_t bytes;      /* of all entries as lines */
    size_t removed_n;  /* removals that are remembered */
    bool is_source;    /* it remembers removals and maintains `sum`, so that it can be replicated */
    uint8_t sum[IAM_ENTRIES_HASH_BYTES];
    void (*free_parsed)(void *parsed);
};

void iam_entries_init(struct iam_entries *e, bool is_source);
/* Removes everything, including remembered removals. `e` remains usable and holds no memory. */
void iam_entries_clear(struct iam_entries *e);

/* Returns NULL if there is no such entry. */
struct iam_entry *iam_entries_find(const struct iam_entries *e, struct str name);
/* A null `text` removes the entry. Returns whether anything changed. */
bool iam_entries_set(struct iam_entries *e, struct str name, struct str text);

/* Applies the complete batches at the start of `text` and returns their length. */
size_t iam_entries_apply(struct iam_entries *e, struct str text);
/* Appends one batch with the changes after sequence `after`, stopping once it exceeds `limit` bytes. Returns
 * the sequence up to which the batch is complete. */
int64_t iam_entries_write(const struct iam_entries *e, int64_t after, size_t limit, struct buf *ret);

/* Identifies the content in hexadecimal, regardless of the order of changes. Only for a source. */
void iam_entries_digest(const struct iam_entries *e, char ret[IAM_ENTRIES_DIGEST_BYTES]);
/* Forgets the removals if they outnumber the entries. Returns true if it did: a copy that has not seen all
 * changes must then start over. */
bool iam_entries_prune(struct iam_entries *e);

#endif

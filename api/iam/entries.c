#include "api/iam/entries.h"

#include <openssl/evp.h>

#include "common/hex.h"
#include "common/invariant.h"
#include "common/mem.h"

enum { REMOVALS_KEPT_MIN = 1024 };

void iam_entries_init(struct iam_entries *e, bool is_source)
{
    *e = (struct iam_entries){ .is_source = is_source };
    list_init(&e->order);
}

/* Adds the entry's hash to the sum, or subtracts it, modulo 2^256. */
static void add_to_sum(struct iam_entries *e, const struct iam_entry *entry, bool subtract)
{
    unsigned carry = subtract;

    for (unsigned i = 0; i < IAM_ENTRIES_HASH_BYTES; i++) {
        carry += (unsigned)e->sum[i] + (uint8_t)(subtract ? ~entry->hash[i] : entry->hash[i]);
        e->sum[i] = (uint8_t)carry;
        carry >>= 8;
    }
}

static size_t count_line_bytes(const struct iam_entry *entry)
{
    return strlen(entry->name) + entry->text_n + 2;
}

static void drop_text(struct iam_entries *e, struct iam_entry *entry)
{
    if (!entry->text) {
        e->removed_n--;
        return;
    }
    e->bytes -= count_line_bytes(entry);
    add_to_sum(e, entry, true);
    if (entry->parsed)
        e->free_parsed(entry->parsed);
    mem_free(entry->text);
    entry->parsed = entry->text = NULL;
    entry->text_n = 0;
}

static void forget_entry(struct iam_entries *e, struct iam_entry *entry)
{
    drop_text(e, entry);
    (void)map_remove(&e->by_name, entry->name, strlen(entry->name));
    list_remove(&entry->node);
    mem_free(entry->name);
    mem_free(entry);
}

void iam_entries_clear(struct iam_entries *e)
{
    list_each (node, &e->order)
        forget_entry(e, list_item(node, struct iam_entry, node));
    map_done(&e->by_name);
    e->by_name = (struct map){ 0 };
    e->sequence++;
}

struct iam_entry *iam_entries_find(const struct iam_entries *e, struct str name)
{
    struct iam_entry *entry = name.n ? map_get_str(&e->by_name, name) : NULL;

    return entry && entry->text ? entry : NULL;
}

static void hash_entry(struct iam_entry *entry)
{
    EVP_MD_CTX *c = EVP_MD_CTX_new();
    bool ok = c && EVP_DigestInit_ex(c, EVP_sha256(), NULL) &&
              EVP_DigestUpdate(c, entry->name, strlen(entry->name) + 1) &&
              EVP_DigestUpdate(c, entry->text, entry->text_n) && EVP_DigestFinal_ex(c, entry->hash, NULL);

    INVARIANT(ok);
    EVP_MD_CTX_free(c);
}

static void store_text(struct iam_entries *e, struct iam_entry *entry, struct str text)
{
    entry->text = mem_zero(text.n + 1);
    memcpy(entry->text, text.p, text.n);
    entry->text_n = text.n;
    e->bytes += count_line_bytes(entry);
    if (e->is_source)
        hash_entry(entry);
    add_to_sum(e, entry, false);
}

bool iam_entries_set(struct iam_entries *e, struct str name, struct str text)
{
    struct iam_entry *entry = iam_entries_find(e, name);

    if (!name.n || memchr(name.p, 0, name.n))
        return false;
    if (entry ? text.p && str_eq(text, str_make(entry->text, entry->text_n)) : !text.p)
        return false;
    e->sequence++;
    entry = map_get_str(&e->by_name, name);
    if (entry)
        forget_entry(e, entry);
    if (!text.p && !e->is_source)
        return true;
    entry = mem_new(struct iam_entry);
    entry->name = mem_strndup(name.p, name.n);
    entry->sequence = e->sequence;
    list_push(&e->order, &entry->node);
    (void)map_set(&e->by_name, name.p, name.n, entry);
    if (text.p)
        store_text(e, entry, text);
    else
        e->removed_n++;
    return true;
}

static void apply_line(struct iam_entries *e, struct str line)
{
    const char *space = memchr(line.p, ' ', line.n);
    size_t name_n = space ? (size_t)(space - line.p) : line.n;

    if (!str_is(str_make(line.p, name_n), "."))
        (void)iam_entries_set(e, str_make(line.p, name_n),
                              space ? str_make(space + 1, line.n - name_n - 1) : str_make(NULL, 0));
}

size_t iam_entries_apply(struct iam_entries *e, struct str text)
{
    size_t complete = text.n;

    while (complete >= 2 && (memcmp(text.p + complete - 2, ".\n", 2) != 0 ||
                             (complete > 2 && text.p[complete - 3] != '\n')))
        complete--;
    if (complete < 2)
        return 0;
    for (size_t at = 0; at < complete;) {
        size_t n = (size_t)((const char *)memchr(text.p + at, '\n', complete - at) - (text.p + at));

        apply_line(e, str_make(text.p + at, n));
        at += n + 1;
    }
    return complete;
}

int64_t iam_entries_write(const struct iam_entries *e, int64_t after, size_t limit, struct buf *ret)
{
    const struct list *node = &e->order;
    size_t start = ret->n;

    while (node->prev != &e->order && list_item(node->prev, struct iam_entry, node)->sequence > after)
        node = node->prev;
    for (; node != &e->order && ret->n - start <= limit; node = node->next) {
        const struct iam_entry *entry = list_item((uintptr_t)node, struct iam_entry, node);

        buf_put_text(ret, entry->name);
        if (entry->text) {
            buf_put_u8(ret, ' ');
            buf_put(ret, entry->text, entry->text_n);
        }
        buf_put_u8(ret, '\n');
        after = entry->sequence;
    }
    buf_put_text(ret, ".\n");
    return node == &e->order ? e->sequence : after;
}

void iam_entries_digest(const struct iam_entries *e, char ret[IAM_ENTRIES_DIGEST_BYTES])
{
    hex_encode(e->sum, IAM_ENTRIES_HASH_BYTES, ret);
}

bool iam_entries_prune(struct iam_entries *e)
{
    if (e->removed_n < REMOVALS_KEPT_MIN || e->removed_n <= e->by_name.n / 2)
        return false;
    list_each (node, &e->order) {
        struct iam_entry *entry = list_item(node, struct iam_entry, node);

        if (!entry->text)
            forget_entry(e, entry);
    }
    return true;
}

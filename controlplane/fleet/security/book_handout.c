#include "controlplane/fleet/security/book_handout.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/agent/messages.h"
#include "api/iam/book_shared.h"
#include "common/log.h"
#include "controlplane/fleet/security/token_keys.h"

enum { NUMBER_BYTES = 24 };

void book_handout_done(struct book_handout *h)
{
    json_decref(h->expansions);
    h->expansions = NULL;
}

/* Returns the process's iam.json as a new reference if that names the journal, else NULL. */
static json_t *parse_head(const json_t *process)
{
    const char *text = json_string_value(json_object_get(json_object_get(process, "files"), WANTED_IAM));
    json_t *head = text ? json_loads(text, 0, NULL) : NULL;

    if (json_object_get(head, "journal"))
        return head;
    json_decref(head);
    return NULL;
}

static bool is_legacy(const json_t *poll, const json_t *process)
{
    const json_t *ids = json_object_get(poll, "legacy");

    for (size_t i = 0; i < json_array_size(ids); i++)
        if (json_equal(json_array_get(ids, i), json_object_get(process, "id")))
            return true;
    return !json_is_object(json_object_get(poll, "identities"));
}

static const json_t *expand_entries(struct book_handout *h, struct iam_entries *entries, size_t limit)
{
    char key[NUMBER_BYTES];
    OWNED_BUF text = { 0 };
    size_t left_out;

    if (!h->expansions || h->sequence != entries->sequence)
        store_set_json(&h->expansions, json_object());
    h->sequence = entries->sequence;
    (void)snprintf(key, sizeof(key), "%zu", limit);
    if (json_object_get(h->expansions, key))
        return json_object_get(h->expansions, key);
    left_out = iam_shared_expand(entries, limit, &text);
    if (left_out)
        log_event(LOG_ERROR, "identities_left_out",
                  "count=%zu reason=\"they do not fit in the IAM file of an older agent or broker\"",
                  left_out);
    json_object_set_new(h->expansions, key,
                        json_pack("{s:o, s:I}", "text", json_stringn_nocheck((const char *)text.p, text.n),
                                  "leftOut", (json_int_t)left_out));
    return json_object_get(h->expansions, key);
}

static struct process *find_process(struct book_catalog *catalog, const json_t *process)
{
    return store_process(book_catalog_source(catalog)->store,
                         str_of(json_string_value(json_object_get(process, "id"))));
}

static void put_whole_book(struct book_catalog *catalog, json_t *process, const json_t *expansion)
{
    const struct book_source *from = book_catalog_source(catalog);
    struct process *p = find_process(catalog, process);
    const json_t *identities = json_object_get(expansion, "text");
    json_t *head = parse_head(process);
    OWNED_MEM char *members = NULL;
    OWNED_BUF text = { 0 };

    p->identities_left_out = json_integer_value(json_object_get(expansion, "leftOut"));
    token_keys_add_to_book(head, from->store, from->sealing, p->cluster, true, from->now_ms);
    json_object_del(head, "journal");
    json_object_del(head, "keys");
    json_object_del(head, "principals");
    members = json_dumps(head, JSON_COMPACT | JSON_SORT_KEYS | JSON_EMBED);
    json_decref(head);
    buf_printf(&text, "{%s,", members);
    buf_put(&text, json_string_value(identities), json_string_length(identities));
    buf_put_u8(&text, '}');
    json_object_set_new(json_object_get(process, "files"), WANTED_IAM,
                        json_stringn_nocheck((const char *)text.p, text.n));
}

static void serve_legacy(struct book_handout *h, struct book_catalog *catalog, const json_t *answer,
                         const json_t *legacy)
{
    size_t rest = json_dumpb(answer, NULL, 0, JSON_COMPACT) >> 20 << 20; /* rounded, for the cache */
    size_t limit = rest < BOOK_LEGACY_BYTES_MAX ? BOOK_LEGACY_BYTES_MAX - rest : 0;
    const json_t *expansion =
        expand_entries(h, book_catalog_entries(catalog), limit / json_array_size(legacy));

    for (size_t i = 0; i < json_array_size(legacy); i++)
        put_whole_book(catalog, json_array_get(legacy, i), expansion);
}

/* Returns the sequence up to which the agent has the entries, or -1 if it must start over. */
static int64_t find_position(struct book_catalog *catalog, const json_t *request, const char *digest)
{
    const char *cursor = json_string_value(json_object_get(request, "cursor"));
    struct str held = str_of(json_string_value(json_object_get(request, "digest")));
    int64_t newest = book_catalog_entries(catalog)->sequence, sequence;
    char *end = NULL;

    if (str_is(held, digest))
        return newest;
    if (!cursor || strtoull(cursor, &end, 16) != book_catalog_epoch(catalog) || *end != ':')
        return book_catalog_find_initial(catalog, held);
    sequence = strtoll(end + 1, &end, 10);
    return *end || sequence < 0 || sequence > newest ? -1 : sequence;
}

static json_t *make_page(struct book_catalog *catalog, const json_t *request)
{
    const struct iam_entries *entries = book_catalog_entries(catalog);
    char digest[IAM_ENTRIES_DIGEST_BYTES];
    OWNED_BUF text = { 0 };
    int64_t from, to;

    iam_entries_digest(entries, digest);
    from = find_position(catalog, request, digest);
    to = iam_entries_write(entries, from, BOOK_PAGE_BYTES, &text);
    return json_pack("{s:b, s:o, s:o, s:s*}", "reset", from < 0, "changes",
                     json_stringn_nocheck((const char *)text.p, text.n), "cursor",
                     json_sprintf("%" PRIx64 ":%" PRId64, book_catalog_epoch(catalog), to), "digest",
                     to == entries->sequence ? digest : NULL);
}

bool book_hand_out(struct book_handout *h, struct book_catalog *catalog, const json_t *poll, json_t *answer)
{
    json_t *processes = json_object_get(answer, "processes"), *legacy = json_array(), *page = NULL;
    bool is_last;

    for (size_t i = 0; i < json_array_size(processes); i++) {
        json_t *process = json_array_get(processes, i), *head = parse_head(process);

        find_process(catalog, process)->identities_left_out = 0;
        if (head && is_legacy(poll, process))
            json_array_append(legacy, process);
        else if (head)
            json_object_set_new(process, "sharesIdentities", json_true());
        if (head && !page && json_is_object(json_object_get(poll, "identities")))
            page = make_page(catalog, json_object_get(poll, "identities"));
        json_decref(head);
    }
    is_last = !page || json_object_get(page, "digest");
    if (page)
        json_object_set_new(answer, "identities", page);
    if (!is_last)
        json_array_clear(processes);
    else if (json_array_size(legacy))
        serve_legacy(h, catalog, answer, legacy);
    json_decref(legacy);
    return is_last;
}

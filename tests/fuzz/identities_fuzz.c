/* Any bytes as a journal of IAM identities, which is then replicated, resolved and expanded; and as the
 * header that lists unconfirmed processes. */
#include "api/iam/book_shared.h"
#include "api/rest/unconfirmed.h"
#include "common/invariant.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void check_copy(const struct iam_entries *e)
{
    struct iam_entries copy;
    OWNED_BUF text = { 0 };

    iam_entries_init(&copy, true);
    MUST(iam_entries_write(e, 0, SIZE_MAX, &text) == e->sequence);
    MUST(iam_entries_apply(&copy, str_make((const char *)text.p, text.n)) == text.n);
    INVARIANT(copy.bytes == e->bytes && memcmp(copy.sum, e->sum, sizeof(e->sum)) == 0);
    iam_entries_clear(&copy);
}

static void resolve(struct iam_entries *e, const json_t *principal)
{
    struct iam_identity identity = { 0 };

    if (principal && iam_shared_policies(e, principal, &identity))
        mem_free((void *)(uintptr_t)identity.policies);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    enum { LIMIT = 2000 };
    OWNED_MEM char *header = mem_strndup((const char *)data, n);
    OWNED_BUF text = { 0 };
    struct iam_entries e;

    iam_entries_init(&e, true);
    MUST(iam_entries_apply(&e, str_make((const char *)data, n)) <= n);
    check_copy(&e);
    resolve(&e, iam_shared_principal(&e, str_of("arn:aws:iam::1:user/a")));
    resolve(&e, iam_shared_role(&e, str_of("1"), str_of("r")));
    (void)iam_shared_expand(&e, LIMIT, &text);
    INVARIANT(text.n <= LIMIT);
    iam_entries_clear(&e);
    unconfirmed_explain_header(header, &text);
    return 0;
}

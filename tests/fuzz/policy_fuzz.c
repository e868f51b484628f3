/* Any bytes as a policy of each kind, asked of a request that has some of the usual keys; as a book of
 * identities, and as a session token. */
#include "api/iam/book.h"
#include "common/invariant.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void ask(const struct iam_policy *p, enum iam_policy_kind kind)
{
    static const struct str values[] = { STR_LIT("alice"), STR_LIT("10.0.0.1"), STR_LIT("\xc3"),
                                         STR_LIT("2026-01-01T00:00:00Z") };
    const struct iam_key keys[] = { { STR_LIT("aws:username"), &values[0], 1 },
                                    { STR_LIT("aws:SourceIp"), &values[1], 1 },
                                    { STR_LIT("aws:TagKeys"), values, 4 },
                                    { STR_LIT("aws:CurrentTime"), &values[3], 1 } };
    const struct iam_request r = { .action = STR_LIT("kafka-cluster:Connect"),
                                   .resource = STR_LIT("arn:aws:kafka:eu-west-1:1:topic/c/u/t"),
                                   .principal = STR_LIT("arn:aws:iam::1:user/alice"),
                                   .keys = keys,
                                   .keys_n = ARRAY_LEN(keys) };
    struct iam_policies all = { .identity = &p, .identity_n = 1 };
    struct iam_decision d;

    if (kind != IAM_IDENTITY_POLICY)
        all = (struct iam_policies){ .resource = p };
    d = iam_decide(&r, &all);
    INVARIANT((d.verdict == IAM_IMPLICIT_DENY) == !d.policy);
}

static void read_book(struct str text)
{
    static const uint8_t seal[IAM_KEY_BYTES];
    OWNED(iam_book) b = NULL;
    struct why why = { "" };
    struct iam_token t;

    MUST(iam_token_open(text, seal, 1, &t) != ERR_OK);
    if (iam_book_parse(text, &b, &why))
        INVARIANT(*why.text);
    else
        INVARIANT(iam_book_region(b).n && !iam_book_role(b, iam_book_cluster(b)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    read_book(str_make((const char *)data, n));
    for (int kind = IAM_IDENTITY_POLICY; kind <= IAM_TRUST_POLICY; kind++) {
        OWNED(iam_policy) p = NULL;
        struct why why = { "" };

        if (iam_policy_parse(str_make((const char *)data, n), (enum iam_policy_kind)kind, &p, &why))
            INVARIANT(*why.text);
        else
            ask(p, (enum iam_policy_kind)kind);
        if (p && iam_policy_check_keys(p, &why))
            INVARIANT(*why.text);
    }
    return 0;
}

/* Any bytes as a session token, as the envelope of one, and as the "sessions" member of an IAM file. */
#include "api/iam/token.h"
#include "common/base64.h"
#include "common/invariant.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static const struct iam_token_issuer issuer = { .root = { 1 }, .legacy_seal = { 2 }, .upgraded_ms = 1 };

static void open_forgery(struct str text)
{
    json_t *sessions = iam_token_sessions(&issuer, IAM_TOKEN_SLOTS - 1, true);
    struct iam_token t;

    MUST(iam_token_redeem(text, &issuer, 1, &t) == ERR_MALFORMED);
    MUST(iam_token_verify(text, issuer.legacy_seal, sessions, 1, &t) == ERR_MALFORMED);
    json_decref(sessions);
}

/* No member can make the wrong seal open a token. */
static void open_with_member(const json_t *sessions)
{
    struct iam_token t = { .id = STR_LIT("ASIA1"), .principal = STR_LIT("p"), .role = STR_LIT("r") };
    OWNED_BUF token = { 0 };

    t.expires_ms = 2;
    MUST(!iam_token_issue(&t, str_of("secret"), str_of("region"), &issuer, 1, &token));
    MUST(iam_token_verify(str_of(buf_text(&token)), issuer.legacy_seal, sessions, 1, &t) == ERR_MALFORMED);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    json_t *sessions = json_loadb((const char *)data, n, JSON_DECODE_ANY, NULL);
    OWNED_BUF text = { 0 };

    open_forgery(str_make((const char *)data, n));
    base64_put(&text, slice_make(data, n));
    open_forgery(str_of(buf_text(&text)));
    if (sessions)
        open_with_member(sessions);
    json_decref(sessions);
    return 0;
}

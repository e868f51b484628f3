#include "controlplane/admin/metrics_tokens.h"

#include <openssl/sha.h>
#include <strings.h>

#include "common/hex.h"
#include "common/rng.h"
#include "controlplane/admin/admin_handlers.h"
#include "controlplane/call/documents.h"

#define SCHEME "Bearer "
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

enum { RANDOM_BYTES = SHA256_DIGEST_LENGTH, HEX_BYTES = 2 * SHA256_DIGEST_LENGTH + 1 };

static json_t *get_tokens(struct store *s)
{
    return json_object_get(store_document(s, DOCUMENT_METRICS_TOKENS, ""), "tokens");
}

/* Takes `tokens` over. */
static void put_tokens(struct call *c, json_t *tokens)
{
    document_put_as(c, DOCUMENT_METRICS_TOKENS, "", json_pack("{s:o}", "tokens", tokens));
}

static void hash_token(const char *token, size_t n, char ret[HEX_BYTES])
{
    uint8_t digest[SHA256_DIGEST_LENGTH];

    SHA256((const uint8_t *)token, n, digest);
    hex_encode(digest, sizeof(digest), ret);
}

bool metrics_tokens_admit(struct store *s, const char *authorization)
{
    char hash[HEX_BYTES];
    const char *token, *name;
    json_t *entry;

    if (!authorization)
        return false;
    /* The service discovery of Prometheus 2 omits the scheme unless authorization.type is set. */
    token = authorization + (strncasecmp(authorization, SCHEME, strlen(SCHEME)) == 0 ? strlen(SCHEME) : 0);
    token += strspn(token, " ");
    /* The time that a comparison of hashes takes reveals nothing about a token. */
    hash_token(token, strlen(token), hash);
    json_object_foreach (get_tokens(s), name, entry) {
        const char *stored = json_string_value(json_object_get(entry, "sha256"));

        if (stored && strcmp(stored, hash) == 0)
            return true;
    }
    return false;
}

static json_t *describe_token(const char *name, const json_t *entry)
{
    return json_pack("{s:s, s:o}", "name", name, "creationTime",
                     json_time(json_integer_value(json_object_get(entry, "createdMs"))));
}

void rest_klamm_create_metrics_token(struct call *c)
{
    const json_t *given = json_object_get(c->body, "name");
    const char *name = json_string_value(given), *token;
    json_t *tokens = get_tokens(c->store), *entry;
    uint8_t random[RANDOM_BYTES];
    char hex[HEX_BYTES];

    if (!name || !*name || json_string_length(given) > METRICS_TOKEN_NAME_MAX ||
        strspn(name, NAME_CHARACTERS) != json_string_length(given) || *name == '.') {
        call_bad(c, "name",
                 "A token's name must have 1 to %d letters, digits, '.', '_' or '-', and must not begin "
                 "with '.'.",
                 METRICS_TOKEN_NAME_MAX);
        return;
    }
    if (json_object_get(tokens, name))
        call_conflict(c, "name", "A metrics token named %s already exists.", name);
    else if (json_object_size(tokens) >= METRICS_TOKENS_MAX)
        call_bad(c, "", "An installation can have at most %d metrics tokens.", METRICS_TOKENS_MAX);
    if (call_refused(c))
        return;
    rng_system(random, sizeof(random));
    hex_encode(random, sizeof(random), hex);
    token = arena_printf(c->arena, "klamm-metrics-%s", hex);
    hash_token(token, strlen(token), hex);
    entry = json_pack("{s:s, s:I}", "sha256", hex, "createdMs", (json_int_t)c->now_ms);
    c->answer = describe_token(name, entry);
    if (!c->dry)
        json_object_set_new(c->answer, "token", json_string(token));
    put_tokens(c, document_with(tokens, json_pack("{s:o}", name, entry)));
}

void rest_klamm_list_metrics_tokens(struct call *c)
{
    json_t *all = json_array(), *entry;
    const char *name;

    json_object_foreach (get_tokens(c->store), name, entry)
        json_array_append_new(all, describe_token(name, entry));
    c->answer = json_pack("{s:o}", "tokens", all);
}

void rest_klamm_delete_metrics_token(struct call *c)
{
    const char *name = arena_printf(c->arena, "%.*s", STR_ARG(c->parameters[0]));
    const json_t *entry = json_object_get(get_tokens(c->store), name);

    if (!entry) {
        call_not_found(c, "name", "No metrics token is named '%.80s'.", name);
        return;
    }
    c->answer = describe_token(name, entry);
    put_tokens(c, document_copy_without(get_tokens(c->store), name));
}

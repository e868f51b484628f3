/* GetRandomPassword. */
#include "common/invariant.h"
#include "common/rng.h"
#include "controlplane/aws/secrets/secrets.h"

#include <string.h>

enum { LENGTH_DEFAULT = 32, LENGTH_MAX = 4096, EXCLUDED_MAX = 4096, PRINTABLE = 95 };

static const struct {
    const char *exclude; /* the member that leaves the type out */
    const char *characters;
} types[] = {
    { "ExcludeLowercase", "abcdefghijklmnopqrstuvwxyz" },
    { "ExcludeUppercase", "ABCDEFGHIJKLMNOPQRSTUVWXYZ" },
    { "ExcludeNumbers", "0123456789" },
    { "ExcludePunctuation", "!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~" },
};

/* The permitted characters. Those of one type are adjacent. */
struct alphabet {
    char all[PRINTABLE];
    size_t n;
    struct {
        size_t start, n;
    } included[ARRAY_LEN(types)];
    size_t included_n;
};

/* Uniform in [0, n). A value in the incomplete last multiple of n is drawn again. */
static size_t random_below(size_t n)
{
    uint32_t value;

    INVARIANT(n > 0);
    do
        rng_system(&value, sizeof value);
    while (value >= UINT32_MAX - UINT32_MAX % n);
    return value % n;
}

static void add_characters(struct alphabet *a, const char *characters, const char *excluded)
{
    for (const char *p = characters; *p; p++)
        if (!strchr(excluded, *p))
            a->all[a->n++] = *p;
}

static const char *read_excluded(struct call *c)
{
    const json_t *given = json_object_get(c->body, "ExcludeCharacters");
    const char *text = json_string_value(given);

    if (!given || json_is_null(given))
        return "";
    if (text && members_count_characters(text) <= EXCLUDED_MAX)
        return text;
    target_bad(c, "ExcludeCharacters must be a string of at most %d characters.", EXCLUDED_MAX);
    return "";
}

static void read_alphabet(struct call *c, struct alphabet *a)
{
    const char *excluded = read_excluded(c);

    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        size_t start = a->n;

        if (target_bool(c, types[i].exclude, false))
            continue;
        add_characters(a, types[i].characters, excluded);
        a->included[a->included_n].start = start;
        a->included[a->included_n++].n = a->n - start;
    }
    if (target_bool(c, "IncludeSpace", false))
        add_characters(a, " ", excluded);
}

/* Returns why no such password exists, or NULL. */
static const char *impossible(const struct alphabet *a, size_t length, size_t required)
{
    if (!a->n)
        return "All characters have been excluded from selection.";
    for (size_t i = 0; i < required; i++)
        if (!a->included[i].n)
            return "All characters of the desired type have been excluded.";
    return length < required ? "Password length is too short based on the required types." : NULL;
}

void secret_random_password(struct call *c)
{
    size_t length = (size_t)target_number(c, "PasswordLength", 1, LENGTH_MAX, LENGTH_DEFAULT);
    bool each_type = target_bool(c, "RequireEachIncludedType", true);
    struct alphabet a = { 0 };
    char password[LENGTH_MAX] = { 0 };
    const char *reason;
    size_t required;

    read_alphabet(c, &a);
    if (call_refused(c))
        return;
    required = each_type ? a.included_n : 0;
    reason = impossible(&a, length, required);
    if (reason) {
        secret_wrong(c, "%s", reason);
        return;
    }
    /* Each character goes to a random position, so that the required ones do not come first. */
    for (size_t i = 0; i < length; i++) {
        size_t chosen = i < required ? a.included[i].start + random_below(a.included[i].n)
                                     : random_below(a.n);
        size_t position = random_below(i + 1);

        password[i] = password[position];
        password[position] = a.all[chosen];
    }
    c->answer = json_pack("{s:s%}", "RandomPassword", password, length);
    explicit_bzero(password, length);
}

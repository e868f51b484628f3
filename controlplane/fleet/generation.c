#include "controlplane/fleet/generation.h"

#include <stdio.h>

#include "api/agent/generation.h"
#include "common/hex.h"
#include "common/log.h"
#include "controlplane/store/copy.h"

/* "NUMBER.PROOF" */
static void write_text(const uint8_t key[SEAL_KEY_BYTES], int64_t number, char ret[GENERATION_BYTES_MAX])
{
    uint8_t proof[SEAL_KEY_BYTES];
    char name[64];
    int n = snprintf(ret, GENERATION_BYTES_MAX, "%lld.", (long long)number);

    (void)snprintf(name, sizeof(name), "generation %lld", (long long)number);
    seal_derive(key, str_of(name), proof);
    hex_encode(proof, sizeof(proof), ret + n);
}

void generation_say(const struct store *s, const uint8_t key[SEAL_KEY_BYTES], json_t *to)
{
    char text[GENERATION_BYTES_MAX];

    if (!store_generation(s))
        return;
    write_text(key, store_generation(s), text);
    json_object_set_new(to, "generation", json_string(text));
}

bool generation_is_old(struct store *s, const uint8_t key[SEAL_KEY_BYTES], const json_t *from)
{
    const char *said = generation_in(from);
    int64_t number = generation_number(said);
    char text[GENERATION_BYTES_MAX];

    if (number <= store_generation(s))
        return false;
    write_text(key, number, text);
    if (strcmp(text, said) != 0)
        return false;
    if (store_replaced(s) < number) {
        store_replace(s, number);
        log_event(LOG_ERROR, "klammd_replaced", "reason=\"%s\"", store_trouble(s));
    }
    return true;
}

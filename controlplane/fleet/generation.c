#include "controlplane/fleet/generation.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/agent/generation.h"
#include "api/agent/leader.h"
#include "common/hex.h"
#include "common/json.h"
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

/* "GENERATION.TERM.ID.SEQUENCE.PROOF" */
static void write_position(const uint8_t key[SEAL_KEY_BYTES], const struct replica_point *p,
                           char ret[LEADER_POSITION_BYTES])
{
    uint8_t proof[SEAL_KEY_BYTES];
    int n = snprintf(ret, LEADER_POSITION_BYTES, "%lld.%lld.%lld.%lld.", (long long)p->generation,
                     (long long)p->term, (long long)p->term_id, (long long)p->sequence);
    OWNED_MEM char *purpose = mem_printf("position %s", ret);

    seal_derive(key, str_of(purpose), proof);
    hex_encode(proof, sizeof(proof) / 2, ret + n);
}

bool generation_read_position(const uint8_t key[SEAL_KEY_BYTES], const json_t *from,
                              struct replica_point *ret)
{
    const char *said = json_get_text_or_empty(from, "position"), *at = said;
    int64_t *const numbers[] = { &ret->generation, &ret->term, &ret->term_id, &ret->sequence };
    char text[LEADER_POSITION_BYTES], *end;

    for (size_t i = 0; i < ARRAY_LEN(numbers); i++, at = end + 1) {
        *numbers[i] = strtoll(at, &end, 10);
        if (*end != '.')
            return false;
    }
    write_position(key, ret, text);
    return strcmp(text, said) == 0;
}

void generation_say(const struct store *s, const uint8_t key[SEAL_KEY_BYTES], json_t *to)
{
    char text[GENERATION_BYTES_MAX], position[LEADER_POSITION_BYTES];
    struct replica_point point = store_get_point(s);

    if (point.term) {
        write_position(key, &point, position);
        json_object_set_new(to, "position", json_string(position));
    }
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

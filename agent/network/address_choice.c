#include "agent/network/address_choice.h"

#include <stdio.h>
#include <string.h>

#include "common/json.h"

bool address_is_routable(const char *address)
{
    static const char *const prefixes[] = { "127.", "169.254.", "fe80:" };

    for (size_t i = 0; i < sizeof(prefixes) / sizeof(*prefixes); i++)
        if (strncmp(address, prefixes[i], strlen(prefixes[i])) == 0)
            return false;
    return strcmp(address, "::1") != 0;
}

/* The current address has priority, because DNS servers rotate their answers. */
const char *address_find_named(const struct address_choice *c, const struct address_survey *s)
{
    const char *first = NULL;

    for (size_t i = 0; i < json_array_size(s->named); i++) {
        const char *address = json_string_value(json_array_get(s->named, i));

        if (!json_object_get(s->held, address) || !address_is_routable(address))
            continue;
        if (!first || strcmp(address, c->address) == 0)
            first = address;
    }
    return first;
}

/* Returns the address that the node should have, or NULL to keep the current one. */
static const char *find_candidate(const struct address_choice *c, const struct address_survey *s,
                                  int64_t *ret_wait_ms)
{
    bool has_current = json_object_get(s->held, c->address);
    const char *named = address_find_named(c, s);

    *ret_wait_ms = 0;
    if (s->fixed && (s->has_fixed || strcmp(s->fixed, c->address) != 0))
        return s->has_fixed || !has_current ? s->fixed : NULL;
    if (!c->address[0])
        return named ? named : s->routed;
    *ret_wait_ms = has_current ? 0 : ADDRESS_SETTLE_MS;
    if (named)
        return named;
    if (has_current || !s->routed || !address_is_routable(s->routed))
        return NULL;
    if (c->interface[0] && !json_has_text(s->held, s->routed, c->interface))
        *ret_wait_ms = ADDRESS_OTHER_INTERFACE_MS;
    return s->routed;
}

bool address_choice_update(struct address_choice *c, const struct address_survey *s)
{
    int64_t wait_ms;
    const char *candidate = find_candidate(c, s, &wait_ms), *interface;
    bool is_due, has_changed;

    if (!candidate || strcmp(candidate, c->address) == 0)
        candidate = "";
    if (strcmp(candidate, c->candidate) != 0) {
        (void)snprintf(c->candidate, sizeof(c->candidate), "%s", candidate);
        c->candidate_since_ms = s->now_ms;
    }
    is_due = c->candidate[0] && s->now_ms - c->candidate_since_ms >= wait_ms;
    c->is_superseded = is_due && s->fixed && strcmp(c->candidate, s->fixed) != 0;
    has_changed = is_due && !c->is_superseded;
    if (has_changed) {
        memcpy(c->address, c->candidate, sizeof(c->address));
        c->candidate[0] = c->interface[0] = '\0';
    }
    interface = json_get_text(s->held, c->address);
    if (interface)
        (void)snprintf(c->interface, sizeof(c->interface), "%s", interface);
    return has_changed;
}

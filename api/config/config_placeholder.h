/* config_placeholder - finds ${provider:key} and ${provider:path:key} (KIP-297) in a property's value. Pure.
 *
 * A placeholder ends at the first closing brace. The provider and the path contain no colon, but the key may.
 * Braces that enclose no colon are ordinary text. */
#ifndef KLAMM_API_CONFIG_CONFIG_PLACEHOLDER_H
#define KLAMM_API_CONFIG_CONFIG_PLACEHOLDER_H

#include "common/slice.h"

/* All members point into the text that was searched. */
struct config_placeholder {
    struct str whole, provider, path, key;
};

/* Finds the first placeholder in `text`. */
bool config_placeholder_find(const char *text, struct config_placeholder *ret);
/* Whether `text` has a placeholder whose provider is a name such as "env" or "vault-1", even inside another
 * one. Text such as "${%:1}" is more likely part of a random password. */
bool config_has_placeholder(const char *text);

#endif

/* Any bytes as the value of a password: without providers, it is refused if it has a placeholder and
 * otherwise stays as it is. */
#include "api/config/config_placeholder.h"
#include "broker/config/config_providers.h"
#include "common/invariant.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    OWNED_MEM char *text = mem_strndup(n ? (const char *)data : "", n);
    OWNED(properties) p = properties_new();
    OWNED(properties) originals = properties_new();
    struct config_placeholder h;

    for (const char *at = text; config_placeholder_find(at, &h); at = h.whole.p + h.whole.n) {
        size_t punctuation = h.whole.n - h.provider.n - h.path.n - h.key.n;

        INVARIANT(punctuation == strlen("${:}") || punctuation == strlen("${::}"));
    }
    properties_set(p, "sasl.jaas.config", text);
    INVARIANT((config_providers_resolve(p, originals, false, NULL) != ERR_OK) ==
              config_has_placeholder(text));
    INVARIANT(!properties_n(originals));
    return 0;
}

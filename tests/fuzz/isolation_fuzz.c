/* Any bytes as an agent's report of isolation. */
#include <string.h>

#include "api/agent/isolation.h"
#include "common/invariant.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    json_t *given = json_loadb((const char *)data, n, 0, NULL), *encoded;
    struct isolation_report first = isolation_report_decode(given), second;

    encoded = isolation_report_encode(&first);
    second = isolation_report_decode(encoded);
    INVARIANT(first.is_known == second.is_known && first.uid == second.uid);
    INVARIANT(strcmp(first.reason, second.reason) == 0);
    json_decref(encoded);
    json_decref(given);
    return 0;
}

/* A firewall policy, optionally followed by a NUL byte and a table in the format of /proc/net/tcp. The script
 * of a valid policy has only the characters of nft's keywords, addresses and ports. */
#include <string.h>

#include "agent/network/connections.h"
#include "agent/network/ruleset.h"
#include "common/invariant.h"
#include "common/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyz0123456789 \n.,:;/{}()&|!=";
    OWNED_BUF input = { 0 };
    OWNED_BUF script = { 0 };
    struct why reason;
    const char *text;
    json_t *policy;

    buf_put(&input, p, n);
    buf_put_u8(&input, 0);
    text = buf_text(&input);
    policy = json_loads(text, 0, NULL);
    if (!firewall_policy_check(policy, &reason)) {
        ruleset_write("t", policy, &script);
        MUST(strspn(buf_text(&script), plain) == script.n);
        json_decref(connections_find_blocked_in(policy, text + strlen(text) + 1));
    }
    json_decref(policy);
    return 0;
}

#include "api/agent/firewall.h"

#include <openssl/evp.h>
#include <string.h>

#include "common/hex.h"
#include "common/mem.h"

static bool is_port(const json_t *value)
{
    return json_integer_value(value) >= 1 && json_integer_value(value) <= UINT16_MAX;
}

static bool is_range_list(const json_t *list)
{
    struct ip_range range;

    for (size_t i = 0; i < json_array_size(list); i++)
        if (!ip_range_parse(json_string_value(json_array_get(list, i)), &range))
            return false;
    return json_is_array(list);
}

static err_t check_process(const json_t *process, const json_t *sources, struct why *reterr)
{
    const json_t *ports = json_object_get(process, "ports");
    struct ip_range address;

    if (!json_is_string(json_object_get(process, "cluster")))
        return why(reterr, ERR_INVALID, "cluster: must be a string");
    if (!ip_range_parse(json_string_value(json_object_get(process, "address")), &address) ||
        !ip_range_is_address(&address))
        return why(reterr, ERR_INVALID, "address: must be an IP address");
    if (!json_is_array(ports))
        return why(reterr, ERR_INVALID, "ports: must be a list");
    for (size_t i = 0; i < json_array_size(ports); i++) {
        const json_t *port = json_array_get(ports, i);
        const char *name = json_string_value(json_object_get(port, "sources"));

        if (!is_port(json_object_get(port, "port")) || !is_port(json_object_get(port, "mskPort")))
            return why(reterr, ERR_INVALID, "ports: port and mskPort must be from 1 to 65535");
        if (!name || !json_object_get(sources, name))
            return why(reterr, ERR_INVALID, "ports: sources must name a list of the policy");
    }
    return ERR_OK;
}

err_t firewall_policy_check(const json_t *policy, struct why *reterr)
{
    json_t *sources = json_object_get(policy, "sources"), *processes = json_object_get(policy, "processes");
    size_t digest_bytes = json_string_length(json_object_get(policy, "digest"));
    const char *key;
    json_t *value;

    if (!digest_bytes || digest_bytes >= FIREWALL_DIGEST_BYTES)
        return why(reterr, ERR_INVALID, "digest: must have 1 to %d characters", FIREWALL_DIGEST_BYTES - 1);
    if (!json_is_object(sources) || !json_is_object(processes))
        return why(reterr, ERR_INVALID, "sources and processes: must be objects");
    json_object_foreach (sources, key, value)
        if (!is_range_list(value))
            return why(reterr, ERR_INVALID, "sources: must contain lists of CIDR ranges");
    json_object_foreach (processes, key, value)
        if (check_process(value, sources, reterr))
            return ERR_INVALID;
    return ERR_OK;
}

void firewall_digest(const json_t *value, char ret[FIREWALL_DIGEST_BYTES])
{
    OWNED_MEM char *text = json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS);
    uint8_t digest[EVP_MAX_MD_SIZE] = { 0 };

    EVP_Digest(text, strlen(text), digest, NULL, EVP_sha256(), NULL);
    hex_encode(digest, FIREWALL_DIGEST_BYTES / 2, ret);
}

struct ip_range *firewall_read_ranges(const json_t *list, size_t *ret_n)
{
    struct ip_range *ranges = mem_resize_array(NULL, json_array_size(list) + 1, sizeof(*ranges));
    size_t n = 0;

    for (size_t i = 0; i < json_array_size(list); i++)
        n += ip_range_parse(json_string_value(json_array_get(list, i)), &ranges[n]);
    *ret_n = ip_ranges_reduce(ranges, n);
    return ranges;
}

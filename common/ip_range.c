#include "common/ip_range.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static unsigned count_address_bits(const struct ip_range *r)
{
    return r->is_ipv6 ? 128 : 32;
}

static void clear_host_bits(struct ip_range *r)
{
    for (unsigned bit = r->bits; bit < 8 * sizeof(r->bytes); bit++)
        r->bytes[bit / 8] &= (uint8_t) ~(0x80U >> (bit % 8));
}

bool ip_range_parse(const char *text, struct ip_range *ret)
{
    char address[INET6_ADDRSTRLEN];
    size_t n = text ? strcspn(text, "/") : 0;
    unsigned long bits;

    if (!n || n >= sizeof(address))
        return false;
    memcpy(address, text, n);
    address[n] = '\0';
    *ret = (struct ip_range){ .is_ipv6 = strchr(address, ':') != NULL };
    if (inet_pton(ret->is_ipv6 ? AF_INET6 : AF_INET, address, ret->bytes) != 1)
        return false;
    bits = count_address_bits(ret);
    if (text[n]) {
        const char *digits = text + n + 1;

        if (!*digits || digits[strspn(digits, "0123456789")])
            return false;
        bits = strtoul(digits, NULL, 10);
    }
    if (bits > count_address_bits(ret))
        return false;
    ret->bits = (uint8_t)bits;
    clear_host_bits(ret);
    return true;
}

void ip_range_print_address(const struct ip_range *r, char ret[IP_RANGE_TEXT_BYTES])
{
    (void)inet_ntop(r->is_ipv6 ? AF_INET6 : AF_INET, r->bytes, ret, IP_RANGE_TEXT_BYTES);
}

void ip_range_print(const struct ip_range *r, char ret[IP_RANGE_TEXT_BYTES])
{
    size_t n;

    ip_range_print_address(r, ret);
    n = strlen(ret);
    (void)snprintf(ret + n, IP_RANGE_TEXT_BYTES - n, "/%u", r->bits);
}

bool ip_range_is_address(const struct ip_range *r)
{
    return r->bits == count_address_bits(r);
}

bool ip_range_is_loopback(const struct ip_range *r)
{
    static const struct ip_range ipv4 = { false, 8, { 127 } }, ipv6 = { true, 128, { [15] = 1 } };

    return ip_range_contains(&ipv4, r) || ip_range_contains(&ipv6, r);
}

bool ip_range_contains(const struct ip_range *outer, const struct ip_range *inner)
{
    struct ip_range prefix = *inner;

    if (outer->is_ipv6 != inner->is_ipv6 || outer->bits > inner->bits)
        return false;
    prefix.bits = outer->bits;
    clear_host_bits(&prefix);
    return memcmp(prefix.bytes, outer->bytes, sizeof(prefix.bytes)) == 0;
}

static int compare_ranges(const void *left, const void *right)
{
    const struct ip_range *a = left, *b = right;
    int order = memcmp(a->bytes, b->bytes, sizeof(a->bytes));

    if (a->is_ipv6 != b->is_ipv6)
        return a->is_ipv6 ? 1 : -1;
    return order ? order : a->bits - b->bits;
}

size_t ip_ranges_reduce(struct ip_range *ranges, size_t n)
{
    size_t kept = 0;

    if (n)
        qsort(ranges, n, sizeof(*ranges), compare_ranges);
    for (size_t i = 0; i < n; i++)
        if (!kept || !ip_range_contains(&ranges[kept - 1], &ranges[i]))
            ranges[kept++] = ranges[i];
    return kept;
}

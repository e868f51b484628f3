/* ip_range - IPv4 and IPv6 address ranges in CIDR notation. */
#ifndef KLAMM_COMMON_IP_RANGE_H
#define KLAMM_COMMON_IP_RANGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { IP_RANGE_TEXT_BYTES = 52 };

struct ip_range {
    bool is_ipv6;
    uint8_t bits;      /* length of the prefix */
    uint8_t bytes[16]; /* network byte order; zero after the prefix */
};

/* Accepts "ADDRESS/BITS" or a single address, and clears the host bits. NULL is invalid. */
bool ip_range_parse(const char *text, struct ip_range *ret);
/* Writes the canonical "ADDRESS/BITS". */
void ip_range_print(const struct ip_range *r, char ret[IP_RANGE_TEXT_BYTES]);
/* Writes the first address of the range. */
void ip_range_print_address(const struct ip_range *r, char ret[IP_RANGE_TEXT_BYTES]);

bool ip_range_is_address(const struct ip_range *r);
bool ip_range_is_loopback(const struct ip_range *r);
bool ip_range_contains(const struct ip_range *outer, const struct ip_range *inner);

/* Sorts the ranges, IPv4 first, and removes those that another contains. Returns how many remain. */
size_t ip_ranges_reduce(struct ip_range *ranges, size_t n);

#endif

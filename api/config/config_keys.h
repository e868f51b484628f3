/* config_keys - every property of Apache Kafka 4.3: type, bounds, default, who may change it.
 *
 * Brokers and controllers take their properties from server.properties; topics take
 * theirs from the metadata log and fall back to the broker's synonyms. Whoever uses a value gets it
 * read by this table (config_key_text, config_parse_*) and compares no text as somebody wrote it.
 * Pure. */
#ifndef KLAMM_API_CONFIG_CONFIG_KEYS_H
#define KLAMM_API_CONFIG_CONFIG_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/arena.h"
#include "common/err.h"
#include "common/slice.h"

/* As on the wire (DescribeConfigs). */
enum config_type {
    CONFIG_UNKNOWN,
    CONFIG_BOOLEAN,
    CONFIG_STRING,
    CONFIG_INT,
    CONFIG_SHORT,
    CONFIG_LONG,
    CONFIG_DOUBLE,
    CONFIG_LIST,
    CONFIG_CLASS,
    CONFIG_PASSWORD,
};

enum config_update { CONFIG_READ_ONLY, CONFIG_PER_BROKER, CONFIG_CLUSTER_WIDE, CONFIG_PREFIX_ONLY };

enum config_flags {
    CONFIG_NON_EMPTY = 1, /* a list with at least one item, a text with a letter */
    CONFIG_DISTINCT = 2, /* a list without empty items, in which one that is repeated counts once */
    CONFIG_ANY_CASE = 4, /* the choices in upper or lower case */
    CONFIG_INTERNAL = 8, /* described only when set */
    CONFIG_USED = 16,    /* klamm obeys it; others are accepted with a warning */
    CONFIG_DYNAMIC_ONLY = 32, /* no property of a file: described only when set */
    CONFIG_TOLD = 64, /* obeyed of a file alone, or not at all; klamm-agent writes it: no warning */
    CONFIG_NOT_ZERO = 128, /* a number but for 0 */
    CONFIG_REPLICAS = 256, /* a list of partition:broker, or "*" */
    CONFIG_PLUG_IN = 1024, /* classes that somebody brings along: there are none but the choices */
    CONFIG_RESET =
        512, /* where a group without an offset begins: earliest, latest, by_duration:P... */
};

struct config_key {
    const char *name;
    enum config_type type;
    enum config_update update;
    unsigned flags;
    int64_t low, high;   /* numbers; INT64_MIN, INT64_MAX: what the type holds */
    const char *value;   /* default, or NULL */
    const char *choices; /* comma separated, or NULL: any */
    const char
        *synonyms; /* topics, groups: broker properties, first present wins; "x*60000" in minutes */
};

/* In order of names. */
extern const struct config_key config_broker_keys[], config_topic_keys[], config_group_keys[],
    config_client_metrics_keys[];
extern const size_t config_broker_keys_n, config_topic_keys_n, config_group_keys_n,
    config_client_metrics_keys_n;

/* NULL when unknown. */
const struct config_key *config_broker_key(const char *name);
const struct config_key *config_topic_key(const char *name);
const struct config_key *config_group_key(const char *name);
const struct config_key *config_client_metrics_key(const char *name);
/* The key that `name` is judged by: its own, or that behind `listener.name.<listener>.` (KIP-103;
 * for SASL `listener.name.<listener>.<mechanism>.`). `ret_base` (NULL is fine) is the name without
 * the prefix. NULL when unknown: a plug-in's. */
const struct config_key *config_broker_key_of(const char *name, const char **ret_base);

/* Of the keys that a listener may have, those that the cluster's default may set too. */
bool config_listener_key_is_clusters(const char *base);
/* listener.name.X.num.network.threads, which has no effect because all listeners share the threads. */
bool config_is_listener_threads(const char *name);

/* Whether `text` may be the value of `k`; ERR_INVALID names property, value and rule. */
err_t config_key_check(const struct config_key *k, const char *text, struct why *reterr);

/* The same of a node's property that changes while it runs, where some values would take all
 * records or lock everybody out, and where a security property must take effect at once
 * (config_security_rules.h). */
err_t config_change_check(const char *name, const char *text, struct why *reterr);

/* The value once read, as Kafka shows it: trimmed, numbers without sign and zeros in front,
 * booleans small, lists without blanks, doubles as Java prints them. `text` fits `k`; the result
 * lives in `a`. */
const char *config_key_text(const struct config_key *k, const char *text, struct arena *a);

/* The value of a ConfigRecord, read; NULL when it counts as absent: it does not fit its key, or a
 * record of its resource may not set the key. What is no key of ours is a plug-in's and taken as it
 * stands. `type` and `resource` are the record's. */
const char *config_record_text(int8_t type, struct str resource, const char *name, const char *text,
                               struct arena *a);

/* ---- texts by Kafka's grammar: blanks around a value count for nothing ---- */

struct str config_trim(struct str s);
/* Decimal, with an optional sign. */
bool config_parse_int64(const char *text, int64_t *ret);
bool config_parse_bool(const char *text, bool *ret);
bool config_parse_double(const char *text, double *ret);
/* ISO 8601 as java.time.Duration reads it (PnDTnHnMn.nS, each number with or without a sign); false
 * also for what is negative as a whole. Without blanks. */
bool config_parse_duration(const char *text, int64_t *ret_ms);
/* Whether letters, digits and no other characters than those of names and addresses stand there. */
bool config_is_host(struct str host);
/* Items of a comma separated list, trimmed; false at the end. `*at` starts at the text. */
bool config_next_item(const char **at, struct str *ret);
/* The same for who must know of an empty item at the end, too: `left` begins as the list. */
struct str config_list(const char *text);
bool config_cut_item(struct str *left, struct str *ret);
bool config_list_has(const char *list, const char *item);

#endif

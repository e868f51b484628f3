/* config - server.properties of one node, checked as a whole.
 *
 * Every name of Apache Kafka 4.3 is accepted; one that klamm does not obey, or that
 * nobody knows, is a warning line; a value that breaks its rule, or a combination
 * that Kafka does not start with, refuses the start with a sentence. So does a security
 * property whose restriction klamm would not apply (config_security.h).
 *
 * Immutable after config_new; readable from any thread. */
#ifndef KLAMM_BROKER_CONFIG_CONFIG_H
#define KLAMM_BROKER_CONFIG_CONFIG_H

#include "api/config/config_keys.h"
#include "common/mem.h"
#include "common/properties.h"

/* Numbers of the wire (RegisterBrokerRecord). */
enum security_protocol {
    PROTOCOL_PLAINTEXT,
    PROTOCOL_SSL,
    PROTOCOL_SASL_PLAINTEXT,
    PROTOCOL_SASL_SSL
};

struct config_listener {
    char *name, *host;
    uint16_t port;
    enum security_protocol protocol;
    bool controller;       /* one of controller.listener.names */
    bool bound;            /* in `listeners`; false: only advertised */
    char *advertised_host; /* NULL: not advertised; "": as this host is known (config_advertise) */
    uint16_t advertised_port;
};

struct config_voter {
    int32_t id; /* -1 in controller.quorum.bootstrap.servers */
    char *host;
    uint16_t port;
};

struct jaas_file;

struct config {
    struct properties *properties; /* as the file has them, with placeholders resolved */
    struct properties *provided;   /* those that had placeholders, unresolved; NULL without config_load */
    struct properties *values;     /* read: by the rule of each key (config_key_text) */
    bool broker, controller;       /* process.roles */
    int32_t node_id;
    struct config_listener *listeners;
    unsigned listeners_n;
    char *inter_broker_listener; /* NULL without the broker role */
    char *controller_listener;   /* the first of controller.listener.names */
    enum security_protocol inter_broker_protocol, controller_protocol; /* of those two */
    struct config_voter *voters, *bootstrap;
    unsigned voters_n, bootstrap_n;
    char **log_dirs;
    unsigned log_dirs_n;
    const char *metadata_log_dir;
    const char *rack; /* NULL when none */
    struct jaas_file *jaas_file; /* NULL if none is in use (config_jaas.h) */
    bool borrows_jaas_file;
    bool needs_jaas_file; /* the SASL properties are incomplete without it */
};

/* A line for the log about a property that is accepted but not obeyed. */
typedef void (*config_warning_fn)(const char *text);

/* `p` is moved on success. ERR_INVALID names property, value and rule. */
err_t config_new(struct properties *p, config_warning_fn warn, struct config **ret,
                 struct why *reterr);
/* The same for changed properties of a running node. Borrows the JAAS file of `running`. */
err_t config_new_changed(const struct config *running, struct properties *p, struct config **ret,
                         struct why *reterr);
/* The same as config_new for the contents of server.properties: first resolves the placeholders in `p`
 * (config_providers.h), and reads the JAAS file that the environment names. `p` must hold nothing that a
 * client has sent. */
err_t config_load(struct properties *p, config_warning_fn warn, struct config **ret, struct why *reterr);
/* The same, but secrets and security settings need not be complete: storage is often formatted in a separate
 * step, such as an init container. No node may run with the result. */
err_t config_load_for_format(struct properties *p, struct config **ret, struct why *reterr);
/* NULL is fine. Always returns NULL. */
struct config *config_free(struct config *c);
DEFINE_OWNED(config)

/* Names the host where listeners on all addresses are advertised without one. Once, before others
 * read `c`. */
void config_advertise(struct config *c, const char *host);

/* The file's value, read; NULL when it has none. broker.id is the old name of node.id: who has one
 * has both. */
const char *config_get(const struct config *c, const char *name);
/* The same as somebody wrote it. */
const char *config_stated(const struct config *c, const char *name);
/* The file's value or the default; NULL when neither. The name is one of Kafka's. */
const char *config_text(const struct config *c, const char *name);
int64_t config_int(const struct config *c, const char *name);
bool config_bool(const struct config *c, const char *name);
/* Whether klamm-agent runs this node. */
bool config_is_managed(const struct config *c);
/* A period in seconds that may be made milliseconds and added to a time: what nobody lives to see is
 * cut to 146 million years. */
static inline int64_t config_age(int64_t v)
{
    return v < INT64_MAX / 2000 ? v : INT64_MAX / 2000;
}

/* config_listeners.c: listeners, roles and quorum out of the properties. */
err_t config_read_listeners(struct config *c, struct why *reterr);
err_t config_read_quorum(struct config *c, struct why *reterr);
err_t config_check_roles(const struct config *c, struct why *reterr);
/* How other nodes are dialled. */
err_t config_read_outgoing(struct config *c, struct why *reterr);
const struct config_listener *config_listener(const struct config *c, const char *name);
/* "host:port", "[::1]:9092"; an empty host is "". False when malformed. */
bool config_parse_address(struct str text, char **ret_host, uint16_t *ret_port);

#endif

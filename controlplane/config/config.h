/* config - klammd.yaml, read and checked; settings.h lists every key.
 *
 * An unknown key is refused: a misspelt one must not be taken for a default. */
#ifndef KLAMM_CONTROLPLANE_CONFIG_CONFIG_H
#define KLAMM_CONTROLPLANE_CONFIG_CONFIG_H

#include <jansson.h>
#include <netinet/in.h>

#include "common/err.h"
#include "common/mem.h"
#include "common/slice.h"
#include "controlplane/config/address_ranges.h"
#include "controlplane/config/etcd.h"
#include "controlplane/config/objects.h"
#include "controlplane/config/serverless.h"
#include "controlplane/config/webhooks.h"

enum {
    CONFIG_SUBNETS_MAX = 64,
    CONFIG_KEYS_MAX = 64,
    CONFIG_NAMES_MAX = 64,
    CONFIG_NETWORKS_MAX = 64,
    CONFIG_URLS_MAX = 16,
    CONFIG_DOMAIN_BYTES_MAX = 150,
    CONFIG_PORTS_MIN = 100, /* for a cluster of three brokers */
    CONFIG_OVERCOMMIT_MAX = 1000,
    CONFIG_CERTIFICATE_S_MIN = 10, /* for tests */
    CONFIG_CERTIFICATE_S_MAX = 825 * 86400,
    CONFIG_LOST_S_MIN = 10,
    CONFIG_LOST_S_MAX = 30 * 86400,
};

struct address {
    char host[64];
    uint16_t port; /* 0: this listener is off */
};

struct subnet {
    char *id, *zone;
    uint32_t network, mask; /* host order */
    char *cidr;
};

/* Another VPC, whose clients may be let in by a VPC connection. */
struct network {
    char *id, *cidr;
};

/* Where brokers and controllers listen: brokers.network of klammd.yaml. */
enum config_network {
    CONFIG_LOOPBACK,  /* addresses of 127.0.0.0/8: one machine */
    CONFIG_ADDRESSES, /* an address of their subnet for each, which agents put on their node */
    CONFIG_HOST,      /* their node's address, and a block of its ports for each (network/seats.h) */
};

/* brokers.expose: how clients reach the brokers of a node that has a loopback address, in host mode. */
enum config_exposure {
    CONFIG_EXPOSE_OFF,
    CONFIG_EXPOSE_ADVERTISED, /* client listeners accept connections on all addresses */
    CONFIG_EXPOSE_DIRECT,     /* and neighbors (common/neighbor.h) get this machine's address */
};

/* Below which clients find the names of brokers; NULL: they use addresses. */
struct listener_domains {
    const char *own;   /* brokers.domain of klammd.yaml */
    const char *outer; /* client_domain: for clients from outside */
    enum config_exposure exposure;
};

enum config_encryption { CONFIG_ENCRYPTION_OFF, CONFIG_ENCRYPTION_ON, CONFIG_ENCRYPTION_REQUIRED };

struct access_key {
    char *id, *secret;
};

struct config {
    char *data_dir, *region, *account_id;
    char *audit_log; /* a file for who has called what; NULL: none */
    bool produce_records; /* KlammProduceRecord is turned on (controlplane/admin/records_produce.c) */
    bool read_records; /* the keys below may look at records (controlplane/admin/records.c) */
    bool strict_permissions; /* require the STRICT rows of controlplane/rest/services */
    bool enforce_security_groups;
    const char *default_client_broker; /* static text; NULL: MSK's default, TLS */
    enum config_encryption encryption_at_rest;
    struct address rest, rest_http, rest_insecure, agents;
    char *vpc_id, *vpc_cidr, *security_group;
    struct subnet subnets[CONFIG_SUBNETS_MAX];
    unsigned subnets_n;
    struct network networks[CONFIG_NETWORKS_MAX]; /* an id may stand with several */
    unsigned networks_n;
    enum config_network network;
    enum config_exposure exposure;
    struct address_ranges address_ranges;
    int ports_first, ports_last; /* for CONFIG_HOST */
    char *domain;        /* below which clients find brokers' names; NULL: by address */
    char *names_dir;     /* where these names are written (fleet/network/records.h) */
    char *client_domain; /* the same for clients of other networks */
    struct access_key keys[CONFIG_KEYS_MAX];
    unsigned keys_n;
    char
        *names[CONFIG_NAMES_MAX]; /* more names and addresses of this klammd, for its certificate */
    unsigned names_n;
    char *urls[CONFIG_URLS_MAX]; /* where agents may find klammd, beside what they were started with */
    unsigned urls_n;
    json_t *accept_unavailable; /* a list of texts, or NULL */
    struct webhooks webhooks;
    struct serverless_policy serverless;
    struct objects_config objects;
    struct etcd_config etcd;
    char *shared_settings; /* as JSON: those that must be equal among replicated klammds */
    int64_t certificate_lifetime_s; /* of an agent's certificate */
    int64_t lost_after_s; /* an agent that is away so long does not come back by itself; 0: never */
    int64_t metrics_bytes_max; /* the size limit of metrics.db */
    int64_t logs_bytes_max;    /* and of logs.db */
    /* So many times what a node has may be placed on it. */
    int64_t cpu_overcommit, memory_overcommit, storage_overcommit;
};

/* A path that stands in `file`: relative ones are taken from the file's directory. The caller frees. */
char *config_path_from(const char *file, const char *path);
/* ERR_INVALID names key, value and rule. */
err_t config_load(const char *path, struct config **ret, struct why *reterr);
/* NULL is fine. */
struct config *config_free(struct config *c);
DEFINE_OWNED(config)

const struct subnet *config_subnet(const struct config *c, const char *id);
/* Whether `id` is the VPC or one of `networks`. */
bool config_has_network(const struct config *c, const char *id);
/* The secret of an access key, or NULL. */
const char *config_secret(const struct config *c, struct str access_key);

#endif

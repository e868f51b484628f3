/* listeners - where the processes of a cluster listen, and who is let in there, as Kafka's
 * properties.
 *
 *   broker      9092  CLIENT              PLAINTEXT  names and ports as MSK's
 *               9094  CLIENT_SECURE       SSL        with clients' certificates, if asked for
 *               9096  CLIENT_SASL_SCRAM   SASL_SSL
 *               9098  CLIENT_IAM          SASL_SSL
 *               9093  REPLICATION         PLAINTEXT  other brokers and the agents: one of the two
 *               9095  REPLICATION_SECURE  SSL        with the cluster's certificates (identities.h)
 *               14001 and up, three a broker: as 9094, 9096 and 9098, for clients of other VPCs
 *                     VPC_TLS, VPC_SASL_SCRAM, VPC_IAM
 *               9194, 9196, 9198: the same with public access, PUBLIC_TLS and so on
 *   controller  9093  CONTROLLER          PLAINTEXT or SSL, as above
 *
 * Clients call a broker by its name where klammd.yaml has a domain for them, and it stays when the broker
 * moves to another node; nodes call each other by address.
 *
 * Clusters that were made before there was encryption have no listener for brokers alone: theirs is
 * PLAINTEXT at 9092, which clients use too. */
#ifndef KLAMM_CONTROLPLANE_FLEET_NETWORK_LISTENERS_H
#define KLAMM_CONTROLPLANE_FLEET_NETWORK_LISTENERS_H

#include "common/buf.h"
#include "controlplane/config/config.h"
#include "controlplane/fleet/network/seats.h"
#include "controlplane/store/store.h"

enum {
    LISTENERS_PLAINTEXT_PORT = 9092,
    LISTENERS_TLS_PORT = 9094,
    LISTENERS_SCRAM_PORT = 9096,
    LISTENERS_IAM_PORT = 9098,
    LISTENERS_CONTROLLER_PORT = 9093,
    LISTENERS_NODES_PORT = 9095,
    LISTENERS_PUBLIC_PORT = 9194,
    LISTENERS_VPC_PORT = 14001,
};

/* Returns the value of brokers.expose if it applies to the seat, and otherwise CONFIG_EXPOSE_OFF. */
enum config_exposure listeners_get_exposure(enum config_exposure exposure, const struct seat *seat);

/* Where klamm's own tools and other nodes reach the process, at its address of the subnet. */
uint16_t listeners_port(const struct process *p);

/* Adds the properties of a process of a cluster with `spec`. */
void listeners_put(const struct cluster_spec *spec, const struct process *p, const struct seat *seat,
                   const struct listener_domains *domains, json_t *properties);

/* What clients call a broker: b-1.NAME.UUID.DOMAIN, or without a domain its address. */
void listeners_host(const struct process *p, const struct seat *seat, const char *domain, struct buf *ret);

/* What clients from outside may have: a listener of each broker, if `spec` has it on. First those
 * of other VPCs, who need a VPC connection; then those of public access, for everybody. */
enum listeners_outer {
    LISTENERS_VPC_TLS,
    LISTENERS_VPC_SCRAM,
    LISTENERS_VPC_IAM,
    LISTENERS_VPC_WAYS,
    LISTENERS_PUBLIC_TLS = LISTENERS_VPC_WAYS,
    LISTENERS_PUBLIC_SCRAM,
    LISTENERS_PUBLIC_IAM,
    LISTENERS_OUTER_WAYS
};

const char *listeners_outer_name(enum listeners_outer way);
bool listeners_outer_has(const struct cluster_spec *spec, enum listeners_outer way);
/* Returns the MSK port of that listener of a broker. */
int listeners_outer_port(const struct process *p, enum listeners_outer way);
/* What clients from outside call a broker: its address, or its name below `domain`. */
void listeners_outer_host(const struct process *p, const struct seat *seat, enum listeners_outer way,
                          const char *domain, struct buf *ret);
/* host:port of all brokers that are to run: new text in `ret`. */
void listeners_outer_bootstrap(struct store *s, const struct cluster *c, enum listeners_outer way,
                               const char *domain, struct buf *ret);

/* The names of listeners for clients that the cluster does not have, one a line: what a broker
 * still has of them is closed. */
void listeners_put_shut(const struct cluster_spec *spec, struct buf *ret);

/* Whether a broker has to be started anew for `next`: it opens a way that clients do not have yet,
 * or asks for other certificates. What is only closed is closed while it runs. */
bool listeners_open_more(const struct cluster_spec *spec, const json_t *next);

/* host:port of all brokers that are to run, at a port for clients: new text in `ret`. The client's
 * `source_ip` may be NULL, and matters only with CONFIG_EXPOSE_DIRECT. */
void listeners_bootstrap(struct store *s, const struct cluster *c, uint16_t port, const struct config *config,
                         const char *source_ip, struct buf *ret);

#endif

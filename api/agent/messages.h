/* messages - what agents and klammd say to each other: JSON over HTTPS, always dialled by the agent.
 *
 *   POST /agent/v1/authority  {} -> {certificate, time_ms}          whoever asks: the authority (PEM), which
 *                          join_token.h has the fingerprint of, and klammd's clock
 *   POST /agent/v1/join    {token, csr, name, zone, cpus, memory_bytes, disk_bytes, known_zone}
 *                          -> {name, certificate, ca}              server-side TLS, a one-time token;
 *                          the same name and key may ask again with it for a while: the answer
 *                          may have been lost; with `known_zone` (true) a zone that klammd.yaml has not
 *                          is refused
 *   POST /agent/v1/renew   {csr} -> {certificate}                  mTLS; of the same key, or of another;
 *                          the old certificate stays good until it expires
 *   POST /agent/v1/report  {processes: [seen], node: {cpus, memory_bytes, disk_bytes, limits, volumes,
 *                          address, advertised, ports},
 *                          rebalances, instance, installation, report} -> {}
 *                          mTLS, at once; `node` may be left out, and in it its texts; `report` numbers
 *                          the reports of a run, and an older one than has come changes nothing;
 *                          409 before the run's first poll; `cluster` and `address` of a process that
 *                          klammd does not know tell people and placement of it
 *   POST /agent/v1/generation  {} -> {}                            mTLS: which klammd is there (generation.h)
 *   POST /agent/v1/poll    {revision, instance, installation, zone}
 *                          -> {revision, processes: [wanted], rebalances, urls}
 *                          mTLS, answered when what is wanted on the node has another revision than
 *                          the agent holds, or after AGENT_POLL_MS with the same; 409 while a poll of
 *                          another instance (a random text per start of an agent) is under way, and for
 *                          another installation (a random text per data directory) than the node's first
 *
 * While nothing changes, heartbeats replace polls and reports: see heartbeat.h.
 * Polls and their responses also carry `revocations`: see controlplane/fleet/revocations/revocations.h.
 * Reports and the answers to polls also carry the state of replicas: see replicas.h.
 * A report carries `networks`, the node's IPv4 addresses as ["10.1.1.5/24"]; older agents leave it out.
 * Reports also carry each broker's view of its cluster: see cluster_view.h. klammd answers a poll early when
 * it needs a new report: see controlplane/health/monitor.h.
 * Encryption at rest, including the delivery of keys, is described in encryption.h.
 * The object store is described in objects.h, and the request to stop a node in stop_request.h.
 *
 * A poll carries `trusts`, the SHA-256 of the agent's ca.crt; older agents leave it out. From the first
 * rotation of klammd's CA on, the answer carries `trust`: {bundle, renew}. The agent stores `bundle` as its
 * ca.crt, and with `renew` requests a new certificate immediately.
 *
 * A node that was removed for good gets AGENT_STATUS_REMOVED with {message} for whatever it says: its
 * processes are placed elsewhere, so its agent stops them, keeps their volumes and ends.
 *
 * `wanted` is everything for the node, not a change: what is missing from it and known to the agent
 * stays as it is. A volume goes by a tombstone alone: wanted "gone" with a revision that is newer than
 * the one that asked for the process; the agent answers with seen "gone" and forgets the process when
 * it is no longer in the list. A wanted process with an older revision than the agent holds does nothing.
 *
 * Files that are handed to a process (certificates, who may log in) have a revision of their own: a newer one
 * is taken at once, without a restart, and whatever becomes of the process meanwhile.
 *
 * Seen `filesRevision` is the revision on disk, and `appliedRevision` the one that the process enforces.
 *
 * IAM identities (api/iam/entries.h) are sent once per node, as changes:
 *
 *   poll     identities: {digest, cursor}, legacy: [id]
 *   answer   identities: {reset, changes, cursor, digest}
 *
 * `cursor` is opaque to the agent. If klammd cannot continue from it and the digests differ, it sets `reset`
 * and starts from the beginning. klammd also continues without `reset` when it recognizes the agent's digest
 * as that of the store at startup. An answer without `digest` is one page of several and has no processes;
 * the agent polls again at once. The answer has no `identities` if no process of the node uses them. The
 * processes in `legacy`, and all those of an agent that sends no `identities`, get a self-contained iam.json.
 *
 * When a node's `address` changes, the wanted `host` and `properties` of its processes change without a new
 * revision. A seen process has `servesAt` while it still serves at another address that the node has, and
 * klammd then leaves it there until its turn (controlplane/fleet/network/relocations.h).
 *
 * Wanted "stopped": it is stopped in order, keeps its volume and is not launched until a newer revision
 * wants it to run; the agent answers with seen "stopped". An agent that does not know the word goes on
 * running it, and says so.
 *
 * What was launched for an older `restart` than is wanted is stopped and launched anew: a broker only
 * while all other replicas of its partitions are in sync. Seen "running" is a broker that is itself in
 * sync, and a process that was launched for the restart wanted.
 *
 * A klammd that was restored from an old backup may want an older restart than what runs was
 * launched for. That goes on; with other properties than wanted it is seen "ahead", and klammd
 * wants it restarted when its turn comes. */
#ifndef KLAMM_API_AGENT_MESSAGES_H
#define KLAMM_API_AGENT_MESSAGES_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "api/agent/encryption.h"
#include "api/agent/figures.h"
#include "api/agent/throughput.h"
#include "common/err.h"

enum {
    AGENT_POLL_MS = 25000,
    AGENT_PROCESSES_MAX = 1000,
    AGENT_NETWORKS_MAX = 2 * AGENT_PROCESSES_MAX,
    AGENT_INSTANCE_MAX = 32,
    AGENT_CPUS_MAX = 1000000,
    AGENT_REPLICAS_MAX = 10000000,
    AGENT_PROCESS_PORTS = 16, /* in host mode */
    AGENT_STATUS_REMOVED = 410, /* HTTP's "Gone" */
    JMX_EXPORTER_PORT = 11001,  /* as on MSK */
    NODE_EXPORTER_PORT = 11002,
};
/* Of memory and storage: what JSON readers keep exactly. */
#define AGENT_BYTES_MAX ((int64_t)1 << 53)

/* In the value of a property: the directory of the files that are handed to the process. */
#define WANTED_FILES_HERE "${files}"
/* With these two files `port` speaks TLS and wants to see who dials: the process' key, certificate and who
 * signed it; whom the cluster's nodes trust. */
#define WANTED_OWN_PEM "node.pem"
#define WANTED_CLUSTER_PEM "cluster.pem"
/* What a broker shows to clients. */
#define WANTED_SERVER_PEM "server.pem"
/* Who signs the certificates of its clients. */
#define WANTED_CLIENTS_PEM "clients.pem"
/* Who logs in by SCRAM (broker/security/scram_file.h); listeners that are closed, one a line. */
#define WANTED_SCRAM "scram.json"
#define WANTED_IAM "iam.json" /* api/iam/book.h */
/* The journal of identities that iam.json may name, and its path in the agent's data directory. */
#define WANTED_IAM_JOURNAL "iam.journal"
#define AGENT_IAM_JOURNAL "iam/journal"
#define WANTED_SHUT "shut"
#define WANTED_NETWORKS "networks" /* broker/runtime/networks.h */
#define WANTED_ROUTES "routes"     /* api/kafka/routes.h */

/* Open monitoring: metrics for Prometheus, at ports of the address where the process listens. */
struct wanted_monitoring {
    int jmx_port, node_port; /* 0: MSK's */
    bool jmx, node;     /* which exporters there shall be */
    const char *level;  /* "DEFAULT", "PER_BROKER", "PER_TOPIC_PER_BROKER" or
                         * "PER_TOPIC_PER_PARTITION", not owned; NULL: the first */
};

struct wanted_process {
    char *id;           /* "<cluster uuid>/broker-1": unique, and the directory on the node */
    char *cluster_id;   /* Kafka's cluster.id */
    char *cluster_name;
    char *kind;         /* "broker" or "controller" */
    char *zone;         /* broker.rack */
    char *address;      /* by which other nodes dial it */
    char *host;         /* where it listens, when that is its node's address; NULL: at `address` */
    char *voters;       /* controller.quorum.voters */
    char *release;      /* of Apache Kafka: with its features a new cluster begins; NULL: the newest */
    int32_t node_id;
    uint16_t port;
    int64_t revision;
    int64_t restart;    /* what was launched for an older one is launched anew; 0: as it is */
    int64_t volume_bytes; /* how much its logs may take; 0: what the disk has. It never shrinks */
    int64_t cpus, memory_bytes; /* limits of the process; 0: none */
    int64_t throughput_mib; /* limit of its volume's I/O (throughput.h); 0: none */
    bool gone;          /* a tombstone */
    bool stopped;       /* it shall not run now */
    struct wanted_monitoring monitoring;
    struct wanted_encryption encryption;
    json_t *properties; /* more of server.properties, text to text; may be NULL */
    json_t *objects;    /* `objectStore` of objects.h; may be NULL */
    json_t *files;      /* handed to it, text by name; may be NULL */
    int64_t files_revision; /* newer ones are taken whatever `revision` is; 0: there are none */
    bool shares_identities; /* its iam.json names the node's journal */
};

struct seen_process {
    char *id;
    char *state;        /* "starting" "running" "stopped" "failed" "gone" */
    char *reason;       /* why it does not run, or what it waits for; NULL: nothing to say */
    int64_t revision;   /* of the wanted process that this answers */
    int64_t files_revision; /* of the files that it has; 0: none, or an older agent */
    int64_t applied_revision; /* of the files that it enforces; 0: none, or unknown */
    bool confirms;      /* it reports `applied_revision`: neither it nor its agent is of an older release */
    int64_t used_bytes, total_bytes; /* of its volume; total 0: not known */
    int64_t replicas;   /* of partitions that it holds, when total is known; 0: none, or an older agent */
    bool ahead;         /* it runs with other properties than wanted, of a newer restart */
    bool going;         /* a tombstone is being obeyed */
    struct figures figures; /* at_ms 0: none */
    struct throughput throughput;
    struct seen_encryption encryption;
};

enum { AGENT_FACT_MAX = 200 };

/* What a node has for processes: measured by its agent, or declared to it. */
struct node_facts {
    int64_t cpus, memory_bytes, disk_bytes;
    char limits[AGENT_FACT_MAX];  /* by what processes are limited, or why not; "": not said */
    char volumes[AGENT_FACT_MAX]; /* the driver of new volumes */
    char address[AGENT_FACT_MAX]; /* by which other nodes reach it; "": an older agent */
    char advertised[AGENT_FACT_MAX]; /* what clients call it; "": by that address */
    int ports_first, ports_last;     /* for its processes in host mode; 0: those of klammd.yaml */
    struct node_encryption encryption;
    struct throughput throughput;
};

/* Sets the ports from "FIRST-LAST". ERR_INVALID: that is not a range with room for a process. */
err_t facts_parse_ports(const char *text, struct node_facts *ret, struct why *reterr);
/* Its members in `o`. */
void facts_encode(const struct node_facts *f, json_t *o);
/* ERR_INVALID names the member. */
err_t facts_decode(const json_t *o, struct node_facts *ret, struct why *reterr);

/* A new JSON object of the caller. */
json_t *wanted_encode(const struct wanted_process *w);
json_t *seen_encode(const struct seen_process *s);
/* ERR_INVALID names the member; ids, kinds, addresses and states are checked, so that no path and no
 * property can be smuggled in. `ret` is owned by the caller: wanted_done, seen_done. */
err_t wanted_decode(const json_t *o, struct wanted_process *ret, struct why *reterr);
err_t seen_decode(const json_t *o, struct seen_process *ret, struct why *reterr);
void wanted_done(struct wanted_process *w);
void seen_done(struct seen_process *s);

#endif

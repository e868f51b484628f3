/* broker - the data plane of one node: one reactor that owns every partition.
 *
 *   metadata log --observer--> image --publish--> replicas (logs, roles)
 *   clients --listeners--> handlers --> replicas, image, or the controller (forward)
 *
 * Everything here runs on the reactor's thread. Beside it run the controller's thread
 * (when this node is one), the background threads (fsync, deletion) and, under load, network and I/O
 * threads (threads.h), which never touch this structure. */
#ifndef KLAMM_BROKER_SERVER_BROKER_H
#define KLAMM_BROKER_SERVER_BROKER_H

#include "broker/log/flusher.h"
#include "broker/log/dir/log_dir.h"
#include "broker/metadata/image.h"
#include "broker/raft/observer.h"
#include "broker/replica/fetch_session.h"
#include "broker/config/client_quota.h"
#include "broker/net/listener.h"
#include "broker/replica/refusals.h"
#include "broker/replica/replicas.h"
#include "broker/replica/throttle.h"
#include "api/kafka/api_keys.h"
#include "broker/config/config.h"
#include "api/kafka/errors.h"
#include "api/kafka/msg/allocate_producer_ids.h"
#include "broker/server/releasing.h"
#include "broker/server/threads.h"
#include "broker/server/lifecycle.h"
#include "broker/net/listener.h"
#include "common/age.h"

struct backup;
struct housekeeping;
struct role_listener;
struct writeback;
struct leading;
struct directories;
struct fetchers;
struct opening;
struct controller_link;
struct coordinator;
struct transactions;
struct share_coordinator;
struct share_sessions;
struct cleaning;
struct cleaned;
struct lag;
struct monitoring;
struct moving;
struct producers_reader;
struct recovery;
struct request_counters;
struct node_tls;
struct authorizer;
struct sasl_listener;
struct scram_users;
struct scrubbing;
struct silent_brokers;
struct replica_events;
struct replica_status;
struct tiering;

struct broker_dir {
    struct log_dir *dir;
    struct meta meta;
    unsigned replicas; /* opened here by this process */
    err_t refused;     /* its last checkpoint was, said once; of the thread that writes them */
    bool suspect;      /* atomic: a checkpoint could not be written (directories_check) */
    bool failing;      /* a log in it is broken: offline at the end of the turn */
    bool cordoned;     /* new replicas go elsewhere while there is another (node_config.h) */
    bool offline;      /* failed: nothing is opened there (directories.h) */
    struct flusher *flusher; /* of its logs (flushing.h) */
    struct flusher_task spoil; /* when it goes offline */
};

/* Producer ids come from the controller in blocks. */
struct producer_ids {
    int64_t next, end;   /* of the block in use, */
    int64_t block_n;     /* which had so many */
    int64_t spare;       /* the next block, */
    int64_t spare_n;     /* 0: none */
    struct list waiting; /* producer_id_wait.node: for a block */
    bool asked;
    struct kf_allocate_producer_ids_request message; /* of the call under way */
};

struct broker {
    struct age age; /* the time for whatever is removed by its age; of the loop's thread */
    struct loop *loop;
    const struct config *config;
    const char *cluster_id;
    struct kf_security *to_brokers, *to_controllers; /* how other nodes are spoken to */
    struct principal_rules **principal_rules;        /* of certificates, for each of config's listeners */
    struct networks *networks;                       /* NULL: all are let in everywhere */
    struct shut_listeners *shut;                     /* NULL: no file says what is closed */
    struct node_tls *tls;                            /* exchanges certificates (node_tls.h) */
    struct broker_dir *dirs;
    unsigned dirs_n;
    struct listener **listeners;
    const char **listener_names;
    struct sasl_listener **sasl; /* of each listener; NULL: it asks nobody */
    struct scram_users *scram_users; /* who logs in by SCRAM; NULL: no listener asks */
    unsigned listeners_n;
    struct image *image;
    struct authorizer *authorizer; /* NULL: everybody may do everything */
    struct observer *observer;
    struct controller_link *link;
    struct housekeeping *house;
    struct releasing releasing;
    struct broker_threads threads;
    struct batch_checks *batch_checks;
    struct preload *preload;    /* what consumers read that is not in memory */
    struct file_cache *file_cache; /* bounds the descriptors of all logs (flushing.h) */
    struct flusher *search_threads; /* search costly batches for ListOffsets; has no logs */
    struct writeback *writeback; /* how far the disks are behind; NULL: nobody asks */
    struct producers_reader *producers_reader;
    struct leading *leading;
    const struct role_listener *roles; /* told of what is led here (roles.h); borrowed */
    unsigned roles_n;
    struct directories *directories;
    struct fetchers *fetchers;
    struct silent_brokers *silent_brokers;
    struct opening *opening;    /* while the logs are being opened, at the start */
    struct coordinator *coordinator; /* of groups */
    struct transactions *transactions; /* their coordinator */
    struct share_coordinator *share_coordinator; /* of share groups' state */
    struct share_sessions *share_sessions;
    struct cleaning *cleaning;
    struct cleaned *cleaned;    /* how far the logs are */
    struct scrubbing *scrubbing;
    struct replica_status *replica_status;
    struct replica_events *replica_events; /* part of replica_status */
    struct moving *moving;      /* replicas between directories */
    struct tiering *tiering;    /* NULL without an object store */
    struct backup *backup;      /* NULL unless this is an Express broker */
    struct recovery *recovery;  /* NULL without an object store */
    struct loop_timer *recovery_timer; /* its own: set when a partition is held (holding.h) */
    bool has_empty_volume;      /* a log directory was lost before this start, and that was reported */
    struct replicas replicas;
    struct fetch_sessions sessions;
    struct refusals refusals;
    struct throttle throttle_out, throttle_in; /* of replication: as leader, as follower */
    int32_t fetch_bytes_max;    /* fetch.max.bytes */
    bool rack_aware;            /* replica.selector.class: consumers are sent to their rack */
    bool verifies_txns;         /* transaction.partition.verification.enable */
    struct producer_ids producer_ids;
    struct lifecycle life;
    struct loop_timer life_timer;
    struct loop_timer slow_start_timer;
    bool serve_due;             /* unfenced; the listeners wait for the record of it */
    struct arena life_arena;    /* the registration or heartbeat under way */
    struct uuid incarnation;    /* of this process */
    int64_t metadata_offset;    /* applied and published up to here */
    uint64_t metadata_edition;  /* counts the changes of the image */
    int16_t topic_refused;      /* the controller's last refusal of an internal topic, said once */
    struct map wished_topics;   /* made by the controller just now (forward.c) */
    struct map warned_configs;  /* properties that are set and not obeyed (node_config.c) */
    struct conn_limits *conn_limits;
    struct map telemetry;       /* clients that speak of their metrics (api_telemetry.c) */
    struct traffic traffic;     /* of all topics, those that are gone too */
    struct loop_timer traffic_tick; /* armed while somebody watches (monitor_page.h) */
    struct request_counters *counters;
    struct monitoring *monitoring;
    struct lag *lag;            /* NULL without `monitoring` */
    struct client_quotas quotas;
    struct request_meter request_meter;
    struct controller_link *forwarding; /* for clients' requests, which must not delay heartbeats on `link` */
    bool kept_changed;          /* quotas, credentials, ... since the last publish */
    struct map changed_topics;  /* names that the image changed since the last publish */
    bool config_changed;        /* properties of brokers since the last publish */
    bool brokers_changed;       /* the image's brokers since the last publish */
    bool published;             /* the first image: logs are open, roles are set */
    int exit_code;
};

struct feature_support {
    const char *name;
    int16_t min, max;
};
/* What this release can do, as BrokerRegistration and ApiVersions say it. */
extern const struct feature_support broker_features[];
extern const unsigned broker_features_n;

/* The address of `broker` on the listener the request came in by; NULL when it has none. */
const struct endpoint *broker_endpoint(const struct broker_registration *reg, const char *listener);
/* Returns the host of `e` for the response to `r`. With klamm.advertise.direct, the advertised host is for
 * clients of a container's published ports, and other containers get this container's address. */
const char *broker_choose_host(const struct broker *b, const struct request *r, const struct endpoint *e);

/* The properties of a topic's logs as they are now. */
struct log_config broker_topic_config(const struct broker *b, struct str topic);

/* The bound port of a listener (the kernel's choice when 0 was configured). */
uint16_t broker_port(const struct broker *b, const char *listener);

/* The error of a partition that is not served here, by what the image knows. */
int16_t partition_error(const struct broker *b, const struct partition *p);
int16_t missing_partition_error(const struct broker *b, struct str topic, const struct uuid *id,
                                int32_t index);

#endif

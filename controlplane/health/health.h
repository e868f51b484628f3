/* health - the health of one cluster: a severity, its causes, and the counts behind them.
 *
 * health_assess is a core: it performs no I/O and depends only on its input. It uses what an agent reported
 * only while the report is current (liveness.h). For anything else it relies on the views of the other
 * brokers (api/agent/cluster_view.h), or says that the state is unknown. checks.h assembles the input. */
#ifndef KLAMM_CONTROLPLANE_HEALTH_HEALTH_H
#define KLAMM_CONTROLPLANE_HEALTH_HEALTH_H

#include "api/agent/cluster_view.h"
#include "api/agent/replicas.h"
#include "common/buf.h"
#include "controlplane/fleet/liveness.h"

enum health_severity { HEALTH_OK, HEALTH_BUSY, HEALTH_WARNING, HEALTH_CRITICAL, HEALTH_SEVERITIES };

/* Cause codes that other modules refer to. docs/reference/health.md lists all of them. */
#define CAUSE_CLUSTER_WAITING "ClusterWaiting"
#define CAUSE_NODE_UNREACHABLE "NodeUnreachable"
#define CAUSE_STATE_UNKNOWN "StateUnknown"
#define CAUSE_PARTITIONS_OFFLINE "PartitionsOffline"
#define CAUSE_UNDER_MIN_ISR "PartitionsUnderMinIsr"
#define CAUSE_QUORUM_LOST "QuorumLost"
#define CAUSE_BROKER_FENCED "BrokerFenced"
#define CAUSE_WRITES_PAUSED "WritesPaused"
#define CAUSE_UPLOADS_FAILING "UploadsFailing"
#define CAUSE_UPLOADS_BEHIND "UploadsBehind"
#define CAUSE_RESTORE_POINT_OLD "RestorePointOld"
#define CAUSE_RESTORE_POINT_UNKNOWN "RestorePointUnknown"

/* A view is already several seconds old when it is reported. */
enum { HEALTH_VIEW_AGE_MS_MAX = 15000 };

enum member_state {
    MEMBER_UNKNOWN,
    MEMBER_RUNNING, /* according to its agent; a broker is also in sync */
    MEMBER_SERVING, /* no current report, but its peers are in contact with it */
    MEMBER_DOWN,    /* not running, not yet in sync, or out of contact with its peers */
};

enum health_quorum { QUORUM_UNKNOWN, QUORUM_AVAILABLE, QUORUM_LOST };

/* A broker or controller. */
struct health_member {
    const struct process *process;
    enum liveness liveness; /* of its node */
    bool in_maintenance;
    enum member_state state; /* output */
};

enum uploads_state { UPLOADS_UNKNOWN, UPLOADS_OK, UPLOADS_BEHIND, UPLOADS_FAILING };

/* The state of tiered storage. */
struct health_uploads {
    bool is_tiered, is_express;
    enum uploads_state state;
    const char *reason; /* why uploads are failing, or NULL; borrowed from a process */
    bool is_complete;   /* every broker has current figures; otherwise the two sums can be too low */
    int64_t lag_bytes, remote_bytes;
    const struct process *soonest; /* whose volume the backlog will fill first; NULL: none, or unknown */
    int64_t seconds_to_full;
    int64_t restore_age_ms; /* of the newest restore point, when a broker last reported it; -1: unknown */
};

struct health {
    /* Input. */
    const struct cluster *cluster;
    struct health_member *members; /* owned */
    size_t members_n;
    int64_t mono_ms, wall_ms;
    const char *trouble; /* why klammd does not accept the reports that it awaits, or NULL */

    /* Output. */
    enum health_severity severity;
    json_t *causes; /* [{code, severity, message, node}], the most severe first; `node` is optional */
    int all[2], running[2], unknown[2]; /* by process kind; `unknown` includes MEMBER_SERVING */
    bool is_planned;                    /* an operation or maintenance is stopping processes */
    enum health_quorum quorum;
    const struct cluster_view *view; /* the newest that the quorum has confirmed; NULL: none */
    bool has_stale_view;             /* a reporting agent can no longer obtain its broker's view */
    const struct process *fullest, *soonest;
    double days; /* until the volume of `soonest` is full */
    bool is_filling_critically; /* a confirmed forecast says that a volume will be full very soon */
    int64_t under_replicated, problems[PROBLEM_KINDS];
    double bytes_in, bytes_out, messages_in; /* per second */
    struct health_uploads uploads;
};

/* The output members must be zero. */
void health_assess(struct health *h);
void health_done(struct health *h);

/* Adds a cause. `code` identifies it in events and metrics, together with `node`, which may be NULL. */
void health_add(struct health *h, enum health_severity severity, const char *code, const char *node,
                const char *format, ...) __attribute__((format(printf, 5, 6)));

const char *health_severity_name(enum health_severity severity);
/* The severity of an item of `causes`. */
enum health_severity health_cause_severity(const json_t *cause);
/* Whether the agent's last report says that the process serves. Unlike SEEN_RUNNING, this includes a broker
 * that waits for its turn in a restart. */
bool health_is_available(const struct process *p);
/* The percentage of a broker's volume that is in use. */
double health_volume_percent(const struct process *p);
/* The member's own view of the cluster, or NULL if it has no current one. */
const struct cluster_view *health_member_view(const struct health *h, const struct health_member *m);
/* The state of a running broker's tiered storage, or NULL if it has no current one. */
const struct upload_figures *health_member_uploads(const struct health *h, const struct health_member *m);
/* Appends "a-0, a-1 and 7 more". */
void health_print_partitions(const struct view_partitions *set, struct buf *to);

#endif

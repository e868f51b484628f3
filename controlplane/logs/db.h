/* db - the tables of logs.db. Used only on the worker thread.
 *
 * A sink is a set of streams that are read together: either the logs of a cluster, with one stream for each
 * process, a log group, or the queue of a destination in S3 (queue.h). Its key is the cluster's UUID, the
 * group's ID or the destination. A broker's line is stored in each. Event IDs increase in order of arrival
 * and are derived from the time, so they stay unique if the file is lost. */
#ifndef KLAMM_CONTROLPLANE_LOGS_DB_H
#define KLAMM_CONTROLPLANE_LOGS_DB_H

#include <jansson.h>

#include "api/agent/logs.h"
#include "controlplane/logs/sql.h"

extern const char log_db_schema[];

/* Lines from one process (api/agent/logs.h). */
struct log_batch {
    const char *cluster; /* its UUID, or the id of a task's owner */
    const char *process; /* "broker-1" */
    const char *node;
    const char *group, *group_stream; /* ID and stream name; NULL: not delivered to a group */
    const char *queue, *queue_stream; /* likewise for a destination in S3 */
    const char *from, *to;            /* NULL: only the position is requested */
    const json_t *lines;              /* strings */
    char position[AGENT_LOGS_POSITION_BYTES]; /* the result */
};

/* Stores the batches in one transaction, and sets their positions.
 *
 * An event's timestamp is the time at the start of its line, but not later than `now_ms`. In a log group it
 * is also not earlier than that of the group's newest event: clients such as `aws logs tail --follow` ask for
 * the events since the last timestamp that they saw, and would otherwise miss lines that arrive late. */
err_t log_db_append(struct log_sql *db, struct log_batch *batches, size_t n, int64_t now_ms);

/* Deletes some of the oldest events of the largest stream of the cluster that uses the most space.
 * Returns ERR_NOT_FOUND if there are no events. */
err_t log_db_evict(struct log_sql *db);

/* `oldest` maps the key of every sink that exists to its oldest timestamp that has not expired. Deletes some
 * of the expired events and of the other sinks. Queues are not listed, and keep their lines for 15 days.
 * Returns ERR_NOT_FOUND if nothing is left to delete. */
err_t log_db_expire(struct log_sql *db, const json_t *oldest, int64_t now_ms);

/* Adds the message bytes of each sink to the object `ret`, by key. */
err_t log_db_measure_sinks(struct log_sql *db, json_t *ret);

/* Returns the time at the start of a line in klamm's text or JSON format, or -1. */
int64_t log_line_time_ms(const char *line);

#endif

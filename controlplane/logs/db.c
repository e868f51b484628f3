#include "controlplane/logs/db.h"

#include <stdio.h>
#include <time.h>

#include "common/buf.h"
#include "common/mem.h"
#include "controlplane/logs/bucket.h"
#include "controlplane/store/row.h"

enum {
    IDS_PER_MS = 1000,
    ROW_OVERHEAD_BYTES = 80, /* of an event and its index entries */
    EVICTED_EVENTS = 200,
    EXPIRED_EVENTS = 2000,
    FUTURE_MS_MAX = 3600 * 1000, /* later timestamps were stored while klammd's clock was wrong */
    EMPTY_STREAM_MS = 15 * 86400 * 1000,
    QUEUED_MS_MAX = 15 * 86400 * 1000,
};

const char log_db_schema[] =
    "CREATE TABLE sink (id INTEGER PRIMARY KEY, key TEXT NOT NULL UNIQUE);"
    "CREATE TABLE stream (id INTEGER PRIMARY KEY, sink INTEGER, name TEXT, cluster TEXT, created INTEGER,"
    " ingested INTEGER, evicted INTEGER DEFAULT -1, events INTEGER DEFAULT 0, bytes INTEGER DEFAULT 0,"
    " UNIQUE (sink, name));"
    "CREATE TABLE position (sink INTEGER, process TEXT, node TEXT, position TEXT,"
    " PRIMARY KEY (sink, process)) WITHOUT ROWID;"
    "CREATE TABLE event (id INTEGER PRIMARY KEY, sink INTEGER, stream INTEGER, time INTEGER,"
    " ingested INTEGER, message TEXT);"
    "CREATE INDEX event_by_sink ON event (sink, time);"
    "CREATE INDEX event_by_stream ON event (stream, time);"
    "CREATE TRIGGER event_deleted AFTER DELETE ON event BEGIN UPDATE stream SET events = events - 1,"
    " bytes = bytes - length(CAST(old.message AS BLOB)) WHERE id = old.stream; END;";

int64_t log_line_time_ms(const char *line)
{
    static const char json_start[] = "{\"time\":\"", shape[] = "0000-00-00T00:00:00.000Z";
    int fields[7] = { 0 }, *field = fields;
    int64_t seconds;

    if (strncmp(line, json_start, sizeof(json_start) - 1) == 0)
        line += sizeof(json_start) - 1;
    for (size_t i = 0; shape[i]; i++) {
        if (shape[i] == '0' && line[i] >= '0' && line[i] <= '9')
            *field = *field * 10 + (line[i] - '0');
        else if (shape[i] == line[i])
            field++;
        else
            return -1;
    }
    seconds = timegm(&(struct tm){ .tm_year = fields[0] - 1900,
                                   .tm_mon = fields[1] - 1,
                                   .tm_mday = fields[2],
                                   .tm_hour = fields[3],
                                   .tm_min = fields[4],
                                   .tm_sec = fields[5] });
    return seconds < 0 ? -1 : seconds * 1000 + fields[6];
}

static int64_t find_or_add_sink(struct log_sql *db, const char *key)
{
    log_sql_run(db, "INSERT OR IGNORE INTO sink (key) VALUES (?)", "t", key);
    return log_sql_number(db, "SELECT id AS n FROM sink WHERE key = ?", "t", key);
}

static int64_t find_first_time(const json_t *lines, int64_t now_ms)
{
    for (size_t i = 0; i < json_array_size(lines); i++) {
        int64_t time_ms = log_line_time_ms(json_string_value(json_array_get(lines, i)));

        if (time_ms >= 0)
            return time_ms < now_ms ? time_ms : now_ms;
    }
    return now_ms;
}

/* Timestamps never decrease within a stream, so its lines keep their order. A line without a time, such as a
 * crash report, gets the timestamp of a neighbor. */
static void add_events(struct log_sql *db, const struct log_batch *b, const char *key, const char *name,
                       int64_t now_ms)
{
    bool is_group = key == b->group;
    int64_t sink = find_or_add_sink(db, key);
    int64_t id = log_sql_number(db, "SELECT max(id) AS n FROM event", "");
    int64_t stream =
        log_sql_number(db,
                       "INSERT INTO stream (sink, name, cluster, created, ingested)"
                       " VALUES (?1, ?2, ?3, ?4, ?4)"
                       " ON CONFLICT DO UPDATE SET ingested = ?4 RETURNING id AS n",
                       "itti", sink, name, b->cluster, now_ms);
    int64_t time_ms =
        log_sql_number(db,
                       is_group ? "SELECT max(time) AS n FROM event WHERE sink = ? AND time < ?"
                                : "SELECT max(time) AS n FROM event WHERE stream = ? AND time < ?",
                       "ii", is_group ? sink : stream, now_ms + FUTURE_MS_MAX);
    int64_t first_ms = find_first_time(b->lines, now_ms), bytes = 0;

    if (id < now_ms * IDS_PER_MS)
        id = now_ms * IDS_PER_MS;
    if (time_ms < first_ms)
        time_ms = first_ms;
    for (size_t i = 0; i < json_array_size(b->lines); i++) {
        const char *line = json_string_value(json_array_get(b->lines, i));
        int64_t written_ms = log_line_time_ms(line);

        if (written_ms > now_ms)
            written_ms = now_ms;
        if (written_ms > time_ms)
            time_ms = written_ms;
        log_sql_run(db, "INSERT INTO event VALUES (?, ?, ?, ?, ?, ?)", "iiiiit", ++id, sink, stream, time_ms,
                    now_ms, line);
        bytes += (int64_t)strlen(line);
    }
    log_sql_run(db, "UPDATE stream SET events = events + ?, bytes = bytes + ? WHERE id = ?", "iii",
                (int64_t)json_array_size(b->lines), bytes, stream);
}

static void append_batch(struct log_sql *db, struct log_batch *b, int64_t now_ms)
{
    /* A process that has moved to another node has a new log there. */
    sqlite3_stmt *row = log_sql_query(db,
                                      "SELECT position FROM position JOIN sink ON sink.id = position.sink"
                                      " WHERE key = ? AND process = ? AND node = ?",
                                      "ttt", b->cluster, b->process, b->node);
    const char *stored = log_sql_next(db, row) ? row_text(row, "position") : NULL;

    (void)snprintf(b->position, sizeof(b->position), "%s", stored ? stored : "");
    sqlite3_reset(row);
    if (!b->from || strcmp(b->from, b->position) != 0)
        return;
    if (json_array_size(b->lines))
        add_events(db, b, b->cluster, b->process, now_ms);
    if (json_array_size(b->lines) && b->group)
        add_events(db, b, b->group, b->group_stream, now_ms);
    if (json_array_size(b->lines) && b->queue)
        add_events(db, b, b->queue, b->queue_stream, now_ms);
    log_sql_run(db, "INSERT OR REPLACE INTO position VALUES (?, ?, ?, ?)", "ittt",
                find_or_add_sink(db, b->cluster), b->process, b->node, b->to);
    (void)snprintf(b->position, sizeof(b->position), "%s", b->to);
}

err_t log_db_append(struct log_sql *db, struct log_batch *batches, size_t n, int64_t now_ms)
{
    log_sql_begin(db);
    for (size_t i = 0; i < n; i++)
        append_batch(db, &batches[i], now_ms);
    return log_sql_end(db);
}

#define OLDEST_OF_STREAM " FROM event WHERE stream = ?1 ORDER BY time, id LIMIT ?2)"

err_t log_db_evict(struct log_sql *db)
{
    sqlite3_stmt *row;
    int64_t stream = 0, count = 0;
    err_t e;

    log_sql_begin(db);
    row = log_sql_query(db,
                        "SELECT id, events FROM stream WHERE events > 0 AND cluster = (SELECT cluster"
                        " FROM stream GROUP BY cluster ORDER BY sum(bytes + events * ?1) DESC LIMIT 1)"
                        " ORDER BY bytes + events * ?1 DESC LIMIT 1",
                        "i", (int64_t)ROW_OVERHEAD_BYTES);
    if (log_sql_next(db, row)) {
        stream = row_int(row, "id");
        count = row_int(row, "events") / 8 + 1;
    }
    sqlite3_reset(row);
    if (count > EVICTED_EVENTS)
        count = EVICTED_EVENTS;
    log_sql_run(db, "UPDATE stream SET evicted = (SELECT max(time) FROM (SELECT time" OLDEST_OF_STREAM
                    ") WHERE id = ?1", "ii", stream, count);
    count = log_sql_run(db, "DELETE FROM event WHERE id IN (SELECT id" OLDEST_OF_STREAM, "ii", stream, count);
    e = log_sql_end(db);
    return e || count ? e : ERR_NOT_FOUND;
}

static void remove_sink(struct log_sql *db, int64_t sink)
{
    log_sql_run(db, "DELETE FROM stream WHERE sink = ?", "i", sink);
    log_sql_run(db, "DELETE FROM position WHERE sink = ?", "i", sink);
    log_sql_run(db, "DELETE FROM sink WHERE id = ?", "i", sink);
}

/* Records the loss as an eviction, so that the next object reports the gap. Returns the number of lines. */
static int64_t expire_queue(struct log_sql *db, int64_t sink, int64_t now_ms, int64_t limit)
{
    if (!log_sql_number(db, "SELECT count(*) AS n FROM stream WHERE sink = ?", "i", sink))
        remove_sink(db, sink);
    log_sql_run(db,
                "UPDATE stream SET evicted = ?2 WHERE sink = ?1"
                " AND EXISTS (SELECT 1 FROM event WHERE event.stream = stream.id AND time < ?2)",
                "ii", sink, now_ms - QUEUED_MS_MAX);
    return log_sql_run(db,
                       "DELETE FROM event WHERE id IN"
                       " (SELECT id FROM event WHERE sink = ? AND time < ? ORDER BY time LIMIT ?)",
                       "iii", sink, now_ms - QUEUED_MS_MAX, limit);
}

err_t log_db_expire(struct log_sql *db, const json_t *oldest, int64_t now_ms)
{
    int64_t sink = 0, left = EXPIRED_EVENTS;
    err_t e;

    log_sql_begin(db);
    while (left > 0) {
        sqlite3_stmt *row = log_sql_query(db, "SELECT id, key FROM sink WHERE id > ? ORDER BY id", "i", sink);
        const json_t *limit;
        bool is_queue;

        if (!log_sql_next(db, row))
            break;
        sink = row_int(row, "id");
        limit = json_object_get(oldest, row_text(row, "key"));
        is_queue = strncmp(row_text(row, "key"), LOG_BUCKET_SCHEME, strlen(LOG_BUCKET_SCHEME)) == 0;
        sqlite3_reset(row);
        if (is_queue) {
            left -= expire_queue(db, sink, now_ms, left);
            continue;
        }
        left -= log_sql_run(
            db, "DELETE FROM event WHERE id IN (SELECT id FROM event WHERE sink = ? AND time < ? LIMIT ?)",
            "iii", sink, limit ? (int64_t)json_integer_value(limit) : INT64_MAX, left);
        if (!limit && left > 0)
            remove_sink(db, sink);
    }
    log_sql_run(db, "DELETE FROM stream WHERE events = 0 AND ingested < ?", "i", now_ms - EMPTY_STREAM_MS);
    e = log_sql_end(db);
    return e || left <= 0 ? e : ERR_NOT_FOUND;
}

err_t log_db_measure_sinks(struct log_sql *db, json_t *ret)
{
    sqlite3_stmt *rows;

    log_sql_begin(db);
    rows = log_sql_query(
        db, "SELECT key, sum(bytes) AS bytes FROM stream JOIN sink ON sink.id = stream.sink GROUP BY key",
        "");
    while (log_sql_next(db, rows))
        json_object_set_new(ret, row_text(rows, "key"), json_integer(row_int(rows, "bytes")));
    return log_sql_end(db);
}

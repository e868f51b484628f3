#include "controlplane/logs/queue.h"

#include <time.h>

#include "common/mem.h"
#include "controlplane/logs/bucket.h"
#include "controlplane/store/row.h"

void log_chunk_done(struct log_chunk *c)
{
    mem_free(c->sink);
    mem_free(c->cluster);
    mem_free(c->stream);
    buf_done(&c->text);
    *c = (struct log_chunk){ 0 };
}

static int64_t find_period_start(int64_t time_ms)
{
    return time_ms - time_ms % LOG_BUCKET_PERIOD_MS;
}

/* A line from the future was stored before klammd's clock was set back. */
static bool is_due(sqlite3_stmt *row, struct log_queue_filter filter, int64_t now_ms)
{
    int64_t start_ms = find_period_start(row_int(row, "oldest"));
    const char *sink = row_text(row, "key");

    if (json_object_get(filter.paused, sink))
        return false;
    return !json_object_get(filter.open, sink) || row_int(row, "pinned") ||
           row_int(row, "bytes") >= LOG_CHUNK_BYTES || start_ms > now_ms ||
           now_ms >= start_ms + LOG_BUCKET_PERIOD_MS + LOG_CHUNK_DELAY_MS;
}

/* Sets the chunk's `id` only if an earlier attempt has fixed its end. Its `time_ms` is in its period. */
static bool find_stream(struct log_sql *db, struct log_queue_filter filter, int64_t now_ms,
                        struct log_chunk *ret)
{
    sqlite3_stmt *rows = log_sql_query(
        db,
        "SELECT stream.id AS id, key, name, cluster, bytes, evicted, coalesce(last.id, 0) AS pinned,"
        " coalesce(last.time, (SELECT min(time) FROM event WHERE event.stream = stream.id)) AS oldest"
        " FROM sink JOIN stream ON stream.sink = sink.id"
        " LEFT JOIN position ON position.sink = sink.id AND process = name"
        " LEFT JOIN event AS last ON last.id = CAST(position AS INTEGER) AND last.stream = stream.id"
        " WHERE key GLOB '" LOG_BUCKET_SCHEME "*' AND events > 0 ORDER BY oldest",
        "");

    while (log_sql_next(db, rows)) {
        if (!is_due(rows, filter, now_ms))
            continue;
        *ret = (struct log_chunk){ .sink = mem_strdup(row_text(rows, "key")),
                                   .cluster = mem_strdup(row_text(rows, "cluster")),
                                   .stream = mem_strdup(row_text(rows, "name")),
                                   .stream_id = row_int(rows, "id"),
                                   .time_ms = row_int(rows, "oldest"),
                                   .id = row_int(rows, "pinned"),
                                   .evicted_ms = row_int(rows, "evicted") };
        sqlite3_reset(rows);
        return true;
    }
    return false;
}

static void put_gap(struct log_chunk *c)
{
    time_t seconds = (time_t)(c->evicted_ms / 1000);
    char text[32] = "";
    struct tm at;

    if (gmtime_r(&seconds, &at))
        (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &at);
    buf_printf(&c->text, "%s.%03dZ WARN log_gap reason=\"klammd deleted lines that it could not deliver\"\n",
               text, (int)(c->evicted_ms % 1000));
}

static void read_lines(struct log_sql *db, struct log_chunk *c)
{
    int64_t start_ms = find_period_start(c->time_ms), bytes = 0;
    int64_t end_ms = c->id ? c->time_ms : start_ms + LOG_BUCKET_PERIOD_MS - 1;
    sqlite3_stmt *rows = log_sql_query(db,
                                       "SELECT id, time, message FROM event WHERE stream = ?"
                                       " AND time BETWEEN ? AND ? AND id <= ? ORDER BY time, id",
                                       "iiii", c->stream_id, start_ms, end_ms, c->id ? c->id : INT64_MAX);
    bool is_pinned = c->id != 0;

    /* IDs decrease only after klammd's clock was set back. A chunk ends there, so that its last line bounds
     * both the times and the IDs of its lines. */
    while (log_sql_next(db, rows) &&
           (is_pinned || (bytes < LOG_CHUNK_BYTES && row_int(rows, "id") > c->id))) {
        bytes += (int64_t)strlen(row_text(rows, "message")) + 1;
        buf_printf(&c->text, "%s\n", row_text(rows, "message"));
        c->id = row_int(rows, "id");
        c->time_ms = row_int(rows, "time");
    }
    sqlite3_reset(rows);
}

err_t log_queue_take(struct log_sql *db, struct log_queue_filter filter, int64_t now_ms,
                     struct log_chunk *ret)
{
    bool is_found;
    err_t e;

    *ret = (struct log_chunk){ 0 };
    log_sql_begin(db);
    is_found = find_stream(db, filter, now_ms, ret);
    if (is_found) {
        if (ret->evicted_ms >= 0)
            put_gap(ret);
        read_lines(db, ret);
        log_sql_run(db, "INSERT OR REPLACE INTO position SELECT sink, name, '', ? FROM stream WHERE id = ?",
                    "ii", ret->id, ret->stream_id);
    }
    e = log_sql_end(db);
    return e || is_found ? e : ERR_NOT_FOUND;
}

/* Lines that were evicted after they had been read into the chunk are not a gap. */
err_t log_queue_remove(struct log_sql *db, const struct log_chunk *c)
{
    log_sql_begin(db);
    log_sql_run(db, "DELETE FROM event WHERE stream = ? AND time BETWEEN ? AND ? AND id <= ?", "iiii",
                c->stream_id, find_period_start(c->time_ms), c->time_ms, c->id);
    log_sql_run(db, "UPDATE stream SET evicted = -1 WHERE id = ? AND (evicted = ? OR evicted < ?)", "iii",
                c->stream_id, c->evicted_ms, c->time_ms);
    return log_sql_end(db);
}

#include "controlplane/logs/archive.h"

#include "common/clock.h"
#include "common/log.h"

enum { EVICTIONS_PER_STEP = 200 }; /* enough to free more than a request adds */

static const struct aux_format format = {
    .name = "logs.db", .schema = log_db_schema, .version = 1, .cache_kib = 4096
};

void log_archive_init(struct log_archive *a, const char *data_dir, int64_t bytes_max)
{
    *a = (struct log_archive){ 0 };
    aux_file_init(&a->db.file, &format, data_dir, bytes_max);
    a->status.file = a->db.file.status;
}

void log_archive_done(struct log_archive *a)
{
    aux_file_done(&a->db.file);
}

static err_t end_work(struct log_archive *a, err_t e)
{
    if (e == ERR_CORRUPT)
        aux_file_discard(&a->db.file);
    a->status.file = a->db.file.status;
    return e;
}

static void set_failure(struct log_archive *a, err_t e)
{
    if (e && !*a->status.failure.text)
        log_event(LOG_WARN, "log_storage_failed", "reason=\"%s\"", a->db.file.error.text);
    else if (!e && *a->status.failure.text)
        log_event(LOG_INFO, "log_storage_recovered", "file=logs.db");
    (void)why(&a->status.failure, e, "%s", e ? a->db.file.error.text : "");
}

static err_t open_for_writing(struct log_archive *a)
{
    err_t e = aux_file_open(&a->db.file);

    return e ? e : aux_file_check_space(&a->db.file);
}

/* Returns ERR_AGAIN if the file is still full, which happens after its limit was lowered. */
static err_t make_room(struct log_archive *a)
{
    for (int i = 0; i < EVICTIONS_PER_STEP; i++) {
        bool is_full;
        err_t e = aux_file_measure(&a->db.file, &is_full);

        if (e || !is_full)
            return e;
        e = log_db_evict(&a->db);
        if (e)
            return e == ERR_NOT_FOUND ? ERR_OK : e;
        a->status.evicted_ms = clock_mono_ms();
    }
    return why(&a->db.file.error, ERR_AGAIN, "logs.db is being reduced to its size limit");
}

err_t log_archive_append(struct log_archive *a, struct log_batch *batches, size_t n, int64_t now_ms)
{
    err_t e = open_for_writing(a);
    bool has_written = false;

    if (!e)
        e = make_room(a);
    if (!e)
        e = log_db_append(&a->db, batches, n, now_ms);
    /* A request that only asks for positions does not prove that writes work again. */
    for (size_t i = 0; i < n; i++)
        has_written |= batches[i].from != NULL;
    if (e || has_written) {
        a->has_write_failed = e == ERR_IO;
        set_failure(a, e);
    }
    return end_work(a, e);
}

err_t log_archive_query(struct log_archive *a, const struct log_query *q, struct arena *arena,
                        struct log_page *ret)
{
    err_t e = aux_file_open(&a->db.file);

    return end_work(a, e ? e : log_query_run(&a->db, q, arena, ret));
}

err_t log_archive_take_chunk(struct log_archive *a, struct log_queue_filter filter, int64_t now_ms,
                             struct log_chunk *ret)
{
    err_t e = open_for_writing(a);

    *ret = (struct log_chunk){ 0 };
    return end_work(a, e ? e : log_queue_take(&a->db, filter, now_ms, ret));
}

err_t log_archive_remove_chunk(struct log_archive *a, const struct log_chunk *c)
{
    err_t e = aux_file_open(&a->db.file);

    return end_work(a, e ? e : log_queue_remove(&a->db, c));
}

/* Returns ERR_NOT_FOUND if there was nothing to do. */
static err_t delete_some(struct log_archive *a, const json_t *oldest, int64_t now_ms)
{
    err_t e = log_db_expire(&a->db, oldest, now_ms);

    if (e != ERR_NOT_FOUND)
        return e;
    e = make_room(a);
    if (e)
        return e == ERR_AGAIN ? ERR_OK : e;
    return aux_file_shrink(&a->db.file);
}

bool log_archive_maintain(struct log_archive *a, const json_t *oldest, int64_t now_ms, json_t **ret_sizes)
{
    err_t e = open_for_writing(a);
    bool has_more;

    *ret_sizes = NULL;
    if (!e)
        e = delete_some(a, oldest, now_ms);
    has_more = !e;
    if (!e || e == ERR_NOT_FOUND) {
        *ret_sizes = json_object();
        e = log_db_measure_sinks(&a->db, *ret_sizes);
    }
    if (e) {
        json_decref(*ret_sizes);
        *ret_sizes = NULL;
    }
    if (e || !a->has_write_failed)
        set_failure(a, e);
    return !end_work(a, e) && has_more;
}

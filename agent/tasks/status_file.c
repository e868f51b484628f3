#include "agent/tasks/status_file.h"

#include "common/fs.h"
#include "common/mem.h"

/* A deeper document could exceed the limit of klammd's parser, which would reject the node's whole report. */
enum { DEPTH_MAX = 16 };

static bool is_same_file(const struct stat *a, const struct stat *b)
{
    return a->st_ino == b->st_ino && a->st_size == b->st_size && a->st_mtim.tv_sec == b->st_mtim.tv_sec &&
           a->st_mtim.tv_nsec == b->st_mtim.tv_nsec;
}

static bool is_too_deep(struct slice text)
{
    bool is_quoted = false;
    int depth = 0;

    for (size_t i = 0; i < text.n && depth <= DEPTH_MAX; i++) {
        uint8_t c = text.p[i];

        if (c == '\\')
            i++;
        else if (c == '"')
            is_quoted = !is_quoted;
        else if (!is_quoted)
            depth += (c == '[' || c == '{') - (c == ']' || c == '}');
    }
    return depth > DEPTH_MAX;
}

static size_t measure_json(const json_t *o)
{
    return o ? json_dumpb(o, NULL, 0, JSON_COMPACT) : 0;
}

/* Halves the longer of the two lists until the status fits. */
static err_t shorten_status(const struct task_kind *kind, json_t *status, size_t *ret_bytes,
                            struct why *reterr)
{
    json_t *items = json_object_get(status, kind->status_list);
    json_t *problems = json_object_get(status, "problems");

    if (kind->status_count)
        json_object_set_new(status, kind->status_count, json_integer((json_int_t)json_array_size(items)));
    while ((*ret_bytes = measure_json(status)) > STATUS_REPORT_BYTES) {
        json_t *longer = measure_json(items) > measure_json(problems) ? items : problems;
        size_t kept = json_array_size(longer) / 2;

        if (!json_array_size(longer))
            return why(reterr, ERR_TOO_LARGE, "it does not fit into a report");
        while (json_array_size(longer) > kept)
            json_array_remove(longer, json_array_size(longer) - 1);
    }
    return ERR_OK;
}

/* The caller releases `*ret`, also after an error. */
static err_t load_status(const struct task_kind *kind, const char *path, json_t **ret, size_t *ret_bytes,
                         struct why *reterr)
{
    OWNED_BUF text = { 0 };
    err_t e = fs_read_untrusted(path, TASK_STATUS_BYTES_MAX, &text);

    if (e)
        return why(reterr, e, "it is not a readable regular file of at most %d bytes",
                   TASK_STATUS_BYTES_MAX);
    *ret = is_too_deep(buf_slice(&text)) ? NULL : json_loadb((const char *)text.p, text.n, 0, NULL);
    if (!json_is_object(*ret))
        return why(reterr, ERR_INVALID, "it is not a JSON object of at most %d levels", DEPTH_MAX);
    e = task_check_status(kind, *ret, reterr);
    return e ? e : shorten_status(kind, *ret, ret_bytes, reterr);
}

static bool has_changed(const json_t *before, const json_t *after, const char *key)
{
    const json_t *a = json_object_get(before, key), *b = json_object_get(after, key);

    return a != b && !json_equal(a, b);
}

err_t status_file_read(struct status_file *f, const struct task_kind *kind, const char *path,
                       bool *ret_is_news, struct why *reterr)
{
    const char *const news[] = { "state", "generation", "revision", "problems", kind->status_news };
    json_t *status = NULL;
    struct stat st;
    size_t bytes = 0;
    err_t e;

    *ret_is_news = false;
    if (lstat(path, &st) < 0 || is_same_file(&st, &f->seen))
        return ERR_AGAIN;
    f->seen = st;
    e = load_status(kind, path, &status, &bytes, reterr);
    if (!e && !has_changed(f->status, status, "atMs"))
        e = ERR_AGAIN;
    if (e) {
        json_decref(status);
        return e;
    }
    for (size_t i = 0; i < ARRAY_LEN(news); i++)
        *ret_is_news |= has_changed(f->status, status, news[i]);
    json_decref(f->status);
    f->status = status;
    f->bytes = bytes;
    return ERR_OK;
}

void status_file_done(struct status_file *f)
{
    json_decref(f->status);
    *f = (struct status_file){ 0 };
}

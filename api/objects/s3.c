#include "api/objects/s3.h"

#include "api/aws/sigv4.h"
#include "api/objects/key.h"
#include "api/objects/s3_credentials.h"
#include "common/clock.h"
#include "common/mem.h"

/* S3 returns empty pages while it skips delete markers, but not without end. */
enum { EMPTY_PAGES_MAX = 10000 };

/* A refused call is tried again after this time, because the refusal may have been a passing fault. */
enum { FALLBACK_MS = 10 * 60 * 1000 };

static struct s3_store *get_s3(struct object_store *s)
{
    return container_of(s, struct s3_store, store);
}

static err_t put_object(struct object_store *s, const char *key, const struct object_source *from,
                        struct why *reterr)
{
    struct s3_request request = { .action = S3_PUT, .key = key, .body = from };

    return s3_perform_request(get_s3(s), &request, NULL, reterr);
}

static err_t put_new_object(struct object_store *store, const char *key, const struct object_source *from,
                            struct why *reterr)
{
    struct s3_store *s = get_s3(store);
    struct s3_request request = { .action = S3_PUT_NEW, .key = key, .body = from };
    err_t e;

    if (clock_mono_ms() < atomic_load(&s->lacks_put_new_until_ms))
        return put_object(store, key, from, reterr);
    e = s3_perform_request(s, &request, NULL, reterr);
    if (e != ERR_UNSUPPORTED)
        return e;
    e = put_object(store, key, from, reterr);
    if (!e)
        atomic_store(&s->lacks_put_new_until_ms, clock_mono_ms() + FALLBACK_MS);
    return e;
}

static err_t copy_object(struct object_store *s, const char *from_key, const char *to_key, int64_t bytes,
                         struct why *reterr)
{
    struct slice nothing = slice_make("", 0);
    struct object_source body = object_make_source(&nothing); /* for Content-Length: 0 */
    struct s3_request request = {
        .action = S3_COPY, .key = to_key, .body = &body, .source_key = from_key, .source_bytes = bytes
    };

    body.uses_storage_class = bytes >= OBJECT_STORAGE_CLASS_BYTES_MIN;
    return s3_perform_request(get_s3(s), &request, NULL, reterr);
}

static err_t get_object(struct object_store *s, const char *key, int64_t position, uint8_t *p, size_t n,
                        struct why *reterr)
{
    struct s3_request request = { .action = S3_GET, .key = key, .range = { position, p, n } };

    return s3_perform_request(get_s3(s), &request, NULL, reterr);
}

static err_t fetch_page(struct s3_store *s, struct str folder, const char *after, const char *token,
                        struct s3_document *ret, struct why *reterr)
{
    /* Servers interpret other characters in different ways. A shorter bound only returns more names. */
    struct str bound = str_make(after, object_measure_segment(str_of(after)));
    OWNED_BUF query = { 0 };

    buf_put_text(&query, "delimiter=%2F&list-type=2&prefix=");
    uri_encode(folder, false, &query);
    if (token) {
        buf_put_text(&query, "&continuation-token=");
        uri_encode(str_of(token), false, &query);
    } else if (bound.n) {
        buf_put_text(&query, "&start-after=");
        uri_encode(folder, false, &query);
        uri_encode(bound, false, &query);
    }
    return s3_perform_request(s, &(struct s3_request){ .action = S3_LIST, .query = buf_text(&query) }, ret,
                              reterr);
}

/* Returns false if the visitor has ended the listing. */
static bool visit_entry(const struct s3_entry *entry, const char *folder, const struct object_listing *l)
{
    size_t folder_n = strlen(folder);
    struct str name;

    if (strncmp(entry->key, folder, folder_n) != 0)
        return true;
    name = str_of(entry->key + folder_n);
    if (entry->bytes < 0 && name.n && name.p[name.n - 1] == '/')
        name.n--;
    return l->visit(l->arg, name, entry->bytes);
}

struct paging {
    char *token;
    char *checkpoint; /* an earlier token, renewed at doubling intervals so that any cycle returns to it */
    uint64_t pages, empty_pages;
};

static void release_paging(struct paging *p)
{
    mem_free(p->token);
    mem_free(p->checkpoint);
}

static err_t advance_paging(struct paging *p, const struct s3_document *page, struct why *reterr)
{
    p->empty_pages = page->entries_n ? 0 : p->empty_pages + 1;
    if (p->empty_pages > EMPTY_PAGES_MAX || (p->checkpoint && strcmp(p->checkpoint, page->next_token) == 0))
        return why(reterr, ERR_IO, "the server's listing does not advance");
    mem_free(p->token);
    p->token = mem_strdup(page->next_token);
    p->pages++;
    if (!(p->pages & (p->pages - 1))) {
        mem_free(p->checkpoint);
        p->checkpoint = mem_strdup(p->token);
    }
    return ERR_OK;
}

/* A page is visited only when it is complete, so that a repeated request never repeats a name. */
static err_t list_objects(struct object_store *s, const struct object_listing *l, struct why *reterr)
{
    OWNED_MEM char *folder = mem_printf("%s%s", get_s3(s)->prefix, l->folder);
    __attribute__((cleanup(release_paging))) struct paging paging = { 0 };

    for (;;) {
        OWNED_S3_DOCUMENT page = { 0 };
        err_t e = fetch_page(get_s3(s), str_of(folder), l->after, paging.token, &page, reterr);

        for (size_t i = 0; !e && i < page.entries_n; i++) {
            if (!visit_entry(&page.entries[i], folder, l))
                return ERR_OK;
            e = object_check_interrupt(s, reterr);
        }
        if (e || !page.next_token)
            return e;
        e = advance_paging(&paging, &page, reterr);
        if (e)
            return e;
    }
}

static err_t delete_batch(struct s3_store *s, const char *const *keys, size_t n, struct why *reterr)
{
    OWNED_BUF xml = { 0 };
    struct slice bytes;
    struct object_source body;
    struct s3_request request = { .action = S3_DELETE_MANY, .query = "delete=", .body = &body };

    buf_put_text(&xml, "<Delete xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\"><Quiet>true</Quiet>");
    for (size_t i = 0; i < n; i++)
        buf_printf(&xml, "<Object><Key>%s%s</Key></Object>", s->prefix, keys[i]);
    buf_put_text(&xml, "</Delete>");
    bytes = buf_slice(&xml);
    body = object_make_source(&bytes);
    return s3_perform_request(s, &request, NULL, reterr);
}

static err_t delete_each(struct s3_store *s, const char *const *keys, size_t n, struct why *reterr)
{
    err_t e = ERR_OK;

    for (size_t i = 0; !e && i < n; i++)
        e = s3_perform_request(s, &(struct s3_request){ .action = S3_DELETE_ONE, .key = keys[i] }, NULL,
                               reterr);
    return e;
}

static err_t delete_objects(struct object_store *store, const char *const *keys, size_t n, struct why *reterr)
{
    struct s3_store *s = get_s3(store);
    err_t e;

    if (clock_mono_ms() < atomic_load(&s->lacks_batch_delete_until_ms))
        return delete_each(s, keys, n, reterr);
    e = delete_batch(s, keys, n, reterr);
    if (e != ERR_UNSUPPORTED)
        return e;
    e = delete_each(s, keys, n, reterr);
    if (!e)
        atomic_store(&s->lacks_batch_delete_until_ms, clock_mono_ms() + FALLBACK_MS);
    return e;
}

static err_t get_credentials(struct object_store *s, struct credentials **ret, struct why *reterr)
{
    struct credentials *c = NULL;
    err_t e = s3_credentials_load(get_s3(s), &c, reterr).error;

    if (!e && get_s3(s)->temporary_credentials)
        e = s3_credentials_check_refresh(reterr);
    *ret = e ? credentials_free(c) : c;
    return e;
}

static void wake_calls(struct object_store *s)
{
    s3_transport_interrupt(get_s3(s)->transport);
}

static void destroy_store(struct object_store *store)
{
    struct s3_store *s = get_s3(store);

    s3_transport_free(s->transport);
    mem_free(s->host);
    mem_free(s->bucket_path);
    mem_free(s->bucket);
    mem_free(s->prefix);
    mem_free(s->region);
    mem_free(s->credentials_file);
    mem_free(s->encryption);
    mem_free(s->kms_key_id);
    mem_free(s->storage_class);
    mem_free(s);
}

static char *copy_option(const char *text)
{
    return text ? mem_strdup(text) : NULL;
}

err_t s3_store_new(const struct object_settings *settings, struct object_store **ret, struct why *reterr)
{
    static const struct object_backend backend = {
        .put = put_object,
        .put_new = put_new_object,
        .copy = copy_object,
        .get = get_object,
        .list = list_objects,
        .remove = delete_objects,
        .get_credentials = get_credentials,
        .wake = wake_calls,
        .destroy = destroy_store,
    };
    struct s3_transport *transport;
    struct s3_store *s;
    err_t e = s3_transport_new(settings, &transport, reterr);

    if (e)
        return e;
    s = mem_new(struct s3_store);
    s->store.backend = &backend;
    s->transport = transport;
    s->tls = settings->tls;
    if (settings->virtual_hosted) {
        s->host = mem_printf("%.*s.%.*s", STR_ARG(settings->bucket), STR_ARG(settings->authority));
        s->bucket_path = mem_strdup("");
    } else {
        s->host = mem_printf("%.*s", STR_ARG(settings->authority));
        s->bucket_path = mem_printf("/%.*s", STR_ARG(settings->bucket));
    }
    s->bucket = mem_strndup(settings->bucket.p, settings->bucket.n);
    s->retry_ms = settings->retry_ms;
    s->prefix = mem_printf("%.*s%s", STR_ARG(settings->prefix), settings->prefix.n ? "/" : "");
    s->region = mem_strdup(settings->region);
    s->credentials_file = copy_option(settings->credentials_file);
    s->temporary_credentials = settings->temporary_credentials;
    s->encryption = copy_option(settings->encryption);
    s->kms_key_id = copy_option(settings->kms_key_id);
    s->storage_class = copy_option(settings->storage_class);
    *ret = &s->store;
    return ERR_OK;
}

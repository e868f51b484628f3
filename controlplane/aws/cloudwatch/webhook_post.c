#include "controlplane/aws/cloudwatch/webhook_post.h"

#include <curl/curl.h>
#include <pthread.h>
#include <stdatomic.h>

#include "common/mem.h"
#include "common/net_curl.h"

struct webhook_post {
    const struct webhook *hook;
    char *id_header, *body;
    pthread_t thread;
    bool has_thread;
    atomic_bool is_aborted, is_done;
    struct webhook_result result; /* the thread's until is_done */
};

static size_t discard_body(char *bytes, size_t size, size_t n, void *ctx)
{
    (void)bytes;
    (void)ctx;
    return size * n;
}

static void send_request(struct webhook_post *p, CURL *curl, const char *url)
{
    const char *lines[] = { "Content-Type: application/json", "User-Agent: klammd",
                            "Expect:", p->id_header };
    struct curl_slist *headers = NULL;
    long status = 0;
    CURLcode code;

    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        headers = curl_slist_append(headers, lines[i]);
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, p->body);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT, (long)WEBHOOK_TIMEOUT_S);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, discard_body);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, net_check_curl_stop);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &p->is_aborted);
    code = curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    curl_slist_free_all(headers);
    /* Only the fixed text of the error is used, because libcurl's detailed message can quote the
     * URL. */
    if (status < 200)
        why(&p->result.failure, ERR_UNREACHABLE, "the request failed: %s",
            curl_easy_strerror(code));
    else if (status >= 300)
        why(&p->result.failure, ERR_INVALID, "it answered with HTTP status %ld", status);
    p->result.is_final = status >= 300 && status < 500 && status != 408 && status != 429;
}

static void *run_post(void *ctx)
{
    struct webhook_post *p = ctx;
    OWNED_MEM char *url = webhook_load_url(p->hook, &p->result.failure);
    struct net_curl_options options = { .ca_file = p->hook->ca_file, .uses_environment_proxy = true };
    CURL *curl = url ? curl_easy_init() : NULL;

    if (curl && net_set_curl_options(curl_easy_setopt, curl, options))
        send_request(p, curl, url);
    else if (url)
        why(&p->result.failure, ERR_NOMEM, "libcurl could not be initialized");
    curl_easy_cleanup(curl);
    p->is_done = true;
    return NULL;
}

struct webhook_post *webhook_post_new(const struct webhook *hook, const char *id,
                                      const json_t *body)
{
    struct webhook_post *p = mem_new(struct webhook_post);

    p->hook = hook;
    p->id_header = mem_printf("X-Klamm-Notification-Id: %s", id);
    p->body = json_dumps(body, JSON_COMPACT | JSON_REAL_PRECISION(15));
    p->has_thread = p->body && pthread_create(&p->thread, NULL, run_post, p) == 0;
    if (!p->has_thread) {
        why(&p->result.failure, ERR_NOMEM, "klammd could not start a thread");
        p->is_done = true;
    }
    return p;
}

const struct webhook_result *webhook_post_result(struct webhook_post *p)
{
    return p->is_done ? &p->result : NULL;
}

struct webhook_post *webhook_post_free(struct webhook_post *p)
{
    if (!p)
        return NULL;
    p->is_aborted = true;
    if (p->has_thread)
        pthread_join(p->thread, NULL);
    mem_free(p->id_header);
    mem_free(p->body);
    mem_free(p);
    return NULL;
}

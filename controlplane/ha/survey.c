#include "controlplane/ha/survey.h"

#include <openssl/ssl.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "common/clock.h"
#include "common/invariant.h"
#include "common/json.h"
#include "common/net_curl.h"

enum { CONNECTION_S = 10 }; /* a firewall may let an established connection live */

struct surveyor {
    const struct config *config;
    struct etcd *etcd;
    CURL *curl;
    json_t *failing; /* by name: since when, by the monotonic clock */
    json_t *clocks;  /* by name: the clock of each klammd that agreed with this one when it last responded */
    int64_t date_ms; /* from the last response */
};

/* A wrong clock, on either side, must show as such and not as an invalid certificate. */
static CURLcode ignore_validity(CURL *curl, void *tls, void *ctx)
{
    (void)curl, (void)ctx;
    return X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(tls), X509_V_FLAG_NO_CHECK_TIME)
               ? CURLE_OK
               : CURLE_SSL_CERTPROBLEM;
}

struct surveyor *surveyor_new(const struct config *config, const atomic_bool *stop)
{
    OWNED_MEM char *ca_file = mem_printf("%s/pki/ca.crt", config->data_dir);
    struct surveyor *s = mem_new(struct surveyor);
    CURL *h = curl_easy_init();

    INVARIANT(h);
    *s = (struct surveyor){ config, etcd_new(&config->etcd), h, json_object(), json_object(), 0 };
    etcd_stop_on(s->etcd, stop);
    MUST(net_set_curl_options(curl_easy_setopt, h, (struct net_curl_options){ .ca_file = ca_file }));
    curl_easy_setopt(h, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(h, CURLOPT_TIMEOUT_MS, (long)etcd_get_probe_ms(&config->etcd));
    curl_easy_setopt(h, CURLOPT_MAXCONNECTS, 2L * CONTROL_MEMBERS_MAX);
    curl_easy_setopt(h, CURLOPT_MAXLIFETIME_CONN, (long)CONNECTION_S);
    net_disable_curl_ca_cache(h); /* a CA rotation changes the file */
    curl_easy_setopt(h, CURLOPT_SSL_CTX_FUNCTION, ignore_validity);
    curl_easy_setopt(h, CURLOPT_XFERINFOFUNCTION, net_check_curl_stop);
    curl_easy_setopt(h, CURLOPT_XFERINFODATA, stop);
    curl_easy_setopt(h, CURLOPT_NOPROGRESS, 0L);
    return s;
}

struct surveyor *surveyor_free(struct surveyor *s)
{
    if (!s)
        return NULL;
    etcd_free(s->etcd);
    curl_easy_cleanup(s->curl);
    json_decref(s->failing);
    json_decref(s->clocks);
    mem_free(s);
    return NULL;
}

static size_t discard_body(char *p, size_t size, size_t n, void *ctx)
{
    (void)p, (void)ctx;
    return size * n;
}

static bool call_listener(struct surveyor *s, const char *base_url)
{
    OWNED_MEM char *url = mem_printf("%s/health", base_url);

    curl_easy_setopt(s->curl, CURLOPT_URL, url);
    curl_easy_setopt(s->curl, CURLOPT_WRITEFUNCTION, discard_body);
    etcd_capture_date(s->curl, &s->date_ms);
    return curl_easy_perform(s->curl) == CURLE_OK;
}

/* A klammd that has confirmed this one's clock keeps its vote while it is down. */
static void note_clock(struct surveyor *s, const char *name, int64_t date_ms, struct fitness_clocks *to)
{
    int64_t clock_ms = date_ms ? date_ms - clock_mono_ms() : json_get_int(s->clocks, name);

    if (date_ms)
        json_object_set_new(
            s->clocks, name,
            json_integer(llabs(date_ms - clock_wall_ms()) <= FITNESS_CLOCK_MS ? clock_ms : 0));
    if (clock_ms)
        to->klammds[to->klammds_n++] = clock_ms;
    to->has_peers = true;
}

static void call_peers(struct surveyor *s, const struct control *c, struct survey *to)
{
    json_t *failing = json_object();

    for (const struct control_member *m = c->members; m < c->members + c->members_n; m++) {
        int64_t since_ms = json_get_int_or(s->failing, m->name, clock_mono_ms());
        bool responds;

        if (strcmp(m->name, s->config->etcd.name) == 0)
            continue;
        responds = m->lease && call_listener(s, m->rest_url);
        note_clock(s, m->name, responds ? s->date_ms : 0, &to->clocks);
        if (!m->lease || (responds && call_listener(s, m->agents_url)))
            continue;
        json_object_set_new(failing, m->name, json_integer(since_ms));
        if (clock_mono_ms() - since_ms >= fitness_get_patience_ms(&s->config->etcd))
            control_add_names(&to->unreachable, m->name);
    }
    store_set_json(&s->failing, failing);
}

void survey_make(struct surveyor *s, const struct control *c, struct survey *ret)
{
    *ret = (struct survey){ .backup_ms = survey_read_backup_ms(s->config) };
    ret->endpoints = etcd_describe_endpoints(s->etcd, ret->sightings);
    for (unsigned i = 0; i < s->config->etcd.endpoints_n; i++)
        if (ret->sightings[i].clock_offset_ms)
            ret->clocks.etcds[ret->clocks.etcds_n++] = ret->sightings[i].clock_offset_ms;
    call_peers(s, c, ret);
}

int64_t survey_read_backup_ms(const struct config *config)
{
    OWNED_MEM char *path = mem_printf("%s/" SURVEY_BACKUP_FILE, config->data_dir);
    struct stat st;

    return stat(path, &st) ? 0 : (int64_t)st.st_mtime * 1000;
}

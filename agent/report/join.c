#include <stdio.h>
#include <time.h>

#include "agent/report/http.h"
#include "agent/report/link.h"
#include "agent/report/pki.h"
#include "agent/report/servers.h"
#include "api/agent/join_token.h"
#include "common/fs.h"
#include "common/log.h"

enum { JOIN_TIMEOUT_S = 10, RETRY_MS = 200 };

static err_t read_token(const char *path, char **ret, struct why *reterr)
{
    OWNED_BUF text = { 0 };
    err_t e = path ? fs_read_all(fs_posix(), path, JOIN_TOKEN_BYTES_MAX, &text) : ERR_NOT_FOUND;
    struct str token;

    if (e)
        return why(reterr, e, "--token-file %s: %s; create a token with `klammd token create`",
                   path ? path : "", err_text(e));
    token = join_token_secret(str_make(buf_text(&text), text.n));
    *ret = mem_strndup(token.p, token.n);
    return ERR_OK;
}

static json_t *describe(const struct join_options *o, const char *token, const char *csr)
{
    json_t *body = json_pack("{s:s, s:s, s:s, s:s}", "token", token, "csr", csr, "name", o->name, "zone",
                             o->zone);

    facts_encode(&o->facts, body);
    return body;
}

/* klammd cannot answer now: its disk is full, say. */
static bool is_busy(long status, json_t **answer, struct why *reterr)
{
    const char *message = json_string_value(json_object_get(*answer, "message"));

    if (status < 500)
        return false;
    (void)why(reterr, ERR_BUSY, "klammd returned HTTP status %ld: %s", status,
              message ? message : "");
    json_decref(*answer);
    *answer = NULL;
    return true;
}

/* Whoever does not answer gives way to the next server. */
static err_t call(struct http_client *client, const struct join_options *o, struct servers *servers,
                  const json_t *body, long *ret_status, json_t **ret, struct why *reterr)
{
    unsigned at;
    OWNED_MEM char *url = servers_url(servers, "/agent/v1/join", &at);
    OWNED_MEM char *kept = mem_printf("%s/ca.crt", o->identity_dir);
    struct why ignored; /* --ca-file may appear while klammd is waited for; until then, the call fails */
    const char *ca_file = pki_trust(o->identity_dir, o->ca_file, &ignored) ? o->ca_file : kept;
    struct http_call call = { .url = url, .ca_file = ca_file, .timeout_s = JOIN_TIMEOUT_S };
    err_t e = http_post(client, &call, body, ret_status, ret, reterr);

    if (e || *ret_status == 503)
        (void)servers_failed(servers, at);
    return e;
}

/* Until klammd answers, whatever it says. */
static err_t ask(const struct join_options *o, struct servers *servers, const json_t *body, json_t **ret,
                 struct why *reterr)
{
    static const struct timespec pause = { 0, RETRY_MS * 1000000 };
    struct http_client *client = http_new();
    bool told = false;
    long status;

    while (call(client, o, servers, body, &status, ret, reterr) || is_busy(status, ret, reterr)) {
        if (!told)
            log_event(LOG_WARN, "join_waits", "reason=\"%s\"", reterr->text);
        told = true;
        nanosleep(&pause, NULL);
    }
    http_free(client);
    if (status == 200 && json_is_string(json_object_get(*ret, "certificate")))
        return ERR_OK;
    return why(reterr, status == 401 ? ERR_UNAUTHENTICATED : ERR_INVALID, "klammd rejected the request: %s",
               json_is_string(json_object_get(*ret, "message"))
                   ? json_string_value(json_object_get(*ret, "message"))
                   : "no reason given");
}

/* ERR_OK: there is a certificate to try; ERR_NOT_FOUND: one is needed. One that has expired is
 * tried when there is no token for another: this clock may be wrong, and what runs here is looked
 * after meanwhile. */
static err_t look(const struct join_options *o, struct why *reterr)
{
    struct pki_validity v;
    err_t e = pki_validity(o->identity_dir, &v, reterr);

    if (e || time(NULL) < v.not_after_s)
        return e;
    log_event(LOG_ERROR, "certificate_expired", "dir=%s since_s=%lld", o->identity_dir,
              (long long)(time(NULL) - v.not_after_s));
    return o->token_file ? ERR_NOT_FOUND : ERR_OK;
}

err_t link_join(const struct join_options *o, struct why *reterr)
{
    OWNED_MEM char *token = NULL;
    OWNED_MEM char *csr = NULL;
    OWNED(servers) servers = NULL;
    struct why reason = { "" };
    json_t *body, *answer = NULL;
    err_t e = fs_mkdirs(fs_posix(), o->identity_dir, 0700), untrusted;

    if (e)
        return why(reterr, e, "%s: %s", o->identity_dir, err_text(e));
    untrusted = pki_trust(o->identity_dir, o->ca_file, reterr);
    if (untrusted && untrusted != ERR_NOT_FOUND)
        return untrusted;
    e = look(o, &reason);
    if (e != ERR_NOT_FOUND) {
        *reterr = e ? reason : *reterr;
        return e ? e : untrusted;
    }
    e = servers_new(o->server, o->identity_dir, &servers, reterr);
    if (!e)
        e = read_token(o->token_file, &token, reterr);
    if (!e)
        e = pki_request(o->identity_dir, o->name, &csr, reterr);
    if (e)
        return e;
    body = describe(o, token, csr);
    e = ask(o, servers, body, &answer, &reason);
    json_decref(body);
    if (!e) /* it may have come while klammd was waited for */
        e = pki_trust(o->identity_dir, o->ca_file, &reason);
    if (!e)
        e = pki_keep(o->identity_dir, json_string_value(json_object_get(answer, "certificate")), &reason);
    json_decref(answer);
    return e ? why(reterr, e, "cannot join %s: %s", o->server, reason.text) : ERR_OK;
}

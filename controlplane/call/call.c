#include "controlplane/call/call.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "api/aws/sigv4.h"
#include "common/crc32c.h"
#include "common/hex.h"
#include "common/log.h"
#include "controlplane/fleet/act.h"

enum { PAGE_MAX = 100 };

void call_refuse(struct call *c, int status, const char *type, const char *parameter,
                 const char *format, ...)
{
    char sentence[REASONS_BYTES];
    va_list args;

    if (call_refused(c) && (status != c->status || strcmp(type, c->error_type) != 0))
        return;
    if (!c->invalid_parameter[0])
        snprintf(c->invalid_parameter, sizeof(c->invalid_parameter), "%s", parameter);
    c->status = status;
    c->error_type = type;
    va_start(args, format);
    vsnprintf(sentence, sizeof(sentence), format, args);
    va_end(args);
    reasons_add(c->why.text, sentence);
}

json_t *call_format_reason(const struct call *c)
{
    json_t *text = json_string(c->why.text);

    return text ? text : json_string("The request contains text that is not valid UTF-8.");
}

struct str call_query(struct call *c, const char *name, unsigned n)
{
    struct str left = c->query;

    while (left.n) {
        struct str encoded = uri_cut(&left, '&'), key = uri_cut(&encoded, '=');
        OWNED_BUF value = { 0 };

        if (!str_is(key, name) || n--)
            continue;
        if (uri_decode(encoded, true, &value))
            call_bad(c, name, "The query parameter %s contains invalid percent-encoding.", name);
        return arena_str(c->arena, str_make(value.p ? (char *)value.p : "", value.n));
    }
    return str_make(NULL, 0);
}

struct cluster *call_cluster(struct call *c)
{
    struct cluster *found = store_cluster(c->store, c->parameters[0]);

    if (found)
        return found;
    if (c->parameters[0].n < 14 || memcmp(c->parameters[0].p, "arn:aws:kafka:", 14) != 0)
        call_bad(c, "clusterArn",
                 "One or more of the parameters are not valid: clusterArn '%.*s' is not a cluster ARN.",
                 STR_ARG(c->parameters[0]));
    else
        call_not_found(c, "clusterArn",
                       "The ARN that you supplied doesn't identify an existing cluster: %.*s",
                       STR_ARG(c->parameters[0]));
    return NULL;
}

void call_commit(struct call *c)
{
    struct why reason;

    if (!store_commit(c->store, &reason))
        return;
    log_event(LOG_ERROR, "store_broken", "reason=\"%s\"", reason.text);
    exit(1);
}

/* A token is the key in hexadecimal digits, behind its checksum. */
bool page_token_parse(struct call *c, struct str token, struct str *ret_key)
{
    OWNED_BUF bytes = { 0 };
    uint32_t sum;

    if (token.n / 2 <= sizeof(sum) || !hex_decode(token, buf_reserve(&bytes, token.n / 2), token.n / 2))
        return false;
    bytes.n = token.n / 2;
    memcpy(&sum, bytes.p, sizeof(sum));
    *ret_key = arena_str(c->arena, str_make((char *)bytes.p + sizeof(sum), bytes.n - sizeof(sum)));
    return sum == crc32c(0, ret_key->p, ret_key->n);
}

json_t *page_token_print(const char *key)
{
    uint32_t sum = crc32c(0, key, strlen(key));
    OWNED_BUF token = { 0 };

    hex_put(&token, &sum, sizeof(sum));
    hex_put(&token, key, strlen(key));
    return json_stringn((char *)token.p, token.n);
}

bool call_page(struct call *c, struct page *ret)
{
    struct str max = call_query(c, "maxResults", 0), token = call_query(c, "nextToken", 0);

    *ret = (struct page){ .max = PAGE_MAX };
    if (max.p) {
        char *end;
        long n = strtol(max.p, &end, 10);

        if (!max.n || *end || n < 1 || n > PAGE_MAX)
            call_bad(c, "maxResults", "maxResults: '%.*s' must be an integer from 1 to 100.",
                     STR_ARG(max));
        else
            ret->max = (int)n;
    }
    if (token.p && !page_token_parse(c, token, &ret->after))
        call_bad(c, "nextToken",
                 "nextToken: the pagination token is not valid. Use the token from the previous response.");
    return !call_refused(c);
}

static bool is_number(struct str s)
{
    size_t i = 0;

    while (i < s.n && s.p[i] >= '0' && s.p[i] <= '9')
        i++;
    return s.n && i == s.n;
}

static bool is_behind(struct str key, struct str after)
{
    size_t n = key.n < after.n ? key.n : after.n;
    int order = n ? memcmp(key.p, after.p, n) : 0;

    if (is_number(key) && is_number(after) && key.n != after.n)
        return key.n > after.n;
    return order ? order > 0 : key.n > after.n;
}

bool page_take(struct page *p, const char *key)
{
    if (p->after.p && !is_behind(str_of(key), p->after))
        return false;
    if (p->taken == p->max) {
        p->more = true;
        return false;
    }
    p->taken++;
    p->last = key;
    return true;
}

void page_end(struct call *c, const struct page *p)
{
    if (p->more)
        json_object_set_new(c->answer, p->token ? p->token : "nextToken", page_token_print(p->last));
}

const char *page_key_newest(struct call *c, unsigned left)
{
    return arena_printf(c->arena, "%010u", UINT32_MAX - left);
}

json_t *json_time(int64_t ms)
{
    time_t seconds = ms / 1000;
    char text[40];
    struct tm tm;
    size_t n;

    gmtime_r(&seconds, &tm);
    n = strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &tm);
    snprintf(text + n, sizeof(text) - n, ".%03dZ", (int)(ms % 1000));
    return json_string(text);
}

char *rest_new_uuid(struct arena *a)
{
    OWNED_MEM char *uuid = act_new_uuid();

    return arena_printf(a, "%s", uuid);
}

const char *rest_cluster_key(struct call *c, const struct cluster *cluster)
{
    return arena_printf(c->arena, "%016llx %s", (unsigned long long)cluster->created_ms, cluster->arn);
}

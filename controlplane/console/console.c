#include "controlplane/console/console.h"

#include <zlib.h>

#include "common/clock.h"
#include "common/mem.h"
#include "controlplane/console/assets.h"
#include "controlplane/console/links.h"

#define HERE "/console/"

/* Nothing but klammd's own files runs or is loaded, nobody frames the page, and no text becomes markup. */
#define POLICY                                                                                     \
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " \
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "                                \
    "require-trusted-types-for 'script'; trusted-types 'none'"

enum { GZIP_WINDOW = 16 + MAX_WBITS };

static void guard_page(struct http_request *r)
{
    http_answer_header(r, "Content-Security-Policy", POLICY);
    http_answer_header(r, "X-Content-Type-Options", "nosniff");
    http_answer_header(r, "Referrer-Policy", "no-referrer");
    http_answer_header(r, "Cross-Origin-Opener-Policy", "same-origin");
}

/* For the few that take no gzip, as curl does. */
static void reply_plain(struct http_request *r, const struct asset *a)
{
    OWNED_MEM unsigned char *plain = mem_zero(a->plain_n + 1);
    z_stream z = { .next_in = (Bytef *)(uintptr_t)a->gzipped, .avail_in = (uInt)a->gzipped_n,
                   .next_out = plain, .avail_out = (uInt)a->plain_n + 1 };
    int status = inflateInit2(&z, GZIP_WINDOW) == Z_OK ? inflate(&z, Z_FINISH) : Z_STREAM_ERROR;

    (void)inflateEnd(&z);
    if (status == Z_STREAM_END)
        http_reply(r, 200, NULL, a->type, slice_make(plain, z.total_out));
    else
        http_reply(r, 500, NULL, NULL, slice_make(NULL, 0));
}

static void reply_asset(struct http_request *r, const struct asset *a)
{
    const char *encodings = http_header(r, "accept-encoding"), *known = http_header(r, "if-none-match");
    bool page = !strchr(a->path, '/');

    guard_page(r);
    http_answer_header(r, "ETag", a->tag);
    http_answer_header(r, "Vary", "Accept-Encoding");
    http_answer_header(r, "Cache-Control", page ? "no-cache" : "public, max-age=31536000, immutable");
    if (known && strstr(known, a->tag)) {
        http_reply(r, 304, NULL, NULL, slice_make(NULL, 0));
    } else if (encodings && strstr(encodings, "gzip")) {
        http_answer_header(r, "Content-Encoding", "gzip");
        http_reply(r, 200, NULL, a->type, slice_make(a->gzipped, a->gzipped_n));
    } else {
        reply_plain(r, a);
    }
}

static void go_to_page(struct http_request *r)
{
    http_answer_header(r, "Location", HERE);
    http_reply(r, 302, NULL, NULL, slice_make(NULL, 0));
}

static void answer_get(struct http_request *r, struct str path, const char *region)
{
    if (str_is(path, "settings.json")) {
        http_answer_header(r, "Cache-Control", "no-store");
        http_reply_json(r, 200, NULL, json_pack("{s:s}", "region", region));
        return;
    }
    for (unsigned i = 0; i < console_assets_n; i++)
        if (str_is(path, console_assets[i].path)) {
            reply_asset(r, &console_assets[i]);
            return;
        }
    http_reply_json(r, 404, "NotFoundException",
                    json_pack("{s:s}", "message", "The requested file was not found in the web console."));
}

static void sign_in(struct http_request *r, const char *region)
{
    json_auto_t *body = json_loadb((const char *)r->body.p, r->body.n, JSON_REJECT_DUPLICATES, NULL);
    const char *word = json_string_value(json_object_get(body, "link"));
    json_t *keys = links_take(str_of(word ? word : ""), clock_mono_ms());

    http_answer_header(r, "Cache-Control", "no-store");
    if (keys) {
        json_object_set_new(keys, "region", json_string(region));
        http_reply_json(r, 200, NULL, keys);
    } else {
        http_reply_json(r, 403, "ExpiredTokenException",
                        json_pack("{s:s}", "message",
                                  "This sign-in link has already been used, or is more than five minutes "
                                  "old. Run `klamm console` to get a new one."));
    }
}

/* Whoever types klammd's address into a browser, and not a caller of AWS's services at the same path. */
static bool is_browser_at_root(const struct http_request *r)
{
    const char *accept = http_header(r, "accept");

    return str_is(r->path, "/") && !r->query.n && accept && strstr(accept, "text/html") &&
           !http_header(r, "authorization");
}

bool console_handle(struct http_request *r, const char *region)
{
    size_t n = sizeof(HERE) - 1;
    bool here = r->path.n >= n && memcmp(r->path.p, HERE, n) == 0, get = str_is(r->method, "GET");
    struct str below = here ? str_make(r->path.p + n, r->path.n - n) : str_of("");

    if (get && (is_browser_at_root(r) || str_is(r->path, "/console")))
        go_to_page(r);
    else if (here && get)
        answer_get(r, below.n ? below : str_of("index.html"), region);
    else if (here && str_is(r->method, "POST") && str_is(below, "session"))
        sign_in(r, region);
    else
        return false;
    return true;
}

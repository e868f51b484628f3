#include "agent/report/servers.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "api/agent/generation.h"
#include "api/agent/leader.h"
#include "common/clock.h"
#include "common/fs.h"
#include "common/json.h"
#include "common/log.h"
#include "common/mem.h"
#include "common/utf8.h"

enum { FILE_BYTES_MAX = 64 * 1024 };

struct servers {
    pthread_mutex_t lock; /* guards all */
    char *file;
    char *urls[SERVERS_MAX];
    unsigned given, n;    /* those of --server are the first */
    unsigned at, changes; /* the current one; counts its changes */
    json_t *told;         /* by klammd: the others, as it said them */
    char *generation;     /* the highest, or NULL: none was heard of */
    int64_t term;         /* the highest in that generation; not saved */
    int64_t term_ms;      /* when it was last heard, by the monotonic clock */
    char position[LEADER_POSITION_BYTES];
    int64_t saved_revision; /* of the poll response whose position was saved */
};

static bool knows(const struct servers *s, struct str url)
{
    for (unsigned i = 0; i < s->n; i++)
        if (str_is(url, s->urls[i]))
            return true;
    return false;
}

/* False: it is no URL of a klammd. */
static bool add(struct servers *s, struct str url)
{
    url = utf8_trim(url);
    while (url.n && url.p[url.n - 1] == '/')
        url.n--;
    if (url.n <= 8 || url.n > 500 || strncasecmp(url.p, "https://", 8) != 0 || memchr(url.p, ' ', url.n) ||
        memchr(url.p + 8, '/', url.n - 8))
        return false;
    if (s->n < SERVERS_MAX && !knows(s, url))
        s->urls[s->n++] = mem_strndup(url.p, url.n);
    return true;
}

static err_t add_given(struct servers *s, const char *list, struct why *reterr)
{
    for (const char *p = list, *end; p; p = *end ? end + 1 : NULL) {
        end = strchrnul(p, ',');
        if (!add(s, str_make(p, (size_t)(end - p))))
            return why(reterr, ERR_INVALID, "--server: '%.*s' must be https://HOST:PORT", (int)(end - p),
                       p);
    }
    s->given = s->n;
    return ERR_OK;
}

/* In the place of those that were told before. */
static void take_told(struct servers *s, const json_t *urls)
{
    while (s->n > s->given)
        mem_free(s->urls[--s->n]);
    json_decref(s->told);
    s->told = json_deep_copy(urls);
    for (size_t i = 0; i < json_array_size(urls); i++) {
        const char *url = json_string_value(json_array_get(urls, i));

        if (url)
            (void)add(s, str_of(url));
    }
    if (s->at >= s->n)
        s->at = 0;
}

/* What cannot be read is told again by the first klammd that answers. */
static void load(struct servers *s)
{
    OWNED_BUF text = { 0 };
    json_t *o;
    const char *generation;

    if (fs_read_all(fs_posix(), s->file, FILE_BYTES_MAX, &text))
        return;
    o = json_loadb((const char *)text.p, text.n, 0, NULL);
    generation = generation_in(o);
    take_told(s, json_object_get(o, "urls"));
    s->generation = generation ? mem_strdup(generation) : NULL;
    (void)snprintf(s->position, sizeof(s->position), "%s", json_get_text_or_empty(o, "position"));
    json_decref(o);
}

static void save(const struct servers *s)
{
    json_t *o = json_pack("{s:O*, s:s*, s:s*}", "urls", s->told, "generation", s->generation, "position",
                          *s->position ? s->position : NULL);
    char *text = json_dumps(o, JSON_INDENT(1));
    err_t e = fs_replace(fs_posix(), s->file, slice_make(text, strlen(text)), 0600);

    if (e) /* it is told again */
        log_event(LOG_ERROR, "servers_not_kept", "path=%s reason=\"%s\"", s->file, err_text(e));
    json_decref(o);
    mem_free(text);
}

err_t servers_new(const char *list, const char *identity_dir, struct servers **ret, struct why *reterr)
{
    struct servers *s = mem_new(struct servers);
    err_t e = add_given(s, list, reterr);

    pthread_mutex_init(&s->lock, NULL);
    s->file = mem_printf("%s/klammd.json", identity_dir);
    if (e) {
        servers_free(s);
        return e;
    }
    load(s);
    *ret = s;
    return ERR_OK;
}

struct servers *servers_free(struct servers *s)
{
    if (!s)
        return NULL;
    while (s->n)
        mem_free(s->urls[--s->n]);
    pthread_mutex_destroy(&s->lock);
    json_decref(s->told);
    mem_free(s->file);
    mem_free(s->generation);
    mem_free(s);
    return NULL;
}

char *servers_url(struct servers *s, const char *path, unsigned *ret_at)
{
    char *url;

    pthread_mutex_lock(&s->lock);
    url = mem_printf("%s%s", s->urls[s->at], path);
    *ret_at = s->changes;
    pthread_mutex_unlock(&s->lock);
    return url;
}

bool servers_failed(struct servers *s, unsigned at)
{
    bool others;

    pthread_mutex_lock(&s->lock);
    others = s->n > 1;
    if (others && s->changes == at) {
        s->at = (s->at + 1) % s->n;
        s->changes++;
    }
    pthread_mutex_unlock(&s->lock);
    return others;
}

unsigned servers_changes(struct servers *s)
{
    unsigned changes;

    pthread_mutex_lock(&s->lock);
    changes = s->changes;
    pthread_mutex_unlock(&s->lock);
    return changes;
}

char *servers_nth(struct servers *s, unsigned n, const char *path)
{
    char *url;

    pthread_mutex_lock(&s->lock);
    url = n < s->n ? mem_printf("%s%s", s->urls[n], path) : NULL;
    pthread_mutex_unlock(&s->lock);
    return url;
}

void servers_tell(struct servers *s, json_t *body)
{
    pthread_mutex_lock(&s->lock);
    if (s->generation)
        json_object_set_new(body, "generation", json_string(s->generation));
    pthread_mutex_unlock(&s->lock);
}

/* The current one stays, when it is among them. */
static void change_urls(struct servers *s, const json_t *urls)
{
    OWNED_MEM char *current = mem_strdup(s->urls[s->at]);

    take_told(s, urls);
    for (unsigned i = 0; i < s->n; i++)
        if (strcmp(s->urls[i], current) == 0)
            s->at = i;
}

/* Returns whether to save it, which is worth a write only if the answer brings a change. */
static bool take_position(struct servers *s, const json_t *answer)
{
    const char *position = json_get_text_or_empty(answer, "position");
    int64_t revision = json_get_int(answer, "revision");
    bool is_news = revision != s->saved_revision || json_object_get(answer, "revocations");

    if (!*position || strlen(position) >= sizeof(s->position) || !json_object_get(answer, "revision"))
        return false;
    (void)snprintf(s->position, sizeof(s->position), "%s", position);
    s->saved_revision = revision;
    return is_news;
}

void servers_add_position(struct servers *s, json_t *poll)
{
    pthread_mutex_lock(&s->lock);
    if (*s->position)
        json_object_set_new(poll, "position", json_string(s->position));
    pthread_mutex_unlock(&s->lock);
}

bool servers_heard(struct servers *s, const json_t *answer)
{
    const char *generation = generation_in(answer);
    const json_t *urls = json_object_get(answer, "urls"); /* an older klammd says none */
    int64_t number = generation_number(generation), known;
    int64_t term = json_integer_value(json_object_get(answer, "term"));
    bool others, news;

    pthread_mutex_lock(&s->lock);
    known = generation_number(s->generation);
    if (number == known && term && term < s->term && clock_mono_ms() - s->term_ms < LEADER_TERM_MS) {
        pthread_mutex_unlock(&s->lock);
        return false;
    }
    if (number >= known && urls) {
        s->term = term;
        s->term_ms = clock_mono_ms();
    }
    others = number >= known && json_array_size(urls) <= SERVERS_MAX && urls && !json_equal(urls, s->told);
    if (others)
        change_urls(s, urls);
    news = number && number >= known && (!s->generation || strcmp(s->generation, generation) != 0);
    if (news) {
        mem_free(s->generation);
        s->generation = mem_strdup(generation);
    }
    if ((number >= known && take_position(s, answer)) || others || news)
        save(s);
    pthread_mutex_unlock(&s->lock);
    return number >= known;
}

int64_t servers_get_term(struct servers *s)
{
    int64_t term;

    pthread_mutex_lock(&s->lock);
    term = s->term;
    pthread_mutex_unlock(&s->lock);
    return term;
}

bool servers_follow_leader(struct servers *s, const json_t *hint)
{
    const char *leader = json_string_value(json_object_get(hint, "leader"));
    int64_t term = json_integer_value(json_object_get(hint, "term"));
    unsigned before;
    bool has_moved;

    pthread_mutex_lock(&s->lock);
    before = s->at;
    /* Only once per term, because this node may reach the leader only at another URL. */
    if (leader && term > s->term && add(s, str_of(leader))) {
        s->term = term;
        s->term_ms = clock_mono_ms();
        for (unsigned i = 0; i < s->n; i++)
            if (strcmp(s->urls[i], leader) == 0)
                s->at = i;
    }
    has_moved = s->at != before;
    s->changes += has_moved;
    pthread_mutex_unlock(&s->lock);
    return has_moved;
}

char *servers_pick_listed(struct servers *s, unsigned turn, const char *path)
{
    char *url = NULL;

    pthread_mutex_lock(&s->lock);
    for (size_t i = 0, n = json_array_size(s->told); !url && i < n; i++) {
        const char *member = json_string_value(json_array_get(s->told, (turn + i) % n));

        if (member && strncmp(member, "https://", 8) == 0)
            url = mem_printf("%s%s", member, path);
    }
    pthread_mutex_unlock(&s->lock);
    return url;
}

#include "broker/group/consumer/regex_scan.h"

#include "common/regex/regex.h"

bool regex_scan_continue(struct regex_scan *s, struct str pattern, const struct image *image, size_t *work,
                         size_t work_max)
{
    const struct topic_state *t = NULL;
    struct regex *regex = NULL;
    struct why reason;
    size_t at;

    if (s->complete || *work >= work_max)
        return s->complete;
    at = s->last.n ? image_topics_after(image, str_make((const char *)s->last.p, s->last.n)) : 0;
    if (!regex_new(pattern, &regex, &reason))
        while (*work < work_max && (t = image_topic_next(image, &at)))
            if (regex_matches_bounded(regex, str_of(t->name), work)) {
                buf_put(&s->found, t->name, strlen(t->name) + 1);
                s->found_n++;
            }
    regex_free(regex);
    *work += pattern.n;
    s->complete = !t;
    buf_clear(&s->last);
    if (t)
        buf_put_text(&s->last, t->name);
    return s->complete;
}

int32_t regex_scan_get_topics(const struct regex_scan *s, const struct image *image, struct arena *a,
                              struct str **ret)
{
    int32_t n = 0;

    *ret = arena_array(a, (size_t)s->found_n, sizeof(**ret));
    for (size_t at = 0; at < s->found.n;) {
        struct str name = str_of((const char *)s->found.p + at);
        const struct topic_state *t = image_topic(image, name);

        if (t)
            (*ret)[n++] = str_of(t->name);
        at += name.n + 1;
    }
    return n;
}

void regex_scan_reset(struct regex_scan *s)
{
    buf_done(&s->last);
    buf_done(&s->found);
    *s = (struct regex_scan){ 0 };
}

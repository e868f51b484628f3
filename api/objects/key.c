#include "api/objects/key.h"

#include "api/objects/object_store.h"

static bool is_key_character(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
}

size_t object_measure_segment(struct str text)
{
    size_t n = 0;

    if (text.n && text.p[0] == '.')
        return 0;
    while (n < text.n && n < OBJECT_SEGMENT_MAX && is_key_character(text.p[n]))
        n++;
    return n;
}

bool object_is_segment(struct str text)
{
    return text.n && object_measure_segment(text) == text.n;
}

bool object_is_key(struct str text)
{
    if (text.n > OBJECT_KEY_MAX)
        return false;
    for (int depth = 1; depth <= OBJECT_DEPTH_MAX; depth++) {
        size_t n = object_measure_segment(text);

        if (!n || n == text.n)
            return n > 0;
        if (text.p[n] != '/')
            return false;
        text = str_make(text.p + n + 1, text.n - n - 1);
    }
    return false;
}

#include "api/config/config_placeholder.h"

#include <ctype.h>

static struct str text_between(const char *from, const char *to)
{
    return str_make(from, (size_t)(to - from));
}

bool config_placeholder_find(const char *text, struct config_placeholder *ret)
{
    for (const char *start = strstr(text, "${"); start;) {
        const char *end = strchr(start, '}'), *first, *second;

        if (!end)
            return false;
        first = memchr(start, ':', (size_t)(end - start));
        if (!first) {
            start = strstr(end, "${");
            continue;
        }
        second = memchr(first + 1, ':', (size_t)(end - first - 1));
        *ret = (struct config_placeholder){
            .whole = text_between(start, end + 1),
            .provider = text_between(start + 2, first),
            .path = text_between(first + 1, second ? second : first + 1),
            .key = text_between((second ? second : first) + 1, end),
        };
        return true;
    }
    return false;
}

bool config_has_placeholder(const char *text)
{
    const char *last_brace = strrchr(text, '}');

    for (const char *at = strstr(text, "${"); at && last_brace && at < last_brace; at = strstr(at, "${")) {
        at += 2 + strspn(at + 2, " ");
        if (!isalpha((unsigned char)*at))
            continue;
        while (isalnum((unsigned char)*at) || *at == '_' || *at == '.' || *at == '-')
            at++;
        if (at[strspn(at, " ")] == ':')
            return true;
    }
    return false;
}

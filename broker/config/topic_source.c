#include "broker/config/topic_source.h"

#include "broker/config/config.h"
#include "common/mem.h"

enum { EPOCH_MAX = 1 << 30 };

bool topic_source_parse(const char *text, struct topic_source *ret)
{
    const char *first = strchr(text, '/'), *second = first ? strchr(first + 1, '/') : NULL;
    struct str point = config_trim(str_make(text, first ? (size_t)(first - text) : 0));
    const char *third = second ? strchr(second + 1, '/') : NULL;
    OWNED_MEM char *number = second ? mem_strndup(second + 1, strcspn(second + 1, "/")) : NULL;
    int64_t epoch;

    *ret = (struct topic_source){ 0 };
    if (!second || !point.n || point.n >= sizeof(ret->point) ||
        !uuid_parse(str_make(first + 1, (size_t)(second - first - 1)), &ret->topic_id) ||
        !config_parse_int64(number, &epoch) || epoch < 1 || epoch > EPOCH_MAX ||
        (third && !str_is(config_trim(str_of(third)), "/partial")))
        return false;
    memcpy(ret->point, point.p, point.n);
    ret->epoch = (int32_t)epoch;
    ret->is_partial = third != NULL;
    return true;
}

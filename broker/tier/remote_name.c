#include "broker/tier/remote_name.h"

#include "broker/tier/remote_text.h"

struct remote_key remote_topics_folder(const struct uuid *store_id)
{
    struct remote_key k;

    REMOTE_PRINT(k, "v1/%s/topics/", uuid_print(store_id).text);
    return k;
}

struct remote_key remote_topic_folder(const struct remote_key *topics, const struct uuid *topic_id,
                                      int64_t generation)
{
    struct remote_key k;

    REMOTE_PRINT(k, "%s%s.%lld/", topics->text, uuid_print(topic_id).text, (long long)generation);
    return k;
}

struct remote_key remote_partition_folder(const struct uuid *store_id, const struct uuid *topic_id,
                                          int64_t generation, int32_t partition)
{
    struct remote_key topics = remote_topics_folder(store_id), k;

    REMOTE_PRINT(k, "%s%d/", remote_topic_folder(&topics, topic_id, generation).text, partition);
    return k;
}

bool remote_parse_topic(struct str name, struct uuid *ret_topic_id, int64_t *ret_generation)
{
    char text[REMOTE_NAME_BYTES_MAX];
    struct remote_key expected;

    if (name.n <= UUID_TEXT || !remote_copy_name(name, text) ||
        !uuid_parse(str_make(text, UUID_TEXT), ret_topic_id))
        return false;
    *ret_generation = strtoll(text + UUID_TEXT + 1, NULL, 10);
    REMOTE_PRINT(expected, "%s.%lld", uuid_print(ret_topic_id).text, (long long)*ret_generation);
    return *ret_generation > 0 && str_is(name, expected.text);
}

struct remote_key remote_print_key(const struct remote_key *folder, const struct remote_segment *s)
{
    struct remote_key k;

    if (remote_is_marker(s))
        REMOTE_PRINT(k, "%s%020lld_%d.start", folder->text, (long long)s->end, s->writer_epoch);
    else
        REMOTE_PRINT(k, "%s%020lld_%lld_%d_%d_%lld_%u_%016llx.segment", folder->text, (long long)s->end,
                     (long long)s->base, s->epoch, s->writer_epoch, (long long)s->max_timestamp,
                     s->record_bytes, (unsigned long long)s->nonce);
    return k;
}

bool remote_parse_name(struct str name, int64_t object_bytes, struct remote_segment *ret)
{
    static const struct remote_key root;
    char text[REMOTE_NAME_BYTES_MAX], *at = text;

    if (!remote_copy_name(name, text) || object_bytes < 0 || object_bytes > UINT32_MAX)
        return false;
    *ret = remote_make_marker(remote_read_field(&at), 0);
    if (strstr(at, ".start")) {
        ret->writer_epoch = (int32_t)remote_read_field(&at);
    } else {
        ret->base = remote_read_field(&at);
        ret->epoch = (int32_t)remote_read_field(&at);
        ret->writer_epoch = (int32_t)remote_read_field(&at);
        ret->max_timestamp = remote_read_field(&at);
        ret->record_bytes = (uint32_t)remote_read_field(&at);
        ret->nonce = strtoull(at, NULL, 16);
        ret->object_bytes = (uint32_t)object_bytes;
    }
    return ret->base >= 0 && ret->base <= ret->end && ret->epoch >= -1 && ret->epoch <= ret->writer_epoch &&
           ret->max_timestamp >= 0 && str_is(name, remote_print_key(&root, ret).text);
}

struct remote_key remote_print_bound(int64_t offset)
{
    struct remote_key k;

    REMOTE_PRINT(k, "%020llu", (unsigned long long)offset + 1);
    return k;
}

struct remote_key remote_suspects_folder(const struct uuid *store_id)
{
    struct remote_key k;

    REMOTE_PRINT(k, "v1/%s/suspects/", uuid_print(store_id).text);
    return k;
}

struct remote_key remote_print_suspect(const struct remote_key *folder, const struct remote_suspect *s)
{
    struct remote_key k;

    REMOTE_PRINT(k, "%s%s.%d_%lld_%lld.suspect", folder->text, uuid_print(&s->topic_id).text, s->partition,
                 (long long)s->from, (long long)s->to);
    return k;
}

bool remote_parse_suspect(struct str name, struct remote_suspect *ret)
{
    static const struct remote_key root;
    char text[REMOTE_NAME_BYTES_MAX], *at = text + UUID_TEXT + 1;

    if (name.n <= UUID_TEXT || !remote_copy_name(name, text) ||
        !uuid_parse(str_make(text, UUID_TEXT), &ret->topic_id))
        return false;
    ret->partition = (int32_t)remote_read_field(&at);
    ret->from = remote_read_field(&at);
    ret->to = remote_read_field(&at);
    return ret->partition >= 0 && ret->from >= 0 && ret->from < ret->to &&
           str_is(name, remote_print_suspect(&root, ret).text);
}

/* A look at a topic's records: klamm's own call. docs/reference/klamm-api.md.
 *
 * They are nobody's business who runs a cluster: the keys of klammd.yaml may everything else, but
 * this only when that file says so. Users and roles need the permission. */
#include "controlplane/admin/records.h"

#include "controlplane/admin/admin.h"
#include "controlplane/admin/admin_handlers.h"
#include "controlplane/call/caller.h"

enum { RECORDS_MAX = 50, BYTES = 1024, BYTES_MAX = 16384 };

json_int_t records_query_number(struct call *c, const char *name, json_int_t least, json_int_t most,
                                json_int_t otherwise)
{
    struct str text = call_query(c, name, 0);
    json_int_t n;

    if (!text.p)
        return otherwise;
    if (!admin_number(text, &n) || n < least || n > most)
        call_bad(c, name, "%s: '%.*s' must be an integer from %lld to %lld.", name,
                 text.n < 32 ? (int)text.n : 32, text.p, (long long)least, (long long)most);
    return n;
}

json_int_t records_body_number(struct call *c, const char *name, json_int_t least, json_int_t most,
                               json_int_t otherwise)
{
    const json_t *given = json_object_get(c->body, name);
    json_int_t n = json_integer_value(given);

    if (given && (!json_is_integer(given) || n < least || n > most))
        call_bad(c, name, "%s: must be an integer from %lld to %lld.", name, (long long)least,
                 (long long)most);
    return given ? n : otherwise;
}

/* The unknown name is not quoted: it could be part of a record that was sent as the body by mistake. */
void records_check_members(struct call *c, const json_t *o, const char *label, const char *const *names)
{
    OWNED_BUF list = { 0 };
    size_t known = 0;

    for (; *names; names++) {
        known += json_object_get(o, *names) != NULL;
        buf_printf(&list, "%s%s", list.n ? ", " : "", *names);
    }
    if (!json_is_object(o) || known < json_object_size(o))
        call_bad(c, "", "%s must be an object with only these members: %s.", label, buf_text(&list));
}

json_t *records_topic_name(struct call *c, struct str name)
{
    static const char legal[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";

    if (name.n && name.n <= TOPIC_NAME_MAX && strspn(arena_text(c->arena, name), legal) == name.n)
        return json_stringn(name.p, name.n);
    call_bad(c, "topicName", "topicName: must have 1 to %d letters, digits, dots, underscores or hyphens.",
             TOPIC_NAME_MAX);
    return json_null();
}

void records_check_reader(struct call *c)
{
    if (c->caller->administrator && !c->config->read_records)
        call_refuse(
            c, 403, "AccessDeniedException", "",
            "Access keys defined in klammd.yaml can read records only if that file sets read_records: true. "
            "Add that setting and restart klammd, or use an IAM user or role whose policy allows "
            "klamm:ReadRecords.");
}

/* Parameters of the query as members, for what a body has elsewhere. */
static json_t *place_of_query(struct call *c)
{
    static const char *const names[] = { "position", "timestamp", "offset" };
    json_t *o = json_object();
    json_int_t n;

    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        struct str text = call_query(c, names[i], 0);

        if (text.p)
            json_object_set_new(o, names[i],
                                admin_number(text, &n) ? json_integer(n)
                                                       : json_stringn(text.p, text.n));
    }
    return o;
}

static void take_format(struct call *c, json_t *with)
{
    struct str format = call_query(c, "format", 0);

    if (!format.p)
        format = str_of("text");
    if (!str_is(format, "text") && !str_is(format, "json") && !str_is(format, "hex"))
        call_bad(c, "format", "format: '%.*s' must be text, json or hex.",
                 format.n < 32 ? (int)format.n : 32, format.p);
    else
        json_object_set_new(with, "format", json_stringn(format.p, format.n));
}

static void finish(struct call *c, const json_t *answer)
{
    const char *topic = arena_text(c->arena, c->parameters[1]);
    const json_t *records = json_object_get(answer, "records");

    if (!admin_is_good(c, answer))
        return;
    admin_event(c, "RECORDS_READ", json_pack("{s:s}", "topicName", topic),
                "%zu record%s read from topic %s.", json_array_size(records),
                json_array_size(records) == 1 ? " was" : "s were", topic);
    c->answer = json_pack("{s:O, s:O*}", "records", records, "nextOffset",
                          json_object_get(answer, "nextOffset"));
}

void rest_klamm_read_records(struct call *c)
{
    json_t *with = json_pack("{s:o}", "topicName",
                             json_stringn(c->parameters[1].p, c->parameters[1].n));
    json_auto_t *place = place_of_query(c);
    json_int_t partition = records_query_number(c, "partition", 0, INT32_MAX, -1);

    c->dry = false; /* a read is carried out anyway, so it must leave its event */
    records_check_reader(c);
    if (!with)
        call_bad(c, "topicName", "topicName: must be valid UTF-8.");
    with = with ? with : json_object();
    if (partition >= 0)
        json_object_set_new(with, "partition", json_integer(partition));
    json_object_set_new(with, "max",
                        json_integer(records_query_number(c, "maxResults", 1, RECORDS_MAX, RECORDS_MAX)));
    json_object_set_new(with, "maxBytes",
                        json_integer(records_query_number(c, "maxBytes", 1, BYTES_MAX, BYTES)));
    take_format(c, with);
    admin_take_place(c, place, false, with);
    if (json_object_get(with, "offset") && partition < 0)
        call_bad(c, "partition", "partition: is required when offset is specified.");
    admin_ask(c, ADMIN_READ_RECORDS, with, finish);
}

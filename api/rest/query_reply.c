#include "api/rest/query_reply.h"

#include <expat.h>
#include <limits.h>

#include "common/buf.h"

struct reader {
    XML_Parser parser;
    json_t *leaves;
    struct buf text;
    bool is_leaf;
};

static void start_element(void *user, const XML_Char *name, const XML_Char **attributes)
{
    struct reader *r = user;

    (void)name;
    (void)attributes;
    buf_clear(&r->text);
    r->is_leaf = true;
}

static void end_element(void *user, const XML_Char *name)
{
    struct reader *r = user;

    if (r->is_leaf)
        json_object_set_new(r->leaves, name, json_string(buf_text(&r->text)));
    r->is_leaf = false;
}

static void add_text(void *user, const XML_Char *text, int n)
{
    buf_put(&((struct reader *)user)->text, text, (size_t)n);
}

static void refuse_dtd(void *user, const XML_Char *name, const XML_Char *system_id, const XML_Char *public_id,
                       int has_subset)
{
    (void)name;
    (void)system_id;
    (void)public_id;
    (void)has_subset;
    XML_StopParser(((struct reader *)user)->parser, XML_FALSE);
}

json_t *query_reply_read(struct slice xml)
{
    struct reader r = { .parser = xml.n <= INT_MAX ? XML_ParserCreate(NULL) : NULL };

    if (!r.parser)
        return NULL;
    r.leaves = json_object();
    XML_SetUserData(r.parser, &r);
    XML_SetElementHandler(r.parser, start_element, end_element);
    XML_SetCharacterDataHandler(r.parser, add_text);
    XML_SetStartDoctypeDeclHandler(r.parser, refuse_dtd);
    if (XML_Parse(r.parser, (const char *)xml.p, (int)xml.n, XML_TRUE) != XML_STATUS_OK) {
        json_decref(r.leaves);
        r.leaves = NULL;
    }
    XML_ParserFree(r.parser);
    buf_done(&r.text);
    return r.leaves;
}

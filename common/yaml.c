#include "common/yaml.h"

#include <yaml.h>

#include "common/fs.h"

static err_t refuse(struct why *reterr, yaml_mark_t at, const char *what)
{
    return why(reterr, ERR_INVALID, "line %zu, column %zu: %s", at.line + 1, at.column + 1, what);
}

/* A document on its way; `left` bounds what aliases of aliases may grow to. */
struct conversion {
    yaml_document_t *d;
    int left;
};

static err_t convert(struct conversion *c, const yaml_node_t *n, int depth, json_t **ret,
                     struct why *reterr);

static err_t convert_mapping(struct conversion *c, const yaml_node_t *n, int depth, json_t *object,
                             struct why *reterr)
{
    err_t e = ERR_OK;

    for (yaml_node_pair_t *p = n->data.mapping.pairs.start; !e && p < n->data.mapping.pairs.top; p++) {
        const yaml_node_t *key = yaml_document_get_node(c->d, p->key);
        const char *name = (const char *)key->data.scalar.value;
        json_t *value = NULL;

        if (key->type != YAML_SCALAR_NODE)
            return refuse(reterr, key->start_mark, "a key must be a string, not a list or mapping");
        if (json_object_get(object, name))
            return refuse(reterr, key->start_mark, "duplicate key");
        e = convert(c, yaml_document_get_node(c->d, p->value), depth + 1, &value, reterr);
        if (!e)
            json_object_set_new(object, name, value);
    }
    return e;
}

static err_t convert_sequence(struct conversion *c, const yaml_node_t *n, int depth, json_t *array,
                              struct why *reterr)
{
    err_t e = ERR_OK;

    for (yaml_node_item_t *i = n->data.sequence.items.start; !e && i < n->data.sequence.items.top; i++) {
        json_t *value = NULL;

        e = convert(c, yaml_document_get_node(c->d, *i), depth + 1, &value, reterr);
        if (!e)
            json_array_append_new(array, value);
    }
    return e;
}

static err_t convert_scalar(const yaml_node_t *n, json_t **ret, struct why *reterr)
{
    const char *text = (const char *)n->data.scalar.value;

    if (strlen(text) != n->data.scalar.length)
        return refuse(reterr, n->start_mark, "the value contains a NUL character");
    *ret = json_string(text);
    return *ret ? ERR_OK : refuse(reterr, n->start_mark, "the value is not valid UTF-8");
}

static err_t convert(struct conversion *c, const yaml_node_t *n, int depth, json_t **ret,
                     struct why *reterr)
{
    err_t e = ERR_OK;

    if (depth > YAML_DEPTH_MAX)
        return refuse(reterr, n->start_mark, "the document is nested more than 16 levels deep");
    if (!c->left--)
        return refuse(reterr, n->start_mark,
                      "the document has more than 100000 values after aliases are expanded");
    switch (n->type) {
    case YAML_SCALAR_NODE:
        return convert_scalar(n, ret, reterr);
    case YAML_MAPPING_NODE:
        *ret = json_object();
        e = convert_mapping(c, n, depth, *ret, reterr);
        break;
    case YAML_SEQUENCE_NODE:
        *ret = json_array();
        e = convert_sequence(c, n, depth, *ret, reterr);
        break;
    case YAML_NO_NODE:
        *ret = json_object();
        break;
    }
    if (e) {
        json_decref(*ret);
        *ret = NULL;
    }
    return e;
}

static err_t refuse_text(const yaml_parser_t *parser, struct why *reterr)
{
    return refuse(reterr, parser->problem_mark, parser->problem ? parser->problem : "invalid YAML");
}

/* What stands in a second document would be believed to count. */
static err_t check_end(yaml_parser_t *parser, struct why *reterr)
{
    yaml_document_t document;
    const yaml_node_t *root;
    err_t e = ERR_OK;

    if (!yaml_parser_load(parser, &document))
        return refuse_text(parser, reterr);
    root = yaml_document_get_root_node(&document);
    if (root)
        e = refuse(reterr, root->start_mark,
                   "a second document starts here (after ---); only one is allowed");
    yaml_document_delete(&document);
    return e;
}

static err_t parse(yaml_parser_t *parser, json_t **ret, struct why *reterr)
{
    yaml_document_t document;
    struct conversion c = { &document, YAML_VALUES_MAX };
    const yaml_node_t *root;
    err_t e = ERR_OK;

    if (!yaml_parser_load(parser, &document))
        return refuse_text(parser, reterr);
    root = yaml_document_get_root_node(&document);
    *ret = NULL;
    if (root)
        e = convert(&c, root, 0, ret, reterr);
    else
        *ret = json_object();
    yaml_document_delete(&document);
    if (!e && root)
        e = check_end(parser, reterr);
    if (e) {
        json_decref(*ret);
        *ret = NULL;
    }
    return e;
}

err_t yaml_parse(struct slice text, json_t **ret, struct why *reterr)
{
    yaml_parser_t parser;
    err_t e;

    yaml_parser_initialize(&parser);
    yaml_parser_set_input_string(&parser, text.n ? text.p : (const uint8_t *)"", text.n);
    e = parse(&parser, ret, reterr);
    yaml_parser_delete(&parser);
    return e;
}

err_t yaml_load(const char *path, json_t **ret, struct why *reterr)
{
    OWNED_BUF text = { 0 };
    struct why reason;
    err_t e = fs_read_all(fs_posix(), path, YAML_BYTES_MAX, &text);

    if (e)
        return why(reterr, e, "%s: %s", path, fs_error_text(e));
    e = yaml_parse(buf_slice(&text), ret, &reason);
    return e ? why(reterr, e, "%s: %s", path, reason.text) : ERR_OK;
}

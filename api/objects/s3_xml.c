#include "api/objects/s3_xml.h"

#include <expat.h>

#include "common/mem.h"
#include "common/printable.h"
#include "common/utf8.h"

enum { DEPTH_MAX = 16, TEXT_BYTES_MAX = 16 << 10, ENTRIES_MAX = 10000 };

struct parser {
    XML_Parser expat;
    struct s3_document *document;
    bool failed;
    int depth;
    struct buf path; /* the open elements below the root, such as "/Contents/Key" */
    struct buf text;
    struct s3_entry entry;
    struct s3_error error;
    bool has_truncation_flag, is_truncated;
};

int64_t s3_take_number(struct str *text)
{
    int64_t value = 0;
    size_t n = 0;

    for (; n < text->n && text->p[n] >= '0' && text->p[n] <= '9'; n++)
        if (__builtin_mul_overflow(value, 10, &value) ||
            __builtin_add_overflow(value, text->p[n] - '0', &value))
            return -1;
    if (!n)
        return -1;
    *text = str_make(text->p + n, text->n - n);
    return value;
}

static void reject_document(struct parser *p)
{
    p->failed = true;
    XML_StopParser(p->expat, XML_FALSE);
}

static void reject_doctype(void *arg, const char *name, const char *system, const char *public, int subset)
{
    (void)name;
    (void)system;
    (void)public;
    (void)subset;
    reject_document(arg);
}

static enum s3_document_type find_type(const char *root)
{
    if (strcmp(root, "Error") == 0)
        return S3_DOCUMENT_ERROR;
    if (strcmp(root, "ListBucketResult") == 0)
        return S3_DOCUMENT_LISTING;
    if (strcmp(root, "CopyObjectResult") == 0)
        return S3_DOCUMENT_COPY;
    if (strcmp(root, "AssumeRoleWithWebIdentityResponse") == 0 || strcmp(root, "ErrorResponse") == 0)
        return S3_DOCUMENT_STS;
    return strcmp(root, "DeleteResult") == 0 ? S3_DOCUMENT_DELETION : S3_DOCUMENT_OTHER;
}

static void open_element(void *arg, const char *qualified, const char **attributes)
{
    struct parser *p = arg;
    const char *colon = strrchr(qualified, ':'), *name = colon ? colon + 1 : qualified;

    (void)attributes;
    if (++p->depth > DEPTH_MAX)
        reject_document(p);
    else if (p->depth == 1)
        p->document->type = find_type(name);
    else
        buf_printf(&p->path, "/%s", name);
    buf_clear(&p->text);
}

static void collect_text(void *arg, const char *text, int n)
{
    struct parser *p = arg;
    size_t room = TEXT_BYTES_MAX + 1 - p->text.n; /* the extra byte shows that the text was cut */

    buf_put(&p->text, text, (size_t)n < room ? (size_t)n : room);
}

static void set_error_field(struct s3_error *error, const char *path, struct str text)
{
    text = utf8_trim(text);
    if (strcmp(path, "/Code") == 0)
        printable_copy(text, sizeof(error->code) - 1, error->code);
    else if (strcmp(path, "/Message") == 0)
        printable_copy(text, sizeof(error->message) - 1, error->message);
    else if (strcmp(path, "/Region") == 0)
        printable_copy(text, sizeof(error->region) - 1, error->region);
    else if (strcmp(path, "/Key") == 0)
        printable_copy(text, sizeof(error->key) - 1, error->key);
}

static void close_deletion_element(struct parser *p, const char *path, struct str text)
{
    if (strncmp(path, "/Error/", strlen("/Error/")) == 0)
        set_error_field(&p->error, path + strlen("/Error"), text);
    if (strcmp(path, "/Error") != 0)
        return;
    if (!p->document->has_error && strcmp(p->error.code, "NoSuchKey") != 0) {
        p->document->has_error = true;
        p->document->error = p->error;
    }
    p->error = (struct s3_error){ 0 };
}

static bool add_entry(struct parser *p, bool is_object)
{
    struct s3_document *d = p->document;

    if (!p->entry.key || (is_object && p->entry.bytes < 0) || d->entries_n == ENTRIES_MAX)
        return false;
    /* The array doubles whenever its length reaches a power of two. */
    if (!(d->entries_n & (d->entries_n - 1)))
        d->entries = mem_resize_array(d->entries, d->entries_n ? 2 * d->entries_n : 1, sizeof(*d->entries));
    d->entries[d->entries_n++] = (struct s3_entry){ p->entry.key, is_object ? p->entry.bytes : -1 };
    p->entry = (struct s3_entry){ NULL, -1 };
    return true;
}

static bool replace_text(char **field, struct str text)
{
    mem_free(*field);
    *field = mem_strndup(text.p, text.n);
    return text.n <= TEXT_BYTES_MAX;
}

/* Returns false if the element is invalid. */
static bool close_listing_element(struct parser *p, const char *path, struct str text)
{
    if (strcmp(path, "/Contents/Key") == 0 || strcmp(path, "/CommonPrefixes/Prefix") == 0)
        return replace_text(&p->entry.key, text);
    if (strcmp(path, "/NextContinuationToken") == 0)
        return replace_text(&p->document->next_token, text);
    if (strcmp(path, "/Contents") == 0 || strcmp(path, "/CommonPrefixes") == 0)
        return add_entry(p, strcmp(path, "/Contents") == 0);
    text = utf8_trim(text);
    if (strcmp(path, "/Contents/Size") == 0) {
        p->entry.bytes = s3_take_number(&text);
        return p->entry.bytes >= 0 && !text.n;
    }
    if (strcmp(path, "/IsTruncated") == 0) {
        p->has_truncation_flag = true;
        p->is_truncated = str_is(text, "true");
        return p->is_truncated || str_is(text, "false");
    }
    return true;
}

/* Returns false if the element is invalid. */
static bool close_sts_element(struct s3_document *d, const char *path, struct str text)
{
    static const char parent[] = "/AssumeRoleWithWebIdentityResult/Credentials/";
    static const char *const names[S3_KEY_FIELDS] = { "AccessKeyId", "SecretAccessKey", "SessionToken",
                                                      "Expiration" };

    if (strncmp(path, "/Error/", strlen("/Error/")) == 0)
        set_error_field(&d->error, path + strlen("/Error"), text);
    for (int i = 0; i < S3_KEY_FIELDS; i++)
        if (strncmp(path, parent, strlen(parent)) == 0 && strcmp(path + strlen(parent), names[i]) == 0)
            return text.n <= TEXT_BYTES_MAX && replace_text(&d->key_fields[i], utf8_trim(text));
    return true;
}

static void close_element(void *arg, const char *name)
{
    struct parser *p = arg;
    const char *path = buf_text(&p->path);
    struct str text = str_of(buf_text(&p->text));

    (void)name;
    if (p->failed || --p->depth == 0)
        return;
    if (p->document->type == S3_DOCUMENT_ERROR)
        set_error_field(&p->document->error, path, text);
    else if (p->document->type == S3_DOCUMENT_DELETION)
        close_deletion_element(p, path, text);
    else if ((p->document->type == S3_DOCUMENT_LISTING && !close_listing_element(p, path, text)) ||
             (p->document->type == S3_DOCUMENT_STS && !close_sts_element(p->document, path, text)))
        reject_document(p);
    p->path.n = (size_t)(strrchr(path, '/') - path);
    buf_clear(&p->text);
}

/* A page must say whether it is the last, or an incomplete listing could pass for a complete one. */
static bool finish_listing(const struct parser *p)
{
    struct s3_document *d = p->document;

    if (p->is_truncated)
        return d->next_token && *d->next_token;
    mem_free(d->next_token);
    d->next_token = NULL;
    return p->has_truncation_flag;
}

err_t s3_parse_document(struct slice xml, struct s3_document *ret)
{
    struct parser p = { .document = ret, .entry.bytes = -1 };
    /* Servers send spaces to keep a slow request alive, even before the XML declaration. */
    struct str text = xml.n ? utf8_trim(str_make((const char *)xml.p, xml.n)) : str_of("");
    bool is_valid;

    *ret = (struct s3_document){ 0 };
    if (!text.n)
        return ERR_OK;
    p.expat = text.n <= S3_DOCUMENT_BYTES_MAX ? XML_ParserCreate("UTF-8") : NULL;
    if (!p.expat)
        return ERR_MALFORMED;
    XML_SetUserData(p.expat, &p);
    XML_SetStartDoctypeDeclHandler(p.expat, reject_doctype);
    XML_SetElementHandler(p.expat, open_element, close_element);
    XML_SetCharacterDataHandler(p.expat, collect_text);
    is_valid = XML_Parse(p.expat, text.p, (int)text.n, XML_TRUE) == XML_STATUS_OK && !p.failed &&
               (ret->type != S3_DOCUMENT_LISTING || finish_listing(&p));
    ret->has_error |= ret->type == S3_DOCUMENT_ERROR;
    XML_ParserFree(p.expat);
    buf_done(&p.path);
    buf_done(&p.text);
    mem_free(p.entry.key);
    if (!is_valid)
        s3_document_done(ret);
    return is_valid ? ERR_OK : ERR_MALFORMED;
}

void s3_document_done(struct s3_document *d)
{
    for (size_t i = 0; i < d->entries_n; i++)
        mem_free(d->entries[i].key);
    for (int i = 0; i < S3_KEY_FIELDS; i++)
        mem_free(d->key_fields[i]);
    mem_free(d->entries);
    mem_free(d->next_token);
    *d = (struct s3_document){ 0 };
}

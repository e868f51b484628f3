/* s3_xml - parses the XML documents that an S3 server or STS returns. No I/O.
 *
 * A document with a DTD is refused, so no entity is ever defined. Unknown elements are ignored. */
#ifndef KLAMM_API_OBJECTS_S3_XML_H
#define KLAMM_API_OBJECTS_S3_XML_H

#include "common/buf.h"
#include "common/err.h"

enum { S3_DOCUMENT_BYTES_MAX = 4 << 20 };

enum s3_document_type {
    S3_DOCUMENT_NONE, /* an empty body */
    S3_DOCUMENT_ERROR,
    S3_DOCUMENT_LISTING,
    S3_DOCUMENT_DELETION,
    S3_DOCUMENT_COPY,
    S3_DOCUMENT_STS,
    S3_DOCUMENT_OTHER,
};

/* The fields are printable, and truncated if necessary. */
struct s3_error {
    char code[64], message[160], region[64], key[128];
};

struct s3_entry {
    char *key;
    int64_t bytes; /* -1 for a common prefix */
};

enum s3_key_field { S3_KEY_ID, S3_KEY_SECRET, S3_KEY_TOKEN, S3_KEY_EXPIRY, S3_KEY_FIELDS };

struct s3_document {
    enum s3_document_type type;
    /* An error document, or the first key of a deletion that failed for a reason other than its absence. */
    bool has_error;
    struct s3_error error;
    struct s3_entry *entries;
    size_t entries_n;
    char *next_token; /* NULL on the last page of a listing */
    char *key_fields[S3_KEY_FIELDS]; /* the credentials from STS; NULL: absent */
};

/* Fills `ret`, which the caller releases. After ERR_MALFORMED, it is empty. */
err_t s3_parse_document(struct slice xml, struct s3_document *ret);
/* Frees the contents and leaves an empty document. */
void s3_document_done(struct s3_document *d);
#define OWNED_S3_DOCUMENT __attribute__((cleanup(s3_document_done))) struct s3_document

/* Consumes the digits at the start of `text`. Returns -1 if there are none, or if they overflow. */
int64_t s3_take_number(struct str *text);

#endif

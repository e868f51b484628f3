#include "api/objects/s3_xml.h"

#include "tests/lib/object_checks.h"

#define LISTING(body) "<ListBucketResult><IsTruncated>false</IsTruncated>" body "</ListBucketResult>"

static void a_listing_has_objects_and_prefixes(void **state)
{
    static const char xml[] =
        " \n<?xml version=\"1.0\" encoding=\"UTF-8\"?><s3:ListBucketResult xmlns:s3=\"urn:x\">"
        "<Prefix>a/</Prefix><s3:IsTruncated>true</s3:IsTruncated>"
        "<NextContinuationToken>t&amp;&#43;</NextContinuationToken>"
        "<Contents><Size> 5368709120 </Size><Owner><Key>no</Key></Owner><Key>a/<![CDATA[1]]></Key></Contents>"
        "<CommonPrefixes><Prefix>a/b/</Prefix></CommonPrefixes></s3:ListBucketResult>";
    OWNED_S3_DOCUMENT d = { 0 };

    (void)state;
    assert_ok(s3_parse_document(slice_of_text(xml), &d));
    assert_int_equal(d.type, S3_DOCUMENT_LISTING);
    assert_string_equal(d.next_token, "t&+");
    assert_int_equal(d.entries_n, 2);
    assert_string_equal(d.entries[0].key, "a/1");
    assert_int_equal(d.entries[0].bytes, INT64_C(5368709120));
    assert_string_equal(d.entries[1].key, "a/b/");
    assert_true(d.entries[1].bytes == -1);
    for (size_t n = 3; n < strlen(xml); n++) {
        OWNED_S3_DOCUMENT cut = { 0 };

        assert_int_equal(s3_parse_document(slice_make(xml, n), &cut), ERR_MALFORMED);
    }
}

static void the_last_page_has_no_token(void **state)
{
    static const char xml[] = LISTING("<NextContinuationToken>t</NextContinuationToken>");
    OWNED_S3_DOCUMENT d = { 0 };

    (void)state;
    assert_ok(s3_parse_document(slice_of_text(xml), &d));
    assert_null(d.next_token);
}

static void invalid_documents_are_refused(void **state)
{
    static const char *const invalid[] = {
        "text",
        "<ListBucketResult/>",
        "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>",
        "<ListBucketResult><IsTruncated>maybe</IsTruncated></ListBucketResult>",
        LISTING("<Contents><Key>a</Key></Contents>"),
        LISTING("<Contents><Size>1</Size></Contents>"),
        LISTING("<Contents><Key>a</Key><Size>-1</Size></Contents>"),
        LISTING("<Contents><Key>a</Key><Size>1x</Size></Contents>"),
        LISTING("<Contents><Key>a</Key><Size>9223372036854775808</Size></Contents>"),
        LISTING("<CommonPrefixes/>"),
        "<!DOCTYPE Error [<!ENTITY e \"x\">]><Error><Code>&e;</Code></Error>",
        "<!DOCTYPE Error><Error/>",
        "<Error><Code>&e;</Code></Error>",
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(invalid); i++) {
        OWNED_S3_DOCUMENT d = { 0 };

        if (s3_parse_document(slice_of_text(invalid[i]), &d) != ERR_MALFORMED || d.entries_n || d.has_error)
            fail_msg("accepted: %s", invalid[i]);
    }
}

static err_t parse_repeated(const char *before, const char *open, const char *close, int n, const char *after)
{
    OWNED_S3_DOCUMENT d = { 0 };
    OWNED_BUF xml = { 0 };

    buf_printf(&xml, "<ListBucketResult><IsTruncated>false</IsTruncated>%s", before);
    for (int i = 0; i < 2 * n; i++)
        buf_put_text(&xml, i < n ? open : close);
    buf_printf(&xml, "%s</ListBucketResult>", after);
    return s3_parse_document(buf_slice(&xml), &d);
}

static void documents_are_bounded(void **state)
{
    static const char folder[] = "<CommonPrefixes><Prefix>a/</Prefix></CommonPrefixes>";

    (void)state;
    assert_ok(parse_repeated("", "<a>", "</a>", 15, ""));
    assert_int_equal(parse_repeated("", "<a>", "</a>", 16, ""), ERR_MALFORMED);
    assert_ok(parse_repeated("", folder, "", 10000, ""));
    assert_int_equal(parse_repeated("", folder, "", 10001, ""), ERR_MALFORMED);
    assert_int_equal(parse_repeated("<NextContinuationToken>", "t", "t", 10000, "</NextContinuationToken>"),
                     ERR_MALFORMED);
}

static void errors_are_made_printable(void **state)
{
    OWNED_MEM char *xml = mem_printf("<Error><Code>A</Code><Message>x\ny%020000d</Message></Error>", 0);
    OWNED_S3_DOCUMENT d = { 0 };

    (void)state;
    assert_ok(s3_parse_document(slice_of_text(xml), &d));
    assert_true(d.has_error);
    assert_string_equal(d.error.code, "A");
    assert_memory_equal(d.error.message, "x?y0", 4);
    assert_int_equal(strlen(d.error.message), sizeof(d.error.message) - 1);
}

static void a_deletion_reports_its_first_real_error(void **state)
{
    static const char xml[] = "<DeleteResult><Deleted><Key>a</Key></Deleted>"
                              "<Error><Key>b</Key><Code>NoSuchKey</Code><Message>m</Message></Error>"
                              "<Error><Key>c</Key><Code>AccessDenied</Code></Error>"
                              "<Error><Key>d</Key><Code>InternalError</Code></Error></DeleteResult>";
    OWNED_S3_DOCUMENT d = { 0 };

    (void)state;
    assert_ok(s3_parse_document(slice_of_text(xml), &d));
    assert_true(d.type == S3_DOCUMENT_DELETION && d.has_error);
    assert_string_equal(d.error.key, "c");
    assert_string_equal(d.error.code, "AccessDenied");
    assert_string_equal(d.error.message, "");
}

TEST_MAIN(TEST(a_listing_has_objects_and_prefixes), TEST(the_last_page_has_no_token),
          TEST(invalid_documents_are_refused), TEST(documents_are_bounded), TEST(errors_are_made_printable),
          TEST(a_deletion_reports_its_first_real_error))

#include "controlplane/call/form.h"

#include "common/mem.h"
#include "tests/lib/test.h"

static void expect(const char *form, const char *json)
{
    struct why reason = { "" };
    json_t *o = form_read(str_of(form), &reason);
    char *text = json_dumps(o, JSON_COMPACT | JSON_SORT_KEYS);

    assert_non_null(o);
    assert_string_equal(text, json);
    mem_free(text);
    json_decref(o);
}

static void refuse(const char *form, const char *word)
{
    struct why reason = { "" };

    assert_null(form_read(str_of(form), &reason));
    assert_non_null(strstr(reason.text, word));
}

static void names_with_dots_are_members_and_lists(void **state)
{
    (void)state;
    expect("", "{}");
    expect("Action=GetUser&&Version=2010-05-08&UserName=a%2Bb+c",
           "{\"Action\":\"GetUser\",\"UserName\":\"a+b c\",\"Version\":\"2010-05-08\"}");
    expect("Tags.member.1.Key=a&Tags.member.1.Value=b",
           "{\"Tags\":[{\"Key\":\"a\",\"Value\":\"b\"}]}");
    expect("TagKeys=&Empty", "{\"Empty\":\"\",\"TagKeys\":\"\"}");
    /* As SDKs send them that sort by text. */
    expect("K.member.1=a&K.member.10=j&K.member.2=b&K.member.9=i",
           "{\"K\":[\"a\",\"b\",\"i\",\"j\"]}");
    expect("O.member.x=1&P.member=2&Q.member.1=3&Q.other=4",
           "{\"P\":{\"member\":\"2\"},\"Q\":{\"member\":{\"1\":\"3\"},\"other\":\"4\"}}");
}

static void what_does_not_fit_together_is_refused(void **state)
{
    OWNED_BUF many = { 0 };

    (void)state;
    refuse("a=%zz", "%zz");
    refuse("a=%00", "%00");
    refuse("a=%ff", "%ff");
    refuse("a=1&a.b=2", "a.b=2");
    refuse("a..b=2", "a..b");
    refuse("=2", "=2");
    refuse("member.1=2", "member");
    refuse("a.b.c.d.e.f.g.h.i=1", "a.b.c");
    for (int i = 0; i <= FORM_PAIRS_MAX; i++)
        buf_printf(&many, "a%d=1&", i);
    refuse(buf_text(&many), "2000");
}

static void members_are_elements(void **state)
{
    OWNED_BUF b = { 0 };
    json_t *o = json_pack("{s:{s:s, s:n, s:b, s:i}, s:[s, {s:s}], s:[]}", "User", "Name", "a<b\n",
                          "Gone", "Good", 1, "Count", 7, "List", "x", "Y", "z", "None");

    (void)state;
    form_print(o, &b);
    json_decref(o);
    assert_string_equal(buf_text(&b),
                        "<User><Name>a&#60;b&#10;</Name><Good>true</Good><Count>7</Count></User>"
                        "<List><member>x</member><member><Y>z</Y></member></List><None></None>");
    buf_clear(&b);
    form_print_text(&b, str_of("\xff\x01"));
    assert_string_equal(buf_text(&b), "&#255;?");
}

TEST_MAIN(TEST(names_with_dots_are_members_and_lists), TEST(what_does_not_fit_together_is_refused),
          TEST(members_are_elements))

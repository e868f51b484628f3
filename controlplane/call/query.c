#include "controlplane/call/query.h"

#include "controlplane/call/form.h"

#define EC2_NAMESPACE "http://ec2.amazonaws.com/doc/2016-11-15/"
#define STS_NAMESPACE "https://sts.amazonaws.com/doc/2011-06-15/"
#define IAM_NAMESPACE "https://iam.amazonaws.com/doc/2010-05-08/"

static void put_element(struct buf *b, const char *name, const char *text)
{
    buf_printf(b, "<%s>", name);
    form_print_text(b, str_of(text));
    buf_printf(b, "</%s>", name);
}

static const char *namespace_of(const struct call *c)
{
    return c->service == CALL_EC2 ? EC2_NAMESPACE : c->service == CALL_STS ? STS_NAMESPACE : IAM_NAMESPACE;
}

/* EC2 has a form of its own for refusals and answers. */
static void print_refusal(const struct call *c, const char *request_id, struct buf *ret)
{
    bool ec2 = c->service == CALL_EC2;

    if (ec2)
        buf_put_text(ret, "<Response><Errors><Error>");
    else
        buf_printf(ret, "<ErrorResponse xmlns=\"%s\"><Error><Type>Sender</Type>", namespace_of(c));
    put_element(ret, "Code", c->error_type);
    put_element(ret, "Message", c->why.text);
    buf_put_text(ret, ec2 ? "</Error></Errors>" : "</Error>");
    put_element(ret, ec2 ? "RequestID" : "RequestId", request_id);
    buf_put_text(ret, ec2 ? "</Response>" : "</ErrorResponse>");
}

/* An action that answers nothing has no result. */
static void print_result(const struct call *c, struct buf *ret)
{
    if (!c->answer)
        return;
    buf_printf(ret, "<%sResult>", c->action);
    form_print(c->answer, ret);
    buf_printf(ret, "</%sResult>", c->action);
}

void query_print(const struct call *c, const char *request_id, struct buf *ret)
{
    bool ec2 = c->service == CALL_EC2;

    buf_put_text(ret, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n");
    if (call_refused(c)) {
        print_refusal(c, request_id, ret);
        return;
    }
    buf_printf(ret, "<%sResponse xmlns=\"%s\">", c->action, namespace_of(c));
    if (ec2) {
        put_element(ret, "requestId", request_id);
        buf_put(ret, c->xml.p, c->xml.n);
    } else {
        print_result(c, ret);
        buf_printf(ret, "<ResponseMetadata><RequestId>%s</RequestId></ResponseMetadata>", request_id);
    }
    buf_printf(ret, "</%sResponse>", c->action);
}

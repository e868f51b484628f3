#include "controlplane/rest/unconfirmed.h"

#include "api/rest/unconfirmed.h"
#include "controlplane/call/service.h"

void rest_report_unconfirmed(struct http_request *r, struct call *c, const json_t *unconfirmed)
{
    OWNED_BUF header = { 0 };
    json_t *answer;

    if (!json_array_size(unconfirmed))
        return;
    unconfirmed_write_header(unconfirmed, &header);
    http_answer_header(r, UNCONFIRMED_HEADER, buf_text(&header));
    if (!c->operation || !service_get_own_name(c->operation->name) || !json_is_object(c->answer))
        return;
    answer = json_copy(c->answer); /* the original may be a document of the store */
    json_object_set_new(answer, "unconfirmed", json_deep_copy(unconfirmed));
    store_set_json(&c->answer, answer);
}

#include "controlplane/token.h"

#include <stdio.h>

#include "api/agent/join_token.h"
#include "api/rest/client.h"
#include "common/json.h"
#include "controlplane/config/admin_env.h"

err_t token_request(const struct config *c, struct why *reterr)
{
    OWNED_MEM char *endpoint = admin_env_format_endpoint(c);
    OWNED_MEM char *ca_file = mem_printf("%s/pki/ca.crt", c->data_dir);
    const struct credentials key = { .access_key = c->keys[0].id, .secret = c->keys[0].secret };
    OWNED(rest_client) client = NULL;
    json_auto_t *answer = NULL;
    struct rest_refusal refusal;
    struct str secret;
    err_t e = rest_client_new(&(struct rest_client_config){ endpoint, c->region, ca_file, &key, 0 }, &client,
                              reterr);

    if (e)
        return e;
    e = rest_client_call(client, "POST", "/klamm/v1/nodes/token", NULL, &answer, &refusal);
    if (e)
        return why(reterr, e, "%s", refusal.why.text);
    secret = join_token_secret(str_of(json_get_text_or_empty(answer, "token")));
    printf("%.*s\n", STR_ARG(secret));
    return ERR_OK;
}

/* The word by which a node joins (api/agent/join_token.h). */
#include "controlplane/admin/admin_handlers.h"

void rest_klamm_create_node_token(struct call *c)
{
    struct join_token t;
    OWNED_MEM char *word = NULL;
    json_t *servers = json_array();

    fleet_address_token(c->fleet, &t);
    store_begin(c->store);
    fleet_put_token(c->store, t.secret);
    call_commit(c);
    word = join_token_print(&t);
    for (unsigned i = 0; i < t.servers_n; i++)
        json_array_append_new(servers, json_string(t.servers[i]));
    c->answer = json_pack("{s:s, s:o, s:o, s:s}", "token", word, "expirationTime",
                          json_time(c->now_ms + STORE_TOKEN_MS), "servers", servers,
                          "authorityFingerprint", t.authority);
}

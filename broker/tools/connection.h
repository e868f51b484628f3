/* connection - a command-line tool's connection to one of its bootstrap servers. */
#ifndef KLAMM_BROKER_TOOLS_CONNECTION_H
#define KLAMM_BROKER_TOOLS_CONNECTION_H

#include "api/kafka/client.h"
#include "api/kafka/msg/metadata.h"

/* The caller sets the first two fields, and zeroes the others. */
struct tool_connection {
    const char *servers;     /* --bootstrap-server */
    const char *config_path; /* --command-config; may be NULL */
    struct kf_security *security;
    struct kf_client *client;
    int32_t timeout_ms; /* default.api.timeout.ms */
    struct arena arena; /* holds the responses */
};

/* Tries the servers in turn until one responds or the timeout expires. A rejected login fails at once. */
err_t tool_connect(struct tool_connection *c, struct why *reterr);
void tool_disconnect(struct tool_connection *c);

/* `ret_response` is the address of a pointer to the API's response. */
err_t tool_call(struct tool_connection *c, int16_t api_key, const void *request, void *ret_response,
                struct why *reterr);
/* Turns an error code of a response into ERR_INVALID, with the broker's message if it has sent one. */
err_t tool_check_code(int16_t code, struct str message, struct why *reterr);
/* Pauses before another attempt. Returns false once the monotonic clock has passed the deadline. */
bool tool_pause(int64_t deadline_ms);

#endif

/* stop_request - how an agent asks for permission to stop its brokers and controllers (--safe-stop).
 *
 *   report             stopRequest: true
 *   answer to a poll   stopRequest: {granted, reason}
 *
 * Every report repeats the request. klammd starts the node's maintenance as soon as its check passes, and
 * grants the request once the processes have stopped. The first report without a request ends a maintenance
 * that was started this way. An older klammd ignores the request. */
#ifndef KLAMM_API_AGENT_STOP_REQUEST_H
#define KLAMM_API_AGENT_STOP_REQUEST_H

#define STOP_REQUEST "stopRequest"

#endif

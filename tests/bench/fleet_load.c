/* fleet_load - for tests/etcd/fleet_bench.py: a store of many clusters, thousands of agents, and API calls.
 *
 *   fleet_load store DATA_DIR NODES CLUSTERS ACCOUNT
 *       fills an empty data directory
 *   fleet_load agents DATA_DIR NODES PORT...
 *       runs the agents of all nodes against the klammds at these ports of 127.0.0.1, and prints counters
 *   fleet_load calls ENDPOINT KEY_ID SECRET REGION describe|list|update|paced|cost N ACCOUNT CLUSTERS PID
 *       makes N calls, one after the other and for at most 30 s, and prints the milliseconds of each. `paced`
 *       pauses for 50 ms after each update. `cost` prints the CPU time that process PID spends on one */
#include "tests/bench/fleet_load.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

_Noreturn void fleet_die(const char *what)
{
    fprintf(stderr, "fleet_load: %s\n", what);
    exit(1);
}

static int number(const char *text)
{
    return (int)strtol(text, NULL, 10);
}

int main(int argc, char **argv)
{
    if (argc == 6 && strcmp(argv[1], "store") == 0)
        return fleet_store(argv[2], number(argv[3]), number(argv[4]), argv[5]);
    if (argc > 4 && strcmp(argv[1], "agents") == 0)
        return fleet_agents(argv[2], number(argv[3]), argc - 4, argv + 4);
    if (argc > 2 && strcmp(argv[1], "calls") == 0)
        return fleet_calls(argc - 2, argv + 2);
    fleet_die("store | agents | calls, see the top of fleet_load.c");
}

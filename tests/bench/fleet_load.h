/* fleet_load - the parts of the load for tests/etcd/fleet_bench.py: fleet_load.c says what they do. */
#ifndef KLAMM_TESTS_BENCH_FLEET_LOAD_H
#define KLAMM_TESTS_BENCH_FLEET_LOAD_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum { FLEET_ADDRESS_BYTES = 16 };

_Noreturn void fleet_die(const char *what);

/* Each returns main's value. */
int fleet_agents(const char *data_dir, int n, int ports_n, char **ports);
int fleet_store(const char *data_dir, int nodes, int clusters, const char *account);
int fleet_calls(int argc, char **argv);

/* No two are adjacent, so lists of them cannot be shortened. */
void fleet_format_address(int node, char ret[FLEET_ADDRESS_BYTES]);

/* The messages of an agent, as new objects. fleet_make_report describes a node that has carried out `answer`,
 * and the others one that has sent `report`. */
json_t *fleet_make_report(int node, const json_t *answer);
json_t *fleet_age_report(const json_t *report);
json_t *fleet_make_metrics(const json_t *report);
/* With `position` NULL, it only asks for the positions. */
json_t *fleet_make_logs(const json_t *report, const char *position, const char *next_position);

#endif

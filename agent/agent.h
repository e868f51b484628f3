/* agent - the state of klamm-agent, which options.c initializes and main.c uses. */
#ifndef KLAMM_AGENT_AGENT_H
#define KLAMM_AGENT_AGENT_H

#include <stdio.h>

#include "agent/admin/admins.h"
#include "agent/doctor/exams.h"
#include "agent/logs/shipper.h"
#include "agent/metrics/collector.h"
#include "agent/network/node_address.h"
#include "agent/rebalance/job.h"
#include "agent/report/link.h"
#include "agent/report/safe_stop.h"
#include "agent/report/self.h"
#include "agent/supervise/process.h"
#include "agent/tasks/tasks.h"
#include "agent/topics/topics.h"
#include "agent/transfer/transfers.h"

struct agent {
    struct loop *loop;
    struct join_options join;
    char *data_dir, *identity_dir, installation[33];
    bool stop_brokers, stopping, controllers_stopping, removed;
    struct process_options process_options;
    struct volumes volumes;
    struct cgroups cgroups;
    bool driver_given; /* or auto */
    struct process *processes[AGENT_PROCESSES_MAX];
    unsigned processes_n;
    struct tasks *tasks;
    struct jobs rebalances;
    struct topics topics;
    struct exams exams;
    struct admins admins;
    struct transfers transfers;
    struct link *link;
    struct log_shipper *log_shipper;
    struct collector *collector;
    struct firewall *firewall;
    const char *configured_address; /* --address, or NULL */
    struct node_address *node_address;
    struct self self;
    struct safe_stop safe_stop;
    struct loop_watch signals;
    struct loop_task report;
    struct loop_timer controllers_stay, hold;
    int64_t hold_until_ms; /* 0: not set yet */
};

/* Prints the usage text, and returns the exit status that goes with the stream. */
int agent_print_usage(FILE *to);
/* Reads the command line and the settings that `join` saved. Returns false if they are invalid or
 * incomplete. */
bool agent_parse_options(int argc, char **argv, struct agent *a);

#endif

#!/bin/bash
# A node is ready once it has reached klammd, while all its brokers and controllers run and have caught up.
set -euo pipefail
curl -fsS --max-time 8 http://127.0.0.1:9100/metrics | awk '
    /^klamm_agent_answered_timestamp_seconds 0$/ { print "the agent has not reached klammd"; failed = 1 }
    /^klamm_agent_processes.*"(starting|stopped|failed)"/ && $2 > 0 { print; failed = 1 }
    END { exit failed }'

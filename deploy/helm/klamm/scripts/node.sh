#!/bin/bash
# Runs the agent with the ports of this pod's Service (templates/node-services.yaml).
set -eu
first=$((FIRST_PORT + (${POD_NAME##*-} * ZONES + ZONE_INDEX) % RANGES * SPAN))
# The former address never returns, so the agent need not wait for it.
rm -f /data/agent/address
exec klamm-agent --data-dir /data/agent --volume-driver directory --ports $first-$((first + SPAN - 1)) \
    --stop-brokers-on-exit --metrics 127.0.0.1:9100 "$@"

#!/bin/sh
# Runs as root on a bare system of run.sh. It has no systemd, so this script runs the units' commands.
set -eu
unset https_proxy
PATH=/usr/local/bin:$PATH
folder="/opt/my programs"
cd /root
trap '[ $? = 0 ] || tail -n 12 /root/*.log /var/lib/klamm-agent/processes/*/broker-*/log.txt' EXIT

wait_until() { # COMMAND...
    deadline=$(($(date +%s) + 180))
    until "$@" >/dev/null 2>&1; do
        [ "$(date +%s)" -lt $deadline ] || { echo "timed out: $*" && exit 1; }
        sleep 0.2
    done
}

expect_refusal() { # TEXT COMMAND
    if "$2" 2>refusal; then exit 1; fi
    grep "$1" refusal
}

print_commands() { # UNIT
    sed -z 's/\\\n//g; s/\$\$/$/g; s/%%/%/g' "/etc/systemd/system/$1.service" | sed -n 's/^ExecStart=//p'
}

start_klammd() {
    setpriv --reuid klammd --regid klammd --clear-groups sh -c "exec $(print_commands klammd)" >>klammd.log 2>&1 &
    services=$!
    wait_until klamm node list
}

start_agents() {
    export KLAMM_ISOLATION=required KLAMM_AGENT="--cpus 8 --memory-gib 32 --storage-gib 100 --volume-driver directory"
    for suffix in "" -b; do
        sh -c "exec $(print_commands klamm-agent | sed "s|/var/lib/klamm-agent|&$suffix|")" >>agent.log 2>&1 &
        services="$services $!"
    done
    wait_until are_nodes_connected
}

are_nodes_connected() { [ "$(klamm node list | grep -cw CONNECTED)" = 2 ]; }
is_topic_ready() { klamm topic read orders "$1"; }
has_remote_bytes() { klamm topic inspect orders "$1" | grep -E '^remote bytes +[1-9]'; }
is_upgraded() { klamm node list -o json >nodes && ! grep '"0\.0\.1[+"]' nodes; }

# An upload shows that a confined broker loads the bundled libcurl and finds the system's CAs.
tier_records() { # TOPIC
    klamm topic create orders "$1" --partitions 1 --replicas 2 \
        --config remote.storage.enable=true --config segment.ms=1
    wait_until is_topic_ready "$1"
    for value in first second third; do
        klamm topic produce orders "$1" --value $value
    done
    wait_until has_remote_bytes "$1"
}

echo "--- the system lacks klamm's libraries"
if ldconfig -p | grep -E 'lib(curl|event|cbor|jansson|snappy|yaml|expat)'; then exit 1; fi

echo "--- klamm dev runs from a folder that only root can read, but services do not"
chmod 700 /root
tar -xf newer/*
KLAMM_ISOLATION=required klamm/bin/klamm dev --once --secure
expect_refusal "other users cannot read" klamm/install-services

echo "--- the installer keeps a unit that it did not write"
mkdir -p "$folder" /etc/systemd/system
tar -C "$folder" -xf older/*
echo mine >/etc/systemd/system/klammd.service
expect_refusal "was not written by this script" "$folder/klamm/install-services"
grep -x mine /etc/systemd/system/klammd.service
rm /etc/systemd/system/klammd.service

echo "--- the services run a cluster"
"$folder/klamm/install-services"
klammd init --listen 127.0.0.1 --subnet a=127.9.1.0/24 --subnet b=127.9.2.0/24
wait_until test -s store
printf '[default]\naws_access_key_id = test\naws_secret_access_key = test\n' >credentials
install -m 600 -o klammd credentials /etc/klamm/s3
# The system has neither nftables nor loop devices.
sed -i '/^enforce_security_groups:/d; /^encryption_at_rest:/d; /^\(read\|produce\)_records:/d' /etc/klamm/klammd.yaml
cat >>/etc/klamm/klammd.yaml <<END
read_records: true
produce_records: true
object_store: {endpoint: "https://127.0.0.1:$(cat store)", bucket: records, credentials_file: /etc/klamm/s3}
END
# shellcheck disable=SC1091 # written by klammd init
. /etc/klamm/admin.env
start_klammd
klamm-agent join "$(klamm node token)" --zone a --name a
klamm-agent join "$(klamm node token)" --zone b --name b --data-dir /var/lib/klamm-agent-b
start_agents
klamm cluster create orders --storage-mode TIERED --timeout 180
tier_records before
(umask 077 && openssl rand -base64 32 >/etc/klamm/backup.passphrase)
KLAMMD_BACKUP_DIR=/var/backups/klamm sh -ec "$(print_commands klammd-backup)"
ls /var/backups/klamm/klammd-*

echo "--- an upgrade keeps the brokers running, and keeps records and settings"
if is_upgraded; then exit 1; fi
echo KLAMM_LOG=json >>/etc/default/klammd
cat /var/lib/klamm-agent*/processes/*/*/pid >pids
tar -C "$folder" -xf newer/*
"$folder/klamm/install-services"
grep -x KLAMM_LOG=json /etc/default/klammd
for pid in $services; do
    kill "$pid"
    wait "$pid"
done
start_klammd
start_agents
cat /var/lib/klamm-agent*/processes/*/*/pid | cmp - pids
klamm cluster restart orders --timeout 300
wait_until is_upgraded
[ "$(klamm topic read orders before | grep -cE 'first|second|third')" = 3 ]
tier_records after

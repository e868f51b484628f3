#!/bin/bash
# Runs in the virtual machine of run.sh, as a service, at each of its two boots.
exec >/dev/ttyS0 2>&1
records=/var/lib/klamm-inside.records

claim() { # NAME COMMAND...: must be true
    local name=$1
    shift
    if "$@"; then
        echo "ok    $name ($SECONDS s)"
    else
        echo "FAIL  $name: $*"
        systemctl status --no-pager --lines=30 klammd klamm-agent klamm-agent-b
    fi
}

until_true() { # SECONDS COMMAND...
    local end=$((SECONDS + $1))
    shift
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $end ] || return 1
        sleep 0.3
    done
}

brokers() { pgrep -f '^[^ ]*klamm-broker ' | sort | xargs; }
both_connected() { [ "$(klamm node list | grep -c 'node-.* CONNECTED')" = 2 ]; }
run_again() { [ "$(brokers | wc -w)" = "$1" ]; }
main_pid() { systemctl show -P MainPID "$1"; }
runs() { [ "$(systemctl show -P SubState "$1")" = running ]; }
bootstrap() { klamm bootstrap inside | grep -oE '127[0-9.]+:[0-9]+' | paste -sd,; }
client() { kcat -b "$(bootstrap)" -X security.protocol=ssl -X ssl.ca.location=/etc/klamm/ca.crt "$@"; }
reads_all() { client -C -t t -e -q 2>/dev/null | sort -n | cmp - $records; }
writes() { # FROM TO: acknowledged by all
    seq "$1" "$2" | client -P -t t -X acks=all && seq "$1" "$2" >>$records
}

nothing_runs_yet() { # and no service has failed for want of a configuration
    [ "$(systemctl is-enabled klammd klamm-agent | sort -u)" = enabled ] && ! runs klammd && ! runs klamm-agent &&
        ! systemctl is-failed -q klammd klamm-agent
}

begin() { # the control plane, of a machine that is smaller than its clusters
    klammd init --listen 127.0.0.1 --subnet za=127.40.1.0/24 --subnet zb=127.40.2.0/24 || return 1
    echo 'placement: {cpu_overcommit: 50, memory_overcommit: 50, storage_overcommit: 50}' >>/etc/klamm/klammd.yaml
    systemctl restart klammd
    . /etc/klamm/admin.env
}

join_both() {
    klamm-agent join "$(klamm node token)" --zone za --name node-a &&
        klamm-agent join "$(klamm node token)" --zone zb --name node-b --data-dir /var/lib/klamm-agent-b &&
        systemctl start klamm-agent-b && until_true 180 both_connected
}

# The broker of node-a is in a group of its own whose CPU is limited; controllers have no limits.
limited() {
    local pid
    pid=$(pgrep -f '^[^ ]*klamm-broker /var/lib/klamm-agent/processes/[^ ]*/broker-') || return 1
    grep -qE '^[0-9]+ ' "/sys/fs/cgroup$(sed -n 's/^0:://p' "/proc/$pid/cgroup")/cpu.max"
}

has_a_volume() { grep -q ' /var/lib/klamm-agent/.* ext4 ' /proc/mounts; } # encrypted volumes are ext4

encrypted() { klamm cluster describe inside -o json | grep -q 'all [0-9]* volumes are encrypted'; }

isolated() { # according to the kernel, for every broker and controller
    local pid
    [ -n "$(brokers)" ] || return 1
    for pid in $(brokers); do
        [ "$(grep -cP '^(Uid:\t2100\d{6}\t.*|CapEff:\t0+|NoNewPrivs:\t1|Seccomp:\t2)$' "/proc/$pid/status")" = 4 ] || return 1
    done
    klamm node list -o json | grep -q '"landlockAbi": *[1-9]'
}

largest_volume_mib() { df -BM --output=size,target | grep ' /var/lib/klamm-agent/.*/broker-' | sort -n | tail -n 1 | sed 's/M.*//'; }

grown_without_a_restart() {
    local before
    before=$(brokers)
    [ "$(largest_volume_mib)" -le 1024 ] && klamm cluster grow inside --volume-gib 11 &&
        [ "$(largest_volume_mib)" -gt 10240 ] && [ "$(brokers)" = "$before" ]
}

restarted() { # SERVICE, how it ends: COMMAND...
    local before pid service=$1
    shift
    before=$(brokers)
    pid=$(main_pid "$service")
    "$@" || return 1
    until_true 90 runs "$service" && [ "$(main_pid "$service")" != "$pid" ] || return 1
    until_true 90 both_connected && until_true 90 limited || return 1
    [ "$(brokers)" = "$before" ] || { echo "brokers were $before, are $(brokers)"; return 1; }
}

killed() { systemctl kill -s KILL --kill-who=main "$1"; sleep 1.5; }
killed_often() { for _ in 1 2 3 4 5 6 7 8; do killed "$1"; done; }

upgraded_without_a_restart() {
    local before pid
    before=$(brokers)
    pid=$(main_pid klamm-agent)
    dpkg -i /root/packages/klamm-broker_*.deb >/dev/null && [ "$(brokers)" = "$before" ] && [ "$(main_pid klamm-agent)" = "$pid" ]
}

first_boot() {
    claim packages_wait_for_a_configuration nothing_runs_yet
    claim klammd_begins_by_a_command begin
    claim klammd_has_a_user_of_its_own test "$(ps -o user= -p "$(main_pid klammd)")" = klammd
    claim nodes_join_by_a_command join_both
    claim a_cluster_becomes_active klamm cluster create inside --subnets subnet-za,subnet-zb --instance-type kafka.t3.small --volume-gib 1
    claim its_volume_is_mounted has_a_volume
    claim its_volumes_are_encrypted until_true 60 encrypted
    claim its_processes_are_isolated isolated
    claim records_are_written writes 1 1000
    claim its_volumes_grow grown_without_a_restart
    claim a_restart_of_the_agent_leaves_its_brokers restarted klamm-agent systemctl restart klamm-agent
    claim a_second_restart_too restarted klamm-agent systemctl restart klamm-agent
    claim a_killed_agent_adopts_its_brokers restarted klamm-agent killed klamm-agent
    claim an_agent_that_is_killed_often_is_started_each_time restarted klamm-agent killed_often klamm-agent
    claim an_upgrade_of_the_agent_leaves_its_brokers restarted klamm-agent dpkg -i /root/packages/klamm-agent_*.deb
    claim an_upgrade_of_the_broker_restarts_nothing upgraded_without_a_restart
    claim klammd_restarts restarted klammd systemctl restart klammd
    claim a_killed_klammd_is_started_again restarted klammd killed klammd
    claim an_upgrade_restarts_klammd restarted klammd dpkg -i /root/packages/klammd_*.deb
    claim records_are_written_after_it writes 1001 2000
    claim all_records_are_read until_true 60 reads_all
    brokers >/var/lib/klamm-inside.brokers # with controllers
    systemctl reboot
}

stops() { cat "$1"/processes/*/"$2"-*/log.txt 2>/dev/null | grep -E ' stopped .* code=0$' | sort; } # DIR KIND

# All have ended by themselves, the last broker of a node before its first controller, and no disk was gone by then.
ended_in_order() {
    local dir broker controller
    for dir in /var/lib/klamm-agent /var/lib/klamm-agent-b; do
        broker=$(stops $dir broker | tail -n 1)
        controller=$(stops $dir controller | head -n 1)
        echo "$dir: $broker, $controller"
        [ -n "$broker" ] && [[ -z $controller || $broker < $controller ]] || return 1
    done
    [ "$(for dir in /var/lib/klamm-agent*; do stops "$dir" broker; stops "$dir" controller; done | wc -l)" = "$1" ] &&
        ! grep -r directory_not_closed /var/lib/klamm-agent*/processes --include=log.txt
}

nothing_runs_on_node_a() { ! pgrep -f '^[^ ]*klamm-broker /var/lib/klamm-agent/' && ! has_a_volume; }

scheduled_backup_is_written() {
    (umask 077; openssl rand -base64 32 >/etc/klamm/backup.passphrase)
    systemctl enable --now klammd-backup.timer && systemctl start klammd-backup && ls /var/backups/klamm/klammd-*
}

has_state() { klamm control status | grep -qE "^$1 .*$2"; }

etcd_is_healthy() { # ADDRESS
    klammd etcd status --endpoints "https://$1:2379" --ca-file /etc/klamm/etcd/ca.crt \
        --cert-file /etc/klamm/etcd/client.crt --key-file /etc/klamm/etcd/client.key
}

converted_to_etcd() { # as in docs/guides/high-availability.md, with a long lease because emulation is slow
    printf 'etcd:\n  lease: 20s\n' >>/etc/klamm/klammd.yaml
    /usr/share/klamm/etcd-files /root/etcd host1=127.0.0.1 && tar -C / -xf /root/etcd/host1.tar &&
        systemctl daemon-reload && systemctl restart etcd && until_true 90 etcd_is_healthy 127.0.0.1 &&
        klammd etcd convert --name host1 --endpoints https://127.0.0.1:2379 --ca-file /etc/klamm/etcd/ca.crt \
            --cert-file /etc/klamm/etcd/client.crt --key-file /etc/klamm/etcd/client.key &&
        until_true 90 has_state host1 LEADER && until_true 90 both_connected
}

standby_joins() {
    klammd etcd join "$(klammd etcd token)" --name host2 --listen 127.0.0.2 --config /etc/klamm-b/klammd.yaml \
        --data-dir /var/lib/klammd-b && sed -i '/loopback_http/d' /etc/klamm-b/klammd.yaml &&
        systemd-run --unit klammd-b --uid klammd -p Type=notify klammd --config /etc/klamm-b/klammd.yaml &&
        until_true 90 has_state host2 STANDBY
}

handed_over() { klamm control handover && until_true 90 has_state host1 STANDBY && until_true 90 both_connected; }

first_klammd_is_replaced() { # by one with the default paths, so that `join` starts the units
    local leader=(--config /etc/klamm-b/klammd.yaml)
    systemctl disable --now klammd klammd-backup.timer && klammd etcd remove host1 "${leader[@]}" &&
        rm -r /var/lib/klammd /var/backups/klamm /etc/klamm/{klammd.yaml,backup.passphrase} &&
        klammd etcd join "$(klammd etcd token "${leader[@]}")" --name host3 --listen 127.0.0.1 --data-dir /var/lib/klammd &&
        until_true 90 has_state host3 STANDBY && systemctl is-enabled klammd
}

standby_is_backed_up() {
    systemctl is-enabled klammd-backup.timer && systemctl is-active klammd-backup.timer &&
        systemctl start klammd-backup && ls /var/backups/klamm/klammd-*
}

reverted_from_etcd() {
    systemctl stop klammd-b && until_true 90 has_state host3 LEADER && klammd etcd revert &&
        until_true 90 both_connected && klamm control status -o json | grep -q SINGLE
}

etcd_has_failed_often() { [ "$(systemctl show -P NRestarts etcd)" -gt 5 ]; }

etcd_outlasts_a_missing_address() {
    systemctl stop etcd && rm -r /var/lib/etcd/klamm && /usr/share/klamm/etcd-files /root/etcd host1=10.99.0.1 &&
        tar -C / -xf /root/etcd/host1.tar && systemctl start etcd && until_true 120 etcd_has_failed_often &&
        ip address add 10.99.0.1/32 dev lo && until_true 90 etcd_is_healthy 10.99.0.1
}

second_boot() {
    local expected
    . /etc/klamm/admin.env
    expected=$(wc -w </var/lib/klamm-inside.brokers)
    claim brokers_ended_in_order_before_the_reboot ended_in_order "$expected"
    claim brokers_are_launched_again until_true 180 run_again "$expected"
    claim all_records_are_there until_true 180 reads_all
    claim processes_are_isolated_again isolated
    claim records_are_written_again writes 2001 3000
    claim and_are_read until_true 60 reads_all
    claim a_scheduled_backup_is_written scheduled_backup_is_written
    claim klammd_converts_to_etcd converted_to_etcd
    claim a_standby_joins standby_joins
    claim the_leader_hands_over handed_over
    claim a_klammd_is_replaced first_klammd_is_replaced
    claim join_schedules_backups standby_is_backed_up
    claim etcd_does_not_log_every_request test "$(journalctl -u etcd -b | wc -l)" -lt 200
    claim klammd_reverts_from_etcd reverted_from_etcd
    claim etcd_starts_when_its_address_appears etcd_outlasts_a_missing_address
    claim who_removes_the_agent_stops_its_brokers eval 'dpkg -r klamm-agent && nothing_runs_on_node_a'
    echo "all claims were tried"
    systemctl poweroff
}

if [ -e /var/lib/klamm-inside.brokers ]; then second_boot; else first_boot; fi

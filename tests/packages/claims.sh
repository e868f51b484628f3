# shellcheck shell=sh disable=SC2154,SC2016 # $machine is the suite's; the words in quotes are for its shell
# What is tried of the packages in $machine (tests/bare/machine.sh): build/packages and build/older of /root/klamm.
# There is no systemd in it: services are tests/systemd's.

on() { # COMMAND
    machine_run "$machine" "set -eu; cd /root/klamm/build; $1"
}

# Mode, owner and group of each path.
is() { # "MODE OWNER:GROUP PATH"...
    for wanted in "$@"; do
        found=$(on "stat -c '%a %U:%G %n' '${wanted##* }'")
        [ "$found" = "$wanted" ] || {
            echo "is '$found', should be '$wanted'"
            return 1
        }
    done
}

# klammd runs as its service does, until it has answered.
serves() {
    on 'setpriv --reuid klammd --regid klammd --clear-groups klammd --config /etc/klamm/klammd.yaml >/root/klammd.log 2>&1 &
        klammd=$!
        unset https_proxy
        . /etc/klamm/admin.env
        for _ in $(seq 100); do klamm node list -o json >/root/nodes 2>/dev/null && break; sleep 0.1; done
        '"$1"'
        kill $klammd; wait $klammd || { cat /root/klammd.log; exit 1; }'
}

installed() { # VERSION: of all four
    [ "$(on "dpkg-query -W -f '\${db:Status-Status} \${Version}\n' klamm klammd klamm-agent klamm-broker | sort -u")" = "installed $1" ]
}

version=$(dpkg-deb -f "$machine"/root/klamm/build/packages/klamm_*.deb Version)

lintian_is_content() {
    lintian --allow-root --fail-on error,warning "$machine"/root/klamm/build/packages/*.deb
}

older_ones_install() {
    on 'apt-get update -qq; apt-get install -y --no-install-recommends ./older/*.deb'
    installed 0.0.1
    is "755 root:root /etc/klamm" "700 klammd:klammd /var/lib/klammd" "700 root:root /var/lib/klamm-agent"
    on 'klamm --help; klamm-broker --version; klamm-replicator --version; test -s /usr/share/bash-completion/completions/klamm'
}

a_control_plane_and_a_node_are_a_command_each() {
    on 'klammd init --listen 127.0.0.1 --subnet a=127.9.1.0/24'
    is "644 root:root /etc/klamm/klammd.yaml" "600 root:root /etc/klamm/admin.env" "700 klammd:klammd /etc/klamm/secrets" \
        "600 klammd:klammd $(on 'ls /etc/klamm/secrets/*')"
    serves 'klamm-agent join "$(klamm node token)" --zone a --name one
            klammd token create --config /etc/klamm/klammd.yaml'
    is "644 root:root /etc/klamm/ca.crt" "600 root:root /var/lib/klamm-agent/node.json"
    [ -z "$(on 'find /var/lib/klammd ! -user klammd')" ]
}

an_upgrade_keeps_data_and_settings() {
    on 'echo KLAMM_LOG=json >>/etc/default/klammd; cp /etc/klamm/klammd.yaml /root/before
        apt-get install -y --no-install-recommends ./packages/*.deb
        cmp /root/before /etc/klamm/klammd.yaml; grep -x KLAMM_LOG=json /etc/default/klammd'
    installed "$version"
    serves 'grep -w one /root/nodes'
}

removal_keeps_data_and_settings() {
    on 'apt-get remove -y klammd klamm-agent klamm-broker klamm
        if command -v klammd klamm-agent klamm-broker klamm-replicator klamm; then exit 1; fi
        cmp /root/before /etc/klamm/klammd.yaml; grep -x KLAMM_LOG=json /etc/default/klammd
        test -s /var/lib/klammd/klammd.db; test -s /var/lib/klamm-agent/node.json'
}

a_purge_removes_settings_and_says_where_data_is() {
    on 'apt-get purge -y klammd klamm-agent klamm-broker klamm 2>&1 | tee /root/purge
        grep "/var/lib/klammd is kept" /root/purge; grep "/var/lib/klamm-agent is kept" /root/purge
        if ls -d /etc/klamm /etc/default/klamm*; then exit 1; fi
        test -s /var/lib/klammd/klammd.db; test -s /var/lib/klamm-agent/node.json'
}

claim lintian_is_content lintian_is_content
claim older_ones_install older_ones_install
claim a_control_plane_and_a_node_are_a_command_each a_control_plane_and_a_node_are_a_command_each
claim an_upgrade_keeps_data_and_settings an_upgrade_keeps_data_and_settings
claim removal_keeps_data_and_settings removal_keeps_data_and_settings
claim a_purge_removes_settings_and_says_where_data_is a_purge_removes_settings_and_says_where_data_is

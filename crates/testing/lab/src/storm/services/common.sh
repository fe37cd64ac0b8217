# shellcheck shell=sh disable=SC2154
# SPDX-License-Identifier: GPL-2.0-or-later
# What the storm does on the machines. $address, $data and $client come from recipe.rs, and $n is a fault's argument. The script of a service
# follows this one, and defines:
#
#   processes      the names of its processes, as a pattern
#   settings       its configuration file
#   ports          the TCP ports of its replication, if it has any
#   unit           the systemd unit that a person might start
#   request N      succeeds if the service acknowledges request N; on the client's machine, like the next two
#   stored         prints the number of each stored request, if it stores them
#   restored       the same after restoring the backup, if it has one
#
# It may replace the first six functions below.

prepare_image() { :; }
# On each node, before the set-up moves the service.
settle() { :; }
# On the serving node, and then on the client's machine. The first may be repeated.
admit_client() { :; }
prepare_client() { :; }
start_by_hand() { systemctl start "$unit"; }
stop_by_hand() { systemctl stop "$unit"; }

save_site() { cp /lab/recipes/web.crm /root/site.crm; }
become_new_server() { rm /etc/corosync/corosync.conf && lab-hardware; }
start_arbiter() { systemctl --quiet enable --now corosync-qnetd; }
accept_invitation() { sh -c "$(grep 'systole witness add ' /lab/invitation)"; }

# On the third machine. That of the control has no witness.
witness_service() { [ ! -d /var/lib/systole-witness ] || systemctl "$1" systole-witness; }
empty_witness() { witness_service stop && rm -f /var/lib/systole-witness/clusters/*/records/* && witness_service start; }

# The changes. One runs as a unit, so that the fault can strike meanwhile and the journal has its output.
begin_change() { systemd-run --quiet --collect --unit lab-change sh -c ". /lab/service.sh; $1"; }
await_change() { while systemctl --quiet is-active lab-change; do sleep 0.5; done; }
start_cluster() {
    if systemctl --quiet is-enabled corosync-qdevice 2> /dev/null; then systemctl start --no-block corosync-qdevice; fi
    systemctl start pacemaker
}
stop_cluster() { systemctl stop pacemaker corosync; }
reload_corosync() { corosync-cfgtool -R; }

# A replicated service chooses its own primary.
prefer_node() {
    [ -n "${ports:-}" ] || cibadmin --modify --allow-create --scope constraints \
        --xml-text "<rsc_location id='lab-preference' rsc-pattern='!^(power|watchdog)' node='$node' score='10000'/>"
}
end_preference() { cibadmin --delete --xml-text "<rsc_location id='lab-preference'/>"; }

raise_token() {
    sed -n 's/.*token: //p' /etc/corosync/corosync.conf > /root/token
    set_token $(($(cat /root/token) + 300))
}
restore_token() { set_token "$(cat /root/token)"; }

# The control has none of these, and meets the fault at rest.
is_systole() { command -v systole > /dev/null; }
disarm() { ! is_systole || systole disarm --for 10min; }
arm() { ! is_systole || systole disarm --end; }
replace_witness() { ! is_systole || sh -c "$(sed -n 's/systole witness add /systole witness replace /p' /lab/invitation)"; }

prove_watchdog() {
    crm_standby --node "$node" --update on && crm_resource --wait
    systole rehearse --for-real --watchdog "$node"
    until crm_mon -1 | grep -q "$node: standby"; do sleep 1; done
    crm_standby --node "$node" --delete
}

# Takes a name and a function, which then runs as a unit, also after a reboot.
keep_running() {
    printf '%s\n' '[Service]' "Environment=n=${n:-}" "ExecStart=/bin/sh -c '. /lab/service.sh; $2'" \
        '[Install]' WantedBy=multi-user.target > "/etc/systemd/system/$1.service"
    systemctl daemon-reload
    systemctl --quiet enable --now "$1"
}

start_client() {
    prepare_client
    : > /lab/acknowledged
    keep_running lab-client send_requests
}

send_requests() {
    number=0
    while number=$((number + 1)); do
        if request $number > /dev/null 2>&1; then
            read -r now _ < /proc/uptime
            echo "$now $number" >> /lab/acknowledged
        fi
        sleep 0.4
    done
}

fill_disk() {
    fallocate --length "$(df -k --output=avail "$data" | tail -n 1)K" "$data/filler" || :
    ! cat /dev/zero >> "$data/filler" 2> /dev/null
}

# An idle node may have no such process.
signal_service() { pkill "-$1" -x "$processes" || :; }
signal_daemon() { pkill "-$1" -f "^[^ ]*/$n( |\$)" || :; }
signal_arbiter() { pkill "-$1" -f '^[^ ]*/systole arbiter' || :; }
signal_sbd() { pkill "-$1" -x sbd || :; }

set_token() { sed -i "s/token: .*/token: $1/" /etc/corosync/corosync.conf && sync -f /etc; }
set_maintenance() { crm_attribute --name maintenance-mode --update "$1"; }

# Also works for a unit without an [Install] section.
enable_unit() { systemctl --quiet add-wants multi-user.target "$unit.service" && sync -f /etc; }
disable_unit() { rm -f "/etc/systemd/system/multi-user.target.wants/$unit.service" && systemctl daemon-reload; }

delay_stop() {
    mkdir -p "/run/systemd/system/$unit.service.d"
    printf '%s\n' '[Service]' TimeoutStopSec=60 ExecStop= "ExecStop=/bin/sleep $n" > "/run/systemd/system/$unit.service.d/slow.conf"
    systemctl daemon-reload
}

end_stop_delay() { rm -f "/run/systemd/system/$unit.service.d/slow.conf" && systemctl daemon-reload; }

begin_crashes() { keep_running lab-crashes crash_after_each_start; }
end_crashes() { systemctl --quiet disable --now lab-crashes; }

crash_after_each_start() {
    while signal_service KILL; do
        until sleep 0.3 && pgrep -x "$processes" > /dev/null; do :; done
        sleep "$n"
    done
}

upgrade() { DEBIAN_FRONTEND=noninteractive dpkg --force-unsafe-io --install /root/upgrade.deb; }

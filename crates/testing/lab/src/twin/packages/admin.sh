# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh disable=SC2154,SC2086
# The commands of the steps, on a node. The package's line of the catalog gives $name, $debs, $unit, $process, $port and `client`.
export SYSTEMCTL_SKIP_SYSV=1 DEBIAN_FRONTEND=noninteractive

# UNIT TEXT
drop_in() {
    mkdir -p "/etc/systemd/system/$1.d"
    printf '%b\n' "$2" > "/etc/systemd/system/$1.d/site.conf"
}

# Has the timer start its job at once. The job always has 25 s left when the timer stops.
busy_timer() {
    drop_in $unit '[Timer]\nOnCalendar=\nOnActiveSec=1s\nOnUnitInactiveSec=1s\nRandomizedDelaySec=0\nAccuracySec=100ms'
    install /dev/stdin /usr/local/bin/twin-job << END
#!/bin/sh
: > /run/twin-job; left=25
while [ -e /run/twin-job ] && [ \$left -gt 0 ]; do
    sleep 1; systemctl --quiet is-active $unit && left=25 || left=\$((left - 1))
done
END
}

# FILE
tunnel() {
    printf '%s\n' 'dev tun' 'ifconfig 10.77.0.1 10.77.0.2' 'disable-dco' 'verb 0' > "$1"
}

# What a package needs before it serves.
prepare() {
    rm -f /etc/openvpn/site.conf
    case $name in
    openvpn) tunnel /etc/openvpn/site.conf ;;
    openvpn-server) tunnel /etc/openvpn/server/site.conf ;;
    anacron) busy_timer; echo '0 0 backup /usr/local/bin/twin-job' > /etc/anacrontab ;;
    certbot) busy_timer; drop_in certbot.service '[Service]\nExecStartPost=/usr/local/bin/twin-job' ;;
    haproxy) grep -q :8080 /etc/haproxy/haproxy.cfg || printf 'frontend site\n bind :8080\n http-request return\n' >> /etc/haproxy/haproxy.cfg ;;
    nfs) # A container has no NFS server in its kernel. The agent, the units' dependencies, rpcbind and statd are real.
        rm -f /etc/init.d/nfs-kernel-server # Only without it does the agent start units.
        # At a reload, the generator would refuse the tmpfs below, and its units would be gone.
        /usr/lib/systemd/system-generators/rpc-pipefs-generator /etc/systemd/system /tmp /tmp
        mkdir -p /etc/systemd/system-generators
        ln -sf /dev/null /etc/systemd/system-generators/rpc-pipefs-generator
        for mount in proc-fs-nfsd var-lib-nfs-rpc_pipefs run-rpc_pipefs; do drop_in $mount.mount '[Mount]\nWhat=tmpfs\nType=tmpfs'; done
        for helper in nfs-idmapd:rpc.idmapd nfs-mountd:rpc.mountd nfsdcld:nfsdcld; do
            drop_in ${helper%:*}.service "[Service]\nType=simple\nExecStart=\nExecStart=@/bin/sleep ${helper#*:} infinity"
        done
        drop_in nfs-server.service '[Service]\nExecStartPre=\nExecStopPost=\nExecStart=\nExecStop=
ExecStart=/bin/sh -c "echo 8 > /proc/fs/nfsd/threads"\nExecStop=/bin/rm -f /proc/fs/nfsd/threads' ;;
    esac
}

units() { dpkg --listfiles $debs | sed -En 's,^(/usr)?/lib/systemd/system/([^/]+\.(service|socket|timer|path|target))$,\2,p'; }

# The units that the packages have enabled at their installation. OpenSSH leaves its socket to the administrator.
enabled_units() {
    [ $name != ssh-socket ] || { echo ssh.socket; return; }
    for one in $(units); do
        set -- /var/lib/systemd/deb-systemd-helper-enabled/*.wants/$one
        [ ! -e "$1" ] || echo $one
    done
}

# shellcheck disable=SC2046
enable() {
    # Pacemaker 3.0.0 hangs for minutes if a probe finds a unit that is still starting. With After=, a unit's stop would wait for
    # that of the cluster at a reboot. It also stays down if it is back before it has heard of its own fencing.
    drop_in pacemaker.service "[Service]\nRestart=always\nExecStartPre=sh -c 'while systemctl list-jobs $(enabled_units | xargs) | grep -q start; do sleep 0.2; done'"
    systemctl --quiet enable $(enabled_units)
    systemctl start $(enabled_units)
}

# shellcheck disable=SC2046
leave() {
    end_copy
    systemctl --quiet disable $(enabled_units)
    set -f
    systemctl --quiet stop $(units | sed 's/@\./@*./') || :
    systemctl reset-failed
}

# Stops the unit and the processes. A socket that is no resource goes on listening.
end_copy() {
    systemctl --quiet stop $unit
    rm -f /run/twin-job
    for one in $(ps -o unit= -C $process | sort -u); do systemctl --quiet stop $one; done
}

# RESOURCES CONSTRAINTS
load() {
    cibadmin --replace --xml-text "<configuration>$(cibadmin --query --scope crm_config; cibadmin --query --scope nodes)
        <resources><primitive id='power' class='stonith' type='fence_lab'><instance_attributes id='power-parameters'>
          <nvpair id='power-hosts' name='pcmk_host_list' value='node1 node2'/></instance_attributes></primitive>$1</resources>
        <constraints>$2</constraints>
        <rsc_defaults><meta_attributes id='defaults'><nvpair id='sticky' name='resource-stickiness' value='100'/></meta_attributes></rsc_defaults>
        </configuration>"
}

# A monitor would take an hour to come. One with a new interval runs at once, so both stacks look at the same point of a step.
group() {
    echo >> /lab/edits
    sed "s/INTERVAL/$((3600 + $(wc -l < /lab/edits)))s/g" /lab/group.xml
}
configure() { load "$(group)" ''; }
monitor() { configure; }
configure_nothing() { load '' ''; }
configure_address() {
    load "$(group | xmllint --xpath '//primitive[@id="address"]' -)" "<rsc_location id='here' rsc='address' node='$(uname -n)' score='1000'/>"
}

standby() { crm_attribute --node "$(uname -n)" --name standby --update "$1"; }
maintenance() { crm_attribute --name maintenance-mode --update "$1"; }
reboot() { touch /run/twin-leaving; systemctl reboot || :; }

# Connects while `disk` stops, or else once the address has left.
late_client() {
    for _ in $(seq 150); do
        if pgrep -f 'Delay stop' || ! grep -q 10.99.0.100 /proc/net/fib_trie; then break; fi
        sleep 0.3
    done
    client || :
}

upgrade() {
    for deb in $debs; do set -- "$@" /srv/packages/"$deb"_*.deb; done
    dpkg --force-unsafe-io --force-confold --install "$@"
}

rotate() {
    for file in $(dpkg --listfiles $debs | grep '^/etc/logrotate.d/'); do logrotate --force $file; done
}

# As for a certificate's renewal, which needs the server's port.
hook() {
    systemctl stop $unit
    if [ $port = - ]; then sleep 15; else timeout 15 nc -lk $port > /dev/null || sleep 1; fi
    systemctl start $unit
}

# Changes both the unit and the resource while the service is stopped.
edit() {
    systemctl stop $unit
    id=$(systemctl show -P Id $unit)
    mkdir -p /etc/systemd/system/$id.d
    printf '[Unit]\nDescription=Edited at %s\n' "$(date +%T)" > /etc/systemd/system/$id.d/edit.conf
    systemctl daemon-reload
    configure
    systemctl start $unit
}

# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# A server that acknowledges each number once it is on the shared disk, under Debian's agent `anything`.

mv /usr/lib/ocf/resource.d/heartbeat/anything /usr/lib/ocf/told/heartbeat/
cp /usr/lib/ocf/tell /usr/lib/ocf/resource.d/heartbeat/anything
cat > /usr/local/bin/ledger << 'END'
#!/bin/sh
[ $# = 1 ] || exec socat -t 5 TCP-LISTEN:7100,fork,reuseaddr "EXEC:$0 store"
read -r number && echo "$number" >> /srv/site/ledger && sync /srv/site/ledger && echo "$number"
END
chmod 755 /usr/local/bin/ledger

# The shared disk has two parts. The device mapper can also make one hang for one machine.
cat > /etc/systemd/system/lab-disks.service << 'END'
[Unit]
Requires=dev-shared.device
After=dev-shared.device
Before=systole-sbd.service corosync.service
[Service]
Type=oneshot
RemainAfterExit=true
ExecStart=dmsetup create --concise "sbd,,,,0 8192 linear /dev/shared 0;data,,,,0 131072 linear /dev/shared 8192"
[Install]
WantedBy=multi-user.target
END
systemctl --quiet enable lab-disks
mkdir -p /etc/systemd/system/corosync-qdevice.service.d
printf '%s\n' '[Service]' 'ExecCondition=grep -q ffsplit /etc/corosync/corosync.conf' 'Restart=no' \
    > /etc/systemd/system/corosync-qdevice.service.d/lab.conf

# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
# Runs on each machine: installs Debian's sbd and booth, and units for booth and Debian's crm_mon that also start after a reset.
DEBIAN_FRONTEND=noninteractive dpkg --force-unsafe-io --install /srv/neighbours/*.deb > /dev/null
systemctl --quiet disable sbd_remote

# NAME TYPE COMMAND
add_unit() {
    cat > "/etc/systemd/system/$1.service" << END
[Unit]
After=lab-address.service pacemaker.service
[Service]
Type=$2
ExecStartPre=/bin/sh -c "until cibadmin --query > /dev/null; do sleep 1; done"
ExecStart=$3
END
    systemctl --quiet add-wants multi-user.target "$1"
}
# Debian 12's booth hangs on recent kernels if it has to look for its own address. It accepts one only with -D.
address=$(getent ahostsv4 "$(hostname)" | awk '{ print $1; exit }')
add_unit lab-booth exec "/usr/sbin/boothd daemon -D -S -s $address -c /lab/booth.conf"
add_unit lab-monitor forking "/srv/neighbours/crm_mon --daemonize --output-as=xml --output-to=/run/status.xml"

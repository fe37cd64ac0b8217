# SPDX-License-Identifier: GPL-2.0-or-later
# Run on one machine: nodes are fenced by these disks from now on, or by their watchdogs if there are none.
program=/usr/lib/pacemaker/sbd
[ -x "$program" ] || program=/usr/sbin/sbd
device=watchdog
if [ -n "$disks" ]; then
    device=sbd
    crm configure property stonith-timeout=40s
    # Debian's agent does not fence if one of its disks is dead.
    if [ -x /usr/sbin/fence_disks ] && [ "$disks" != /dev/sbd0 ]; then
        crm configure primitive sbd stonith:fence_disks params devices="$disks" op monitor interval=60s
    else
        crm configure primitive sbd stonith:fence_sbd params devices="$disks" sbd_path="$program" op monitor interval=60s
    fi
else
    crm configure property stonith-watchdog-timeout=10s
fi
cibadmin --create --scope configuration --xml-text "<fencing-topology><fencing-level id='sbd-level' index='1' \
target-pattern='.*' devices='$device'/></fencing-topology>"

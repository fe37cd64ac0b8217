# SPDX-License-Identifier: GPL-2.0-or-later
# Run on each machine: SBD watches from the next start on. Told: the device nodes, the disks, whose SBD it is,
# the seconds that the lab's watchdog waits, and SBD_DELAY_START for Debian's Pacemaker.
program=/usr/lib/pacemaker/sbd unit=systole-sbd
if [ "$own" = 0 ] || [ ! -x "$program" ]; then
    program=/usr/sbin/sbd unit=sbd
fi
echo "$program" > /run/sbd-program
# A machine is up again in two seconds, while the others still wait for its end. Who hears then that it was fenced stays down with
# Debian's Pacemaker.
delay=no
[ -x /usr/lib/pacemaker/sbd ] || delay=$debian_delay
printf '%s' "$nodes" > /etc/tmpfiles.d/sbd.conf
systemd-tmpfiles --create sbd.conf
# The lab's watchdog cannot be told how long to wait.
cat > /etc/default/sbd << END
SBD_DEVICE="$disks"
SBD_PACEMAKER=yes
SBD_STARTMODE=always
SBD_DELAY_START=$delay
SBD_WATCHDOG_DEV=/dev/watchdog
SBD_WATCHDOG_TIMEOUT=$watchdog
SBD_SYNC_RESOURCE_STARTUP=yes
SBD_OPTS="-T -R"
END
systemctl --quiet enable "$unit" 2> /dev/null

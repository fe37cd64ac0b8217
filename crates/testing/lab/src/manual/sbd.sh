# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Keeps SBD from setting the watchdog's timeout, whatever pcs configures. The lab's watchdog answers no ioctl.

mkdir -p /etc/systemd/system/sbd.service.d
echo SBD_OPTS=-T > /etc/lab-watchdog
printf '%s\n' '[Service]' EnvironmentFile=/etc/lab-watchdog > /etc/systemd/system/sbd.service.d/lab.conf

# SPDX-License-Identifier: GPL-2.0-or-later
# Run on each machine: SBD does not watch from the next start on.
systemctl --quiet disable systole-sbd sbd 2> /dev/null || true
rm -f /etc/default/sbd /etc/tmpfiles.d/sbd.conf

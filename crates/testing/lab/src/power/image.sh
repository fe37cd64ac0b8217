# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# A BMC that shares its server's fate.

cat > /usr/sbin/fence_bmc << 'END'
#!/bin/bash
options=$(cat)
plug=$(sed -n 's/^plug=//p' <<< "$options" | head -1)
# As long as ipmitool waits for a silent BMC.
[ -e "/lab/dead-$plug" ] && { sleep 20; exit 1; }
exec fence_lab "$@" <<< "$options"
END
chmod 755 /usr/sbin/fence_bmc

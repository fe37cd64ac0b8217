# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# A BMC that shares its server's fate, and a service whose writes the host can date.

cat > /usr/sbin/fence_bmc << 'END'
#!/bin/bash
options=$(cat)
plug=$(sed -n 's/^plug=//p' <<< "$options" | head -1)
# As long as ipmitool waits for a silent BMC.
[ -e "/lab/dead-$plug" ] && { sleep 20; exit 1; }
exec fence_lab "$@" <<< "$options"
END
cat > /usr/local/bin/writer << 'END'
#!/bin/bash
file=/lab/writes/$HOSTNAME.$INVOCATION_ID
echo > "$file.first"
# A read that times out costs less than a process for sleep.
exec 3<> <(:)
while echo >> "$file"; do read -rt 0.02 -u 3; done
END
chmod 755 /usr/sbin/fence_bmc /usr/local/bin/writer
printf '%s\n' '[Service]' ExecStart=/usr/local/bin/writer > /etc/systemd/system/writer.service

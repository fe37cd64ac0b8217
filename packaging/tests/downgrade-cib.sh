#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Usage: downgrade-cib.sh PROGRAM
#
# Tests the script that prepares a CIB for the way back, with the real cibadmin.
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
# shellcheck source=packaging/tests/lib.sh
. "$here/lib.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
ln -s "$(readlink -f "$1")" "$work/systole"
PATH=$work:$PATH

attribute() {
    sed -n "1s/.* $1=\"\([^\"]*\)\".*/\1/p" "$work/cib.xml"
}

while read -r release feature_set schema expected; do
    echo "<cib crm_feature_set=\"$feature_set\" validate-with=\"$schema\" admin_epoch=\"0\" epoch=\"7\" num_updates=\"0\">
        <configuration><crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>" >"$work/cib.xml"
    cp "$work/cib.xml" "$work/before.xml"
    quietly "$here/../root/usr/lib/systole/downgrade-cib" "$release" "$work/cib.xml"
    if [ "$expected" = untouched ]; then
        cmp "$work/before.xml" "$work/cib.xml" || fail "$feature_set was rewritten for $release"
    else
        # A higher epoch would make this node's CIB replace the cluster's.
        expect "$feature_set for $release" "$expected 7" "$(attribute crm_feature_set) $(attribute validate-with) $(attribute epoch)"
    fi
done <<END
2.1.5 3.16.1 pacemaker-3.9 untouched
2.1.5 3.11.0 none untouched
3.0.0 3.16.1 pacemaker-3.10 untouched
3.0.3 3.20.5 pacemaker-4.0 untouched
2.1.5 3.20.5 pacemaker-3.7 3.16.1 pacemaker-3.7
2.1.5 3.20.5 pacemaker-4.0 3.16.1 pacemaker-3.9
2.1.10 3.20.0 pacemaker-4.0 3.19.6 pacemaker-3.10
3.0.0 3.20.5 pacemaker-4.0 3.20.0 pacemaker-4.0
END

CIB_file=$work/cib.xml systole crm_attribute --name fencing-action --update off
warnings() {
    { "$here/../root/usr/lib/systole/downgrade-cib" "$1" "$work/cib.xml" >/dev/null; } 2>&1
}
expect "warnings for 3.0.2" "" "$(warnings 3.0.2)"
expect "warnings for 2.1.5" "Warning: Pacemaker 2.1.5 ignores fencing-action=off. Set stonith-action instead." "$(warnings 2.1.5)"
echo "downgrade-cib: passed"

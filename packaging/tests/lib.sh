# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
#
# Assertions for the packages' tests.

fail() {
    echo "FAILED: $*" >&2
    exit 1
}

# WHAT EXPECTED ACTUAL
expect() {
    [ "$2" = "$3" ] || fail "$1: expected '$2', found '$3'"
}

# COMMAND...: shows the output only if the command fails.
quietly() {
    local output
    output=$("$@" 2>&1 </dev/null) || fail "$*"$'\n'"$output"
}

# ROOT: the enabled units among ours and Pacemaker's, on one line.
enabled_units() {
    find "$1/etc/systemd/system" -type l \( -path '*.wants/*' -o -path '*.requires/*' \) \
        \( -name 'pacemaker*' -o -name 'systole*' -o -name 'sbd*' \) -printf '%f\n' |
        sed 's/\.service$//' | LC_ALL=C sort -u | xargs
}
